using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Merging;
using Buoy.Cluster.Controller.Attributes;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Cluster.Controller.Transitions;
using Buoy.Control;

namespace Buoy.Cluster.Controller;

/// <summary>
/// The controller of one node: (event, now) in, effects out. It keeps a replica of the CIB that is the same on all
/// members after the same messages. On one of them, the DC, it drives the cluster to where the scheduler wants it.
/// This class only routes events, messages and deadlines to the <see cref="ControllerParts"/>.
/// <code>
///            view              all states, one CIB            known nodes here, or window over
///  (start) ------> Syncing ----------------------> Waiting -------------------------------> Serving
///                     ^  messages wait in order       |  replicas change, nothing scheduled    |  the DC schedules
///                     +-------------------------------+---------------- view ------------------+
/// </code>
/// 1. A view: <see cref="ViewAgreement"/> gives all members the same CIB, node states and DC.
/// 2. A change is a message: <see cref="ChangeApplier"/> applies it on every member in the same order.
/// 3. On the DC, <see cref="TransitionPlanner"/> decides and <see cref="TransitionDispatcher"/> sends the actions.
/// 4. <see cref="ActionReceiver"/> takes them, <see cref="OperationRunner"/> runs this node's, and
///    <see cref="ResultRecorder"/> writes the results on every member.
/// </summary>
public sealed class ClusterController
{
    /// <summary>The ID of a request that no tool sent. Its response is discarded.</summary>
    public const long Nobody = -1;

    private const int MaxQueued = 100_000;
    private readonly ControllerContext _context;
    private readonly ViewState _state;
    private readonly ControllerParts _parts;
    private readonly ViewAgreement _agreement;

    /// <summary>Messages that wait until the members have the same CIB.</summary>
    private List<(uint Sender, ClusterMessage Message)> _queue = [];
    private long? _wakeAt;

    /// <summary>Makes a controller that knows nothing but its CIB.</summary>
    public ClusterController(ControllerOptions options)
    {
        _context = new ControllerContext(options);
        _state = new ViewState(_context);
        _parts = new ControllerParts(_context, _state);
        _agreement = new ViewAgreement(_context, _state, _parts, DrainQueue);
        // The status of a previous run is out of date.
        _context.Cib.Status.RemoveNodes();
        if (_context.Cib.Option("dc-version") is null)
        {
            // Tools are served before the cluster is established. These options are set early, so that setting them
            // does not collide with an operator's first change.
            _parts.Own.SetOptions(options.WatchdogMs > 0, options.DcVersion, options.ClusterName);
            _context.Cib.History = _context.Cib.History.With(_context.Cib.Root);
        }
    }

    /// <summary>Id of the DC; 0 while there is none.</summary>
    public uint Dc => _state.Dc;

    /// <summary>True while the members of the view have not yet agreed on a CIB.</summary>
    public bool Syncing => _state.Syncing;

    /// <summary>True when nothing is left to do in the cluster, as far as this node knows.</summary>
    public bool Idle => _state.Idle;

    /// <summary>Whether leases of addresses may be renewed without quorum: no-quorum-policy leaves resources
    /// running.</summary>
    public bool KeepsWithoutQuorum => _state.KeepsWithoutQuorum;

    /// <summary>no-quorum-policy says that quorum does not matter.</summary>
    public bool IgnoresQuorum => _state.IgnoresQuorum;

    /// <summary>This node is the DC, and its scheduler has failed.</summary>
    public bool SchedulerFails => _state.IsDc && _parts.Planner.Failure is not null;

    public uint NodeId => _context.NodeId;

    public string NodeName => _context.NodeName;

    /// <summary>Version of this node's replica.</summary>
    public CibVersion Version => _context.Cib.Version;

    /// <summary>This node's replica of the CIB. Callers must only read it.</summary>
    public XElement Cib => _context.Cib.Root;

    /// <summary>Changes that lost in a merge, until they are dismissed.</summary>
    public IReadOnlyList<LostChange> Conflicts => _context.Cib.History.Conflicts;

    /// <summary>How many times a replica was found to differ.</summary>
    public long Divergences => _parts.Replica.Divergences;

    /// <summary>False until the members of this daemon's first view have agreed.</summary>
    public bool HasAgreed => Dc != 0;

    /// <summary>
    /// The ring of the agreed view, whose token may pause as soon as all messages are delivered. Null until the members
    /// have agreed.
    /// </summary>
    public Membership.RingId? RestingRing => Syncing ? null : _state.View?.RingId;

    /// <summary>The time of the last event.</summary>
    public DateTimeOffset Wall => _context.Now.Wall;

    /// <summary>The protection mode of a floating IP that does not set the parameter <c>protection</c>.</summary>
    public ProtectionMode DefaultProtection => _context.Cib.DefaultProtection;

    /// <summary>All fencings that are known, the newest first.</summary>
    public IReadOnlyList<FencingReport> FencingHistory => _parts.Fencing.History;

    /// <inheritdoc cref="MembershipReport.Fencing"/>
    public IReadOnlyList<FencingPreview>? FencingOutlooks() => _parts.Fencing.Outlooks.Current();

    /// <summary>Stalls of this daemon before this time have already been resolved with the other members.</summary>
    public long SleepsCountFrom => _parts.Stalls.SleepsCountFrom;

    /// <summary>Until then a node that has left the view may still own its floating IPs.</summary>
    public long LeasesEndAt => _agreement.LeasesEndAt;

    public WatchdogDuty WatchdogDuty => _parts.Fencing.Watchdogs.Duty;

    /// <summary>How long the other nodes wait for this node's watchdog.</summary>
    public long WatchdogWaitMs => _parts.Fencing.Watchdogs.WaitMs;

    /// <summary>
    /// Whether the watchdog may be disarmed as the daemon exits. It may not if resources still run and the other nodes
    /// will consider this node lost, because they would start the resources a second time.
    /// </summary>
    public bool MayDisarm
    {
        get
        {
            if (!_parts.Runner.MayRunResources || !_parts.Fencing.Watchdogs.EndsWithoutQuorum)
            {
                return true;
            }

            if (_state.Quorate)
            {
                var node = StatusWriter.FindNodeByName(_context.Cib.Status, NodeName);
                return (string?)node?.Attribute("expected") == "down" || !_state.Established;
            }

            return WatchdogDuty != WatchdogDuty.Starve || CibBoolean.IsTrue(_context.Cib.Option("maintenance-mode"));
        }
    }

    public bool MayRunResources => _parts.Runner.MayRunResources;

    /// <summary>The counters of the failover history since this daemon started.</summary>
    public IEnumerable<KeyValuePair<string, long>> Counters => _parts.Failovers.Counters;

    /// <summary>The latest failover whose completion this node has seen.</summary>
    public Control.FailoverRecord? LastFailover => _parts.Failovers.Last;

    /// <summary>The failovers that this node has recorded, oldest first.</summary>
    public IReadOnlyList<FailoverRecord> Failovers => _parts.Failovers.All;

    /// <inheritdoc cref="ControlRequests.QueryCib"/>
    public ControlResponse QueryCib(ControlRequest request) => _parts.Requests.QueryCib(request);

    /// <summary>Whether a failover is under way, or was just now.</summary>
    public bool IsRecording(long nowMs) => _parts.Failovers.IsRecording(nowMs);

    /// <summary>Whether the one node that ran a resource reported its stop in the last <paramref name="withinMs"/>.
    /// </summary>
    public bool WasReleased(string resource, long nowMs, int withinMs) =>
        nowMs - _parts.Results.ReleasedAt(resource) <= withinMs;

    /// <summary>The IDs of the nodes in the configuration, whether they are present or not.</summary>
    public IEnumerable<uint> KnownNodeIds() => _state.KnownNodeIds();

    /// <summary>MD5 of the replica: equal on all members after the same messages.</summary>
    public string Digest() => _context.Cib.Digest();

    /// <summary>Handles one event. The effects are to be carried out in order.</summary>
    public IReadOnlyList<ControllerEffect> Handle(ControllerEvent e, ControllerTime now)
    {
        _context.Now = now;
        _state.StartedAt ??= now.Ms;
        _context.Effects.Clear();
        Action handle = e switch
        {
            ViewInstalled v => () => _agreement.OnView(v),
            QuorumChanged q => () => _parts.Quorum.OnQuorum(q.Quorate),
            MessageDelivered m => () => OnMessage(m.Sender, m.Payload.Span),
            OperationEnded o => () => OnOperationEnded(o),
            ControlRequested c => () => _parts.Requests.Ask(c.RequestId, c.Request),
            ControlClientGone g => () => ForgetRequest(g.RequestId),
            ShutdownRequested => () => _parts.Shutdown.Begin(null),
            TimerFired => OnTimer,
            TurnEnded => OnTurnEnded,
            CibPersisted p => () => _parts.Persistence.OnPersisted(p),
            FailureOver f => () => _parts.Cleanup.ReportFailureOver(f),
            StepSeen s when IsRecording(now.Ms) => () => _context.Send(new StepMessage(s.What)),
            StepSeen => static () => { },
            AddressRelinquished back => () => _parts.Failovers.OnGivenBack(back.Resource),
            OutageSeen o => () => _parts.Failovers.NoteOutage(o),
        };
        handle();

        if (_parts.HeldChanges.Any)
        {
            _parts.HeldChanges.WaitUntil(_state.RejoinsUntil);
        }

        _parts.Fencing.Watchdogs.NoteQuorum();
        UpdateWake();
        return _context.Effects.ToArray();
    }

    private void OnOperationEnded(OperationEnded ended)
    {
        if (!_parts.Fencing.OnCallEnded(ended))
        {
            _parts.Runner.OnEnded(ended);
        }
    }

    private void ForgetRequest(long id)
    {
        _parts.Waiters.Forget(id);
        _parts.HeldChanges.Forget(id);
    }

    private void OnTurnEnded()
    {
        _context.IsTurnRequested = false;
        _parts.Planner.OnTurnEnded();
    }

    private void OnMessage(uint sender, ReadOnlySpan<byte> payload)
    {
        if (_agreement.IsRefused(sender))
        {
            return;
        }

        var m = ClusterJson.Decode(payload, out string? reason);
        if (m is null)
        {
            _context.Log(new LogEvent.MessageUnreadable(sender, payload.Length, reason));
            return;
        }

        switch (m)
        {
            case StateMessage s:
                _agreement.OnState(sender, s);
                break;
            case CibMessage { For: null } c:
                _agreement.OnCib(sender, c);
                break;
            case CibMessage c:
                if (_parts.Replica.OnCib(sender, c))
                {
                    DrainQueue();
                }

                break;
            default:
                if (!Syncing && !_parts.Replica.IsFetching)
                {
                    Process(sender, m);
                }
                else if (_queue.Count < MaxQueued)
                {
                    _queue.Add((sender, m));
                }
                else
                {
                    // Dropping a message makes this replica differ from the others. The next view's CIB exchange
                    // repairs it.
                    _context.Log(new LogEvent.QueueFull(sender, MaxQueued));
                }

                break;
        }
    }

    private void DrainQueue()
    {
        var queue = _queue;
        _queue = [];
        foreach (var (sender, m) in queue)
        {
            Process(sender, m);
        }
    }

    /// <summary>Every member comes here with the same messages in the same order.</summary>
    private void Process(uint sender, ClusterMessage m)
    {
        Action process = m switch
        {
            ApplyMessage a when !_parts.Renaming.RepeatsInPlaceOf(a) => () => _parts.Changes.OnApply(a),
            ApplyMessage => static () => { },
            ActionMessage a => () => _parts.Actions.OnAction(sender, a),
            ResultMessage r => () => _parts.Results.OnResult(r),
            IdleMessage i => () => OnIdle(sender, i),
            CleanupMessage c => () => _parts.Cleanup.OnCleanup(c),
            FailureOverMessage f => () => _parts.Cleanup.OnFailureOver(f),
            ShutdownMessage s => () => _parts.Shutdown.OnMessage(s),
            EstablishMessage e => () => _parts.Startup.OnEstablish(e.At),
            QuorumMessage q => () => _parts.Quorum.OnMessage(q),
            ResyncMessage => () => _parts.Replica.OnResync(sender),
            WrittenMessage w => () => _parts.Persistence.OnWritten(sender, w.Version),
            StepMessage s => () =>
                _parts.Failovers.NoteStep(s with { What = $"{s.What} on {_context.NameOf(sender)}" }),
            AttributeMessage a => () => _parts.Attributes.OnChange(a),
            AttributeWriteMessage a => () => _parts.Attributes.OnWrite(a),
            FenceMessage f => () => _parts.Fencing.OnFenceRequest(f),
            FenceOrderMessage f => () => _parts.Fencing.OnOrder(f),
            FenceStepMessage f => () => _parts.Fencing.OnStep(f),
            FenceDoneMessage f => () => _parts.Fencing.OnDone(f),
            FenceForgetMessage f => () => _parts.Fencing.OnForget(f),

            // OnMessage handles these at once, because the other messages wait for them.
            StateMessage or CibMessage => static () => { },
        };
        process();

        if (m is not (WrittenMessage or StepMessage))
        {
            // The two excluded messages are not counted, because they change no replicated state.
            _state.Applied++;
        }
    }

    private void OnIdle(uint sender, IdleMessage idle)
    {
        if (_parts.Replica.OnIdle(sender, idle))
        {
            _parts.Failovers.Close();
            _parts.Addresses.OnIdle();
            _parts.Waiters.OnIdle();
        }
    }

    private void UpdateWake()
    {
        long? due = _context.Deadlines.Count == 0 ? null : _context.Deadlines.Values.Min();
        if (due != _wakeAt)
        {
            _wakeAt = due;
            _context.Effects.Add(new WakeAt(due));
        }
    }

    private void OnTimer()
    {
        _wakeAt = null;
        foreach (string name in _context.Deadlines.Where(d => d.Value <= _context.Now.Ms).Select(d => d.Key).ToList())
        {
            _context.Deadlines.Remove(name);
            switch (name)
            {
                case StartupWindow.Deadline:
                    _parts.Startup.OnDeadline();
                    break;
                case TransitionPlanner.Deadline:
                    _parts.Planner.OnDeadline();
                    break;
                case NodeShutdown.Deadline:
                    _parts.Shutdown.OnDeadline();
                    break;
                case DeferredChanges.Deadline:
                    _parts.HeldChanges.WaitUntil(_state.RejoinsUntil);
                    break;
                case CibPersistence.Deadline:
                    _parts.Persistence.RespondWritten();
                    break;
                case IdleWaiters.Deadline:
                    _parts.Waiters.OnDeadline();
                    break;
                case var _ when name.StartsWith(FencingManager.Deadline, StringComparison.Ordinal):
                    _parts.Fencing.OnDeadline(name[FencingManager.Deadline.Length..]);
                    break;
                case var _ when name.StartsWith(AttributeManager.Deadline, StringComparison.Ordinal):
                    _parts.Attributes.OnDeadline(name[AttributeManager.Deadline.Length..]);
                    break;
                default:
                    _parts.InFlight.OnDeadline(name);
                    break;
            }
        }
    }
}
