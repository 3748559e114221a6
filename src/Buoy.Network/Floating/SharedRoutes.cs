namespace Buoy.Network.Floating;

/// <summary>
/// The other nodes' routes for an address that all nodes have. A node that cannot withdraw its route keeps its share
/// until the router misses it, unless the others announce a better one. Pure.
/// </summary>
internal sealed class SharedRoutes
{
    /// <summary>
    /// A node that hears nothing raises its epoch too, so the others need a second bid. More could go on for ever.
    /// </summary>
    private const int MaxBids = 2;

    /// <summary>A node that leaves has withdrawn its route after this, so its silence needs no bid.</summary>
    private const int WithdrawnMs = 1200;

    /// <summary>When each node was last active and with which epoch, and the bids against it since.</summary>
    private readonly Dictionary<AddressPeer, (long ActiveAt, ulong Epoch, int Bids)> _routes = [];

    public static bool HasActiveBelow(uint node, IReadOnlyList<AddressPeer> peers, long now) =>
        peers.Any(p => p.Node < node && p.Status.Role == AddressRole.Active && !IsLost(p, now));

    /// <summary>Why this node must raise its epoch above the peer's now; null: it need not.</summary>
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

        // Release 0.5.0 matches each bid while it lives, so one is kept for its silence.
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
