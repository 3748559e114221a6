using Buoy.Linux.Sockets;

namespace Buoy.Membership.Links;

/// <summary>An address that the cluster moves between nodes.</summary>
/// <param name="Interface">The interface that its resource names, or null if it names none.</param>
public readonly record struct FloatingAddress(UdpAddress Address, string? Interface);

/// <summary>Finds this node's own address on the segment of a floating one, for the ring's spare link.</summary>
public static class AddressSegment
{
    /// <summary>
    /// Returns this node's static address on the segment of the first floating address that no configured link already
    /// uses, or null. All members sort the floating addresses alike, so they choose the same segment.
    /// </summary>
    /// <param name="here">This node's addresses.</param>
    /// <param name="ring">The addresses of this node that configured links use.</param>
    /// <param name="uplinks">
    /// The interfaces with a default route. Each counts as the segment of a routed floating IP.
    /// </param>
    public static UdpAddress? Find(
        IReadOnlyCollection<FloatingAddress> floating, IReadOnlyList<UdpInterface> here,
        IReadOnlyCollection<UdpAddress> ring, IReadOnlyCollection<string>? uplinks = null)
    {
        var own = here.Where(i => !i.Address.IsLoopback && !IsLinkLocal(i.Address) && !IsFloating(floating, i.Address))
            .ToList();
        foreach (var f in floating.OrderBy(f => f.Address.IsV6).ThenBy(f => f.Address.Bits))
        {
            var beside = own.Where(i => f.Address.SameNetwork(i.Address, i.Netmask))
                .Concat(own.Where(i => Device(i.Name) == f.Interface && i.Address.IsV6 == f.Address.IsV6))
                .FirstOrDefault();
            if (beside.Name is not null && !HasRing(beside))
            {
                return beside.Address;
            }
        }

        var routed = floating.Where(f =>
            f.Interface is null or "lo" && !own.Exists(i => f.Address.SameNetwork(i.Address, i.Netmask)));
        return own.Where(i => uplinks?.Contains(Device(i.Name)) == true && !HasRing(i)
            && routed.Any(f => f.Address.IsV6 == i.Address.IsV6)).Select(i => (UdpAddress?)i.Address).FirstOrDefault();

        bool HasRing(UdpInterface on) =>
            here.Any(i => Device(i.Name) == Device(on.Name) && ring.Any(r => r.IsSame(i.Address)));
    }

    /// <summary>Whether the cluster moves this address.</summary>
    public static bool IsFloating(IEnumerable<FloatingAddress> floating, UdpAddress address) =>
        floating.Any(f => f.Address.IsSame(address));

    /// <summary>Strips the label from an interface name, since a labelled address is listed as DEVICE:LABEL.</summary>
    private static string Device(string name) => name.Split(':')[0];

    private static bool IsLinkLocal(UdpAddress a) => a.IsV6 ? a.Bits >> 118 == 0x3FA : a.Low >> 16 == 0xA9FE;
}
