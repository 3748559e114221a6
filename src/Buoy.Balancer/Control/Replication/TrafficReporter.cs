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

    private readonly ControlPlane _plane;

    /// <summary>Of the backends that have had a server: their sessions, and a bit for each second with new ones.
    /// </summary>
    private readonly Dictionary<ProxyRuntime, (long Sessions, uint Asked)> _demand = [];
    private List<DownBackend>? _down;

    public TrafficReporter(ControlPlane plane) => (_plane, plane.State.Tallies.AreWanted) = (plane, true);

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
                    now.Answered - then.Answered, now.Failed - then.Failed, now.Silent - then.Silent, now.LastClient));
            }
        }
    }

    private IEnumerable<DownBackend> Down()
    {
        var counters = _plane.State.Counters;
        foreach (var backend in _plane.Proxies.Where(static p => p.Servers.Count > 0 && !p.Config.Disabled))
        {
            if (backend.Servers.Any(static s => s.Counts))
            {
                // A server counts as up until its first check.
                if (backend.Servers.Any(static s =>
                    s.Counts && (!s.CheckEnabled || s.CheckResult == CheckResult.Passed)))
                {
                    _demand[backend] = (long.MaxValue, 0);
                }

                continue;
            }

            if (_demand.TryGetValue(backend, out var demand))
            {
                long sessions = counters.Sum(counters.Backend(backend.Config.Index), Counter.SessionsTotal);
                _demand[backend] = demand = (sessions, (demand.Asked << 1) | (sessions > demand.Sessions ? 1u : 0));
            }

            yield return new(backend.Config.Name, BitOperations.PopCount(demand.Asked) >= AskedSeconds);
        }
    }
}
