using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Sends the daemon what clients have got. It goes on after another process has replaced this one, because the
/// connections that are left still count. Control thread only.
/// </summary>
internal sealed class CountsReporter(EventLoop loop, TrafficTallies tallies) : IDisposable
{
    /// <summary>A commit waits for a new process's first clients, so it reports those sooner.</summary>
    private const int YoungMs = 8000, YoungPeriodMs = 200;

    private const int BusyBytes = 1 << 20;

    private readonly long _youngUntil = EventLoop.Now + YoungMs;
    private FrameLink? _link;

    /// <summary>The first frame tells the daemon that this process counts.</summary>
    public void Attach(FrameLink link)
    {
        bool isFirst = _link is null;
        _link?.Dispose();
        _link = link;
        link.Send(new Frame(FrameKind.Counts, Body: tallies.Take().Write()));
        if (isFirst)
        {
            ReportWhileYoung();
        }
    }

    public void AddSites(IEnumerable<string> names) => tallies.Sites = tallies.Sites.With(names);

    /// <summary>Called once a second.</summary>
    public void Report()
    {
        if (_link is { IsOpen: true, Backlog: < BusyBytes } && tallies.Take() is { IsEmpty: false } counts)
        {
            _link.Send(new Frame(FrameKind.Counts, Body: counts.Write()));
        }
    }

    public void Dispose()
    {
        Report();
        _link?.Flush();
        _link?.Dispose();
    }

    private void ReportWhileYoung()
    {
        Report();
        if (EventLoop.Now < _youngUntil)
        {
            loop.Schedule(YoungPeriodMs, ReportWhileYoung);
        }
    }
}
