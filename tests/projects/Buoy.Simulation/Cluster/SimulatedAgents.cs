using Buoy.Agents;
using Buoy.Agents.Operations;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// The product's executor with agents that are models. A program's agent is a process of its own
/// (<see cref="AgentRun"/>): it outlives a daemon that is killed, and the next one waits for it.
/// </summary>
internal sealed class SimulatedAgents : QueuedExecutor, IAgentExecutor, IAgent, Network.Floating.IAddressBalancers
{
    private readonly SimulatedDaemon _daemon;
    private SimulatedAddress? _address;

    public string? Obstacle(string resource) => _daemon.Machine.Listens ? null : "its balancer is not ready";

    public SimulatedAgents(SimulatedDaemon daemon)
        : base(daemon.Loop, daemon.Context)
    {
        _daemon = daemon;
        daemon.Context.Balancers = this;
        foreach (var run in daemon.Machine.Agents.Where(_ => !daemon.Has(ClusterMutation.ForgetsLeftovers)))
        {
            var release = Occupy(run.Request.ResourceId, run.Request.Task);
            run.Ended = _ => daemon.After(0, release);
            daemon.After(run.Deadline - daemon.World.Now, () =>
            {
                run.Kill();
                release();
            });
        }
    }

    IRunningOperation IAgent.Start(AgentRequest request, Action<Outcome> end)
    {
        _daemon.World.Watch.OnOperation(_daemon, request);
        var running = new Running(_daemon, request, end);
        if (request.Agent == AgentCatalog.IpAddress)
        {
            _address ??= new SimulatedAddress(_daemon, request.ResourceId);
            running.Kill = _address.GiveUp;
            _address.Run(request, running.End);
        }
        else
        {
            var run = new AgentRun(_daemon.Machine, request) { Ended = rc => running.End(new Outcome(rc)) };
            running.Kill = run.Kill;
            run.Begin();
        }

        _daemon.After(request.TimeoutMs, () => running.GiveUp(ProgramRunner.TimedOut(request.TimeoutMs)));
        return running;
    }

    private protected override IAgent Agent(AgentName name) => this;

    /// <summary>Ends once: by itself, by its time-out, or because it is cancelled.</summary>
    private sealed class Running(SimulatedDaemon daemon, AgentRequest request, Action<Outcome> end) : IRunningOperation
    {
        private bool _hasEnded;

        public Action? Kill { get; set; }

        public void Abort() => GiveUp(new Outcome(Ocf.Error, Status: OperationStatus.Cancelled));

        public void GiveUp(Outcome outcome)
        {
            if (!_hasEnded)
            {
                Kill?.Invoke();
                End(outcome);
            }
        }

        public void End(Outcome outcome)
        {
            if (_hasEnded)
            {
                return;
            }

            _hasEnded = true;
            if (request.Agent != AgentCatalog.IpAddress && request.Task is "start" or "monitor"
                && outcome is { Rc: not (Ocf.Ok or Ocf.NotRunning), Status: not OperationStatus.Cancelled })
            {
                daemon.Machine.NoteFailure();
                outcome = outcome with { Transient = TransientFailure.Unknown };
            }

            daemon.After(0, () => end(outcome));
        }
    }
}
