namespace Buoy.Membership.Totem;

/// <summary>The limits of the protocol, each with the reason for its value.</summary>
public static class TotemLimits
{
    /// <summary>Members in one set; Corosync's PROCESSOR_COUNT_MAX.</summary>
    public const int Members = 384;

    /// <summary>Retransmission requests in one token; as Corosync. The token stays within one datagram.</summary>
    public const int RetransmitRequests = 30;

    /// <summary>
    /// The most messages between a ring's aru and its highest sequence number. It bounds the messages stored while a
    /// member receives nothing.
    /// </summary>
    public const int RetransmitWindow = 16384;

    /// <summary>
    /// A ring sequence number this far above all known ones is invalid. Reaching it would take a thousand rings a
    /// second for weeks.
    /// </summary>
    public const ulong RingSeqJump = 1UL << 32;

    /// <summary>
    /// The highest ring sequence number and message number that is accepted, so that arithmetic on them cannot
    /// overflow.
    /// </summary>
    public const ulong MaxSeq = 1UL << 62;

    /// <summary>Contents of one regular message: a UDP datagram less all headers.</summary>
    public const int Contents = 60000;

    /// <summary>
    /// The bytes that flow control counts as one unit, which is the size of an Ethernet datagram. A larger message
    /// counts as several units, so that the token's sums mean the same to members with different MTUs.
    /// </summary>
    public const int FlowUnit = 1500;

    /// <summary>
    /// Bytes one visit of the token may put into the kernel's buffers (corosync.conf(5): max_messages, window_size).
    /// </summary>
    public const int VisitBytes = 256_000;

    /// <summary>The longest time, in ms, that a peer's foreign traffic is ignored after failed merges.</summary>
    public const long MergeBackoff = 10_000;

    /// <summary>The number of failed merges with a peer before the first pause.</summary>
    public const int FruitlessMerges = 3;

    /// <summary>A ring seq grows by this much per ring, so that transitional ids fit between.</summary>
    public const ulong RingSeqStep = 4;

    /// <summary>The transitional configuration before a ring has the ring's seq less this.</summary>
    public const ulong TransitionalStep = 2;
}

/// <summary>
/// The effective timers (in ms) and constants of totem {} in corosync.conf(5). The configuration reader computes the
/// defaults.
/// </summary>
public sealed record TotemParameters
{
    public int Token { get; init; } = 3000;
    public int TokenRetransmit { get; init; } = 714;
    public int TokenWarningPercent { get; init; } = 75;
    public int Hold { get; init; } = 561;
    public int Join { get; init; } = 50;
    public int SendJoin { get; init; }
    public int Consensus { get; init; } = 3600;
    public int Merge { get; init; } = 200;
    public int FailRecvConst { get; init; } = 2500;
    public int SeqnoUnchangedConst { get; init; } = 30;
    public int WindowSize { get; init; } = 50;
    public int MaxMessages { get; init; } = 17;

    /// <summary>
    /// The amount of data (in multiples of <see cref="TotemLimits.FlowUnit"/> bytes) that one message stands for in
    /// <see cref="WindowSize"/> and <see cref="MaxMessages"/>. Corosync counts messages of netmtu bytes, which over
    /// knet are far larger than a datagram. Buoy's messages are datagrams, so taking the counts literally would allow
    /// very little in each visit of the token.
    /// </summary>
    public int MessageUnits { get; init; } = 1;

    /// <summary>
    /// How much new data is sent before the token is forwarded, in multiples of <see cref="TotemLimits.FlowUnit"/>
    /// bytes. The rest is sent after the token. This much fits into one system call, so a few messages are delivered
    /// sooner, and many messages delay the token by no more than that call.
    /// </summary>
    public int UnitsBeforeToken { get; init; } = 43;

    public int MissCountConst { get; init; } = 5;
    public bool CancelTokenHoldOnRetransmit { get; init; }

    /// <summary>
    /// If true, silent nodes are marked as failed at once, instead of when the consensus timeout expires.
    /// </summary>
    public bool SilenceRule { get; init; } = true;

    /// <summary>
    /// The interval between probes, in ms. At least eight fit into one token timeout. It is no shorter than that
    /// requires, because probes are most of an idle ring's work. Failure detection counts from the last probe received,
    /// so a longer interval does not slow it down.
    /// </summary>
    public int ProbeInterval => Math.Max(5, Math.Min(TokenRetransmit, Token / 8));

    /// <summary>
    /// True if probes are frequent enough to replace MergeDetect messages, since they also name the sender's ring.
    /// </summary>
    public bool ProbesDetectMerges => ProbeInterval <= 2 * Merge;

    /// <summary>
    /// How long a daemon with a heartbeat process may stall, in ms. It counts as silent only after that. Together with
    /// the token timeout this makes one second, which was measured to be safe without heartbeats, or 1.5 token timeouts
    /// if that is longer.
    /// </summary>
    public int StallLimit => Math.Max(1000 - Token, Token / 2);

    /// <summary>
    /// How much all members may send in one rotation of the token, in multiples of <see cref="TotemLimits.FlowUnit"/>
    /// bytes.
    /// </summary>
    public long Window => (long)WindowSize * MessageUnits;

    /// <summary>
    /// How much one member may send while it holds the token, in multiples of <see cref="TotemLimits.FlowUnit"/> bytes.
    /// </summary>
    public long VisitWindow => (long)MaxMessages * MessageUnits;

    /// <summary>
    /// If its own probe timer fires more than this many ms late, the node blames itself instead of its peers for their
    /// silence.
    /// </summary>
    public int LateLimit => Math.Min(ProbeInterval, Token / 8);

    /// <summary>
    /// A peer that has echoed none of this node's probes for this many ms is not reachable in both directions.
    /// </summary>
    public int LinkTimeout => Math.Max(Token / 2, 4 * ProbeInterval);

    /// <summary>A hash of the timers, to detect members whose timers differ.</summary>
    public uint Digest => unchecked(((((((uint)Token * 31) + (uint)Consensus) * 31) + (uint)Hold) * 31) + (uint)Join);
}
