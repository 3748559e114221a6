using Buoy.Membership;

namespace Buoy.Cluster.Witness;

/// <summary>An input event of <see cref="WitnessClient"/>.</summary>
public closed record WitnessEvent;

/// <summary>The witness was added, changed or removed in the configuration.</summary>
/// <param name="Exists">True if a witness is configured.</param>
/// <param name="IsStrict">If true, the witness is required even when no member has reached it for a long time.</param>
public sealed record WitnessConfigured(bool Exists, bool IsStrict) : WitnessEvent;

/// <summary>A view was installed.</summary>
/// <param name="Members">Ids of its members.</param>
/// <param name="Nodes">How many nodes the cluster has, present or not.</param>
/// <param name="Quorate">The quorum state that would apply without a witness.</param>
/// <param name="LeftInOrder">True if the missing node left cleanly and gave up its resources.</param>
public sealed record WitnessView(IReadOnlyList<uint> Members, int Nodes, bool Quorate, bool LeftInOrder) : WitnessEvent
{
    /// <summary>
    /// True if a missing node still answered ARP for an address, because it was waiting for its successor.
    /// </summary>
    public bool StillOwnedAddress { get; init; }
}

/// <summary>The quorum state that would apply without a witness has changed.</summary>
public sealed record BaseQuorumChanged(bool Quorate) : WitnessEvent;

/// <summary>The ring's token is overdue, or has arrived again.</summary>
public sealed record RingSilence(bool Silent) : WitnessEvent;

/// <summary>The witness answered.</summary>
public sealed record WitnessResponded(WitnessResponse Response) : WitnessEvent;

/// <summary>A member has reported, in total order, whether it reaches the witness.</summary>
/// <param name="TokenMs">Its token timeout, or 0 if it did not report one.</param>
public sealed record MemberReaches(uint Node, bool Reaches, int TokenMs = 0) : WitnessEvent;

/// <summary>The time that <see cref="WitnessClient.NextAt"/> named has come.</summary>
public sealed record WitnessTick : WitnessEvent;

/// <summary>What is known of the other node, and of this one, at the moment of an event.</summary>
/// <param name="Peer">The times of the last contact with the other node.</param>
/// <param name="Holds">True if this node serves clients. It then sends its request to the witness first.</param>
public readonly record struct WitnessFacts(PeerLiveness Peer, bool Holds)
{
    /// <summary>
    /// True if the lease that the other node grants depends on heartbeats, so that the other node may take over early.
    /// </summary>
    public bool HasShortLease { get; init; }

    /// <summary>
    /// True if those heartbeats have stopped, so that the witness must decide long before the ring does.
    /// </summary>
    public bool IsUrgent { get; init; }
}

/// <summary>Something the host must do.</summary>
public closed record WitnessEffect;

/// <summary>Send this to the witness.</summary>
public sealed record QueryWitness(WitnessRequest Request) : WitnessEffect;

/// <summary>Send this to all members in total order. Each of them gets a <see cref="MemberReaches"/> event.</summary>
public sealed record ReportReach(bool Reaches, int TokenMs) : WitnessEffect;

/// <summary>This node has gained or lost quorum.</summary>
public sealed record QuorumJudged(bool Quorate) : WitnessEffect;
