using System.Numerics;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.State;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>Reports to the cluster daemon what happens to this balancer's clients. Control thread only.</summary>
internal sealed class TrafficReporter
{
    /// <summary>
    /// A backend that is down counts as missed by clients if they have asked for it in this many of the last 32
    /// seconds.
    /// </summary>
    private const int AskedSeconds = 3;

    /// <summary>
    /// The threshold for a backend that this process has never seen up. Such a backend may be down by design, and only
    /// hit by scanners.
    /// </summary>
    private const int AskedSecondsIfNeverUp = 10;

    /// <summary>The most backends that are named for each limit that was reached.</summary>
    private const int MaxNamedBackends = 5;

    private readonly ControlPlane _plane;

    /// <summary>
    /// For each backend: its session count, one bit for each recent second with new sessions, and whether it was ever
    /// up.
    /// </summary>
    private readonly Dictionary<ProxyRuntime, (long? Sessions, uint Asked, bool WasUp)> _demand = [];
    private List<DownBackend>? _down;
    private ReachedLimits _limits = ReachedLimits.None;

    public TrafficReporter(ControlPlane plane)
    {
        _plane = plane;
        plane.State.Tallies.AreWanted = true;
    }

    /// <summary>Whether <c>buoy server</c> has taken a server out.</summary>
    public Predicate<ServerRuntime> IsHeld { get; init; } = static _ => false;

    /// <summary>The backends to which a frontend can lead; -1 stands for all.</summary>
    private HashSet<int> Routed => field ??= [.. _plane.State.Config.Proxies.Where(static p => p.HasFrontend)
        .SelectMany(BackendsOf)];

    /// <summary>The backends that are a frontend's only one.</summary>
    private HashSet<int> Sole => field ??=
        [.. _plane.State.Config.Proxies.Where(static p => p.HasFrontend && !p.SwitchesBackends).SelectMany(BackendsOf)];

    /// <summary>Called when a new daemon has connected, which needs a full report.</summary>
    public void Restart() => _down = null;

    /// <summary>Called once a second. Returns null if there is nothing new to report.</summary>
    public Frame? Report()
    {
        var counts = Counts().ToList();
        var down = Down().Concat(Empty()).ToList();
        var config = _plane.State.Config;
        var limits = Limits();
        if (counts.Count == 0 && _down?.SequenceEqual(down) == true && limits.IsSameAs(_limits))
        {
            return null;
        }

        List<int> ports = [];
        if (_down is null)
        {
            var enabledBinds = config.Binds.Where(b => !config.Proxies[b.Proxy].Disabled);
            ports = [.. enabledBinds.Select(static b => b.EndPoint?.Port).OfType<int>()];
        }

        TrafficFrame frame = new(ports, counts, down)
        {
            KubernetesPorts = _down is null ? KubernetesPorts() : [], Limits = limits,
        };
        _down = down;
        _limits = limits;
        return new(FrameKind.Traffic, Body: frame.Write());
    }

    /// <summary>Returns the clients since the last report. Called when another process has replaced this one.</summary>
    public Frame ReportLast() => new(FrameKind.LastTraffic, Body: new TrafficFrame([], [.. Counts()], []).Write());

    private ReachedLimits Limits()
    {
        var config = _plane.State.Config;
        List<FullPort> full = [];
        foreach (var bind in config.Binds)
        {
            if (bind.EndPoint is { } at && _plane.DataPlane?.ReachedLimit(bind) is { } limit)
            {
                full.Add(new FullPort(at.Port, limit));
            }
        }

        var withoutPorts = _plane.Proxies.Where(p => _plane.State.PortShortage.Affects(p.Config.Index));
        var queueing = _plane.Proxies.Where(p => p.Servers.Count > 0 && Sum(p, Counter.QueueCurrent) > 0);
        return new ReachedLimits(full, Names(withoutPorts), Names(queueing));

        static List<string> Names(IEnumerable<ProxyRuntime> backends) =>
            [.. backends.Take(MaxNamedBackends).Select(static p => p.Config.Name)];
    }

    private static IEnumerable<int> BackendsOf(ProxyConfig frontend) => (frontend.Rules?.Backends ?? [])
        .Select(static r => r.Backend).Append(frontend.DefaultBackend ?? frontend.Index);

    /// <summary>
    /// A maintenance page needs no servers, and neither does a <c>listen</c> that is used as a frontend.
    /// </summary>
    private bool NeedsServers(ProxyConfig proxy) => proxy.Rules?.MonitorUri is null && !MayExistForPortChecks(proxy)
        && proxy is { HasBackend: true, Disabled: false, HasOwnPage: false, SwitchesBackends: false };

    /// <summary>In <c>mode tcp</c> a port check looks like a client, and it ends in a catch-all backend.</summary>
    private bool MayExistForPortChecks(ProxyConfig proxy) =>
        proxy.Mode == ProxyMode.Tcp && (proxy.HasFrontend || !Sole.Contains(proxy.Index));

    private List<int> KubernetesPorts()
    {
        var config = _plane.State.Config;
        return [.. config.Proxies.Where(static p => p is { HasFrontend: true, Disabled: false, Mode: ProxyMode.Tcp })
            .Where(p => BackendsOf(p).Any(b => b >= 0 && SourceSensitivity.IsKubernetes(config, config.Proxies[b])))
            .SelectMany(static p => p.Binds).Select(static b => b.EndPoint?.Port).OfType<int>()];
    }

    private IEnumerable<ClientCounts> Counts()
    {
        foreach (var (at, cells) in _plane.State.Tallies.All)
        {
            var now = cells[0];
            var then = cells[1];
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

            long sessions = Sum(backend, Counter.SessionsTotal) - Sum(backend, Counter.ProbeSessions);
            bool isMissed = NoteDemand(backend, sessions, isEssential: false);
            if (!isMissed && backend.Servers.TrueForAll(IsHeld))
            {
                continue;
            }

            // Some backends exist only for their checks, such as those that ask Redis Sentinel for the master.
            if (sessions > 0 || Routed.Overlaps([backend.Config.Index, -1]))
            {
                yield return new(backend.Config.Name, isMissed);
            }
        }
    }

    /// <summary>
    /// Many backends have no servers by design, so an empty one is reported only while clients keep asking for it.
    /// </summary>
    private IEnumerable<DownBackend> Empty()
    {
        foreach (var backend in _plane.Proxies.Where(p => p.Servers.Count == 0 && NeedsServers(p.Config)))
        {
            bool isEssential = Sole.Contains(backend.Config.Index) && !backend.Config.HasRules;
            if (NoteDemand(backend, Sum(backend, Counter.FoundNoServer), isEssential))
            {
                yield return new(backend.Config.Name, IsMissed: true) { IsEmpty = true };
            }
        }
    }

    /// <summary>
    /// Records a backend's sessions. Returns true if clients have asked for it often enough to miss it.
    /// </summary>
    /// <param name="isEssential">Whether the backend cannot be down by design.</param>
    private bool NoteDemand(ProxyRuntime backend, long sessions, bool isEssential)
    {
        var (before, asked, wasUp) = _demand.GetValueOrDefault(backend);
        asked = (asked << 1) | (sessions > before ? 1u : 0);
        _demand[backend] = (sessions, asked, wasUp);
        return BitOperations.PopCount(asked) >= (wasUp || isEssential ? AskedSeconds : AskedSecondsIfNeverUp);
    }
}
