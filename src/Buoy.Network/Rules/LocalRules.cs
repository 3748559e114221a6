using System.Net;
using Buoy.Network.Nft;
using static Buoy.Network.Nft.NftField;

namespace Buoy.Network.Rules;

/// <summary>
/// Linux delivers a node's own packets for a floating IP through lo whenever the address is local, with or without the
/// lease. These rules send them to the node that has the lease. They extend the <see cref="LeaseRules"/>.
/// <code>
/// chain local  { hook output; no lease: mark as Muted; draining: mark as Draining; SYNs get the link's MSS }
/// chain late   { hook input, after NAT; a masqueraded container's packet: through lo, like the node's own }
/// table netdev { hook ingress at lo; still marked: out through the interface }
/// </code>
/// The mark is the packet's priority, because network plugins use all bits of the firewall mark.
/// </summary>
/// <param name="Own">The node's own address on the interface.</param>
internal sealed record LocalRules(IPAddress Own, int Exit, string Name, int Mtu)
{
    /// <summary>
    /// The marks for this node's own packets. The forwarding rule clears Draining for connections that this node
    /// serves. splice.bpf.c turns it into Foreign for protected connections, which that rule may still know.
    /// </summary>
    public const uint Muted = 0x62750001, Draining = 0x62750002, Foreign = 0x62750003;

    /// <summary>Marks the copy of another host's SYN, which this node has accepted.</summary>
    public const uint Stays = 0x62750004;

    public const string Loopback = "lo", Local = "local";
    public const int LoopbackIndex = 1;

    private const string Late = "late", Pods = "pods", Spoofed = "own-source";
    private const int SourceNat = 100, AfterNat = 200, AfterForwarding = 1;

    /// <summary>The next hop to the active node, or null if the floating IP is on the same segment.</summary>
    public IPAddress? Router { get; init; }

    /// <summary>
    /// The next hop while the address is on the interface but muted. IPv6 then ignores its owner's advertisements.
    /// </summary>
    public IPAddress? MutedRouter { get; init; }

    /// <summary>
    /// Whether these rules drop packets with a forged local source. The kernel no longer does, because Buoy sets
    /// accept_local.
    /// </summary>
    public bool DropsSpoofed { get; init; }

    /// <summary>
    /// A pod's new connection is masqueraded, as its network plugin would do if the address were not local, and so
    /// reaches the active node. This turns connection tracking on.
    /// </summary>
    public bool Masquerades { get; init; }

    public static void HookLoopback(NftTable t) => t.Hook(Local, NftTable.Ingress, AfterForwarding, Loopback);

    public static void Add(
        NftTable t, NftTable loopback, List<IGrouping<LocalRules, IPAddress>> groups, RuleFeatures features)
    {
        if (groups.Count == 0)
        {
            return;
        }

        t.Hook(Local, NftTable.Output, AfterNat);
        t.Hook(Late, NftTable.Input, AfterNat);
        t.Hook(Pods, NftTable.Input, SourceNat, type: "nat");
        t.Rule(Local).IsNot(OutLink, LoopbackIndex).Accept();
        t.Rule(Local).Is(Priority, Stays).Accept();
        foreach (var group in groups)
        {
            string set = t.SetOf(group);
            group.Key.SendOwnPackets(t, set, loopback, loopback.SetOf(group), features);
            group.Key.TakeContainerPackets(t, set, features);
        }

        DropSpoofed(t, [.. groups.Where(static g => g.Key.DropsSpoofed).Select(static g => g.Key.Name).Distinct()]);
    }

    /// <summary>
    /// Discards a SYN by turning it into a RST. Conntrack would forget a connection whose SYN is dropped. The RST
    /// passes, and TCP ignores it.
    /// </summary>
    public static void DiscardSyn(NftRule rule) => rule.Set(TcpFlags, Rst).Accept();

    private static void DropSpoofed(NftTable t, List<string> links)
    {
        links.ForEach(name => t.Rule(LeaseRules.Early).Is(InName, name).ClaimsLocalSource().Goto(Spoofed));
        if (links.Count > 0)
        {
            // Accept the active node's responses, a draining node's, and this node's own segments that the other nodes
            // have forwarded back.
            t.Rule(Spoofed).LacksLease(t.From).Accept();
            t.Rule(Spoofed).In(LeaseRules.Forwards, t.From).Accept();
            t.Rule(Spoofed).In(LeaseRules.Forwards, t.To).Flags(Syn | Ack, Syn, equal: false).Accept();
            t.Rule(Spoofed).Drop();
        }
    }

    private void SendOwnPackets(NftTable t, string set, NftTable loopback, string atLoopback, RuleFeatures features)
    {
        // Lower the MSS, because the connection may continue through another node, and lo's segments do not fit on the
        // wire.
        if (features.HasFlag(RuleFeatures.Rewrites))
        {
            foreach (var end in (NftField[])[t.To, t.From])
            {
                t.Rule(Local).In(set, end).LowerMss(Math.Min(Mtu, ushort.MaxValue) - (t.IsV4 ? 40 : 60));
            }
        }

        // Packets from a floating IP are left out, because no response to them would find its way back from another
        // node.
        t.Rule(Local).In(set, t.To).NotIn(set, t.From).LacksLease(t.To).Set(Priority, Muted)
            .In(LeaseRules.Draining, t.To).Set(Priority, Draining);
        foreach (uint mark in (uint[])[Muted, Draining, Foreign])
        {
            loopback.Rule(Local).Is(Priority, mark).IsIp(t.IsV4).In(atLoopback, t.To).Set(Priority, 0)
                .Forward(Exit, t.IsV4, mark == Muted ? MutedRouter : Router);
        }
    }

    private void TakeContainerPackets(NftTable t, string set, RuleFeatures features)
    {
        FromOtherInterface(LeaseRules.In).Accept();
        if (Masquerades && features.HasFlag(RuleFeatures.Rewrites | RuleFeatures.Nat))
        {
            Array.ForEach(["veth", "bridge"], kind =>
                FromOtherInterface(Pods).IsSyn().Is(InKind, kind).LacksLease(t.To).TranslateSource(t.IsV4, Own));
            DiscardSyn(Masqueraded().IsSyn().Duplicate(t.To));
        }

        Masqueraded().Duplicate(t.To).Drop();
        FromOtherInterface(Late).LacksLease(t.To).NotIn(LeaseRules.Draining, t.To).Drop();

        NftRule Masqueraded() => FromOtherInterface(Late).Is(t.From, Own.GetAddressBytes());

        NftRule FromOtherInterface(string chain) => t.Rule(chain).Is(InName, Name, equal: false)
            .IsNot(InLink, LoopbackIndex).In(set, t.To).Is(Protocol, Tcp);
    }
}
