namespace Buoy.Network.Floating;

/// <summary>
/// Detects the end of a possible split brain. A node that was out of contact, or that answered ARP too, may have put
/// its own MAC address into the neighbours' caches.
/// </summary>
internal sealed class SplitBrainWatch
{
    private int _muted;

    /// <summary>Returns true if more nodes are in contact and muted than at the last call.</summary>
    public bool HasEnded(IReadOnlyList<AddressPeer> peers, long now)
    {
        int before = _muted;
        _muted = 0;
        for (int i = 0; i < peers.Count; i++)
        {
            var peer = peers[i];
            bool isHere = peer.Contact.HadContact ? now - peer.Contact.ContactAt < AddressTimes.TakeMs : peer.IsInView;
            if (isHere && !peer.Status.AnswersArp)
            {
                _muted++;
            }
        }

        return _muted > before;
    }
}
