using Buoy.Agents.Fencing;
using Buoy.Agents.Operations;
using Buoy.Agents.Systemd;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>The executor with the agents of all classes.</summary>
public sealed class AgentExecutor : QueuedExecutor, IAgentExecutor
{
    private const int MetaDataTimeoutMs = 20_000;
    private readonly EventLoop _loop;
    private readonly AgentExecutorOptions _options;
    private readonly IpAddressAgent _ipAddress;
    private readonly HaproxyAgent _haproxy;
    private readonly CheckAgent _check;
    private readonly NotifyAgent _notify;
    private readonly OcfAgent _ocf;
    private readonly LsbAgent _lsb;
    private readonly SystemdAgent _systemd;
    private readonly FenceAgent _fence;
    private readonly AlertAgent _alert;
    private readonly RefusedAgent _unknown = new("no such class: expected ocf, systemd, lsb, service or stonith");

    /// <inheritdoc/>
    public event Action<string, string?>? ReadinessChanged;

    /// <inheritdoc/>
    public IEnumerable<(string Resource, string Text)> ForeignListeners => _haproxy.ForeignListeners;

    public Balancer.IBalancerSupervision Balancers => _haproxy;

    /// <inheritdoc/>
    public bool HasBeenPassive(string resource, long ms) => _notify.HasBeenPassive(resource, ms);

    /// <summary>Makes an executor whose whole work runs on <paramref name="loop"/>.</summary>
    public AgentExecutor(EventLoop loop, AgentExecutorOptions? options = null)
        : base(loop, options?.Addresses)
    {
        _loop = loop;
        _options = options ?? new AgentExecutorOptions();
        _ipAddress = new IpAddressAgent(loop, _options, Report);
        _haproxy = new HaproxyAgent(loop, _options, Report);
        _ipAddress.LeaveBalancers = _haproxy.Leave;
        _haproxy.Readiness.ReasonGone = (resource, known) =>
        {
            if (known)
            {
                OnReasonGone(resource, known: true);
            }
            else
            {
                Failures.Note(resource, TransientFailure.Unknown);
            }
        };
        _ipAddress.NetworkChanged = Failures.Check;
        _ipAddress.Refused = resource =>
        {
            if (_ipAddress.InUse(resource) is { } conflict)
            {
                Failures.Note(resource, conflict);
            }
        };
        _ipAddress.ReadinessChanged = OnReadiness;
        _haproxy.Readiness.Reported = _ipAddress.ReadinessChanged;
        _haproxy.ReloadAsked = (resource, isByOperator) => Reload(resource, isByOperator, static _ => { });
        _ipAddress.Begin();
        _check = new CheckAgent(loop, _options);
        _notify = new NotifyAgent(loop, _options, _check);
        _ocf = new OcfAgent(loop, _options);
        _systemd = new SystemdAgent(loop, _options);
        _lsb = new LsbAgent(loop, _options, _systemd);
        _fence = new FenceAgent(loop, _options);
        _alert = new AlertAgent(loop, _options);
        foreach (var leftover in OrphanedOperation.Find(_options.StateDirectory))
        {
            Await(leftover);
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> Reloadable => [.. _haproxy.Readiness.Known.Select(static r => r.ResourceId)];

    /// <inheritdoc/>
    public void Reload(string? resourceId, bool refusesDamagedPem, Action<IReadOnlyList<ReloadResult>> done)
    {
        const int TimeoutMs = 30_000;
        var known = _haproxy.Readiness.Known.Where(r => resourceId is null || r.ResourceId == resourceId).ToList();
        var results = new List<ReloadResult>();
        if (known.Count == 0)
        {
            done(results);
        }

        foreach (var request in known.Select(r => r with { RefusesDamagedPem = refusesDamagedPem }))
        {
            Execute(request with { Task = "reload", IntervalMs = 0, TimeoutMs = TimeoutMs }, r =>
            {
                bool hasWholeReason = r is { Rc: Ocf.NotInstalled, Output.Length: > 0 };
                var result = hasWholeReason ? new ReloadResult(request.ResourceId, r.Rc, r.Output, "")
                    : new ReloadResult(request.ResourceId, r.Rc, r.ExitReason, r.Output);
                _options.Log(
                    new AgentLogLine(request.ResourceId, "reload", r.Rc is not (Ocf.Ok or Ocf.NotRunning), r.Rc switch
                {
                    Ocf.Ok => "the balancer reloaded its configuration",
                    Ocf.NotRunning when r.ExitReason == "" => "does not run here; its configuration is good",
                    _ => $"the previous configuration stays in effect: {r.ExitReason}",
                }));

                // Only the caller waits for the old clients. The operation has finished, so it does not delay a restart
                // or a move of the balancer.
                _haproxy.AfterClientsLeft(request.ResourceId, () => Report(result));
            });
        }

        void Report(ReloadResult result)
        {
            results.Add(result);
            if (results.Count == known.Count)
            {
                done(results);
            }
        }
    }

    private void OnReadiness(string resource, string? problem)
    {
        _options.Log(new AgentLogLine(resource, "check", problem is not null,
            problem is null ? "this node can run it" : $"this node cannot run it: {problem}"));
        ReadinessChanged?.Invoke(resource, problem);
    }

    /// <summary>
    /// Cancels recurring operations and address announcements, and aborts running operations. Addresses and balancers
    /// stay as they are.
    /// </summary>
    public override void Dispose()
    {
        base.Dispose();
        _ipAddress.Dispose();
        _haproxy.Dispose();
        _systemd.Dispose();
    }

    /// <summary>
    /// Blocks a resource's queue until an operation that a previous daemon started has finished, or is killed at its
    /// timeout.
    /// </summary>
    private void Await(OrphanedOperation leftover)
    {
        if (PidFd.Open(leftover.Pid) is not { } process)
        {
            return;
        }

        var release = Occupy(leftover.ResourceId, leftover.Task);
        _options.Log(new AgentLogLine(leftover.ResourceId, leftover.Task, true,
            $"process {leftover.Pid} of the previous daemon still runs: waiting for it"));
        var limit = _loop.Schedule(
            Math.Max(0, (long)(leftover.Deadline - DateTimeOffset.UtcNow).TotalMilliseconds),
            () => process.SignalGroup(ProcessControl.SigKill));
        _loop.Add(process.Fd, PollEvents.Readable, _ =>
        {
            limit.Cancel();
            _loop.Remove(process.Fd);
            process.Dispose();
            release();
        });
    }

    private protected override IAgent Agent(AgentName name) => name switch
    {
        _ when name == AgentCatalog.IpAddress => _ipAddress,
        _ when name == AgentCatalog.Haproxy => _haproxy,
        { Class: "ocf", Provider: "buoy", Type: "Check" } => _check,
        { Class: "ocf", Provider: "buoy", Type: "Notify" } => _notify,
        { Class: "ocf" } => _ocf,
        { Class: "systemd" } => _systemd,
        // The init script that HAProxy's package leaves behind does not know Buoy's unit.
        { Class: "lsb" or "service", Type: "haproxy" } when Directory.Exists(_options.SystemdRunDirectory)
            && AgentCatalog.UnitFiles(Balancer.BalancerUnit.Name).Any(File.Exists) => _systemd,
        { Class: "lsb" } => _lsb,
        { Class: "service" } => File.Exists(Path.Combine(_options.LsbRoot, name.Type)) ? _lsb : _systemd,
        { Class: "stonith" } => _fence,
        { Class: AlertAgent.Class } => _alert,
        _ => _unknown,
    };
}
