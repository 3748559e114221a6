using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Reports to the cluster daemon whether this balancer reaches its backends and has free descriptors. Control thread
/// only.
/// </summary>
internal sealed class CheckReporter(EventLoop loop, ControlPlane plane, Func<bool> isActive, Action<Frame> send)
{
    /// <summary>Health checks that finish within this time are reported in one frame.</summary>
    private const int GatherMs = 100;

    private readonly HashSet<ProxyRuntime> _passed = [];

    /// <summary>The backends whose last check failed, each with the time at which that check began.</summary>
    private readonly Dictionary<ProxyRuntime, long> _failed = [];

    /// <summary>The servers whose state no check has confirmed yet. It is null before the first report.</summary>
    private List<ServerRuntime>? _unchecked;
    private long _sentAt;
    private bool _isPlanned, _hasPassed;

    /// <summary>The addresses configured with <c>source</c>.</summary>
    public IEnumerable<IPAddress> Sources =>
        plane.Servers.Select(static s => SourceOf(s)?.Address).OfType<IPAddress>().Distinct();

    public void OnChecked(ServerRuntime server, long durationMs)
    {
        if (!Counts(server) || server.CheckResult is not (CheckResult.Passed or CheckResult.Failed))
        {
            return;
        }

        // A passed check that changes nothing waits for the report that is sent every second. On a standby it is
        // reported early, because a failover may be waiting for it.
        bool isNews = server.CheckResult == CheckResult.Failed || !_hasPassed || !isActive()
            || _failed.ContainsKey(server.Backend);
        if (server.CheckResult == CheckResult.Failed)
        {
            _failed[server.Backend] = EventLoop.Now - durationMs;
        }
        else
        {
            _hasPassed = true;
            _passed.Add(server.Backend);
            _failed.Remove(server.Backend);
        }

        if (isNews && !_isPlanned)
        {
            _isPlanned = true;
            loop.Schedule(Math.Max(0, _sentAt + GatherMs - EventLoop.Now), Report);
        }
    }

    /// <summary>
    /// Sends the check results. It is also called once a second, because the daemon forgets a failure that is not
    /// repeated.
    /// </summary>
    public void Report()
    {
        _isPlanned = false;
        _sentAt = EventLoop.Now;
        bool areAllDown = _failed.Count > 0 && !plane.Servers.Any(static s => s.Counts);
        var failing =
            from failed in _failed
            let servers = failed.Key.Servers.Where(Counts)
            where isActive() || !servers.Any(HasSource)
            where servers.Any() && servers.All(static s => s.CheckResult == CheckResult.Failed || !TakesClients(s))
            select new CheckOutcome(failed.Key.Config.Name, HealthOf(servers, areAllDown), _sentAt - failed.Value);
        string addresses = isActive() ? "" : string.Join('\n', _failed.Keys.Select(AddressLine));
        _unchecked ??= [.. plane.Servers];
        _unchecked.RemoveAll(static s => !AwaitsCheck(s));
        send(new Frame(FrameKind.Checks, addresses, DescriptorBudget.IsExhausted() ? 1 : 0, CheckOutcome.Write(
        [
            .. _unchecked.Select(static s => new CheckOutcome(s.Backend.Config.Name, BackendHealth.Unchecked, 0))
                .Distinct(),
            .. _passed.Select(static b => new CheckOutcome(b.Config.Name, BackendHealth.Passed, 0)),
            .. failing,
        ])));
        _passed.Clear();
        if (plane.State.Quic is { IsListening: true } or { Skipped.Count: > 0 })
        {
            send(new Frame(FrameKind.QuicBinds, plane.State.Quic.Skipped is [var why, ..] ? why : ""));
        }
    }

    private BackendHealth HealthOf(IEnumerable<ServerRuntime> failingServers, bool areAllDown)
    {
        if (areAllDown)
        {
            return _hasPassed ? BackendHealth.AllDown : BackendHealth.NoneUp;
        }

        return failingServers.Any(TakesClients) ? BackendHealth.Failing : BackendHealth.Down;
    }

    private static string AddressLine(ProxyRuntime backend)
    {
        var addresses = backend.Servers.Where(Counts).Select(static s => s.Address).Distinct();
        return $"{backend.Config.Name} {string.Join(' ', addresses)}";
    }

    /// <summary>Whether the server's state is still its initial one, or one that another node has reported.</summary>
    private static bool AwaitsCheck(ServerRuntime s) =>
        s is { Config.Check: true, CheckEnabled: true, Health.InMaintenance: false, Address: not null }
        && s.CheckResult switch
        {
            CheckResult.Unknown => true,
            CheckResult.Failed => TakesClients(s),
            CheckResult.Passed => !s.Health.Usable && s.Agent is null,
            _ => false,
        };

    private static bool TakesClients(ServerRuntime s) =>
        s.Health is { Usable: true, State: not OperationalState.Stopping };

    /// <summary>
    /// The <c>source</c> address may be the floating IP, so a failed check on a standby proves nothing.
    /// </summary>
    private static bool HasSource(ServerRuntime s) => SourceOf(s) is not null;

    private static SourceConfig? SourceOf(ServerRuntime s) => s.Config.Source ?? s.Backend.Config.Source;

    /// <summary>
    /// Whether the server's checks matter for the report. A server on loopback does not, because it is a different
    /// server on each node. The service of a login does all the same, since its node can serve nobody without it. A
    /// server whose name does not resolve counts as unreachable.
    /// </summary>
    private static bool Counts(ServerRuntime s) => s is { CheckEnabled: true, UserWeight: > 0, Health.Draining: false }
        && (s.Health.Admin & (AdminFlags.ForcedMaintenance | AdminFlags.InheritedMaintenance)) == 0
        && (s.Backend.Config.IsLoginService || IsRemote(s));

    private static bool IsRemote(ServerRuntime s) =>
        s.Address is { } address ? !IPAddress.IsLoopback(address) : s.Fqdn is not null;
}
