using System.Net;
using Buoy.Network.Nft;
using static Buoy.Network.Nft.NftField;

namespace Buoy.Network.Rules;

/// <summary>
/// The rules that make a floating IP's TCP segments fit its tunnel, and keep other hosts out of the tunnel.
/// </summary>
/// <param name="Mtu">The MTU of the floating IP's interface.</param>
/// <param name="Senders">The other nodes' addresses, or null if there is no tunnel yet.</param>
internal sealed record TunnelRules(int Mtu, HashSet<IPAddress>? Senders = null)
{
    public static void Add(NftTable inet, IPAddress[] senders)
    {
        const int vxlanFlags = 0x08000000;
        if (senders.Length == 0)
        {
            return;
        }

        // Drop whatever comes out of the tunnel here. A tc filter has already redirected the packets for the floating
        // IP.
        inet.Hook(LeaseRules.Early, NftTable.Prerouting, -500);
        inet.Rule(LeaseRules.Early).Is(InName, GuardHost.Tunnel.Prefix + "*").Is(InKind, "vxlan").Drop();
        inet.Hook(LeaseRules.In, NftTable.Input, 0);
        foreach (var nodes in senders.GroupBy(static a => a.GetAddressBytes().Length == 4))
        {
            Vxlan().Is(Family, (int)NftTable.FamilyOf(nodes.Key)).In(inet.SetOf(nodes), Source(nodes.Key)).Accept();
        }

        Vxlan().Drop();

        NftRule Vxlan() => inet.Rule(LeaseRules.In).Is(Protocol, Udp).Is(ToPort, GuardHost.Tunnel.Port)
            .Is(Transport(8, 4), vxlanFlags);
    }

    /// <summary>
    /// Lowers the MSS, so that peers send segments that fit into the tunnel. Linux does not fragment VXLAN over IPv6,
    /// and some networks drop IPv4 fragments. If the kernel refuses the MSS rule, IPv4 relies on fragments.
    /// </summary>
    public void LimitSegments(NftTable ip, IEnumerable<IPAddress> addresses, RuleFeatures features)
    {
        const int tunnelBytes = 70;
        if (features.HasFlag(RuleFeatures.Mss))
        {
            ip.Rule(LeaseRules.Out).In(ip.SetOf(addresses), ip.From).LowerMss(Mtu - tunnelBytes - (ip.IsV4 ? 40 : 60));
        }
    }
}
