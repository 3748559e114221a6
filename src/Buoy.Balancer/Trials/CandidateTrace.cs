using System.Text;
using Buoy.Balancer.Language;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Trials;

/// <summary>
/// Reports what a candidate does with a request. Only a candidate has one. It gets one request at a time, and each
/// event is written before its client can see the result, so the events need no number.
/// </summary>
internal sealed class CandidateTrace(int fd)
{
    public void Write(TraceKind kind, params string[] fields) =>
        ProcessControl.Write(fd, Encoding.ASCII.GetBytes(new TraceEvent(kind, fields).ToLine()));

    public void Settings(IEnumerable<UnseenSetting> settings)
    {
        var lines = settings.Select(static setting => setting.ToEvent().ToLine());
        ProcessControl.Write(fd, Encoding.ASCII.GetBytes(string.Concat(lines)));
    }

    public void Rule(SourcePlace place, RuleEffect effect) =>
        Write(TraceKind.Rule, place.File, $"{place.Line}", $"{effect}");

    public void Caveat(string what) => Write(TraceKind.Caveat, what);
}
