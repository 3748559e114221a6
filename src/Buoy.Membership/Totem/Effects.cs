namespace Buoy.Membership.Totem;

/// <summary>What the host must do after a step, in the order listed.</summary>
public closed record Effect;

/// <summary>Send to one node.</summary>
/// <param name="Again">True for a retransmission, which is sent on every link.</param>
public sealed record SendTo(uint NodeId, TotemMessage Message, bool Again = false) : Effect;

/// <summary>Send to everybody reachable: by multicast, or to each configured node.</summary>
public sealed record Broadcast(TotemMessage Message) : Effect;

/// <summary>Store this ring sequence number before any later effect, so that a restart begins above it.</summary>
public sealed record PersistRingSeq(ulong Seq) : Effect;

/// <summary>Hand a message to the application.</summary>
public sealed record Deliver(RegularMessage Message) : Effect;

/// <summary>A configuration change of extended virtual synchrony.</summary>
/// <param name="Transitional">
/// True for a transitional configuration, which contains the members of the new ring that come directly from the same
/// old ring. False for the regular configuration, which is the new ring.
/// </param>
/// <param name="RingId">
/// The new ring's ID for a regular configuration, or the old regular ring's ID for a transitional one.
/// </param>
/// <param name="ConfId">
/// The ID of the transitional configuration: this one, or for a regular configuration the one just before it.
/// </param>
/// <param name="Seq">
/// For a transitional configuration, the last sequence number delivered in the old regular one. Otherwise 0.
/// </param>
/// <param name="FirstSign">When the change was first suspected, ms of the caller's clock.</param>
public sealed record ConfigurationChange(
    bool Transitional, RingId RingId, RingId ConfId, ulong Seq, NodeSet Members, NodeSet Joined, NodeSet Left,
        long FirstSign) : Effect;

/// <summary>Write a line to the log.</summary>
public sealed record Note(bool Warning, string Text) : Effect;
