namespace Buoy.Network.Floating;

/// <summary>A node that was out of contact, or has answered too, may have drawn the neighbours to itself.</summary>
internal sealed class SplitBrainWatch
{
    private int _muted;

    /// <summary>True: one more node is in contact and silent than at the last look.</summary>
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
