using Buoy.Agents.Operations;
using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>
/// The executor: the agents of all classes, and the time that operations take from the loop
/// (<see cref="OperationQueues"/> says which is next). What an operation goes through:
/// 1. <see cref="Execute"/> queues it (2. after <c>CRM_meta_start_delay</c>, if given);
/// 3. its resource's queue starts it when the one before has ended;
/// 4. the agent ends it, at the latest when its timeout has run out;
/// 5. its result is handed out; a recurring one is queued again an interval later.
/// </summary>
public sealed class AgentExecutor : IAgentExecutor
{
    private const int DefaultTimeoutMs = 20_000, MetaDataTimeoutMs = 20_000, DefinitionTimeoutMs = 5_000;
    private readonly EventLoop _loop;
    private readonly AgentExecutorOptions _options;
    private readonly OperationQueues _operations = new();
    private readonly Dictionary<AgentName, string> _metaData = [];
    private readonly Dictionary<AgentName, AgentDefinition> _definitions = [];

    /// <summary>Results that wait for the meta-data of their agent.</summary>
    private readonly Dictionary<AgentName, List<Action<AgentDefinition>>> _wanted = [];
    private readonly IpAddressAgent _ipAddress;
    private readonly HaproxyAgent _haproxy;
    private readonly CheckAgent _check;
    private readonly NotifyAgent _notify;
    private readonly OcfAgent _ocf;
    private readonly LsbAgent _lsb;
    private readonly SystemdAgent _systemd;
    private readonly FenceAgent _fence;
    private readonly AlertAgent _alert;
    private readonly TransientFailures _failures;
    private readonly RefusedAgent _unknown = new("no such class: expected ocf, systemd, lsb, service or stonith");
    private EventLoop.LoopTimer? _timer;
    private bool _turnPosted;
    private bool _disposed;

    /// <inheritdoc/>
    public event Action<string, bool>? ReasonGone;

    /// <inheritdoc/>
    public event Action<string, string?>? ReadinessChanged;

    /// <summary>Makes an executor whose whole work runs on <paramref name="loop"/>.</summary>
    public AgentExecutor(EventLoop loop, AgentExecutorOptions? options = null)
    {
        _loop = loop;
        _options = options ?? new AgentExecutorOptions();
        _ipAddress = new IpAddressAgent(loop, _options, Report);
        _haproxy = new HaproxyAgent(loop, _options, Report);
        _ipAddress.LeaveBalancers = _haproxy.Leave;
        _options.Addresses?.IsBusy = () => _operations.IsBusy;
        _failures = new TransientFailures(static () => EventLoop.Now, (ms, look) => _ = loop.Schedule(ms, look),
            (resource, known) => ReasonGone?.Invoke(resource, known));
        _haproxy.Readiness.ReasonGone = (resource, known) =>
        {
            if (known)
            {
                ReasonGone?.Invoke(resource, true);
            }
            else
            {
                _failures.Note(resource, TransientFailure.Unknown);
            }
        };
        _ipAddress.NetworkChanged = _failures.Look;
        _options.Addresses?.MembersChanged += _failures.LookAtOnce;
        _ipAddress.Refused = resource =>
        {
            if (_ipAddress.InUse(resource) is { } conflict)
            {
                _failures.Note(resource, conflict);
            }
        };
        _haproxy.Readiness.Told = _ipAddress.ReadinessChanged = OnReadiness;
        _haproxy.ReloadAsked = resource => Reload(resource, static _ => { });
        _ipAddress.Begin();
        _check = new CheckAgent(loop, _options);
        _notify = new NotifyAgent(loop, _options, _check.HasFailed);
        _ocf = new OcfAgent(loop, _options);
        _lsb = new LsbAgent(loop, _options);
        _systemd = new SystemdAgent(loop, _options);
        _fence = new FenceAgent(loop, _options);
        _alert = new AlertAgent(loop, _options);
        foreach (var leftover in Leftover.Find(_options.StateDirectory))
        {
            Await(leftover);
        }
    }

    /// <inheritdoc/>
    public void Execute(AgentRequest request, Action<AgentResult> done)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        var bounded = request.TimeoutMs > 0 ? request : request with { TimeoutMs = DefaultTimeoutMs };
        var operation = new Operation(bounded, done);
        if (request.Agent.Class == "ocf" && request.Task is not "meta-data")
        {
            // Read beside the first operation, so that its result need not wait.
            Define(request.Agent, null);
        }

        if (request.IntervalMs > 0)
        {
            Cancel(request.ResourceId, request.Task, request.IntervalMs);
        }

        _operations.Add(operation, request.Attributes.TryGetValue("CRM_meta_start_delay", out string? text)
            ? Interval.Parse(text, 1) ?? 0 : 0, EventLoop.Now);
        Wake();
    }

    /// <inheritdoc/>
    public void Reload(string? resourceId, Action<IReadOnlyList<ReloadResult>> done)
    {
        const int TimeoutMs = 30_000;
        var known = _haproxy.Readiness.Known.Where(r => resourceId is null || r.ResourceId == resourceId).ToList();
        var results = new List<ReloadResult>();
        if (known.Count == 0)
        {
            done(results);
        }

        foreach (var request in known)
        {
            Execute(request with { Task = "reload", IntervalMs = 0, TimeoutMs = TimeoutMs }, r =>
            {
                var result = new ReloadResult(request.ResourceId, r.Rc, r.ExitReason);
                _options.Log(
                    new AgentLogLine(request.ResourceId, "reload", r.Rc is not (Ocf.Ok or Ocf.NotRunning), r.Rc switch
                {
                    Ocf.Ok => "the balancer reloaded its configuration",
                    Ocf.NotRunning => "does not run here; its configuration is good",
                    _ => $"the previous configuration stays in effect: {r.ExitReason}",
                }));
                results.Add(result);
                if (results.Count == known.Count)
                {
                    done(results);
                }
            });
        }
    }

    private void OnReadiness(string resource, string? problem)
    {
        _options.Log(new AgentLogLine(resource, "check", problem is not null,
            problem is null ? "this node can run it" : $"this node cannot run it: {problem}"));
        ReadinessChanged?.Invoke(resource, problem);
    }

    /// <inheritdoc/>
    public bool Cancel(string resourceId, string task, long intervalMs)
    {
        if (_operations.Cancel(resourceId, task, intervalMs) is not { } operation)
        {
            return false;
        }

        operation.Running?.Abort();
        Wake();
        return true;
    }

    /// <inheritdoc/>
    public void CancelAll(string resourceId)
    {
        foreach (var operation in _operations.Recurring(resourceId))
        {
            Cancel(resourceId, operation.Request.Task, operation.Request.IntervalMs);
        }
    }

    /// <inheritdoc/>
    public void MetaData(AgentName agent, Action<string?> done)
    {
        if (AgentCatalog.BuiltInMetaData(agent) is { } known)
        {
            _loop.Post(() => done(known));
            return;
        }

        if (_metaData.TryGetValue(agent, out string? cached))
        {
            _loop.Post(() => done(cached));
            return;
        }

        if (agent.Class is not "ocf" and not "stonith")
        {
            _loop.Post(() => done(AgentCatalog.ServiceMetaData(agent, _options)));
            return;
        }

        var request = new AgentRequest(
            agent, agent.ToString(), "meta-data", 0, MetaDataTimeoutMs, 0, new Dictionary<string, string>());
        Execute(request, r =>
        {
            if (r is { Rc: 0, Status: OperationStatus.Done })
            {
                _metaData[agent] = r.Output;
            }

            done(r is { Rc: 0, Status: OperationStatus.Done } ? r.Output : null);
        });
    }

    /// <summary>
    /// Ends recurring operations and announcements, and aborts what runs. Addresses and balancers stay as they are.
    /// </summary>
    public void Dispose()
    {
        _disposed = true;
        _failures.Dispose();
        _timer?.Cancel();
        foreach (var operation in _operations.Clear())
        {
            operation.Running?.Abort();
        }

        _ipAddress.Dispose();
        _haproxy.Dispose();
        _systemd.Dispose();
    }

    /// <summary>
    /// Holds a resource's queue until what a former daemon began with it has ended, at most to its timeout.
    /// </summary>
    private void Await(Leftover leftover)
    {
        if (PidFd.Open(leftover.Pid) is not { } process)
        {
            return;
        }

        // A former daemon's operations of one resource ran one at a time, so there is one; what it left behind else
        // ends here.
        var operation = new Operation(
            new AgentRequest(new AgentName("", null, ""), leftover.ResourceId, leftover.Task, 0, 0, 0,
                new Dictionary<string, string>()), static _ => { });
        _ = _operations.Occupy(operation);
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
            if (_operations.IsCurrent(operation))
            {
                _operations.End(operation, EventLoop.Now);
                Wake();
            }
        });
    }

    private IAgent Agent(AgentName name) => name switch
    {
        _ when name == AgentCatalog.IpAddress => _ipAddress,
        _ when name == AgentCatalog.Haproxy => _haproxy,
        { Class: "ocf", Provider: "buoy", Type: "Check" } => _check,
        { Class: "ocf", Provider: "buoy", Type: "Notify" } => _notify,
        { Class: "ocf" } => _ocf,
        { Class: "systemd" } => _systemd,
        { Class: "lsb" } => _lsb,
        { Class: "service" } => File.Exists(Path.Combine(_options.LsbRoot, name.Type)) ? _lsb : _systemd,
        { Class: "stonith" } => _fence,
        { Class: AlertAgent.Class } => _alert,
        _ => _unknown,
    };

    /// <summary>
    /// Results never arrive while the caller is still in a call of ours: starting is the loop's next turn.
    /// </summary>
    private void Wake()
    {
        if (!_turnPosted)
        {
            _turnPosted = true;
            _loop.Post(Turn);
        }
    }

    private void Turn()
    {
        _turnPosted = false;
        while (!_disposed && _operations.Begin(EventLoop.Now) is { } operation)
        {
            operation.StartedAt = EventLoop.NowMicros;
            operation.Started = DateTimeOffset.UtcNow;
            operation.Running = null;
            var running = Start(operation);
            if (_operations.IsCurrent(operation))
            {
                operation.Running = running;
            }
        }

        _timer?.Cancel();
        _timer = _disposed || _operations.NextAt is not { } at ? null : _loop.Schedule(at - EventLoop.Now, Turn);
    }

    private IRunningOperation? Start(Operation operation)
    {
        try
        {
            return Agent(operation.Request.Agent).Start(operation.Request, o => End(operation, o));
        }
        catch (Exception e) when (e is LinuxException or IOException or UnauthorizedAccessException)
        {
            int rc = e is UnauthorizedAccessException or LinuxException { Errno: 1 or 13 } ? Ocf.NoPermission
                : Ocf.Error;
            End(operation, new Outcome(
                rc, e.Message, Transient: rc == Ocf.NoPermission ? null : TransientFailure.Unknown));
            return null;
        }
    }

    private void End(Operation operation, Outcome outcome)
    {
        if (!_operations.IsCurrent(operation))
        {
            return;
        }

        if (operation is { Request.Task: "start", Settled: false }
            && outcome is { Rc: Ocf.Ok, Status: OperationStatus.Done })
        {
            // An address may have waited for this program: the start is over when it is here.
            operation.Settled = true;
            if (_ipAddress.WhenHere(() => End(operation, outcome)))
            {
                return;
            }
        }

        operation.Running = null;
        _operations.End(operation, EventLoop.Now);
        if (!operation.Cancelled && !_disposed)
        {
            Hand(operation, outcome);
        }

        Wake();
    }

    /// <summary>Hands a result out; of a recurring operation only news.</summary>
    private void Hand(Operation operation, Outcome outcome)
    {
        if (!operation.IsNews(outcome.Rc, outcome.Status))
        {
            return;
        }

        long now = EventLoop.NowMicros;
        var result = new AgentResult(
            outcome.Rc, outcome.Status, outcome.Reason, operation.Started, (now - operation.StartedAt) / 1000,
            operation.QueueMs,
            operation.Request.Task == "meta-data" ? outcome.Output : "") { LeftNothing = outcome.LeftNothing };
        if (operation.Request is { Agent.Class: "ocf", Task: not "meta-data" })
        {
            Define(operation.Request.Agent, d =>
            {
                if (!operation.Cancelled && !_disposed)
                {
                    operation.Done(result with { Definition = d });
                    Remember(operation.Request, outcome);
                }
            });
        }
        else
        {
            operation.Done(result);
            Remember(operation.Request, outcome);
        }
    }

    /// <summary>
    /// Keeps why a resource failed here, after the cluster has the failure: that the reason is gone must come later.
    /// </summary>
    private void Remember(AgentRequest request, Outcome outcome)
    {
        if (request.Task is not ("start" or "monitor" or "status"))
        {
            return;
        }

        if (outcome.Transient is { } failure)
        {
            _failures.Note(request.ResourceId, failure);
        }
        else if (request.IntervalMs == 0 && (request.Task != "start" || outcome.Rc == Ocf.Ok))
        {
            // A start that went well, or a probe: there was no failure, or it was cleaned up.
            _failures.Forget(request.ResourceId);
        }
    }

    /// <summary>Hands out what the agent's meta-data says, at once where it is known.</summary>
    private void Define(AgentName agent, Action<AgentDefinition>? use)
    {
        if (_definitions.TryGetValue(agent, out var known))
        {
            use?.Invoke(known);
            return;
        }

        if (AgentCatalog.BuiltInMetaData(agent) is { } builtIn)
        {
            _definitions[agent] = known = AgentDefinition.Read(builtIn);
            use?.Invoke(known);
            return;
        }

        if (_wanted.TryGetValue(agent, out var waiting))
        {
            if (use is not null)
            {
                waiting.Add(use);
            }

            return;
        }

        _wanted[agent] = use is null ? [] : [use];
        var request = new AgentRequest(
            agent, agent.ToString(), "meta-data", 0, DefinitionTimeoutMs, 0, new Dictionary<string, string>());
        Execute(request, r =>
        {
            var definition = AgentDefinition.Unknown;
            if (r is { Rc: 0, Status: OperationStatus.Done })
            {
                definition = AgentDefinition.Read(r.Output);
                _metaData[agent] = r.Output;
            }

            if (r.Status != OperationStatus.NotInstalled)
            {
                // An agent that is not there yet is asked again.
                _definitions[agent] = definition;
            }

            _wanted.Remove(agent, out var all);
            all?.ForEach(u => u(definition));
        });
    }

    /// <summary>An agent learnt something by itself: every recurring monitor of the resource says it now.</summary>
    private void Report(string resourceId, Outcome outcome)
    {
        if (_disposed)
        {
            return;
        }

        foreach (var operation in _operations.Recurring(resourceId)
            .Where(static o => o.Request.Task is "monitor" or "status"))
        {
            if (operation.Last is not null && !operation.Cancelled)
            {
                operation.Started = DateTimeOffset.UtcNow;
                operation.StartedAt = EventLoop.NowMicros;
                operation.QueueMs = 0;
                Hand(operation, outcome);
            }
        }
    }
}
