namespace Buoy.Network.Floating;

/// <summary>Measures for how long no node answered for a floating IP, as the node that takes over sees it. Pure.
/// </summary>
internal sealed class OutageWatch
{
    /// <summary>A shorter gap is a planned move's: the status that ends it is still on its way.</summary>
    private const int MinMs = AddressTimes.SuspectMs;

    private AddressPeer? _server;
    private long? _servedAt;
    private bool _answered, _wasRingSilent;

    /// <summary>A node has answered for the address, and nobody has stopped it since.</summary>
    public bool WasServed => _servedAt is not null;

    /// <summary>Returns when the outage began that this node has ended just now, or null.</summary>
    /// <param name="answersArp">This node does.</param>
    /// <param name="hasHeartbeat">Heartbeats are exchanged. Without them an overdue token is the first sign.</param>
    public long? Poll(IReadOnlyList<AddressPeer> peers, bool answersArp, bool hasHeartbeat, bool isRingSilent, long now)
    {
        if (_answered || _server is not null)
        {
            long seen = _answered ? now : hasHeartbeat && _server!.Contact.HadContact ? _server.Contact.ContactAt
                : _server!.IsInView && !_wasRingSilent ? now : 0;
            _servedAt = Math.Max(_servedAt ?? seen, seen);
        }

        _server = null;
        for (int i = 0; i < peers.Count; i++)
        {
            if (peers[i].Status.AnswersArp && !(_server?.Status.Epoch > peers[i].Status.Epoch))
            {
                _server = peers[i];
            }

            // An address that the operator has stopped is not missed.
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

    /// <summary>The cluster has stopped the address here and starts it nowhere.</summary>
    public void Forget()
    {
        _servedAt = null;
        _answered = false;
    }
}
