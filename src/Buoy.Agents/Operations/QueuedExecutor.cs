using Buoy.Linux;
using Buoy.Network.Floating;

namespace Buoy.Agents.Operations;

/// <summary>
/// An executor without its agents, and so without I/O: the simulator runs it too. An operation has these steps:
/// 1. <see cref="Execute"/> queues it, after <c>CRM_meta_start_delay</c> if that is given;
/// 2. its resource's queue starts it when the previous one has finished;
/// 3. the agent finishes it, at the latest when its timeout expires;
/// 4. its result is reported, and a recurring one is queued again an interval later.
/// </summary>
public abstract class QueuedExecutor : IDisposable, IAddressOperations
{
    private const int DefaultTimeoutMs = 20_000, DefinitionTimeoutMs = 5_000;
    private readonly ILoopClock _loop;
    private readonly AddressNode? _node;
    private readonly OperationQueues _operations = new();
    private readonly Dictionary<AgentName, AgentDefinition> _definitions = [];
    private readonly List<Action> _arrivals = [];

    /// <summary>Results that wait for the meta-data of their agent.</summary>
    private readonly Dictionary<AgentName, List<Action<AgentDefinition>>> _wanted = [];
    private ILoopTimer? _timer;
    private bool _turnPosted;
    private bool _disposed;

    private protected QueuedExecutor(ILoopClock loop, AddressNode? addresses)
    {
        _loop = loop;
        _node = addresses;
        Failures = new TransientFailures(() => loop.Now, (ms, look) => _ = loop.Schedule(ms, look), OnReasonGone);
        addresses?.Operations = this;
        addresses?.Changed += ReportArrivals;
    }

    /// <inheritdoc cref="IAgentExecutor.ReasonGone"/>
    public event Action<string, bool>? ReasonGone;

    internal TransientFailures Failures { get; }

    public bool IsBusy => _operations.IsBusy;

    public void OnMembersChanged() => Failures.CheckAtOnce();

    /// <inheritdoc cref="IAgentExecutor.Execute"/>
    public void Execute(AgentRequest request, Action<AgentResult> done)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        var bounded = request.TimeoutMs > 0 ? request : request with { TimeoutMs = DefaultTimeoutMs };
        var operation = new Operation(bounded, done);
        if (request.Agent.Class == "ocf" && request.Task is not "meta-data")
        {
            // The meta-data is read in parallel with the first operation, so that its result need not wait.
            Define(request.Agent, null);
        }

        if (request.IntervalMs > 0)
        {
            Cancel(request.ResourceId, request.Task, request.IntervalMs);
        }

        long delayMs = 0;
        if (request.Attributes.TryGetValue("CRM_meta_start_delay", out string? text))
        {
            delayMs = Interval.Parse(text, 1) ?? 0;
        }

        _operations.Add(operation, delayMs, _loop.Now);
        Wake();
    }

    /// <inheritdoc cref="IAgentExecutor.Cancel"/>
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

    /// <inheritdoc cref="IAgentExecutor.CancelAll"/>
    public void CancelAll(string resourceId)
    {
        foreach (var operation in _operations.Recurring(resourceId))
        {
            Cancel(resourceId, operation.Request.Task, operation.Request.IntervalMs);
        }
    }

    /// <summary>Cancels recurring operations and aborts running ones.</summary>
    public virtual void Dispose()
    {
        _disposed = true;
        Failures.Dispose();
        _timer?.Cancel();
        foreach (var operation in _operations.Clear())
        {
            operation.Running?.Abort();
        }
    }

    private protected abstract IAgent Agent(AgentName name);

    private protected void OnReasonGone(string resource, bool known) => ReasonGone?.Invoke(resource, known);

    /// <summary>
    /// Blocks a resource's queue for an agent of the previous daemon, until the returned action is called. That daemon
    /// ran one operation of a resource at a time, so a second call for the same resource blocks nothing.
    /// </summary>
    private protected Action Occupy(string resource, string task)
    {
        var operation = new Operation(
            new AgentRequest(new AgentName("", null, ""), resource, task, 0, 0, 0, new Dictionary<string, string>()),
            static _ => { });
        _ = _operations.Occupy(operation);
        return () =>
        {
            if (_operations.IsCurrent(operation))
            {
                _operations.End(operation, _loop.Now);
                Wake();
            }
        };
    }

    /// <summary>
    /// Starts queued operations on the event loop's next iteration, so that no result is delivered while the caller is
    /// still inside a call to this executor.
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
        while (!_disposed && _operations.Begin(_loop.Now) is { } operation)
        {
            operation.StartedAt = _loop.NowMicros;
            operation.Started = _loop.Wall.ToUniversalTime();
            operation.Running = null;
            var running = Start(operation);
            if (_operations.IsCurrent(operation))
            {
                operation.Running = running;
            }
        }

        _timer?.Cancel();
        _timer = _disposed || _operations.NextAt is not { } at ? null : _loop.Schedule(at - _loop.Now, Turn);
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
            // A floating IP may have waited for this program. The start finishes only when that address has arrived.
            operation.Settled = true;
            if (WhenHere(() => End(operation, outcome)))
            {
                return;
            }
        }

        operation.Running = null;
        _operations.End(operation, _loop.Now);
        if (!operation.Cancelled && !_disposed)
        {
            Deliver(operation, outcome);
        }

        Wake();
    }

    /// <summary>
    /// Called when a resource has started on this node. Returns true if an address that waited for it is arriving;
    /// <paramref name="done"/> is then called once it has arrived.
    /// </summary>
    private bool WhenHere(Action done)
    {
        _node?.Turn();
        if (_node?.Hosts.Any(static h => h.IsArriving) != true)
        {
            return false;
        }

        _arrivals.Add(done);
        return true;
    }

    private void ReportArrivals()
    {
        if (_arrivals.Count > 0 && !_node!.Hosts.Any(static h => h.IsArriving))
        {
            Action[] arrivals = [.. _arrivals];
            _arrivals.Clear();
            Array.ForEach(arrivals, static done => done());
        }
    }

    /// <summary>Delivers a result to the caller. A recurring operation delivers only changes.</summary>
    private void Deliver(Operation operation, Outcome outcome)
    {
        if (!operation.ShouldReport(outcome.Rc, outcome.Status))
        {
            return;
        }

        long now = _loop.NowMicros;
        var result = new AgentResult(
            outcome.Rc, outcome.Status, outcome.Reason, operation.Started, (now - operation.StartedAt) / 1000,
            operation.QueueMs,
            operation.Request.Task is "meta-data" or "reload" ? outcome.Output : "")
        {
            LeftNothing = outcome.LeftNothing,
        };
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
    /// Records why a resource failed here. It is called after the failure was delivered, because the cluster must learn
    /// of the failure before it learns that the cause is gone.
    /// </summary>
    private void Remember(AgentRequest request, Outcome outcome)
    {
        if (request.Task is not ("start" or "monitor" or "status"))
        {
            return;
        }

        if (outcome.Transient is { } failure)
        {
            Failures.Note(request.ResourceId, failure);
        }
        else if (request.IntervalMs == 0 && (request.Task != "start" || outcome.Rc == Ocf.Ok))
        {
            // After a successful start or a probe operation, there either was no failure or it was cleaned up.
            Failures.Forget(request.ResourceId);
        }
    }

    /// <summary>
    /// Passes the agent's definition to the callback: at once if it is cached, otherwise after its meta-data has been
    /// read.
    /// </summary>
    private void Define(AgentName agent, Action<AgentDefinition>? use)
    {
        if (_definitions.TryGetValue(agent, out var known))
        {
            use?.Invoke(known);
            return;
        }

        if (AgentCatalog.BuiltInMetaData(agent) is { } builtIn)
        {
            known = AgentDefinition.Read(builtIn);
            _definitions[agent] = known;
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
            }

            if (r.Status != OperationStatus.NotInstalled)
            {
                // The result for an agent that is not installed is not cached, so that it is requested again.
                _definitions[agent] = definition;
            }

            _wanted.Remove(agent, out var all);
            all?.ForEach(u => u(definition));
        });
    }

    /// <summary>
    /// Called when an agent has detected a change by itself. Every recurring monitor of the resource reports it at
    /// once.
    /// </summary>
    internal void Report(string resourceId, Outcome outcome)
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
                operation.Started = _loop.Wall.ToUniversalTime();
                operation.StartedAt = _loop.NowMicros;
                operation.QueueMs = 0;
                Deliver(operation, outcome);
            }
        }
    }
}
