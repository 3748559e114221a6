using System.Net;

namespace Buoy.Network.Local;

/// <summary>
/// Keeps the node's own IPv4 address first on its interface. The first address is the source of what the node sends,
/// and kubelet reports it as the node's. A floating IP becomes the first when a network manager removes the node's own
/// address for a moment.
/// </summary>
public static class AddressOrder
{
    /// <summary>
    /// Moves the floating IPs behind an own address that has just been added, and returns those that it moved.
    /// </summary>
    public static List<AddressInfo> Restore(NetworkStack stack, AddressInfo own)
    {
        var all = stack.View.Addresses(own.Interface).FindAll(static a => a is { IsIPv4: true, Scope: 0 });
        var before = all[..Math.Max(0, all.FindIndex(a => a.Address.Equals(own.Address)))];
        var subnet = before.FindAll(a => a.PrefixLength == own.PrefixLength
            && new IPNetwork(a.Address, a.PrefixLength).Contains(own.Address));
        List<AddressInfo> moved = [];
        if (before.TrueForAll(IsFloating))
        {
            moved = before;
        }
        else if (subnet.TrueForAll(IsFloating))
        {
            moved = subnet;
        }

        // Move the floating IPs in the subnet of the node's own address first. The own address stays behind all other
        // subnets until it is the primary address of its subnet.
        foreach (var address in moved.OrderBy(a => !subnet.Contains(a)))
        {
            // The route keeps the connections while the address is away.
            bool isKept = stack.EndLocal(address.Address);
            stack.KeepLocal(address.Address, address.Interface);
            stack.Delete(address with { Flags = default });
            stack.Add(address with { Flags = address.Flags & AddressFlags.NoPrefixRoute });
            if (!isKept)
            {
                stack.EndLocal(address.Address);
            }
        }

        return moved;

        bool IsFloating(AddressInfo a) => stack.Floating.Contains(a.Address);
    }
}
