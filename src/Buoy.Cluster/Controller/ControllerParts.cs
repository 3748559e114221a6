using Buoy.Cluster.Controller.Alerts;
using Buoy.Cluster.Controller.Attributes;
using Buoy.Cluster.Controller.Containment;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Cluster.Controller.Transitions;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Makes the parts of a controller. Each uses only those made before it, except that fencing and attributes report back
/// through their interfaces.
/// </summary>
internal sealed class ControllerParts : IFencingCluster, IAttributeCluster
{
    private readonly ViewState _state;

    public ControllerParts(ControllerDesk desk, ViewState state)
    {
        _state = state;
        var locks = new ShutdownLocks(desk.Cib);
        var trial = new ChangeTrial(desk, state);
        Alerts = new AlertSender(desk);
        Fencing = new FencingManager(desk, state, Alerts, this);
        Attributes = new AttributeManager(desk, Alerts, this);
        HeldChanges = new HeldChanges(desk, trial);
        Own = new OwnConfiguration(desk);
        NodeStates = new NodeStates(desk, locks);
        Failovers = new FailoverHistory(desk);
        Waiters = new IdleWaiters(desk, state);
        Persistence = new CibPersistence(desk, state);
        InFlight = new InFlightOperations(desk, state);
        Runner = new OperationRunner(desk, InFlight, Alerts);
        Dispatcher = new TransitionDispatcher(desk, state, InFlight, Fencing);
        Planner = new TransitionPlanner(desk, state, Dispatcher, InFlight, Fencing);
        Shutdown = new NodeShutdown(desk, state, Planner, Failovers);
        Actions = new ActionReceiver(desk, state, InFlight, Runner, Dispatcher, Fencing, Shutdown, Failovers);
        Results = new ResultRecorder(desk, state, InFlight, Dispatcher, Planner, locks, Failovers);
        Cleanup = new FailureCleanup(desk, state, Actions, Planner);
        Addresses = new AddressChanges(desk);
        Changes = new ChangeApplier(desk, state, Persistence, Planner, Fencing, Own, HeldChanges, Failovers);
        Startup = new StartupWindow(desk, state, Own, Persistence, Planner);
        Stalls = new StallRecovery(desk, state, InFlight, Runner, Dispatcher, Actions);
        Quorum = new QuorumReport(desk, state, NodeStates, Planner);
        Replica = new ReplicaCheck(desk, state, Planner, Persistence);
        Requests = new ControlRequests(
            desk, state, HeldChanges, Cleanup, Waiters, Failovers, Shutdown, Attributes, Fencing, trial);
    }

    public AlertSender Alerts { get; }
    public FencingManager Fencing { get; }
    public AttributeManager Attributes { get; }
    public HeldChanges HeldChanges { get; }
    public OwnConfiguration Own { get; }
    public NodeStates NodeStates { get; }
    public FailoverHistory Failovers { get; }
    public IdleWaiters Waiters { get; }
    public CibPersistence Persistence { get; }
    public InFlightOperations InFlight { get; }
    public OperationRunner Runner { get; }
    public TransitionDispatcher Dispatcher { get; }
    public TransitionPlanner Planner { get; }
    public NodeShutdown Shutdown { get; }
    public ActionReceiver Actions { get; }
    public ResultRecorder Results { get; }
    public FailureCleanup Cleanup { get; }
    public AddressChanges Addresses { get; }

    public ChangeApplier Changes { get; }
    public StartupWindow Startup { get; }
    public StallRecovery Stalls { get; }
    public QuorumReport Quorum { get; }
    public ReplicaCheck Replica { get; }
    public ControlRequests Requests { get; }

    bool IAttributeCluster.IsDc => _state.IsDc;

    void IAttributeCluster.StatusChanged(string why, string cause)
    {
        Failovers.OnAttributeChanged(cause);
        Planner.Abort(why);
        Planner.Changed();
    }

    long IFencingCluster.NextCall() => Runner.NextCall();

    void IFencingCluster.OpenRecord(string cause) => Failovers.OpenTentative(cause);

    void IFencingCluster.Step(string what) => Failovers.Step(what);

    void IFencingCluster.NodeLost(uint id) => InFlight.OnNodeLost(id);

    void IFencingCluster.Settle(string id, FenceDoneMessage d) =>
        Dispatcher.Settle(id, d.Ok ? null : $"{d.Target} could not be fenced");

    void IFencingCluster.Changed() => Planner.Changed();
}
