using Buoy.Network.Floating;

namespace Buoy.Network.Announcing;

/// <summary>
/// Decides when a node claims and withdraws a floating IP. A draining node withdraws only after its successor has
/// announced the address, so that the network always has a route to it. It does no I/O itself.
/// </summary>
internal sealed class AnnouncerDriver(IAnnouncer? announcer, AnnounceKind kind)
{
    /// <summary>The longest time that the successor's route takes to reach the router. FRR takes 0.2 s.</summary>
    private const int OverlapMs = 1000;

    private ulong? _claimed;
    private long? _succeededAt;
    private bool _isWanted;

    /// <summary>
    /// True if this node has claimed the address, but the network does not send its packets here yet.
    /// </summary>
    public bool IsPending => _isWanted && announcer?.IsAnnounced == false;

    /// <summary>Returns true once the network no longer sends new clients to this node.</summary>
    public bool IsSettled(long now) => kind == AnnounceKind.Arp || now - _succeededAt >= kind.SettleMs();

    /// <param name="isOwn">True if this node owns the address, even if it is briefly muted.</param>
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
