using Buoy.Agents;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Control;
using Buoy.Membership;

namespace Buoy.Cluster.Controller;

/// <summary>The time at which an event is handled.</summary>
/// <param name="Ms">Monotonic clock, ms: deadlines and durations.</param>
/// <param name="Wall">Wall clock: what is written into the CIB.</param>
/// <param name="Micros">The monotonic clock again, finer, for the record of a failover; 0 = not known.</param>
public readonly record struct ControllerTime(long Ms, DateTimeOffset Wall, long Micros = 0)
{
    /// <summary>Monotonic clock, ms, as fine as it is known.</summary>
    public double ExactMs => Micros > 0 ? Micros / 1000.0 : Ms;
}

/// <summary>Something that happened to this node.</summary>
public abstract record ControllerEvent;

/// <summary>A new regular configuration, with the votes that votequorum expects (0 = not known).</summary>
/// <param name="SleptMs"> This daemon stood still just now for so long that others may have taken over what it runs; 0:
/// it did not. </param>
/// <param name="RightLeftMs">So long a node that is not in the view may still speak by this node's backing.</param>
/// <param name="Speaks">This node answers for a guarded address now.</param>
public sealed record ViewInstalled(
    ClusterView View, int ExpectedVotes, long SleptMs = 0, long RightLeftMs = 0, bool Speaks = false) : ControllerEvent
{
    public int OwnVotes { get; init; } = 1;
}

/// <summary>Quorum changed without a change of the ring.</summary>
public sealed record QuorumChanged(bool Quorate) : ControllerEvent;

/// <summary>A message of the total order. The payload is only read during the call.</summary>
public sealed record MessageDelivered(uint Sender, ReadOnlyMemory<byte> Payload) : ControllerEvent;

/// <summary>An operation that <see cref="ExecuteOperation"/> began has a result (a recurring one may have
/// many).</summary>
public sealed record OperationEnded(long CallId, AgentResult Result) : ControllerEvent;

/// <summary>A local tool asks; <see cref="RespondToControl"/> with the same id follows.</summary>
public sealed record ControlRequested(long RequestId, ControlRequest Request) : ControllerEvent;

/// <summary>A local tool went away before its answer.</summary>
public sealed record ControlClientGone(long RequestId) : ControllerEvent;

/// <summary>The node is asked to stop in order (SIGTERM).</summary>
public sealed record ShutdownRequested : ControllerEvent;

/// <summary>The deadline that <see cref="WakeAt"/> named has come.</summary>
public sealed record TimerFired : ControllerEvent;

/// <summary>All events of one turn of the loop were handed over: time to schedule, once for all of them.</summary>
public sealed record TurnEnded : ControllerEvent;

/// <summary>This node saw a step of the failover that is recorded.</summary>
public sealed record StepSeen(string What) : ControllerEvent;

/// <summary>This node answers for a floating IP, for which no node did between two monotonic times.</summary>
public sealed record OutageSeen(string Resource, long BeganMs, long EndedMs) : ControllerEvent;

/// <summary>This node has given a floating IP back without the cluster's order.</summary>
public sealed record AddressRelinquished(string Resource) : ControllerEvent;

/// <summary>Why a resource failed on this node is over, as is known or guessed: it may be tried here again.</summary>
public sealed record FailureOver(string ResourceId, bool IsKnown = true) : ControllerEvent;

/// <summary>A CIB is on the disk (or could not be written: why).</summary>
public sealed record CibPersisted(long Sequence, string? Error) : ControllerEvent;

/// <summary>Something the host must do.</summary>
public abstract record ControllerEffect;

/// <summary>Send to all members, this one included, in total order.</summary>
public sealed record Multicast(byte[] Payload) : ControllerEffect;

/// <summary>Run an agent; results come back as <see cref="OperationEnded"/> with the same call id.</summary>
public sealed record ExecuteOperation(long CallId, AgentRequest Request) : ControllerEffect;

/// <summary>End one recurring operation.</summary>
public sealed record CancelOperation(string ResourceId, string Task, long IntervalMs) : ControllerEffect;

/// <summary>End all recurring operations of a resource.</summary>
public sealed record CancelAllOperations(string ResourceId) : ControllerEffect;

/// <summary>Answer a local tool.</summary>
public sealed record RespondToControl(long RequestId, ControlResponse Response) : ControllerEffect;

/// <summary>Wake the controller at this time of the monotonic clock, in place of any wake-up before; null =
/// never.</summary>
public sealed record WakeAt(long? Ms) : ControllerEffect;

/// <summary>Hand over a <see cref="TurnEnded"/> when this turn of the loop is over.</summary>
public sealed record RequestTurn : ControllerEffect;

/// <summary>Write the configuration to disk; <see cref="CibPersisted"/> with the same sequence follows.</summary>
public sealed record PersistCib(long Sequence, string Xml) : ControllerEffect;

/// <summary>Keep these for the next daemon, before the next effect is carried out.</summary>
public sealed record StoreParameters(string ResourceId, IReadOnlyList<Transitions.ParameterSet> Sets)
    : ControllerEffect;

/// <summary>Leave the ring in order, then end the daemon with this status.</summary>
public sealed record LeaveAndExit(int Status) : ControllerEffect;

/// <summary>
/// The others hold this node for down: end the daemon at once with this status, stopping nothing and renewing no lease
/// of an address.
/// </summary>
/// <param name="Panic">The whole machine shall go down (fence-reaction=panic).</param>
public sealed record ExitFenced(int Status, bool Panic) : ControllerEffect;

/// <summary>Call an alert agent; its result matters to nobody. <paramref name="At"/>: when the event was.</summary>
public sealed record RunAlert(AlertCall Call, DateTimeOffset At) : ControllerEffect;

/// <summary>A line for the log: an id of the host's catalogue and its text.</summary>
public sealed record LogRecord(LogTopic Topic, string Text) : ControllerEffect
{
    /// <summary>The exception that the line reports, for counting.</summary>
    public (string Part, string Message)? Fault { get; init; }
}

/// <summary>What a log line of the controller is about; the host's catalogue gives each its stable id and
/// level.</summary>
public enum LogTopic
{
    /// <summary>A view was installed and all its members hold the same CIB.</summary>
    Membership,

    /// <summary>The CIB changed.</summary>
    Configuration,

    /// <summary>A transition was computed.</summary>
    Decision,

    /// <summary>An operation ended as expected.</summary>
    Operation,

    /// <summary>An operation failed.</summary>
    OperationFailed,

    /// <summary>A message could not be read and was dropped.</summary>
    MessageDropped,

    /// <summary>Replicas differ: a fault of this program.</summary>
    Divergence,

    /// <summary>The same transition comes again and again.</summary>
    Loop,

    /// <summary>Something could not be done.</summary>
    Problem,

    /// <summary>The node stops.</summary>
    Shutdown,

    /// <summary>A node is fenced.</summary>
    Fencing,
}
