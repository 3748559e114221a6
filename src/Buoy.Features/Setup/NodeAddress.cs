using Buoy.Linux.Sockets;

namespace Buoy.Features.Setup;

/// <summary>The address under which the other nodes reach this one.</summary>
internal static class NodeAddress
{
    /// <summary>
    /// Chooses an address of an interface that is up, preferably in the floating IP's network, but never the floating
    /// IP itself. Returns null if there is only loopback.
    /// </summary>
    public static UdpAddress? Choose(IEnumerable<UdpInterface> interfaces, UdpAddress? floating)
    {
        var own = interfaces.Where(i => !i.Address.IsLoopback && i.Address.Scope == 0
            && (floating is not { } f || !i.Address.IsSame(f))).ToList();
        foreach (var i in own)
        {
            if (floating is { } f && i.Address.SameNetwork(f, i.Netmask))
            {
                return i.Address;
            }
        }

        return own.Count == 0 ? null : own.OrderBy(i => i.Address.IsV6).First().Address;
    }
}
