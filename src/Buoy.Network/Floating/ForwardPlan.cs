using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Where a node sends packets for a floating IP that belong to none of its connections. The active node and those that
/// drain form a circle, in the order of their ids.
/// </summary>
/// <param name="Next">The next node; null: nothing is forwarded.</param>
/// <param name="Hops">The nodes in the circle.</param>
/// <param name="IsActive">New connections begin here, so closed ones must leave the kernel's set.</param>
/// <param name="Probed">The nodes that must show that their rule still gets and returns packets.</param>
public sealed record ForwardPlan(LinkAddress? Next, int Hops, bool IsActive, IReadOnlyList<LinkAddress> Probed)
{
    /// <summary>Between probes, and how many may be lost in a row: with a fifth of the packets lost that is rare.
    /// </summary>
    internal const int ProbeMs = 40, MostMisses = 12;

    /// <summary>A node that has missed so many is not probed any more.</summary>
    private const int HopelessMisses = 250;

    /// <summary>Null: the node needs no rule.</summary>
    internal static ForwardPlan? Of(AddressMachine machine, uint node, IReadOnlyList<AddressPeer> peers, long now)
    {
        if (machine is { Role: AddressRole.Passive, Drains: false })
        {
            return null;
        }

        AddressPeer? next = null;
        List<LinkAddress>? probed = null;
        int hops = 1;
        for (int i = 0; i < peers.Count; i++)
        {
            var peer = peers[i];
            if (IsProbed(machine, peer, now))
            {
                (probed ??= []).Add(peer.Status.Mac);
            }

            if (IsInCircle(machine, peer, now))
            {
                hops++;
                next = next is null || unchecked(peer.Node - node) < unchecked(next.Node - node) ? peer : next;
            }
        }

        return next is null && probed is null && !machine.Drains ? null
            : new ForwardPlan(next?.Status.Mac, hops, machine.Role != AddressRole.Passive, probed ?? []);
    }

    /// <summary>A node of an earlier release has no rule that returns probes. It is trusted until its limit.</summary>
    internal static bool IsProbed(AddressMachine machine, AddressPeer peer, long now) =>
        !peer.IsLegacy && peer.Misses < HopelessMisses && (machine.Role != AddressRole.Passive || machine.Drains)
        && Drains(peer, now);

    internal static bool IsInCircle(AddressMachine machine, AddressPeer peer, long now) =>
        Drains(peer, now) ? peer.Misses < MostMisses
        : (machine.Role == AddressRole.Requesting && peer == machine.Giver) || now < peer.ForwardUntil
            || (machine.Drains && !peer.IsLegacy && peer.IsHeard(now)
                && peer.Status.Role != AddressRole.Passive);

    public bool IsSame(ForwardPlan? other) => other is not null
        && (Next, Hops, IsActive) == (other.Next, other.Hops, other.IsActive) && Probed.SequenceEqual(other.Probed);

    private static bool Drains(AddressPeer peer, long now) => peer.Status.Drains && now < peer.DrainsUntil;
}
