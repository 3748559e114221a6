using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>What an <see cref="AddressMachine"/> must know at each step, beside the other nodes' statuses.</summary>
public readonly record struct AddressFacts
{
    /// <summary>
    /// True if the <see cref="AddressGuard"/> owns the address, or is briefly muted and will own it again.
    /// </summary>
    public bool GuardWants { get; init; }

    /// <summary>True if the kernel answers ARP for the address.</summary>
    public bool AnswersArp { get; init; }

    /// <summary>True if the address can be on the interface without answering ARP, which requires nf_tables.</summary>
    public bool CanBeMuted { get; init; }

    /// <summary>
    /// True if the ports that listened on the active node listen here too, or the wait for them is over, and this node
    /// may answer ARP.
    /// </summary>
    public bool IsServiceReady { get; init; }

    /// <summary>The kernel is not ready yet to keep this node's connections and forward the others.</summary>
    public bool IsPreparingDrain { get; init; }

    /// <summary>
    /// True if this node may renew its lease: it has quorum if it needs it, and its balancer does not hang.
    /// </summary>
    public bool MayRenew { get; init; }

    /// <summary>The configuration allows early takeovers.</summary>
    public bool AllowsEarly { get; init; }

    /// <summary>True if early takeovers are allowed, this node is next in line, and its balancer listens.</summary>
    public bool MayTakeEarly { get; init; }

    public NeighbourVerdict Neighbours { get; init; }

    /// <summary>True if a neighbour on the segment has responded in the last half second.</summary>
    public bool ReachesNeighbours { get; init; }

    /// <summary>A witness decides between the two nodes.</summary>
    public bool HasWitness { get; init; }

    /// <summary>True if this node's lease expires soon after the other node last confirmed it by heartbeat.</summary>
    public bool HasShortLease { get; init; }

    public bool IsRingSilent { get; init; }

    /// <summary>True if the cluster has just stopped the address on the only node that had it.</summary>
    public bool WasReleased { get; init; }

    /// <summary>
    /// True if the cluster runs the address on another member, and a witness or a majority backs that.
    /// </summary>
    public bool RunsElsewhere { get; init; }

    /// <inheritdoc cref="AddressPlan.IsShared"/>
    public bool? IsShared { get; init; }

    /// <summary>See <see cref="AddressPlan.IsDisabled"/>.</summary>
    public bool IsDisabled { get; init; }

    /// <inheritdoc cref="AddressPlan.MovesToHealthiest"/>
    public bool MovesToHealthiest { get; init; }

    /// <summary>The earliest time for a takeover from a lost node, which is when that node's lease expires.</summary>
    public long TakeFrom { get; init; }

    /// <summary>
    /// True if a node has joined within the last lease period. It may be answering ARP although it has not reported
    /// that yet.
    /// </summary>
    public bool HasNewMember { get; init; }

    /// <inheritdoc cref="OwnerContest.WeakerEpoch"/>
    public ulong? WeakerEpoch { get; init; }

    /// <summary>The ring's sequence number.</summary>
    public ulong Ring { get; init; }

    public int TokenMs { get; init; }

    /// <summary>
    /// True if the address is not announced by ARP, so that probes cannot detect another owner. Node IDs then decide
    /// between two owners with the same epoch.
    /// </summary>
    public bool IsUnprobed { get; init; }

    /// <summary>This node's MAC address.</summary>
    public MacAddress Mac { get; init; }

    /// <summary>The minimum time that the active node must be unresponsive before an early takeover.</summary>
    public int MinWaitMs { get; init; }

    /// <summary>
    /// True if the network may still send new clients here, so that a drain continues even without connections.
    /// </summary>
    public bool ExpectsClients { get; init; }

    /// <summary>How long connections are drained after a move, or 0 if they are not.</summary>
    public long DrainMs { get; init; }

    public long DrainIdleMs { get; init; }

    /// <summary>The nodes' MAC addresses.</summary>
    public required IReadOnlyDictionary<MacAddress, GuardMember> Members { get; init; }

    internal string NameOf(AddressPeer peer)
    {
        if (Members.TryGetValue(peer.Status.Mac, out var m))
        {
            return $"{m.Name} ({peer.Status.Mac})";
        }

        return $"node {peer.Node}";
    }
}

/// <summary>An input event of an <see cref="AddressMachine"/>.</summary>
public closed record AddressEvent;

/// <summary>Time has passed, or a fact or a status has changed.</summary>
public sealed record Reevaluate : AddressEvent;

/// <summary>
/// The cluster starts the address on this node. <see cref="CompleteStart"/> follows, unless a stop comes first.
/// </summary>
public sealed record StartRequested : AddressEvent;

/// <summary>The cluster stops the address on this node.</summary>
/// <param name="Moves">True if the same transition starts it again.</param>
/// <param name="IsInPlace">True if the transition starts it again on this node.</param>
public sealed record StopRequested(bool Moves, bool IsInPlace = false) : AddressEvent;

/// <summary>
/// The <see cref="AddressGuard"/> has acquired the address or, if <paramref name="Refused"/> is not null, has failed
/// for that reason.
/// </summary>
public sealed record AcquireEnded(string? Refused) : AddressEvent;

/// <summary>A previous daemon exited while it was draining the address.</summary>
public sealed record DrainInherited(long Until, long IdleFrom) : AddressEvent;

/// <summary>Reports how many connections of the address are open on this node.</summary>
public sealed record ConnectionsCounted(int Connections) : AddressEvent;

/// <summary>Sets the remaining time of the drain. With 0, it ends at once.</summary>
public sealed record LimitChanged(long Ms) : AddressEvent;

/// <summary>The drain closes idle connections from now on.</summary>
public sealed record CloseIdleRequested : AddressEvent;

/// <summary>An action that the <see cref="AddressHost"/> must carry out for its <see cref="AddressMachine"/>.</summary>
public closed record AddressEffect;

public sealed record NotifyGuard(GuardEvent Event) : AddressEffect;

/// <summary>Put the address on the interface, muted so that it does not answer ARP.</summary>
public sealed record PrepareAddress : AddressEffect;

/// <summary>The address has switched between being active on all nodes and on only one.</summary>
public sealed record SharingChanged : AddressEffect;

/// <summary>
/// The start operation has finished. If <paramref name="Refused"/> is not null, it failed for that reason.
/// </summary>
public sealed record CompleteStart(string? Refused) : AddressEffect;

/// <summary>The address was started but cannot be acquired, so its monitor operation must report a failure.</summary>
public sealed record ReportFailure(string Reason) : AddressEffect;

/// <summary>Give the address up.</summary>
/// <param name="Closes">If true, its connections are closed first.</param>
public sealed record EndService(bool Closes) : AddressEffect;

/// <summary>
/// An early takeover begins. The active node may only be paused, so its clients must not be reset yet.
/// </summary>
/// <param name="Since">The time from which this node could have received the active node's heartbeats.</param>
public sealed record PreserveClients(AddressPeer Of, long Since) : AddressEffect;

/// <summary>A line for the log.</summary>
public sealed record AddressNote(AddressNotice Notice, string Text) : AddressEffect;
