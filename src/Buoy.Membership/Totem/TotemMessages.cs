namespace Buoy.Membership.Totem;

/// <summary>First byte of every message; fixed on the wire.</summary>
public enum TotemMessageType : byte
{
    Regular = 1,
    Token = 2,
    Join = 3,
    CommitToken = 4,
    MergeDetect = 5,
    HoldCancel = 6,
    Probe = 7,
    Voucher = 8,
}

/// <summary>A message of the ring protocol. Instances are never changed after they were sent or received.</summary>
public closed record TotemMessage
{
    public abstract TotemMessageType Type { get; }
}

/// <summary>
/// An application message (or batch), or an old ring's message carried over the new one during recovery.
/// </summary>
public sealed record RegularMessage : TotemMessage
{
    public override TotemMessageType Type => TotemMessageType.Regular;

    /// <summary>The node that originated the message. A retransmission by another node keeps this value.</summary>
    public required uint SenderId { get; init; }

    /// <summary>The ring it was originated on. Together with <see cref="Seq"/>, this identifies the message.</summary>
    public required RingId RingId { get; init; }
    public required ulong Seq { get; init; }

    /// <summary>Safe rather than agreed delivery.</summary>
    public bool Safe { get; init; }

    /// <summary>The old ring's message that this one carries during recovery, or null.</summary>
    public RegularMessage? Encapsulated { get; init; }

    /// <summary>The application's bytes; empty where <see cref="Encapsulated"/> is given.</summary>
    public required byte[] Contents { get; init; }
}

/// <summary>A request to retransmit a message.</summary>
public readonly record struct RetransmitRequest(RingId RingId, ulong Seq);

/// <summary>The regular token (Corosync: ORF token).</summary>
public sealed record TokenMessage : TotemMessage
{
    public override TotemMessageType Type => TotemMessageType.Token;
    public required RingId RingId { get; init; }

    /// <summary>Counts the token's hops, so that duplicates can be dropped.</summary>
    public ulong TokenSeq { get; init; }

    /// <summary>Highest message number broadcast.</summary>
    public ulong Seq { get; init; }

    /// <summary>
    /// "All received up to": after a full rotation, all members have every message up to this sequence number.
    /// </summary>
    public ulong Aru { get; init; }

    /// <summary>The node that lowered <see cref="Aru"/>, or 0 if none did.</summary>
    public uint AruId { get; init; }
    public IReadOnlyList<RetransmitRequest> Rtr { get; init; } = [];

    /// <summary>True while some member still has messages of its old ring to broadcast.</summary>
    public bool RetransFlag { get; init; }

    /// <summary>
    /// The flow control count: the data (in multiples of <see cref="TotemLimits.FlowUnit"/> bytes) that all members
    /// broadcast in the last rotation.
    /// </summary>
    public uint Fcc { get; init; }

    /// <summary>
    /// The data that waits to be sent on all members together, in multiples of <see cref="TotemLimits.FlowUnit"/>
    /// bytes.
    /// </summary>
    public uint Backlog { get; init; }
}

/// <summary>A membership proposal. If the sender is in its own fail set, it is a Leave message.</summary>
public sealed record JoinMessage : TotemMessage
{
    public override TotemMessageType Type => TotemMessageType.Join;
    public required uint SenderId { get; init; }
    public required NodeSet ProcSet { get; init; }
    public required NodeSet FailSet { get; init; }

    /// <summary>Largest ring seq the sender knows.</summary>
    public required ulong RingSeq { get; init; }

    /// <summary>Tokens forwarded since the last consensus.</summary>
    public uint RotationCount { get; init; }

    /// <summary>The nodes from which the sender has received anything within its token timeout.</summary>
    public NodeSet HeardSet { get; init; } = NodeSet.Empty;

    /// <summary>Digest of the timers, to warn of members that differ.</summary>
    public uint ConfigDigest { get; init; }

    /// <summary>True if the sender is leaving the cluster.</summary>
    public bool IsLeave => FailSet.Contains(SenderId);
}

/// <summary>One member's part of a commit token, filled on the first rotation.</summary>
public sealed record CommitEntry(uint Id, RingId OldRingId, ulong OldAru, ulong HighDelivered, bool ReceivedFlag,
    bool Filled);

/// <summary>
/// The commit token. It visits the proposed members twice: first to get their agreement and collect their state, then
/// to distribute it.
/// </summary>
public sealed record CommitTokenMessage : TotemMessage
{
    public override TotemMessageType Type => TotemMessageType.CommitToken;
    public required RingId RingId { get; init; }

    /// <summary>Hop 1..2n.</summary>
    public required uint Hop { get; init; }

    /// <summary>In token order: representative first, then ascending.</summary>
    public required IReadOnlyList<CommitEntry> Members { get; init; }
}

/// <summary>
/// Broadcast by the representative of an idle ring, so that nodes of another ring notice it and start a merge.
/// </summary>
public sealed record MergeDetectMessage(uint SenderId, RingId RingId) : TotemMessage
{
    public override TotemMessageType Type => TotemMessageType.MergeDetect;
}

/// <summary>
/// Requests the token. A member sends it when it has queued a message while the representative holds the token.
/// </summary>
public sealed record HoldCancelMessage(uint SenderId, RingId RingId) : TotemMessage
{
    public override TotemMessageType Type => TotemMessageType.HoldCancel;
}

/// <summary>The highest probe number received from a peer, and the peer's incarnation.</summary>
public readonly record struct ProbeEcho(uint NodeId, ulong Incarnation, ulong Number);

/// <summary>
/// A liveness probe, which the core broadcasts on a timer. Each probe echoes the last number received from every peer,
/// so that probes confirm each other's round trips. No separate replies are needed, which saves wake-ups on an idle
/// ring.
/// </summary>
public sealed record ProbeMessage : TotemMessage
{
    public override TotemMessageType Type => TotemMessageType.Probe;
    public required uint SenderId { get; init; }
    public required ulong Number { get; init; }
    public required TotemState State { get; init; }

    /// <summary>
    /// The sender's last installed ring. A ring that it is only trying to form would not show which nodes it has left.
    /// </summary>
    public required RingId RingId { get; init; }
    public required IReadOnlyList<ProbeEcho> Echoes { get; init; }
}

/// <summary>
/// A heartbeat for a daemon whose event loop has run recently. The daemon's heartbeat process sends it, and keeps
/// running while the daemon briefly stalls (<c>Heartbeat/LIFECYCLE.md</c>).
/// </summary>
/// <param name="GraceMs">
/// How long, in ms, this node may be silent without counting as failed. With 0, only the token timeout applies.
/// </param>
/// <param name="IsLast">True if the daemon has exited.</param>
public sealed record HeartbeatMessage(uint SenderId, int GraceMs, bool IsLast) : TotemMessage
{
    /// <summary>The longest grace time that a node may request, in ms. A longer one would hide a crash.</summary>
    public const int MaxGraceMs = 1000;

    public override TotemMessageType Type => TotemMessageType.Voucher;
}
