using Buoy.Agents;
using Buoy.Agents.Operations;
using Buoy.Cluster.Controller;
using Buoy.Network.Floating;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// What <c>AgentExecutor</c> is in the program: the same queues, with agents that are functions. A program's agent is a
/// process of its own (<see cref="AgentRun"/>): it outlives a daemon that is killed, and the next one waits for it.
/// </summary>
internal sealed class SimulatedAgents
{
    private const int DefaultTimeoutMs = 20_000, AskMs = 5;
    private readonly SimulatedDaemon _daemon;
    private readonly OperationQueues _operations = new();
    private readonly Dictionary<string, SimulatedAddress> _addresses = [];
    private readonly TransientFailures _failures;
    private bool _woken;
    private long? _timer;

    public SimulatedAgents(SimulatedDaemon daemon)
    {
        _daemon = daemon;
        _failures = new TransientFailures(() => daemon.World.Now, daemon.After, (resource, known) =>
        {
            if (!daemon.Has(ClusterMutation.NeverForgives))
            {
                daemon.Feed(new FailureOver(resource, known));
            }
        });
        daemon.Context.MembersChanged += _failures.LookAtOnce;
        daemon.Context.IsBusy = () => _operations.IsBusy;
        daemon.Context.BalancerObstacle = _ => Machine.Listens ? null : "its balancer is not ready";
        foreach (var run in Machine.Agents.Where(_ => !daemon.Has(ClusterMutation.ForgetsLeftovers)))
        {
            var leftover = new Operation(run.Request with { IntervalMs = 0 }, static _ => { });
            if (_operations.Occupy(leftover))
            {
                run.Ended = _ => End(leftover, 0, "");
                daemon.After(run.Deadline - daemon.World.Now, () =>
                {
                    run.Kill();
                    End(leftover, 0, "");
                });
            }
        }
    }

    private Machine Machine => _daemon.Machine;

    private long Now => _daemon.World.Now;

    public void Execute(AgentRequest request, Action<AgentResult> done)
    {
        if (request.IntervalMs > 0)
        {
            Cancel(request.ResourceId, request.Task, request.IntervalMs);
        }

        _operations.Add(new Operation(request, done), 0, Now);
        Wake();
    }

    public void Cancel(string resource, string task, long interval)
    {
        _operations.Cancel(resource, task, interval)?.Running?.Abort();
        Wake();
    }

    public void CancelAll(string resource)
    {
        foreach (var operation in _operations.Recurring(resource))
        {
            Cancel(resource, operation.Request.Task, operation.Request.IntervalMs);
        }
    }

    /// <summary>An agent learnt something by itself: recurring monitors say it now.</summary>
    public void Report(string resource, int rc, string why)
    {
        _daemon.Tell($"{resource} monitor: {rc} {why}");
        foreach (var operation in _operations.Recurring(resource).Where(static o => o.Last is not null))
        {
            Hand(operation, rc, why, OperationStatus.Done);
        }
    }

    /// <summary>The address is another's by rights: that is forgotten when the segment says so.</summary>
    public void NoteRefused(string resource) => _failures.Note(resource, new TransientFailure(tell =>
        _daemon.After(AskMs, () => tell(Holder(resource) is not { } holder
            || _daemon.Context.Members.GetValueOrDefault(holder.Mac).InView))));

    /// <summary>Who answers this node for an address.</summary>
    private Machine? Holder(string resource) => _daemon.World.Machines.FirstOrDefault(m => m != Machine
        && m.Speaks(resource) && _daemon.World.Reaches(Machine.Id, m.Id));

    private void Wake()
    {
        if (!_woken)
        {
            _woken = true;
            _daemon.After(0, Turn);
        }
    }

    private void Turn()
    {
        _woken = false;
        while (_operations.Begin(Now) is { } operation)
        {
            Begin(operation);
        }

        if (_operations.NextAt is { } at && at != _timer)
        {
            _timer = at;
            _daemon.After(at - Now, () =>
            {
                if (_timer == at)
                {
                    _timer = null;
                    Turn();
                }
            });
        }
    }

    private void Begin(Operation operation)
    {
        var request = operation.Request;
        _daemon.World.Watch.OnOperation(_daemon, request);
        int timeout = request.TimeoutMs > 0 ? request.TimeoutMs : DefaultTimeoutMs;
        if (request.Agent == AgentCatalog.IpAddress)
        {
            var address = Address(request.ResourceId);
            operation.Running = new Running(() => address.Stop(new StopAsked(Moves: false)));
            Begin(address, operation);
        }
        else
        {
            var run = new AgentRun(Machine, request) { Ended = rc => End(operation, rc, "") };
            operation.Running = new Running(run.Kill);
            run.Begin();
        }

        _daemon.After(timeout, () =>
        {
            if (_operations.IsCurrent(operation))
            {
                operation.Running?.Abort();
                End(operation, 1, $"timed out after {timeout} ms", OperationStatus.Timeout);
            }
        });
    }

    private sealed class Running(Action abort) : IRunningOperation
    {
        public void Abort() => abort();
    }

    private void Begin(SimulatedAddress address, Operation operation)
    {
        switch (operation.Request.Task)
        {
            case "start":
                address.Start(refused => End(operation, refused is null ? 0 : 1, refused ?? ""));
                break;
            case "stop":
                address.Stop(AddressMove.StopOf(operation.Request));
                End(operation, 0, "");
                break;
            default:
                address.Monitor(rc => End(operation, rc, ""));
                break;
        }
    }

    /// <summary>
    /// An operation has ended: as in the program, the next one may begin and then the result is told.
    /// </summary>
    private void End(Operation operation, int rc, string why, OperationStatus status = OperationStatus.Done) =>
        _daemon.After(0, () =>
        {
            if (!_operations.IsCurrent(operation))
            {
                return;
            }

            _daemon.Context.Turn();
            if (operation.Request.Task == "start" && rc == 0 && _addresses.Values.Any(static a => a.Host.IsArriving))
            {
                // An address may have waited for this program: the start is over when it is here.
                _daemon.After(1, () => End(operation, rc, why, status));
                return;
            }

            operation.Running = null;
            _operations.End(operation, Now);
            if (!operation.Cancelled)
            {
                Hand(operation, rc, why, status);
            }

            Wake();
        });

    private void Hand(Operation operation, int rc, string why, OperationStatus status)
    {
        var request = operation.Request;
        if (!operation.IsNews(rc, status))
        {
            return;
        }

        string often = request.IntervalMs > 0 ? $" every {request.IntervalMs} ms" : "";
        _daemon.Tell($"{request.ResourceId} {request.Task}{often}: {rc} {why}".TrimEnd());
        bool isAddress = request.Agent == AgentCatalog.IpAddress;
        operation.Done(new AgentResult(rc, status, why, SimulatedDaemon.Wall(Now), 0, operation.QueueMs)
        {
            LeftNothing = isAddress && rc != 0,
        });
        if (!isAddress && rc is not (0 or 7) && request.Task is "start" or "monitor")
        {
            Machine.NoteFailure();
            _failures.Note(request.ResourceId, TransientFailure.Unknown);
        }
        else if (request.IntervalMs == 0 && (request.Task == "monitor" || (request.Task == "start" && rc == 0)))
        {
            _failures.Forget(request.ResourceId);
        }
    }

    private SimulatedAddress Address(string resource)
    {
        if (!_addresses.TryGetValue(resource, out var address))
        {
            _addresses[resource] = address = new SimulatedAddress(_daemon, resource);
        }

        return address;
    }
}
