using System.Net;
using System.Security.Cryptography;
using Buoy.Network.Guard;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Permanent neighbour entries through which the forwarding rule reaches the other nodes, where it may not write their
/// MAC addresses itself. The entries' addresses are made up, in 240.0.0.0/5 (RFC 1112) or 100::/64 (RFC 6666), and are
/// in no packet. So a node needs no address of that family, and a tunnel needs no ARP.
/// </summary>
internal static class NextHops
{
    public static IPAddress AddressOf(bool v4, MacAddress node)
    {
        byte[] hash = SHA256.HashData(node.ToBytes());
        byte[] bytes = v4 ? [(byte)(240 | (hash[0] & 7)), .. hash[1..4]] : [1, 0, 0, 0, 0, 0, 0, 0, .. hash[..8]];
        return new IPAddress(bytes);
    }

    /// <summary>
    /// Adds the entries. Called with each change of the rules, because an interface that goes down loses its entries.
    /// </summary>
    public static void Add(NetworkStack stack, DrainRules[] drains) => drains
        .SelectMany(static d => d.Nodes, static (d, node) => (d.Forward.Exit, d.Forward.IsV4, node)).Distinct()
        .Where(e => stack.Link(e.Exit) is not null).ToList()
        .ForEach(e => stack.SetNeighbour(e.Exit, AddressOf(e.IsV4, e.node), e.node));

    public static void Remove(NetworkStack stack) =>
        Entries(stack).ForEach(n => stack.SetNeighbour(n.Interface, n.Address, null));

    /// <summary>Returns the entries in the kernel, including those of a previous daemon.</summary>
    public static List<NeighbourInfo> Entries(NetworkStack stack) =>
    [
        .. stack.Neighbours().Where(n => n.Address.GetAddressBytes()[0] is >= 240 or 1
            && n.Address.Equals(AddressOf(n.Address.IsIPv4(), n.Station))),
    ];
}
