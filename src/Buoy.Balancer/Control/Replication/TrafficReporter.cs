using System.Numerics;
using Buoy.Balancer.Health;
using Buoy.Balancer.State;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>Tells one daemon what becomes of this balancer's clients. Control thread only.</summary>
internal sealed class TrafficReporter
{
    /// <summary>A backend is missed if clients have asked for it in so many of the last 32 seconds.</summary>
    private const int AskedSeconds = 3;

    /// <summary>The same for one that this process has never seen up. It may be down by design, and scanned.</summary>
    private const int AskedSecondsIfNeverUp = 10;

    private readonly ControlPlane _plane;

    /// <summary>Each backend's sessions, and a bit for each second with new ones.</summary>
    private readonly Dictionary<ProxyRuntime, (long? Sessions, uint Asked, bool WasUp)> _demand = [];
    private List<DownBackend>? _down;

    public TrafficReporter(ControlPlane plane) => (_plane, plane.State.Tallies.AreWanted) = (plane, true);

    /// <summary>The backends to which a frontend can lead; -1 stands for all.</summary>
    private HashSet<int> Routed => field ??= [.. _plane.State.Config.Proxies.Where(static p => p.HasFrontend)
        .SelectMany(static p => (p.Rules?.Backends ?? []).Select(static r => r.Backend)
            .Append(p.DefaultBackend ?? p.Index))];

    /// <summary>Another daemon listens, and knows nothing yet.</summary>
    public void Restart() => _down = null;

    /// <summary>Once a second. Null: there is no news.</summary>
    public Frame? Report()
    {
        var (counts, down, config) = (Counts().ToList(), Down().ToList(), _plane.State.Config);
        if (counts.Count == 0 && _down?.SequenceEqual(down) == true)
        {
            return null;
        }

        List<int> ports = _down is not null ? [] : [.. config.Binds.Where(b => !config.Proxies[b.Proxy].Disabled)
            .Select(static b => b.EndPoint?.Port).OfType<int>()];
        return new(FrameKind.Traffic, Body: new TrafficFrame(ports, counts, _down = down).Write());
    }

    private IEnumerable<ClientCounts> Counts()
    {
        foreach (var (at, cells) in _plane.State.Tallies.All)
        {
            var (now, then) = (cells[0], cells[1]);
            if (at is not null && now != then)
            {
                cells[1] = now;
                yield return unchecked(new(at, now.Accepted - then.Accepted, now.Connected - then.Connected,
                    now.Answered - then.Answered, now.Failed - then.Failed, now.Silent - then.Silent, now.LastClient)
                {
                    Rejections =
                        new(now.Served - then.Served, now.LastServed, now.Rejected - then.Rejected, now.LastRejected),
                });
            }
        }
    }

    private long Sum(ProxyRuntime backend, Counter counter) =>
        _plane.State.Counters.Sum(_plane.State.Counters.Backend(backend.Config.Index), counter);

    private IEnumerable<DownBackend> Down()
    {
        foreach (var backend in _plane.Proxies.Where(static p => p.Servers.Count > 0 && !p.Config.Disabled))
        {
            if (backend.Servers.Any(static s => s.Counts))
            {
                // A server counts as up until its first check.
                if (backend.Servers.Any(static s =>
                    s.Counts && (!s.CheckEnabled || s.CheckResult == CheckResult.Passed)))
                {
                    _demand[backend] = (null, 0, true);
                }

                continue;
            }

            var (before, asked, wasUp) = _demand.GetValueOrDefault(backend);
            long sessions = Sum(backend, Counter.SessionsTotal) - Sum(backend, Counter.ProbeSessions);
            asked = (asked << 1) | (sessions > before ? 1u : 0);
            _demand[backend] = (sessions, asked, wasUp);

            // Some backends exist only for their checks, such as those that ask Redis Sentinel for the master.
            if (sessions > 0 || Routed.Overlaps([backend.Config.Index, -1]))
            {
                yield return new(backend.Config.Name,
                    BitOperations.PopCount(asked) >= (wasUp ? AskedSeconds : AskedSecondsIfNeverUp));
            }
        }
    }
}
