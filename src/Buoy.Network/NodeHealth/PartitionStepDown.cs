using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.NodeHealth;

/// <summary>
/// One fault can break both the ring and the path to the clients or servers. No planned move is possible then, and the
/// other node's probes for the floating IP are all that arrives. A node that serves nobody has no client to lose, so it
/// lets its lease expire for a moment. The other node takes over if it can. The class does no I/O.
/// </summary>
public sealed class PartitionStepDown(AddressNode node)
{
    /// <summary>
    /// SilentMs is how long this node stays muted: one lease, and the other node's next two tries. If that did not
    /// help, PauseMs is the pause before the next time.
    /// </summary>
    private const int SilentMs = 4000, PauseMs = 60_000;

    private long? _since;

    /// <summary>False once this node has recovered, or the ring has, which allows a planned move.</summary>
    private Func<bool> _isCalledFor = static () => false;

    /// <summary>
    /// Whether this node has lost quorum and still serves, so that the probing node may have a majority, and with it
    /// etcd. The probing node gets only one chance, because two minorities must not keep yielding to each other.
    /// </summary>
    public bool MayBeOutvoted { get; set; }

    /// <summary>Why no lease is renewed, or null if this class has no objection.</summary>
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

    /// <summary>
    /// Whether the other node probes continuously, so that it takes over as soon as this one is muted.
    /// </summary>
    internal bool IsUrgent { get => field && Reason is not null; private set; }

    /// <inheritdoc cref="AddressPacket.CannotServe"/>
    internal bool CannotServe(string address) =>
        node.Denied is not null || node.Health.ServesNobody(address, node.PlanOf(address).Balancer, null);

    /// <summary>
    /// Called for a probe from another node, and steps down if that helps. Leases are denied for the whole node, so
    /// none of its addresses may have clients to serve.
    /// </summary>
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

        _since = now;
        MayBeOutvoted = false;
        IsUrgent = member.InView;
        _isCalledFor = () => isOutvoted || ((member.InView || !node.Members.GetValueOrDefault(from).InView)
            && node.Hosts.Any(h => node.Health.ServesNobody(h.Resource, node.PlanOf(h.Resource).Balancer, null)));
        node.Clock.After(0, () => node.SetDenied(node.Denied ?? Reason));

        bool LetsGo(AddressHost h)
        {
            if (node.PlanOf(h.Resource) is not { MovesToHealthiest: true } plan)
            {
                return false;
            }

            if (!member.InView)
            {
                return node.Health.ServesNobody(h.Resource, plan.Balancer, null);
            }

            // Before the ring has decided, a failed check counts only if the other node is not known to fail it too.
            var peer = h.Peers.FirstOrDefault(p => p.Status.Mac == from);
            return peer is not null && peer.IsSuspect(now) && now - peer.Contact.ContactAt >= AddressTimes.TakeMs
                && node.Health.ServesNobody(h.Resource, plan.Balancer, peer.Node);
        }
    }
}
