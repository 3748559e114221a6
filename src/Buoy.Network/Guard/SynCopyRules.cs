using System.Net;

namespace Buoy.Network.Guard;

/// <summary>
/// Copies each SYN for a floating IP to other nodes before this node's TCP sees it. Pure.
/// <code>
/// table netdev buoy-eth0/syn4 { ingress: a SYN to @floating, within the rate: a copy to each node }
/// </code>
/// The copies have an EtherType of their own, so no node's TCP, routing or firewall sees them.
/// </summary>
internal static class SynCopyRules
{
    /// <summary>IEEE 802's first EtherType for local use.</summary>
    public const ushort EtherType = 0x88B5;

    /// <summary>A SYN flood must not fill the standby's link too.</summary>
    public const int MostPerSecond = 20_000;

    private const string Chain = "copy", Set = "floating";
    private const byte Family = NftBatch.FamilyNetdev, Tcp = 6, Syn = 2, Ack = 16;
    private const uint MetaProtocol = 1, MetaTransport = 16, MetaPacketType = 19, FlagsAt = 13;

    /// <summary>The fields of Ethernet's header, and the register that keeps each meanwhile.</summary>
    private static readonly (uint At, uint Bytes, uint Register)[] Header = [(0, 6, 4), (6, 6, 8), (12, 2, 12)];

    public static string TableOf(LinkInfo link, bool v4) => $"{LeaseRules.Prefix}{link.Name}/syn{(v4 ? 4 : 6)}";

    public static NftBatch Lay(
        uint sequence, LinkInfo link, IReadOnlyList<IPAddress> addresses, IReadOnlyList<LinkAddress> nodes, uint flags)
    {
        uint bytes = (uint)addresses[0].GetAddressBytes().Length;
        bool v4 = bytes == 4;
        string table = TableOf(link, v4);
        var b = ForwardRules.Lift(sequence, [table]);
        b.AddTable(Family, table, flags);
        b.AddTimeoutSet(Family, table, Set, v4 ? 7u : 8u, bytes);
        b.AddElements(Family, table, Set, addresses.Select(static a => a.GetAddressBytes()), 0);
        b.AddIngressChain(table, Chain, [link.Name], -2);
        b.AddRule(Family, table, Chain, () =>
        {
            b.LoadMeta(MetaTransport, 0);
            b.Compare(0, [Tcp]);
            b.Load(NftBase.Transport, FlagsAt, 1, 0);
            b.Mask(0, [Syn | Ack]);
            b.Compare(0, [Syn]);
            b.LoadMeta(MetaPacketType, 0);
            b.Compare(0, [0]);
            b.LoadMeta(MetaProtocol, 0);
            b.Compare(0, v4 ? [0x08, 0x00] : [0x86, 0xDD]);
            b.Load(NftBase.Network, v4 ? 16u : 24u, bytes, 0);
            b.Lookup(Set, 0);
            b.Limit(MostPerSecond);
            Array.ForEach(Header, f => b.Load(NftBase.Link, f.At, f.Bytes, f.Register));
            b.Write(NftBase.Link, Header[1].At, link.Mac, 0);
            b.Write(NftBase.Link, Header[2].At, [EtherType >> 8, EtherType & 0xFF], 0);
            foreach (var node in nodes)
            {
                b.Write(NftBase.Link, 0, node.ToBytes(), 0);
                b.Duplicate(link.Index, 0);
            }

            // The node's own firewall may look at the header.
            Array.ForEach(Header, f => b.Store(NftBase.Link, f.At, f.Bytes, f.Register));
        });
        return b;
    }
}
