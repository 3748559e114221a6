using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Tracks a host outside the cluster that uses a floating IP. Such a host keeps a new address from starting. It does
/// not prevent the failover of an address that has clients, because refusing would leave all of them to that host.
/// </summary>
public sealed class AddressConflict
{
    /// <summary>
    /// How long such a host is remembered. It is noticed only when it sends ARP, which a quiet host seldom does.
    /// </summary>
    private const int RememberMs = 300_000;

    private (MacAddress Mac, long At)? _last;

    /// <summary>Returns the MAC address of the conflicting host, or null if none was seen recently.</summary>
    public MacAddress? Stranger(long now) => now - _last?.At < RememberMs ? _last?.Mac : null;

    /// <summary>
    /// Records a claim of the address by a host outside the cluster. Returns true if the claim must not be passed to
    /// the <see cref="AddressGuard"/>.
    /// </summary>
    /// <param name="wasServed">
    /// True if a node has answered ARP for the address, and the address has not been stopped since.
    /// </param>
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
