namespace Buoy.Network.Floating;

/// <summary>A node that was out of contact, or has answered too, may have drawn the neighbours to itself.</summary>
internal sealed class SplitWatch
{
    private int _silent;

    /// <summary>True: one more node is in contact and silent than at the last look.</summary>
    public bool HasEnded(IReadOnlyList<AddressPeer> peers, long now)
    {
        int before = _silent;
        _silent = 0;
        for (int i = 0; i < peers.Count; i++)
        {
            var peer = peers[i];
            bool isHere = peer.Contact.HadContact ? now - peer.Contact.ContactAt < AddressTimes.TakeMs : peer.IsInView;
            _silent += isHere && !peer.Status.Answers ? 1 : 0;
        }

        return _silent > before;
    }
}
