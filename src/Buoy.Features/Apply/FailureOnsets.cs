using Buoy.Control;

namespace Buoy.Features.Apply;

/// <summary>
/// Remembers since when each failure of probes or clients has lasted, to match it with a revision. Pure.
/// </summary>
internal sealed class FailureOnsets
{
    private Dictionary<string, DateTimeOffset> _since = [];

    public IEnumerable<DateTimeOffset> All => _since.Values;

    public ProbeVerdict Probes { get; private set; }

    /// <summary>Called at least once a second with the reports of all nodes.</summary>
    public void Update(IEnumerable<NodeProbes> probes, IEnumerable<TrafficReport> traffic, DateTimeOffset now)
    {
        Dictionary<string, DateTimeOffset> since = [];
        var reports = probes.SelectMany(static node => node.Reports).Where(static r => !r.Result.IsOwnFault).ToList();
        foreach (var failed in reports.Where(static r => !r.Result.Passed))
        {
            var onset = failed.FailsSince is { } seconds ? DateTimeOffset.FromUnixTimeSeconds(seconds) : now;
            Note($"probe {failed.Probe.Url} {failed.Probe.Address}", onset);
        }

        Probes = since.Count > 0 ? ProbeVerdict.Failed : ProbeVerdict.Untested;
        if (since.Count == 0 && reports.Count > 0)
        {
            Probes = ProbeVerdict.Passed;
        }

        foreach (string failure in traffic.SelectMany(FailuresOf))
        {
            Note(failure, now);
        }

        foreach (var failing in traffic.SelectMany(static at => at.Failing ?? []))
        {
            Note($"{failing.Kind} {failing.Name}", DateTimeOffset.FromUnixTimeSeconds(failing.Since));
        }

        _since = since;

        void Note(string failure, DateTimeOffset onset) =>
            since.TryAdd(failure, _since.GetValueOrDefault(failure, onset));
    }

    private static IEnumerable<string> FailuresOf(TrafficReport at) =>
    [
        .. from port in at.Ports ?? []
           where port.IsFailing || port.Drop is not null
           select $"port {at.Address} {port.Port}",
        .. (at.Refusals ?? []).Select(refusal => $"port {at.Address} {refusal.Port}"),
        .. at.Down.Keys.Select(static backend => $"backend {backend}"),
    ];
}
