using Buoy.Network.Nft;
using static Buoy.Network.Nft.NftField;

namespace Buoy.Network.Rules;

/// <summary>
/// Finds QUIC packets of another node's connections. A balancer's connection IDs begin with two fixed bytes and its
/// node's id, so the rules need no ports and no list. Another datagram that happens to look alike is forwarded from
/// node to node, and is delivered on the node where it came in.
/// </summary>
internal static class QuicRules
{
    private const byte UdpBytes = 8, LongHeader = 0x80, IdBytes = 18;

    /// <summary>Begins a rule for each form of QUIC header, long and short.</summary>
    public static List<NftRule> OfOthers(Func<NftRule> rule, uint node) => Of(rule, (r, id) => r.IsNot(id, node));

    /// <inheritdoc cref="OfOthers"/>
    public static List<NftRule> OfNode(Func<NftRule> rule, uint node) => Of(rule, (r, id) => r.Is(id, node));

    private static List<NftRule> Of(Func<NftRule> rule, Func<NftRule, NftField, NftRule> hasNode)
    {
        return [Of(0, UdpBytes + 1, [0xB0, 0x79]), Of(LongHeader, UdpBytes + 5, [IdBytes, 0xB0, 0x79])];

        NftRule Of(byte form, int at, byte[] start) =>
            hasNode(rule().Is(Protocol, Udp).Bits(Transport(UdpBytes, 1), LongHeader, form)
                .Is(Transport(at, start.Length), start), Transport(at + start.Length, sizeof(uint)));
    }
}
