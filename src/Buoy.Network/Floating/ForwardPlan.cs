using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Where a node sends packets for a floating IP that belong to none of its connections. The active node and those that
/// drain form a circle, in the order of their ids.
/// </summary>
/// <param name="Next">The next node in the circle, or null if nothing is forwarded.</param>
/// <param name="Hops">The number of nodes in the circle.</param>
/// <param name="IsActive">
/// Whether new connections begin on this node. Closed ones must then be removed from the nftables set of its
/// connections.
/// </param>
/// <param name="Probed">The nodes that are probed to see whether their rule still receives and returns packets.</param>
public sealed record ForwardPlan(MacAddress? Next, int Hops, bool IsActive, IReadOnlyList<MacAddress> Probed)
{
    /// <summary>
    /// The interval between probes, and how many may be lost in a row. So many losses in a row are rare even with 20 %
    /// packet loss.
    /// </summary>
    internal const int ProbeMs = 40, MaxMisses = 12;

    /// <summary>
    /// The number of lost probes after which packets bypass a node. When the other nodes announce better routes than a
    /// dead node's, the router's hash changes for their connections too. By then their packets must bypass the dead
    /// node.
    /// </summary>
    private const int BypassMisses = 3;

    /// <summary>A node that has missed this many probes is not probed any more.</summary>
    private const int HopelessMisses = 250;

    /// <summary>This node's id, which is part of its QUIC connection IDs.</summary>
    public uint Node { get; init; }

    /// <summary>All nodes are active, so the forwarding rule is permanent.</summary>
    public bool IsShared { get; init; }

    /// <summary>
    /// When this number changes, the kernel's set of connections is filled again. That drops the connections whose
    /// close went unnoticed.
    /// </summary>
    public long Filling { get; init; }

    /// <summary>The node has not served yet, so its set of connections starts empty.</summary>
    public bool HasNoConnections { get; init; }

    /// <summary>Returns the plan for a node, or null if the node needs no forwarding rule.</summary>
    /// <param name="isClosing">
    /// Whether the node's drain has just ended, so that the others may still have it in their circle.
    /// </param>
    internal static ForwardPlan? Of(
        AddressMachine machine, uint node, IReadOnlyList<AddressPeer> peers, bool isClosing, long now)
    {
        if (machine is { Role: AddressRole.Passive, Drains: false } && !(isClosing && machine.IsShared))
        {
            return null;
        }

        AddressPeer? next = null;
        List<MacAddress>? probed = null;
        int hops = 1;
        for (int i = 0; i < peers.Count; i++)
        {
            var peer = peers[i];
            if (IsProbed(machine, peer, now) || (machine.IsShared && IsInCircle(machine, peer, now)))
            {
                (probed ??= []).Add(peer.Status.Mac);
            }

            bool isBypassed = IsInDoubt(machine, peer, now) && peer.Misses >= BypassMisses;
            if (IsInCircle(machine, peer, now) && !isBypassed)
            {
                hops++;
                if (next is null || unchecked(peer.Node - node) < unchecked(next.Node - node))
                {
                    next = peer;
                }
            }
        }

        if (next is null && probed is null && !machine.Drains)
        {
            return null;
        }

        return new ForwardPlan(next?.Status.Mac, hops, machine.Role != AddressRole.Passive, probed ?? [])
        {
            Node = node,
            IsShared = machine.IsShared,
            HasNoConnections = machine is { Role: AddressRole.Requesting, Drains: false, IsShared: false },
        };
    }

    /// <summary>
    /// Returns whether a peer's forwarding rule is probed. One of several active nodes is probed only while it is out
    /// of contact, because its kernel may keep serving without its daemon.
    /// </summary>
    internal static bool IsProbed(AddressMachine machine, AddressPeer peer, long now)
    {
        if (peer.Misses >= HopelessMisses)
        {
            return false;
        }

        if (machine.Role == AddressRole.Passive && !machine.Drains)
        {
            return false;
        }

        return Drains(peer, now) || (Serves(machine, peer) && peer.IsSuspect(now));
    }

    /// <summary>
    /// Returns whether the peer is one of several active nodes and has stopped responding, but is not given up yet.
    /// That peer's clients must get no reset.
    /// </summary>
    internal static bool IsInDoubt(AddressMachine machine, AddressPeer peer, long now) =>
        Serves(machine, peer) && peer.IsSuspect(now) && peer.Misses is > 0 and < MaxMisses;

    internal static bool IsInCircle(AddressMachine machine, AddressPeer peer, long now)
    {
        if (Drains(peer, now) || Serves(machine, peer))
        {
            return peer.Misses < MaxMisses;
        }

        bool isAskedForAddress = machine.Role == AddressRole.Requesting && peer == machine.CurrentOwner;
        if (isAskedForAddress)
        {
            return true;
        }

        return machine.Drains && peer.IsInContact(now) && peer.Status.Role != AddressRole.Passive;
    }

    /// <summary>
    /// Returns the plan with its <see cref="Filling"/>. A permanent rule gets a new set of connections once a minute,
    /// and when an address has moved to or from this node: the packets of a protected connection must follow its return
    /// address.
    /// </summary>
    internal ForwardPlan After(long handovers, long now) =>
        IsShared ? this with { Filling = (now / 60_000) + handovers } : this;

    public bool IsSame(ForwardPlan? other) => other is not null
        && this with { Probed = other.Probed, HasNoConnections = other.HasNoConnections } == other
        && Probed.SequenceEqual(other.Probed);

    private static bool Serves(AddressMachine machine, AddressPeer peer) =>
        machine.IsShared && peer.Status.Role != AddressRole.Passive;

    private static bool Drains(AddressPeer peer, long now) => peer.Status.Drains && now < peer.DrainsUntil;
}
