namespace Buoy.Network.Guard;

/// <summary>The state of an <see cref="AddressGuard"/>.</summary>
public enum GuardState
{
    /// <summary>This node does not own the address, and nothing is under way.</summary>
    Free,

    /// <summary>
    /// The guard probes the segment in order to take the address or, while the ring is silent, to be ready to take it.
    /// </summary>
    Probing,

    /// <summary>This node owns the address. The kernel has a lease that is being renewed.</summary>
    Held,

    /// <summary>
    /// The address may still be on the interface, but is muted. The lease has expired, and the segment has to be probed
    /// again.
    /// </summary>
    Muted,

    /// <summary>
    /// The address is muted here and belongs to another node, but existing connections are served until they close.
    /// </summary>
    Draining,

    /// <summary>The address has been given up and removed.</summary>
    Gone,
}

/// <summary>What an ARP or neighbour discovery packet means for the address.</summary>
public enum AddressPacketKind
{
    /// <summary>The sender asks whether the address is in use, in order to take it.</summary>
    Probe,

    /// <summary>
    /// A member asks only for information. It does not take the address without another probe window.
    /// </summary>
    Watch,

    /// <summary>
    /// The sender acts as the owner: a reply, an announcement, or any packet with the address as its sender.
    /// </summary>
    Claim,
}

/// <summary>A packet about the address.</summary>
/// <param name="Term">The epoch of the sender's claim to the address, or 0 if the packet has none.</param>
public readonly record struct AddressPacket(AddressPacketKind Kind, MacAddress Mac, ulong Term = 0)
{
    /// <summary>Whether another host has sent the packet on behalf of that MAC address, as an ARP cache does.</summary>
    public bool IsRelayed { get; init; }

    /// <summary>
    /// Whether the probing node could not serve any client, so that releasing the address for it is of no use.
    /// </summary>
    public bool CannotServe { get; init; }

    /// <summary>Whether no daemon has made the packet, as with a kernel's response to a probe.</summary>
    public bool IsUntagged { get; init; }

    /// <summary>What speaks for the sender of a claim.</summary>
    public Standing Standing { get; init; }
}

/// <summary>A cluster node on the segment.</summary>
/// <param name="InView">Whether the node is in the same view as this node, so that one scheduler controls both.</param>
public readonly record struct GuardMember(string Name, bool InView);

/// <summary>
/// An input of an <see cref="AddressGuard"/>, the state machine that keeps two nodes from answering ARP for one
/// address.
/// </summary>
public closed record GuardEvent;

/// <summary>
/// Asks the guard to take the address. <see cref="AcquireCompleted"/> follows, unless <see cref="ReleaseRequested"/>
/// comes first.
/// </summary>
/// <param name="Term">The epoch of this node's claim. It grows with every takeover in the cluster.</param>
/// <param name="Released">
/// Whether the previous owner has just reported that it released the address. Then no probes are sent.
/// </param>
public sealed record AcquireRequested(ulong Term, bool Released) : GuardEvent;

/// <summary>Cancels an <see cref="AcquireRequested"/> that is still probing the segment. No result follows.</summary>
public sealed record AcquireCancelled : GuardEvent;

/// <summary>The address that is held here has a later epoch from now on.</summary>
public sealed record EpochRaised(ulong Term) : GuardEvent;

/// <summary>Asks the guard to give the address up.</summary>
public sealed record ReleaseRequested : GuardEvent;

/// <summary>
/// Asks the guard to mute the address, so that another node may own it. Existing connections continue.
/// </summary>
/// <param name="Ms">The maximum duration of the drain.</param>
public sealed record DrainRequested(long Ms) : GuardEvent;

/// <summary>
/// This node is asking the active node for the address. The active node will report when it is muted, and will not
/// answer ARP again for <paramref name="Ms"/>. That is the lifetime of the <see cref="PlaceTicket"/> that this event
/// causes.
/// </summary>
public sealed record HandoverExpected(int Ms) : GuardEvent;

/// <summary>
/// The previous owner has reported that it is muted, so the guard takes the address. <see cref="AcquireCompleted"/>
/// follows.
/// </summary>
/// <param name="Term">As in <see cref="AcquireRequested"/>.</param>
/// <param name="From">The previous owner's MAC address. Packets that it sent earlier may still arrive.</param>
public sealed record HandedOver(ulong Term, MacAddress From) : GuardEvent;

/// <summary>The ring has become silent (true) or works again (false).</summary>
public sealed record SuspicionChanged(bool Suspicious) : GuardEvent;

/// <summary>A packet about the address was received.</summary>
public sealed record AddressPacketReceived(AddressPacket AddressPacket) : GuardEvent;

/// <summary>The daemon on the node that answers ARP has responded to <see cref="QueryOwner"/>.</summary>
public sealed record OwnerResponded(MacAddress Mac, bool Holds) : GuardEvent;

/// <summary>
/// The permission to renew the lease has changed. <c>Denied</c> is the reason against it, or null if it may be renewed.
/// </summary>
/// <param name="AtOnce">Whether a lease that may not be renewed ends now instead of expiring.</param>
public sealed record PermissionChanged(string? Denied, bool AtOnce = false) : GuardEvent;

/// <summary>
/// Gives the guard the MAC addresses of the cluster's nodes, including those that are not in the view.
/// </summary>
public sealed record MembersChanged(IReadOnlyDictionary<MacAddress, GuardMember> Members) : GuardEvent;

/// <summary>The result of <see cref="PlaceTicket"/> with <c>Confirm</c>. <c>Error</c> is null on success.</summary>
public sealed record TicketPlaced(string? Error) : GuardEvent;

/// <summary>The result of <see cref="Activate"/>.</summary>
public sealed record Activated(ActivationResult Result, string Error = "") : GuardEvent;

/// <summary>
/// The result of <see cref="RenewLease"/>. <c>Renewed</c> is false if the kernel's lease had expired.
/// </summary>
public sealed record LeaseRenewed(bool Renewed) : GuardEvent;

/// <summary>
/// The MAC address of the interface has changed, because a bond has another active port or somebody set it.
/// </summary>
public sealed record MacChanged(MacAddress Own) : GuardEvent;

/// <summary>Another program had removed the lease's rules, and they are back.</summary>
public sealed record RulesRestored : GuardEvent;

/// <summary>A probe could not be sent.</summary>
public sealed record ProbeFailed(string Error) : GuardEvent;

/// <summary>The time that <see cref="AddressGuard.NextAt"/> named has come.</summary>
public sealed record GuardTick : GuardEvent;

/// <summary>How an activation ended.</summary>
public enum ActivationResult
{
    Done,

    /// <summary>The entry of <see cref="PlaceTicket"/> had expired, so the kernel refused the lease.</summary>
    TooLate,
    Failed,
}

/// <summary>An output of an <see cref="AddressGuard"/>. The caller must carry the effects out in order.</summary>
public closed record GuardEffect;

/// <summary>An effect whose result or failure may return to the guard as an event.</summary>
public closed record GuardStep : GuardEffect;

/// <summary>Probe the whole segment, or only one MAC address.</summary>
/// <param name="Claiming">Whether the probe is sent in order to take the address, and not only for information.</param>
public sealed record SendProbe(bool Claiming, MacAddress? To = null) : GuardStep;

/// <summary>
/// Place a ticket: an entry in the kernel that expires by itself. <see cref="Activate"/> works only while the ticket
/// exists, so a daemon that has stalled cannot act on an outdated probe result.
/// </summary>
/// <param name="Confirm">
/// Whether to deliver the received packets to the guard afterwards, and then a <see cref="TicketPlaced"/>.
/// </param>
public sealed record PlaceTicket(int Ms, bool Confirm) : GuardStep;

/// <summary>
/// Add the address and grant it a lease if the entry of <see cref="PlaceTicket"/> still exists. Then deliver
/// <see cref="Activated"/> to the <see cref="AddressGuard"/>.
/// </summary>
/// <param name="Until">The latest time at which the lease ends.</param>
public sealed record Activate(long Until = long.MaxValue) : GuardStep;

/// <summary>Renew the lease if it has not expired, then deliver <see cref="LeaseRenewed"/> to the guard.</summary>
/// <param name="Until">The latest time at which the lease ends.</param>
public sealed record RenewLease(long Until = long.MaxValue) : GuardStep;

/// <summary>End the lease at once.</summary>
/// <param name="OpenMs">How long packets to the address are still accepted.</param>
public sealed record DropLease(long OpenMs = 0) : GuardEffect;

/// <summary>Take the address off the interface, if it is there.</summary>
public sealed record RemoveAddress : GuardEffect;

/// <summary>Begin to announce.</summary>
public sealed record BeginAnnouncing : GuardEffect;

/// <summary>Announce the address once, to defend it against a host that is not a member.</summary>
public sealed record Defend : GuardEffect;

/// <summary>Ask the daemon at that MAC address whether it owns the address.</summary>
public sealed record QueryOwner(MacAddress Mac) : GuardEffect;

/// <summary>
/// The attempt to take the address has ended. <c>Refused</c> is the reason if it was refused, and null on success.
/// </summary>
public sealed record AcquireCompleted(string? Refused) : GuardEffect;

/// <summary>This node has lost an address that it owned. The resource's monitor must report that.</summary>
public sealed record AddressLost(string Reason) : GuardEffect;

/// <summary>Write a line to the log and increment the notice's counter.</summary>
public sealed record GuardReport(GuardNotice Notice, string Text) : GuardEffect;

/// <summary>Log that an assertion of the guard has failed.</summary>
public sealed record GuardAssertionFailed(string Text) : GuardEffect;

/// <summary>The log events of an <see cref="AddressGuard"/>. Each has a counter.</summary>
public enum GuardNotice
{
    /// <summary>This node may not take the address, because a member owns it.</summary>
    Refused,

    /// <summary>A host that is not a member has the address.</summary>
    Conflict,

    /// <summary>Another member is taking the address at the same time, and has priority.</summary>
    Yielded,

    /// <summary>The result of the probes was too old by the time the address could have been activated.</summary>
    LateActivation,

    /// <summary>The owner's kernel answers ARP, but its daemon does not respond.</summary>
    HolderFrozen,

    /// <summary>A cache answers ARP on behalf of a MAC address that does not answer itself.</summary>
    AnsweredByCache,

    /// <summary>The lease ran out.</summary>
    LeaseLost,

    /// <summary>A member announced the address that this node holds.</summary>
    Contested,

    /// <summary>Somebody removed the address's rules from the kernel, and they were installed again.</summary>
    RulesRestored,
}
