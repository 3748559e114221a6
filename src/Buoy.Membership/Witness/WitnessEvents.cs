namespace Buoy.Membership.Witness;

/// <summary>Something that happened on a node that has a witness.</summary>
public abstract record WitnessEvent;

/// <summary>A witness was configured, another one, or none any more.</summary>
/// <param name="Exists">There is one.</param>
/// <param name="IsStrict">It is asked also when nobody has reached it for long.</param>
public sealed record WitnessConfigured(bool Exists, bool IsStrict) : WitnessEvent;

/// <summary>A view was installed.</summary>
/// <param name="Members">Ids of its members.</param>
/// <param name="Nodes">How many nodes the cluster has, present or not.</param>
/// <param name="Quorate">What holds without a witness.</param>
/// <param name="LeftInOrder">Who is missing gave up what it had.</param>
public sealed record WitnessView(IReadOnlyList<uint> Members, int Nodes, bool Quorate, bool LeftInOrder) : WitnessEvent
{
    /// <summary>A missing node still answered for an address: it was waiting for its successor.</summary>
    public bool StillOwnedAddress { get; init; }
}

/// <summary>What holds without a witness has changed.</summary>
public sealed record BaseQuorumChanged(bool Quorate) : WitnessEvent;

/// <summary>The ring became silent, or is heard again.</summary>
public sealed record RingSilence(bool Silent) : WitnessEvent;

/// <summary>The witness answered.</summary>
public sealed record WitnessResponded(WitnessResponse Response) : WitnessEvent;

/// <summary>A member said, in the total order, whether it reaches the witness.</summary>
/// <param name="TokenMs">Its token; 0: it did not say.</param>
public sealed record MemberReaches(uint Node, bool Reaches, int TokenMs = 0) : WitnessEvent;

/// <summary>The time that <see cref="WitnessClient.NextAt"/> named has come.</summary>
public sealed record WitnessTick : WitnessEvent;

/// <summary>What is known of the other node, and of this one, at the moment of an event.</summary>
/// <param name="Peer">Signs between the two.</param>
/// <param name="Holds">This node has what clients use: it asks first.</param>
public readonly record struct WitnessFacts(PeerLiveness Peer, bool Holds)
{
    /// <summary>Heartbeats bound the right that the other node gives, so that it may take over early.</summary>
    public bool HasShortLease { get; init; }

    /// <summary>They have stopped: the witness must decide long before the ring does.</summary>
    public bool IsUrgent { get; init; }
}

/// <summary>Something the host must do.</summary>
public abstract record WitnessEffect;

/// <summary>Send this to the witness.</summary>
public sealed record QueryWitness(WitnessRequest Request) : WitnessEffect;

/// <summary>Tell the members in the total order: a <see cref="MemberReaches"/> on each.</summary>
public sealed record ReportReach(bool Reaches, int TokenMs) : WitnessEffect;

/// <summary>The verdict on quorum is another one.</summary>
public sealed record QuorumJudged(bool Quorate) : WitnessEffect;
