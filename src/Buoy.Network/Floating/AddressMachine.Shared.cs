using Buoy.Network.Guard;
using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

// A cloned address with announce=route: every node is active, and the router spreads the packets. All have one epoch,
// and so one metric. Nothing is released or taken over. A node joins the circle before it announces the address, and
// drains after it has withdrawn it.
public sealed partial class AddressMachine
{
    /// <summary>The other nodes must have put this one into their circle before a connection begins here.</summary>
    private const int JoinMs = 200;

    /// <summary>
    /// A node that hears nothing outbids the others too, so they need a second bid. More could go on for ever.
    /// </summary>
    private const int MostBids = 2;

    /// <summary>A node that leaves has withdrawn its route after this, so its silence needs no bid.</summary>
    private const int WithdrawnMs = 1200;

    /// <summary>Other nodes with a route: when each was last active, and how often it was outbid since.</summary>
    private readonly Dictionary<AddressPeer, (long ActiveAt, int Bids)> _routes = [];

    private void DecideShared(in Survey seen)
    {
        _epoch = Math.Max(_epoch, seen.Epoch);
        Outbid();
        if (Role == AddressRole.Active && _facts.GuardWants)
        {
            AnswerStart(null);
        }
        else if (Role is AddressRole.Passive or AddressRole.Active && IsStarted)
        {
            Prepare();
            StepBack();
            if (_facts.IsServiceReady || !IsPrepared)
            {
                EnterRequesting(_now);
            }
        }
        else if (Role == AddressRole.Requesting && _now - _requestedAt >= JoinMs)
        {
            // The first node may meet the route of one that died before it came.
            _epoch = seen.Active is null ? Math.Max(_epoch + 1, _facts.Ring) : _epoch;
            EnterTaking(Purpose.Start, null);
            Tell(new TakeAsked(_epoch, Released: true));
        }
    }

    /// <summary>A dead node keeps its share until the router misses it, unless the others outbid it.</summary>
    private void Outbid()
    {
        foreach (var peer in peers)
        {
            peer.Misses = peer.Status.Drains || peer.IsSuspect(_now) ? peer.Misses : 0;
            bool isLost = peer.Contact.HadContact ? _now - peer.Contact.ContactAt >= TakeMs : !peer.IsInView;
            bool hasRoute = _routes.TryGetValue(peer, out var route);
            if (!isLost && peer.Status.Role == AddressRole.Active)
            {
                _routes[peer] = (_now, 0);
            }
            else if (!isLost && hasRoute && _now - route.ActiveAt >= WithdrawnMs && !peer.IsSuspect(_now))
            {
                _ = _routes.Remove(peer);
            }
            else if (isLost && hasRoute && route.Bids < MostBids && _epoch <= peer.Status.Epoch)
            {
                (_routes[peer], _epoch) = ((route.ActiveAt, route.Bids + 1), peer.Status.Epoch + 1);
                Note(AddressNotice.Outbid, $"{address} gets a better route: {_facts.NameOf(peer)} is out of contact");
            }
        }
    }

    /// <summary>True: the other nodes go on serving, so this one drains.</summary>
    private bool Leaves()
    {
        if (Role != AddressRole.Active || _facts is not { DrainMs: > 0, CanBeSilent: true }
            || !new Survey(peers, _now).AnyInCharge)
        {
            return false;
        }

        SetLimits(_facts.DrainMs);
        Release(default);
        return true;
    }
}
