using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

// A cloned address with announce=route is shared: every node is active, and the router spreads the packets. All nodes
// with a lease have the same epoch, and so the same route metric. Nothing is released or taken over. A node joins the
// circle of nodes that forward packets to each other before it announces the address, and drains after it has withdrawn
// it.
public sealed partial class AddressMachine
{
    /// <summary>
    /// How long a joining node waits before it becomes active. The other nodes must have added it to their forwarding
    /// circle before a connection begins here.
    /// </summary>
    private const int JoinMs = 200;

    private SharedRoutes _routes = new();

    /// <summary>The time at which the resource was last seen started on any node.</summary>
    private long _startedAt = PeerContact.Never;

    /// <summary>
    /// Whether this node carries the protected connections whose servers respond to this address. Of several active
    /// nodes only the one with the lowest id does, because one node must see both directions of such a connection.
    /// </summary>
    public bool Leads => Role == AddressRole.Active && (!IsShared || !SharedRoutes.HasActiveBelow(node, peers, _now));

    /// <summary>
    /// Whether no node has had the shared address started for a whole lease. Nodes that are stopped at the same moment
    /// would otherwise each drain for the others. The wait is needed because no node is started for a moment either
    /// when the last active node makes way for a withdrawn one.
    /// </summary>
    private bool IsAbandoned => IsShared && _now - _startedAt >= AddressTimes.LeaseMs;

    /// <summary>
    /// Switches the running address between being active on all nodes (shared) and on only one. That happens in place,
    /// because the cluster restarts nothing when a resource becomes a clone.
    /// </summary>
    private void FollowSharing()
    {
        bool isAtRest = State is AddressState.Passive or AddressState.Active or AddressState.Draining;
        if (isAtRest && _facts.IsShared is { } isWanted && isWanted != IsShared)
        {
            IsShared = isWanted;
            _routes = new();
            _effects.Add(new SharingChanged());
        }
    }

    private void DecideShared(in PeerSummary seen)
    {
        if (IsStarted || seen.AnyStarted)
        {
            _startedAt = _now;
        }

        // A node whose lease has ended does not follow the others' epoch. It drops its packets, so the router must
        // prefer the others' routes.
        if (Role != AddressRole.Active || _facts.AnswersArp)
        {
            _epoch = Math.Max(_epoch, seen.Epoch);
            Outbid();
        }

        if (Role == AddressRole.Active && _facts.GuardWants)
        {
            CompleteStart(null);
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
            // The first active node raises the epoch, because the router may still have the route of a node that died
            // earlier.
            if (seen.Active is null)
            {
                _epoch = Math.Max(_epoch + 1, _facts.Ring);
            }

            EnterTaking(Purpose.Start, null);
            NotifyGuard(new AcquireRequested(_epoch, Released: true));
        }
    }

    private void Outbid()
    {
        foreach (var peer in peers)
        {
            bool keepsMisses = peer.Status.Drains || peer.IsSuspect(_now);
            if (!keepsMisses)
            {
                peer.Misses = 0;
            }

            if (_routes.Check(peer, _epoch, _now) is { } why)
            {
                _epoch = peer.Status.Epoch + 1;
                Note(AddressNotice.Outbid, $"{address} gets a better route: {_facts.NameOf(peer)} {why}");
            }
        }
    }

    /// <summary>Begins a drain if other nodes go on serving the shared address. Returns whether it did.</summary>
    private bool TryLeaveShared(StopRequested stop)
    {
        bool goesOn = stop is { Moves: true, IsInPlace: false } || new PeerSummary(peers, _now).AnyInCharge;
        if (Role != AddressRole.Active || _facts is not { DrainMs: > 0, CanBeMuted: true } || !goesOn)
        {
            return false;
        }

        _startedAt = _now;
        SetLimits(_facts.DrainMs);
        Release(default);
        return true;
    }
}
