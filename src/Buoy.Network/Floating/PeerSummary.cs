namespace Buoy.Network.Floating;

/// <summary>What the other nodes' statuses say at one moment.</summary>
internal readonly struct PeerSummary
{
    private readonly IReadOnlyList<AddressPeer> _peers;

    public PeerSummary(IReadOnlyList<AddressPeer> peers, long now)
    {
        _peers = peers;
        for (int i = 0; i < peers.Count; i++)
        {
            var peer = peers[i];
            var s = peer.Status;
            Epoch = Math.Max(Epoch, s.Epoch);

            // A node without quorum only keeps its connections. It may never receive a request for the address.
            bool isOutvoted = !peer.IsInView && s is { Role: AddressRole.Active, IsStarted: false, AnswersArp: false };
            if (!peer.IsInContact(now) || isOutvoted)
            {
                continue;
            }

            if (s.AnswersArp && !(Server?.Status.Epoch >= s.Epoch))
            {
                Server = peer;
            }

            if (s.Role == AddressRole.Active && !(Active?.Status.Epoch >= s.Epoch))
            {
                Active = peer;
            }

            AnyStarted |= s.IsStarted;
            AnyInCharge |= s.IsStarted || s.Role == AddressRole.Active;
            if (s is { IsStarted: true, Role: AddressRole.Requesting or AddressRole.Taking } && peer.IsInTouch(now))
            {
                Taker = peer;
            }

            if (s.IsStopped && peer.IsInView)
            {
                StoppedEpoch = Math.Max(StoppedEpoch ?? 0, s.Epoch);
            }
        }
    }

    /// <summary>The highest epoch of any peer.</summary>
    public ulong Epoch { get; }

    /// <summary>Of the nodes whose kernel answers ARP, the one that took over last.</summary>
    public AddressPeer? Server { get; }

    /// <summary>Of the active nodes, the one that took over last, even if it is muted for a moment.</summary>
    public AddressPeer? Active { get; }

    /// <summary>
    /// The active node, if the cluster has not started the resource there. Such a node releases the address on request.
    /// </summary>
    public AddressPeer? Giver => (Server ?? Active) is { Status.IsStarted: false } peer ? peer : null;

    /// <summary>A node on which the cluster has started the resource, and which is ready to take the address.</summary>
    public AddressPeer? Taker { get; }

    public bool AnyStarted { get; }

    /// <summary>Some node serves, or is going to.</summary>
    public bool AnyInCharge { get; }

    /// <summary>The epoch at which the cluster stopped the resource on all nodes, or null if it has not.</summary>
    public ulong? StoppedEpoch { get; }

    /// <summary>
    /// Returns whether the other members, if there are any, confirm the loss of the active node: at least one is in
    /// contact with this node, and none with the active node. Otherwise only a link may have failed, and the active
    /// node would keep its majority.
    /// </summary>
    public bool AgreeOnLossOf(AddressPeer active, long now)
    {
        var others = _peers.Where(p => p != active && p.IsInView).ToList();
        return others.Count == 0 || (others.Exists(p => p.HasHeartbeat(now) && p.IsInTouch(now))
            && !others.Exists(p => p.HasHeartbeat(now) && p.Status.ReachesActive));
    }

    /// <summary>The node that has released the address for a request.</summary>
    public AddressPeer? ReleasedFor(uint node, uint request) =>
        _peers.FirstOrDefault(p => p.Status.Released == (node, request));

    /// <summary>
    /// Returns whether the node for which the address was released has taken it or has stopped requesting it.
    /// </summary>
    public bool HasUsed((uint Node, uint Request) released, ulong epoch) => _peers.Any(p => p.Node == released.Node
        && (p.Status.Epoch > epoch || (p.IsInView && p.Status.Role != AddressRole.Requesting)));
}
