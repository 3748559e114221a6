using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Cluster.Controller.Attributes;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Control;
using Buoy.Membership;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>Carries out CIB operations on a copy; throws <see cref="CibException"/> where one cannot be.</summary>
/// <param name="cib">The CIB; may be changed.</param>
/// <param name="operations">In order.</param>
/// <returns>The CIB after them; its version numbers are set by the controller.</returns>
public delegate XElement CibEditor(XElement cib, IReadOnlyList<CibOperation> operations);

/// <summary>What a controller is made of.</summary>
public sealed record ControllerOptions
{
    public required uint NodeId { get; init; }
    public required string NodeName { get; init; }
    public required string ClusterName { get; init; }

    /// <summary>
    /// Other names that a stored CIB may have for this node (see <see cref="Controller.FormerNames"/>).
    /// </summary>
    public IReadOnlyList<string> FormerNames { get; init; } = [];

    /// <summary>Ids of corosync.conf's node list; empty without one.</summary>
    public IReadOnlyList<uint> ConfiguredNodes { get; init; } = [];

    /// <summary>Names this run of this daemon in transition keys.</summary>
    public required string TransitionUuid { get; init; }
    public required ISchedulerSeam Scheduler { get; init; }
    public required CibEditor Editor { get; init; }

    /// <summary>The CIB as it was found on disk.</summary>
    public required XElement InitialCib { get; init; }

    /// <summary>What dc-version says.</summary>
    public string DcVersion { get; init; } = "0.1.0-buoy";

    /// <summary>
    /// How long a node that just came up waits for the others, ms, before it schedules without them; dc-deadtime
    /// replaces it where the CIB sets it.
    /// </summary>
    public long StartupWindowMs { get; init; } = 2000;

    /// <summary>Operations that this node does well at once; 0: no limit.</summary>
    public int ActionLimit { get; init; }

    /// <summary>The time after which this node's watchdog ends it when nobody feeds it, ms; 0: it has none.</summary>
    public long WatchdogMs { get; init; }

    /// <summary>How long an orderly stop may take, ms (shutdown-escalation replaces it where the CIB sets
    /// it).</summary>
    public long ShutdownEscalationMs { get; init; } = 20 * 60_000;

    /// <summary>For tests only.</summary>
    internal BrokenRules Broken { get; init; }
}

/// <summary>
/// The controller of one node: (event, now) in, effects out. It keeps a replica of the CIB that is the same on all
/// members after the same messages, and on one of them, the DC, it drives the cluster to where the scheduler wants it.
/// <code>
///            view                     all states, one CIB                  known nodes here, or window over
///  (start) --------> Syncing --------------------------------> Waiting --------------------------------> Serving
///                       ^   messages wait in order                |  replicas change, nothing scheduled      |  DC
/// schedules
///                       +----------------------------------------+------------------ view -------------------+
/// </code>
/// 1. <b>View</b> (Sync): every member multicasts its <see cref="StateMessage"/>; the best CIB is multicast by its
/// holder where any
///    differs; each node is the authority for its own history; then every member applies the same node states.
/// 2. <b>Change</b> (Changes): requests and results are messages; every member applies them in the same order.
/// 3. <b>Decision</b> (Decisions): the DC runs the scheduler once per turn of the loop, sends actions, waits for
/// results; what
///    arrives meanwhile aborts: nothing new is fired, what runs is waited for, then it decides anew.
/// </summary>
public sealed partial class ClusterController : IFencingCluster, IAttributeCluster
{
    /// <summary>A request that no tool sent: its answer goes nowhere.</summary>
    public const long Nobody = -1;

    private const int MaxQueued = 100_000;
    private readonly ControllerOptions _options;
    private readonly ControllerDesk _desk;
    private readonly CibReplica _cib;
    private readonly List<ControllerEffect> _effects;
    private readonly SortedDictionary<string, long> _deadlines;
    private readonly AlertSender _alerts;
    private readonly FencingManager _fencing;
    private readonly AttributeManager _attributes;
    private readonly ShutdownLocks _locks;
    private readonly HeldChanges _heldChanges;
    private readonly OwnConfiguration _own;
    private readonly NodeStates _nodeStates;
    private long? _wakeAt;
    private ControllerTime _now;
    private bool _turnRequested;

    // The view and what is agreed in it.
    private ClusterView? _view;
    private readonly SortedDictionary<uint, string> _names;
    private readonly Dictionary<uint, int> _protocols = [];
    private bool _quorate, _hadQuorum;
    private uint _dc;
    private bool _established;
    private bool _idle;
    private long _applied;
    private long? _firstEvent;
    private readonly Dictionary<string, long> _released = new(StringComparer.Ordinal);

    /// <summary>Makes a controller that knows nothing but its CIB.</summary>
    public ClusterController(ControllerOptions options)
    {
        _options = options;
        _retries = new Retries(options.Scheduler);
        _desk = new ControllerDesk(options);
        (_cib, _effects, _deadlines, _names) = (_desk.Cib, _desk.Effects, _desk.Deadlines, _desk.Names);
        _alerts = new AlertSender(_desk);
        _fencing = new FencingManager(_desk, _alerts, this);
        _attributes = new AttributeManager(_desk, _alerts, this);
        _locks = new ShutdownLocks(_cib);
        _heldChanges = new HeldChanges(_desk);
        _own = new OwnConfiguration(_desk);
        _nodeStates = new NodeStates(_desk, _locks);
        // A status of a former life says nothing.
        _cib.Status.RemoveNodes();
        if (_cib.Option("dc-version") is null)
        {
            // Tools are answered before the cluster is established: an operator's first change must not meet these.
            _own.SetOptions(options.WatchdogMs > 0, options.DcVersion, options.ClusterName);
        }
    }

    /// <summary>Id of the DC; 0 while there is none.</summary>
    public uint Dc => _dc;

    /// <summary>True while the members of the view have not yet agreed on a CIB.</summary>
    public bool Syncing => _view is null || _sync is not null;

    /// <summary>True when nothing is left to do in the cluster, as far as this node knows.</summary>
    public bool Idle => _idle && !Syncing;

    /// <summary>Whether the one holder of a resource has told, within the last <paramref name="withinMs"/>, that it
    /// stopped it.</summary>
    public bool WasReleased(string resource, long nowMs, int withinMs) =>
        _released.TryGetValue(resource, out long at) && nowMs - at <= withinMs;

    /// <summary>Whether leases of addresses may be renewed without quorum: no-quorum-policy leaves resources
    /// running.</summary>
    public bool KeepsWithoutQuorum => _cib.Option("no-quorum-policy") is "ignore" or "freeze"
        && _cib.Option(WitnessStanding.Host) is null or "";

    /// <summary>no-quorum-policy says that quorum does not matter.</summary>
    public bool IgnoresQuorum => _cib.Option("no-quorum-policy") == "ignore";

    /// <summary>This node.</summary>
    public uint NodeId => _options.NodeId;

    /// <summary>Version of this node's replica.</summary>
    public CibVersion Version => _cib.Version;

    /// <summary>The replica; readers may look.</summary>
    public XElement Cib => _cib.Root;

    /// <summary>Times a replica was found to differ.</summary>
    public long Divergences { get; private set; }

    /// <summary>MD5 of the replica: equal on all members after the same messages.</summary>
    public string Digest() => _cib.Digest();

    /// <summary>Handles one event. The effects are to be carried out in order.</summary>
    public IReadOnlyList<ControllerEffect> Handle(ControllerEvent e, ControllerTime now)
    {
        _now = _desk.Now = now;
        _firstEvent ??= now.Ms;
        _effects.Clear();
        switch (e)
        {
            case ViewInstalled v:
                OnView(v);
                break;
            case QuorumChanged q:
                OnQuorum(q.Quorate);
                break;
            case MessageDelivered m:
                OnMessage(m.Sender, m.Payload.Span);
                break;
            case OperationEnded o:
                OnOperationEnded(o);
                break;
            case ControlAsked c:
                OnControl(c.RequestId, c.Request);
                break;
            case ControlGone g:
                _waiters.RemoveAll(w => w.RequestId == g.RequestId);
                _heldChanges.Forget(g.RequestId);
                break;
            case ShutdownAsked:
                OnShutdown(null);
                break;
            case TimerFired:
                OnTimer();
                break;
            case TurnEnded:
                _turnRequested = false;
                OnTurnEnded();
                break;
            case CibPersisted p:
                OnPersisted(p);
                break;
            case FailureOver f:
                TellFailureOver(f);
                break;
            case StepSeen s when IsRecording(now.Ms):
                Send(new StepMessage(s.What));
                break;
            case StepSeen:
                break;
            case OutageSeen o:
                _outages[o.Resource] = o;
                break;
            default:
                throw new ArgumentException($"unknown event {e.GetType().Name}", nameof(e));
        }

        if (_heldChanges.Any)
        {
            _heldChanges.WaitUntil(RejoinsUntil);
        }

        UpdateWake();
        return _effects.ToArray();
    }

    /// <summary>Whether a member knows what this release tells beyond what the first one did.</summary>
    public bool Knows(uint node) => _protocols.GetValueOrDefault(node) >= ClusterProtocol.Second;

    /// <summary>Whether all members do. False until the first view's members have told their states.</summary>
    public bool AllKnow => _protocols.Count > 0 && _protocols.Values.All(static p => p >= ClusterProtocol.Second);

    /// <summary>Whether all members exchange statuses of floating IPs.</summary>
    public bool AllExchangeStatuses => _protocols.Values.All(static p => p >= ClusterProtocol.Current);

    public string NodeName => _options.NodeName;

    /// <summary>The time of the last event.</summary>
    public DateTimeOffset Wall => _now.Wall;

    /// <summary>Whether a floating IP without the parameter has <c>protection=auto</c>; false: it has none.</summary>
    public bool ProtectsByDefault => _cib.ProtectsByDefault;

    /// <summary>The members that the configuration names, here or not.</summary>
    public IEnumerable<uint> KnownNodeIds() => _cib.Configuration.Element("nodes")!.Elements("node")
        .Where(n => (string?)n.Attribute("type") is null or "member")
        .Select(n => uint.TryParse((string?)n.Attribute("id"), out uint id) ? id : 0)
        .Where(id => id != 0);

    /// <summary>All fencings that are known, the newest first.</summary>
    public IReadOnlyList<FencingReport> FencingHistory => _fencing.History;

    /// <inheritdoc/>
    bool IAttributeCluster.IsDc => IsDc;

    /// <summary>Until when a daemon that has just started expects its cluster's other nodes; null: no more.</summary>
    private long? RejoinsUntil => !_quorate && !_hadQuorum && _firstEvent + RejoinMs is { } until && _now.Ms < until
        ? until : null;

    /// <summary>A node that ignores the quorum is the cluster once its start-up window is over.</summary>
    private int RejoinMs => !IgnoresQuorum && KnownNodeIds().Any(id => id != _options.NodeId && !_names.ContainsKey(id))
        ? HeldChanges.MostForKnownMs : _established ? 0 : HeldChanges.MostMs;

    private bool IsDc => _dc == _options.NodeId && !Syncing;

    private string NameOf(uint id) => _desk.NameOf(id);

    private static string NodeKey(uint id) => ControllerDesk.NodeKey(id);

    private bool IsMember(string name) => _desk.IsMember(name);

    private long WallSeconds => _desk.WallSeconds;

    private void Send(ClusterMessage m) => _desk.Send(m);

    private void Log(LogTopic topic, string text) => _desk.Log(topic, text);

    /// <inheritdoc/>
    void IAttributeCluster.StatusChanged(string why)
    {
        AbortRun(why);
        Changed();
    }

    /// <inheritdoc/>
    void IFencingCluster.Changed() => Changed();

    private void RequestTurn()
    {
        if (!_turnRequested)
        {
            _turnRequested = true;
            _effects.Add(new RequestTurn());
        }
    }

    /// <summary>Something changed that the DC must look at.</summary>
    private void Changed()
    {
        _dirty = true;
        _idle = false;
        if (IsDc)
        {
            RequestTurn();
        }
    }

    private void OnMessage(uint sender, ReadOnlySpan<byte> payload)
    {
        var m = ClusterJson.Decode(payload, out string? reason);
        if (m is null)
        {
            _desk.Drop($"message of node {sender}, {payload.Length} bytes, dropped: {reason}");
            return;
        }

        switch (m)
        {
            case StateMessage s:
                OnState(sender, s);
                break;
            case CibMessage c:
                OnCib(sender, c);
                break;
            default:
                if (!Syncing && _resync is null)
                {
                    Process(sender, m);
                }
                else if (_queue.Count < MaxQueued)
                {
                    _queue.Add((sender, m));
                }
                else
                {
                    // Beyond the bound the replica is no longer the others': the next view's exchange brings it back.
                    _desk.Drop($"message of node {sender} dropped: {MaxQueued} wait already");
                }

                break;
        }
    }

    /// <summary>Every member comes here with the same messages in the same order.</summary>
    private void Process(uint sender, ClusterMessage m)
    {
        switch (m)
        {
            case ApplyMessage a:
                OnApply(a);
                break;
            case ActionMessage a:
                OnAction(sender, a);
                break;
            case ResultMessage r:
                OnResult(sender, r);
                break;
            case IdleMessage i:
                OnIdle(sender, i);
                break;
            case CleanupMessage c:
                OnCleanup(c);
                break;
            case FailureOverMessage f:
                OnFailureOver(f);
                break;
            case ShutdownMessage s:
                OnShutdownMessage(s);
                break;
            case EstablishMessage e:
                OnEstablish(e.At);
                break;
            case QuorumMessage q:
                OnQuorumMessage(q);
                break;
            case ResyncMessage:
                OnResync(sender);
                break;
            case WrittenMessage w:
                OnWritten(sender, w.Version);
                break;
            case StepMessage s:
                NoteStep(s with { What = $"{s.What} on {NameOf(sender)}" });
                break;
            case AttributeMessage a:
                _attributes.OnChange(a);
                break;
            case AttributeWriteMessage a:
                _attributes.OnWrite(a);
                break;
            case FenceMessage f:
                _fencing.OnWish(f);
                break;
            case FenceOrderMessage f:
                _fencing.OnOrder(f);
                break;
            case FenceStepMessage f:
                _fencing.OnStep(f);
                break;
            case FenceDoneMessage f:
                _fencing.OnDone(f);
                break;
            case FenceForgetMessage f:
                _fencing.OnForget(f);
                break;
        }

        if (m is not (WrittenMessage or StepMessage))
        {
            // These change nothing that must be equal.
            _applied++;
        }
    }

    // Deadlines: a name each, so that setting one again moves it.
    private void SetDeadline(string name, long dueMs) => _deadlines[name] = dueMs;

    private void UpdateWake()
    {
        long? due = _deadlines.Count == 0 ? null : _deadlines.Values.Min();
        if (due != _wakeAt)
        {
            _wakeAt = due;
            _effects.Add(new WakeAt(due));
        }
    }

    private void OnTimer()
    {
        _wakeAt = null;
        foreach (string name in _deadlines.Where(d => d.Value <= _now.Ms).Select(d => d.Key).ToList())
        {
            _deadlines.Remove(name);
            switch (name)
            {
                case StartupDeadline:
                    OnStartupWindowOver();
                    break;
                case RecheckDeadline:
                    _fencing.Release();
                    _dirty = true;
                    RequestTurn();
                    break;
                case EscalationDeadline:
                    OnShutdownEscalation();
                    break;
                case HeldChanges.Deadline:
                    _heldChanges.WaitUntil(RejoinsUntil);
                    break;
                case WaitersDeadline:
                    OnWaitersDeadline();
                    break;
                case var _ when name.StartsWith(FencingManager.Deadline, StringComparison.Ordinal):
                    _fencing.OnDeadline(name[FencingManager.Deadline.Length..]);
                    break;
                case var _ when name.StartsWith(AttributeManager.Deadline, StringComparison.Ordinal):
                    _attributes.OnDeadline(name[AttributeManager.Deadline.Length..]);
                    break;
                default:
                    OnActionTimeout(name);
                    break;
            }
        }
    }

    private long Duration(string option, long defaultMs) => _desk.Duration(option, defaultMs);

    private static bool IsTrue(string? text, bool otherwise) => ControllerDesk.IsTrue(text, otherwise);
}
