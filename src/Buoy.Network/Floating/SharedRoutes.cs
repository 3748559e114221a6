namespace Buoy.Network.Floating;

/// <summary>
/// Tracks the other nodes' routes for an address that is active on all nodes. A node that cannot withdraw its route
/// keeps its share of the traffic until the router notices its loss, unless the others announce a better route. Raising
/// the epoch to do that is called a bid. The class does no I/O.
/// </summary>
internal sealed class SharedRoutes
{
    /// <summary>
    /// The maximum number of bids against one node. A second bid is needed because a node that receives nothing raises
    /// its epoch too. With more, the bidding could go on for ever.
    /// </summary>
    private const int MaxBids = 2;

    /// <summary>
    /// A node that stops being active has withdrawn its route after this time, so its later loss needs no bid.
    /// </summary>
    private const int WithdrawnMs = 1200;

    /// <summary>When each node was last active and with which epoch, and the bids against it since.</summary>
    private readonly Dictionary<AddressPeer, (long ActiveAt, ulong Epoch, int Bids)> _routes = [];

    public static bool HasActiveBelow(uint node, IReadOnlyList<AddressPeer> peers, long now) =>
        peers.Any(p => p.Node < node && p.Status.Role == AddressRole.Active && !IsLost(p, now));

    /// <summary>Returns why this node must raise its epoch above the peer's now, or null if it need not.</summary>
    public string? Check(AddressPeer peer, ulong epoch, long now)
    {
        bool isLost = IsLost(peer, now);
        if (!isLost && peer.Status.Role == AddressRole.Active)
        {
            _routes[peer] = (now, peer.Status.Epoch, 0);
            return null;
        }

        if (!_routes.TryGetValue(peer, out var route))
        {
            return null;
        }

        // A live node may match each bid, so one more bid is reserved for when its heartbeats stop.
        int maxBids = peer.HasHeartbeat(now) ? MaxBids : MaxBids + 1;
        if (isLost && route.Bids < maxBids && epoch <= peer.Status.Epoch)
        {
            _routes[peer] = route with { Bids = route.Bids + 1 };
            return "is out of contact";
        }

        // A node that drains follows the others' epoch, but its route keeps the one that it was announced with.
        if (!isLost && peer.IsImpaired && epoch <= route.Epoch)
        {
            _routes.Remove(peer);
            return "has left, and may not reach the router";
        }

        if (!isLost && now - route.ActiveAt >= WithdrawnMs && !peer.IsSuspect(now))
        {
            _routes.Remove(peer);
        }

        return null;
    }

    private static bool IsLost(AddressPeer peer, long now)
    {
        bool isOutvoted = peer is { IsInView: false, Status: { Role: AddressRole.Active, AnswersArp: false } };
        return isOutvoted
            || (peer.Contact.HadContact ? now - peer.Contact.ContactAt >= AddressTimes.TakeMs : !peer.IsInView);
    }
}
