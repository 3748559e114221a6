using Buoy.Network.Floating;

namespace Buoy.Network.Announcing;

/// <summary>
/// Says when a node claims and withdraws a floating IP. A node that drains withdraws only after its successor has
/// announced the address, so that the network is never without a way to it. No I/O.
/// </summary>
internal sealed class AnnouncerDriver(IAnnouncer? announcer, AnnounceKind kind)
{
    /// <summary>The successor's route needs this long to reach the router at most. FRR takes 0.2 s.</summary>
    private const int OverlapMs = 1000;

    private ulong? _claimed;
    private long? _succeededAt;
    private bool _isWanted;

    /// <summary>This node has claimed the address, and the network does not follow yet.</summary>
    public bool IsPending => _isWanted && announcer?.IsAnnounced == false;

    /// <summary>No new client comes to this node any more.</summary>
    public bool IsSettled(long now) => kind == AnnounceKind.Arp || now - _succeededAt >= kind.SettleMs();

    /// <param name="isOwn">The address is this node's, though perhaps silent for a moment.</param>
    public void Poll(AddressMachine machine, bool isOwn, IReadOnlyList<AddressPeer> peers, long now)
    {
        bool hasSuccessor = machine.Drains && peers.Any(p =>
            p.IsInContact(now) && p.Status is { AnswersArp: true, IsUnannounced: false });
        _succeededAt = hasSuccessor ? _succeededAt ?? now : null;
        _isWanted = isOwn && machine.Role == AddressRole.Active;
        if (_isWanted)
        {
            if (_claimed != machine.Epoch)
            {
                announcer?.Claim(machine.Epoch);
                _claimed = machine.Epoch;
            }
        }
        else if (_claimed is not null && (!machine.Drains || now - _succeededAt >= OverlapMs))
        {
            announcer?.Withdraw();
            _claimed = null;
        }
    }
}
