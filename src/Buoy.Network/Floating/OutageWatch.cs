namespace Buoy.Network.Floating;

/// <summary>
/// Measures how long no node answered ARP for a floating IP, as the node that takes over sees it. The class does no
/// I/O.
/// </summary>
internal sealed class OutageWatch
{
    /// <summary>
    /// The shortest gap that counts as an outage. A shorter one belongs to a planned move, in which the successor's
    /// status is still on its way.
    /// </summary>
    private const int MinMs = AddressTimes.SuspectMs;

    private AddressPeer? _server;
    private long? _servedAt;
    private bool _answered, _wasRingSilent;

    /// <summary>Whether a node has answered ARP for the address, and the resource has not been stopped since.</summary>
    public bool WasServed => _servedAt is not null;

    /// <summary>
    /// If this node has just ended an outage, returns the time at which the outage began. Otherwise returns null.
    /// </summary>
    /// <param name="answersArp">Whether this node answers ARP for the address.</param>
    /// <param name="hasHeartbeat">
    /// Whether heartbeats are exchanged. Without them an overdue token is the first sign of an outage.
    /// </param>
    public long? Poll(IReadOnlyList<AddressPeer> peers, bool answersArp, bool hasHeartbeat, bool isRingSilent, long now)
    {
        if (_answered || _server is not null)
        {
            long seen = LastSeenServed(hasHeartbeat, now);
            _servedAt = Math.Max(_servedAt ?? seen, seen);
        }

        _server = null;
        for (int i = 0; i < peers.Count; i++)
        {
            if (peers[i].Status.AnswersArp && !(_server?.Status.Epoch > peers[i].Status.Epoch))
            {
                _server = peers[i];
            }

            // If the operator has stopped the address, that is not an outage.
            if (peers[i].Status.IsStopped)
            {
                _servedAt = null;
            }
        }

        bool ends = answersArp && !_answered && now - _servedAt >= MinMs && _servedAt > 0;
        _answered = answersArp;
        _wasRingSilent = isRingSilent;
        return ends ? _servedAt : null;
    }

    /// <summary>Called when the cluster has stopped the address here and starts it nowhere else.</summary>
    public void Forget()
    {
        _servedAt = null;
        _answered = false;
    }

    /// <summary>Returns the time at which the previous poll's serving node was last known to be alive, or 0.</summary>
    private long LastSeenServed(bool hasHeartbeat, long now)
    {
        if (_answered)
        {
            return now;
        }

        if (hasHeartbeat && _server!.Contact.HadContact)
        {
            return _server.Contact.ContactAt;
        }

        return _server!.IsInView && !_wasRingSilent ? now : 0;
    }
}
