using Buoy.Agents;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Control;
using Buoy.Membership;

namespace Buoy.Cluster.Controller;

/// <summary>The time at which an event is handled.</summary>
/// <param name="Ms">The monotonic clock in ms, for deadlines and durations.</param>
/// <param name="Wall">The wall clock, for times that are written into the CIB.</param>
/// <param name="Micros">The monotonic clock in microseconds, for the record of a failover, or 0 if unknown.</param>
public readonly record struct ControllerTime(long Ms, DateTimeOffset Wall, long Micros = 0)
{
    /// <summary>The monotonic clock in ms, with a fraction if that is known.</summary>
    public double ExactMs => Micros > 0 ? Micros / 1000.0 : Ms;
}

/// <summary>Something that happened to this node.</summary>
public closed record ControllerEvent;

/// <summary>
/// A new membership view (Totem's regular configuration), with the votes that votequorum expects, or 0 if they are
/// unknown.
/// </summary>
/// <param name="SleptMs">
/// For how many ms this daemon has just stalled, during which others may have taken over its resources. 0 if it has
/// not.
/// </param>
/// <param name="RightLeftMs">
/// For how many more ms a node outside the view may answer ARP under a lease that this node has backed.
/// </param>
/// <param name="Speaks">This node currently answers ARP for a guarded floating IP.</param>
public sealed record ViewInstalled(
    ClusterView View, int ExpectedVotes, long SleptMs = 0, long RightLeftMs = 0, bool Speaks = false) : ControllerEvent
{
    public int OwnVotes { get; init; } = 1;
}

/// <summary>Quorum changed without a change of the ring.</summary>
public sealed record QuorumChanged(bool Quorate) : ControllerEvent;

/// <summary>A totally ordered message was delivered. The payload is read only during the call.</summary>
public sealed record MessageDelivered(uint Sender, ReadOnlyMemory<byte> Payload) : ControllerEvent;

/// <summary>An operation that <see cref="ExecuteOperation"/> began has a result (a recurring one may have
/// many).</summary>
public sealed record OperationEnded(long CallId, AgentResult Result) : ControllerEvent;

/// <summary>A local tool has sent a request. A <see cref="RespondToControl"/> with the same id follows.</summary>
public sealed record ControlRequested(long RequestId, ControlRequest Request) : ControllerEvent;

/// <summary>A local tool disconnected before it got its response.</summary>
public sealed record ControlClientGone(long RequestId) : ControllerEvent;

/// <summary>The node is asked to shut down cleanly (SIGTERM).</summary>
public sealed record ShutdownRequested : ControllerEvent;

/// <summary>The deadline that <see cref="WakeAt"/> named has come.</summary>
public sealed record TimerFired : ControllerEvent;

/// <summary>
/// All events of one iteration of the event loop have been delivered, so the scheduler can run once for all of them.
/// </summary>
public sealed record TurnEnded : ControllerEvent;

/// <summary>This node saw a step of the failover that is recorded.</summary>
public sealed record StepSeen(string What) : ControllerEvent;

/// <summary>
/// This node has begun to answer ARP for a floating IP that no node served between two monotonic times.
/// </summary>
public sealed record OutageSeen(string Resource, long BeganMs, long EndedMs) : ControllerEvent;

/// <summary>This node has given a floating IP back without the cluster's order.</summary>
public sealed record AddressRelinquished(string Resource) : ControllerEvent;

/// <summary>
/// The cause of a resource's failure on this node is known or guessed to be gone, so the resource may be tried here
/// again.
/// </summary>
public sealed record FailureOver(string ResourceId, bool IsKnown = true) : ControllerEvent;

/// <summary>A write of the CIB to disk has finished. <paramref name="Error"/> is the reason if it failed.</summary>
public sealed record CibPersisted(long Sequence, string? Error) : ControllerEvent;

/// <summary>Something the host must do.</summary>
public closed record ControllerEffect;

/// <summary>An effect that needs the files or sockets of the daemon's process.</summary>
public closed record IoEffect : ControllerEffect;

/// <summary>Send to all members, this one included, in total order.</summary>
public sealed record Multicast(byte[] Payload) : ControllerEffect;

/// <summary>Run an agent; results come back as <see cref="OperationEnded"/> with the same call id.</summary>
public sealed record ExecuteOperation(long CallId, AgentRequest Request) : ControllerEffect;

/// <summary>Cancel one recurring operation.</summary>
public sealed record CancelOperation(string ResourceId, string Task, long IntervalMs) : ControllerEffect;

/// <summary>Cancel all recurring operations of a resource.</summary>
public sealed record CancelAllOperations(string ResourceId) : ControllerEffect;

/// <summary>Answer a local tool.</summary>
public sealed record RespondToControl(long RequestId, ControlResponse Response) : IoEffect;

/// <summary>
/// Wake the controller at this time of the monotonic clock, or never if it is null. It replaces any earlier request.
/// </summary>
public sealed record WakeAt(long? Ms) : ControllerEffect;

/// <summary>Deliver a <see cref="TurnEnded"/> when this iteration of the event loop is over.</summary>
public sealed record RequestTurn : ControllerEffect;

/// <summary>Write the configuration to disk; <see cref="CibPersisted"/> with the same sequence follows.</summary>
public sealed record PersistCib(long Sequence, string Xml) : IoEffect;

/// <summary>Store a resource's parameters for the daemon's next run, before the next effect is carried out.</summary>
public sealed record StoreParameters(string ResourceId, IReadOnlyList<Transitions.ParameterSet> Sets)
    : IoEffect;

/// <summary>Leave the ring cleanly, then exit with this status.</summary>
public sealed record LeaveAndExit(int Status) : ControllerEffect;

/// <summary>Make another member's daemon exit, as corosync-cfgtool -k does.</summary>
public sealed record ExpelMember(uint NodeId) : IoEffect;

/// <summary>
/// Exit at once with this status, because the other nodes consider this one down. No resource is stopped, and no
/// floating IP's lease is renewed.
/// </summary>
/// <param name="Panic">The whole machine shall go down (fence-reaction=panic).</param>
public sealed record ExitFenced(int Status, bool Panic) : IoEffect;

/// <summary>Run an alert agent, and ignore its result. <paramref name="At"/> is the time of the event.</summary>
public sealed record RunAlert(AlertCall Call, DateTimeOffset At) : IoEffect;

/// <summary>Log an event. <see cref="LogSentences"/> has its words.</summary>
internal sealed record LogRecord(LogEvent Event) : IoEffect;

/// <summary>What a log line of the controller is about. The value is the line's id, which never changes.</summary>
public enum LogTopic
{
    /// <summary>A view was installed and all its members hold the same CIB.</summary>
    Membership = 100,

    /// <summary>The CIB changed.</summary>
    Configuration = 101,

    /// <summary>A transition was computed.</summary>
    Decision = 102,

    /// <summary>An operation ended as expected.</summary>
    Operation = 103,

    /// <summary>An operation failed.</summary>
    OperationFailed = 104,

    /// <summary>A message could not be read and was dropped.</summary>
    MessageDropped = 105,

    /// <summary>Replicas differ, which is a bug in Buoy.</summary>
    Divergence = 106,

    /// <summary>The same transition comes again and again.</summary>
    Loop = 107,

    /// <summary>Something could not be done.</summary>
    Problem = 108,

    /// <summary>The node stops.</summary>
    Shutdown = 109,

    /// <summary>A node is fenced.</summary>
    Fencing = 110,
}
