using Buoy.Cluster.Controller.Alerts;
using Buoy.Cluster.Controller.Attributes;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Cluster.Controller.Transitions;
using Buoy.Cluster.Controller.Validation;
using Buoy.Cluster.Migrations;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Makes the parts of a controller. Each uses only those made before it, except that fencing and attributes report back
/// through their interfaces.
/// </summary>
internal sealed class ControllerParts : IFencingCluster, IAttributeCluster
{
    private readonly ViewState _state;

    public ControllerParts(ControllerContext context, ViewState state)
    {
        _state = state;
        var locks = new ShutdownLocks(context.Cib);
        var trial = new ChangeDryRun(context);
        Alerts = new AlertSender(context);
        Fencing = new FencingManager(context, state, Alerts, this);
        Attributes = new AttributeManager(context, Alerts, this);
        HeldChanges = new DeferredChanges(context, trial);
        Own = new OwnConfiguration(context);
        NodeStates = new NodeStates(context, locks);
        Failovers = new FailoverHistory(context);
        Waiters = new IdleWaiters(context, state);
        Persistence = new CibPersistence(context, state);
        InFlight = new InFlightOperations(context, state);
        Runner = new OperationRunner(context, InFlight, Alerts);
        Dispatcher = new TransitionDispatcher(context, state, InFlight, Fencing);
        Planner = new TransitionPlanner(context, state, Dispatcher, InFlight, Fencing);
        Shutdown = new NodeShutdown(context, state, Planner, Failovers);
        Actions = new ActionReceiver(context, state, InFlight, Runner, Dispatcher, Fencing, Shutdown, Failovers);
        Results = new ResultRecorder(context, state, InFlight, Dispatcher, Planner, locks, Failovers);
        Cleanup = new FailureCleanup(context, Actions, Planner);
        Addresses = new AddressChanges(context);
        Changes = new ChangeApplier(context, state, Persistence, Planner, Fencing, Own, Failovers);
        Renaming = new NodeRenaming(context);
        Startup = new StartupWindow(context, state, Own, Persistence, Planner, Renaming);
        Stalls = new StallRecovery(context, state, InFlight, Runner, Dispatcher, Actions);
        Quorum = new QuorumReport(context, state, NodeStates, Planner);
        Replica = new ReplicaCheck(context, state, Planner, Persistence);
        Requests = new ControlRequests(
            context, state, HeldChanges, Cleanup, Waiters, Failovers, Shutdown, Attributes, Fencing, trial);
    }

    public AlertSender Alerts { get; }
    public FencingManager Fencing { get; }
    public AttributeManager Attributes { get; }
    public DeferredChanges HeldChanges { get; }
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
    public NodeRenaming Renaming { get; }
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
