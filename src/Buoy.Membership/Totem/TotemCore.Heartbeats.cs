namespace Buoy.Membership.Totem;

/// <content>
/// Heartbeats. With a token timeout below one second, a daemon that pauses for garbage collection or waits for a CPU
/// would look dead. Its heartbeat process therefore reports it alive for up to <see cref="TotemParameters.StallLimit"/>
/// after the daemon last ran. While heartbeats arrive for all members, they wait for the token instead of forming a new
/// ring. Safety does not depend on this waiting, because it only changes when a timer expires.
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
        peer.LastHeartbeatAt = now;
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
                until = Math.Min(until, peer.LastHeartbeatAt + GraceMsOf(peer));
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
