using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// A host outside the cluster that uses a floating IP. It keeps a new address from starting. It does not prevent the
/// failover of one that has clients: a refusal would leave all of them to that host. Pure.
/// </summary>
public sealed class AddressConflict
{
    /// <summary>Such a host shows only when it sends ARP, which a quiet one seldom does.</summary>
    private const int RememberMs = 300_000;

    private (MacAddress Mac, long At)? _last;

    /// <summary>Null: none was heard lately.</summary>
    public MacAddress? Stranger(long now) => now - _last?.At < RememberMs ? _last?.Mac : null;

    /// <summary>Notes a claim. True: the guard is not to hear of it.</summary>
    /// <param name="wasServed">A node has answered for the address, and nobody has stopped it since.</param>
    internal bool Ignores(AddressPacket claim, AddressNode node, bool wasServed, GuardState state)
    {
        // Only nodes announce an epoch, and a node that has never met another one does not know their MAC addresses.
        if (!wasServed || claim.Term > 0 || node.Members.Count == 0 || node.Members.ContainsKey(claim.Mac)
            || node.Hosts.Any(h => h.Kernel?.Mac == claim.Mac))
        {
            return false;
        }

        _last = (claim.Mac, node.Clock.Now);
        return state == GuardState.Probing;
    }
}
