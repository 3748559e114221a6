using System.Net;
using Buoy.Network.Guard;
using Buoy.Network.Nft;
using static Buoy.Network.Nft.NftField;

namespace Buoy.Network.Rules;

/// <summary>
/// Copies each SYN for a floating IP to one or two other nodes. A copy goes through lo, the only interface with a hook.
/// There it gets an EtherType of its own, so no other node's TCP, routing or firewall sees it. Pure.
/// </summary>
internal sealed record SynCopyRules(int Exit, string Name, LinkAddress Mac, LinkAddress First, LinkAddress Last)
{
    /// <summary>IEEE 802's first EtherType for local use.</summary>
    public const ushort CopyType = 0x88B5;

    /// <summary>A SYN flood must not fill the standby's link too.</summary>
    public const int MostPerSecond = 20_000;

    public static void Add(NftTable ip, NftTable loopback, List<IGrouping<SynCopyRules, IPAddress>> groups)
    {
        // The priority names the receiver. Queues read only its last four bits.
        int mark = ip.IsV4 ? 0x62760000 : 0x62770000;
        foreach (var (g, set) in groups.Select(g => (g.Key, ip.SetOf(g))))
        {
            var rule = ip.Rule(LeaseRules.Early).IsSyn().Is(InName, g.Name).In(set, ip.To)
                .In(LeaseRules.Copied, ip.To).In(LeaseRules.Lease, ip.To).Limit(MostPerSecond);
            foreach (var node in ((LinkAddress[])[g.First, g.Last]).Distinct())
            {
                rule.Set(Priority, mark += 16).Duplicate(ip.To);
                loopback.Rule(LocalRules.Local).Is(Priority, mark).Set(Priority, 0).Set(ToMac, node.ToBytes())
                    .Set(FromMac, g.Mac.ToBytes()).Set(Link(12, 2), CopyType).Forward(g.Exit);
            }

            rule.Set(Priority, 0);
        }
    }
}
