namespace Buoy.Membership.Totem;

/// <content>
/// Vouchers. Below a token of a second a daemon that collects garbage, or waits for a processor, would look like a dead
/// one. Its heartbeat process says that it lives, for as long as <see cref="TotemParameters.StallLimit"/> after the
/// daemon's last turn; members that all are vouched for wait for the token instead of forming another ring. They would
/// be right not to wait: nothing but the moment of an expiry is changed.
/// </content>
public sealed partial class TotemCore
{
    /// <summary>
    /// The time from which the TokenLoss timer counts: when the token was last seen, or the state was entered.
    /// </summary>
    private long _tokenLossFrom;

    private int GraceMsOf(Peer peer) => Math.Max(_parameters.Token, peer.GraceMs);

    private void OnHeartbeat(long now, uint from, HeartbeatMessage voucher)
    {
        if (voucher.IsLast)
        {
            // The heartbeat process has seen its daemon exit, so there is nothing to wait for.
            LeaveOut(now, from, "member ended");
            return;
        }

        var peer = PeerOf(now, from);
        peer.VouchedAt = now;
        peer.GraceMs = voucher.GraceMs;
    }

    /// <summary>
    /// Postpones a timer while heartbeats arrive for all of these nodes, and returns true if it did. The timer is set
    /// to when the first node's heartbeat times out, but no later than the stall limit allows.
    /// </summary>
    /// <param name="due">When the timer was originally due.</param>
    private bool WaitsFor(long now, NodeSet nodes, TotemTimer timer, long due)
    {
        long until = due + _parameters.StallLimit;
        bool others = false;
        foreach (uint id in nodes)
        {
            if (id != _myId)
            {
                others = true;
                var peer = PeerOf(now, id);
                until = Math.Min(until, peer.VouchedAt + GraceMsOf(peer));
            }
        }

        if (!others || until <= now)
        {
            return false;
        }

        Count("waited-for-vouched");
        Set(timer, until);
        return true;
    }
}
