using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.NodeHealth;

/// <summary>
/// One fault can take both the ring and the way to the clients or servers. No planned move is possible then, and the
/// other node's probes for the floating IP are all that arrives. A node that serves nobody has no client to lose, so it
/// lets its lease end for a moment. The other node takes over if it can. No I/O.
/// </summary>
public sealed class PartitionStepDown(AddressNode node)
{
    /// <summary>A lease, and the other node's next two tries. If that did not help, the pause before the next time.
    /// </summary>
    private const int SilentMs = 4000, PauseMs = 60_000;

    private long? _since;

    /// <summary>False once this node has recovered, or the ring has, which allows a planned move.</summary>
    private Func<bool> _isCalledFor = static () => false;

    /// <summary>
    /// This node has lost quorum and serves on, so the node that probes may have a majority, and with it etcd. It gets
    /// one chance: two minorities must not take turns.
    /// </summary>
    public bool MayBeOutvoted { get; set; }

    /// <summary>Why no lease is renewed; null: nothing is against it.</summary>
    public string? Reason
    {
        get
        {
            if (node.Clock.Now - _since < SilentMs && _isCalledFor())
            {
                return "this node has lost the ring, and its route, servers or quorum; another node may have them";
            }

            return null;
        }
    }

    /// <summary>The other node probes all the time, so it takes over as soon as this one is silent.</summary>
    internal bool IsUrgent { get => field && Reason is not null; private set; }

    /// <inheritdoc cref="AddressPacket.CannotServe"/>
    internal bool CannotServe(string address) =>
        node.Denied is not null || node.Health.ServesNobody(address, node.PlanOf(address).Balancer, null);

    /// <summary>Leases are denied for the whole node, so none of its addresses may have anything to serve.</summary>
    internal void OnProbe(MacAddress from, bool cannotServe)
    {
        long now = node.Clock.Now;
        if (!node.Members.TryGetValue(from, out var member) || !node.HoldsAny)
        {
            return;
        }

        bool isOutvoted = MayBeOutvoted && !member.InView;
        if (!isOutvoted && (cannotServe || now - _since < PauseMs || !node.Hosts.All(h => !h.IsOwn || LetsGo(h))))
        {
            return;
        }

        (_since, MayBeOutvoted, IsUrgent) = (now, false, member.InView);
        _isCalledFor = () => isOutvoted || ((member.InView || !node.Members.GetValueOrDefault(from).InView)
            && node.Hosts.Any(h => node.Health.ServesNobody(h.Resource, node.PlanOf(h.Resource).Balancer, null)));
        node.Clock.After(0, () => node.SetDenied(node.Denied ?? Reason));

        // Before the ring has decided, only a lack counts that the other node is not known to share.
        bool LetsGo(AddressHost h) => node.PlanOf(h.Resource) is { MovesToHealthiest: true } plan
            && h.Peers.FirstOrDefault(p => p.Status.Mac == from) is var peer
            && (!member.InView || (peer is not null && peer.IsSuspect(now)
                && now - peer.Contact.ContactAt >= AddressTimes.TakeMs))
            && node.Health.ServesNobody(h.Resource, plan.Balancer, member.InView ? peer?.Node : null);
    }
}
