using Buoy.Network.Nft;
using static Buoy.Network.Nft.NftField;

namespace Buoy.Network.Rules;

/// <summary>
/// A draining node keeps the floating IP local, so its UDP services could go on sending from it. A VPN's client would
/// then receive from a server that it cannot reach, and not reconnect. So a port may send only while datagrams still
/// arrive for it, or if it serves QUIC, whose connections drain.
/// </summary>
internal static class DatagramRules
{
    private const string Asked = "udp-asked", Quic = "udp-quic";

    /// <summary>For this time, requests that arrived just before the move still get their responses.</summary>
    private const int AskedMs = 2000;

    private const long QuicMs = 25 * 3_600_000L;

    /// <summary>
    /// Adds the rules. Call it at the place in the input chain that only packets for addresses in the set
    /// <see cref="LeaseRules.Guarded"/> reach.
    /// </summary>
    public static void Add(NftTable t, uint node)
    {
        t.DynamicSet(Asked, AskedMs, NftTable.AddressKey(t.IsV4), NftTable.PortKey);
        t.DynamicSet(Quic, QuicMs, NftTable.AddressKey(t.IsV4), NftTable.PortKey);
        t.Rule(LeaseRules.In).Is(Protocol, Udp).Update(Asked, AskedMs, t.To, ToPort);
        QuicRules.OfNode(() => t.Rule(LeaseRules.In), node).ForEach(r => r.Update(Quic, QuicMs, t.To, ToPort));
        t.Rule(LeaseRules.Out).Is(Protocol, Udp).In(LeaseRules.Draining, t.From)
            .IsNot(OutLink, LocalRules.LoopbackIndex).NotIn(Asked, t.From, FromPort)
            .NotIn(Quic, t.From, FromPort).Drop();
    }
}
