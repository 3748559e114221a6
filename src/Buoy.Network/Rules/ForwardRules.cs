using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;
using Buoy.Network.Nft;
using static Buoy.Network.Nft.NftField;

namespace Buoy.Network.Rules;

/// <summary>
/// Decides where a packet for a floating IP goes while a node drains: connections that began on this node stay, and the
/// rest is forwarded to the next node. Floating IPs with equal values share one chain.
/// <code>
/// TCP, ICMP errors about it, and other nodes' QUIC:
///   another node's probe: back to its sender       an own probe that is back: into @returned, drop
///   a SYN, or in @here: accept                     a later fragment, an error: accept, and a copy to the next node
///   TTL 1: accept, it has been round the circle    TTL 2 to 8: one less, to the next node
///   any other: TTL = the number of nodes, to the next node
/// </code>
/// A packet that no node knows ends where it came in. So the active node's set is only a cache: it may be full, and it
/// forgets a connection a minute after the client's FIN.
/// </summary>
/// <param name="Here">
/// The name of the set of this node's connections. Null if it is not filled yet, so that all packets stay here.
/// </param>
/// <param name="Exit">The interface through which the other nodes are reached.</param>
/// <param name="IsLocal">Whether the rules also apply to the packets of this node's own programs.</param>
internal sealed record ForwardRules(bool IsV4, string? Here, ForwardPlan Plan, MacAddress Mac, int Exit, bool IsLocal)
{
    /// <summary>Sequence and acknowledgement number of a probe.</summary>
    public static readonly byte[] ProbeNumbers = "BuoyPing"u8.ToArray();

    public const long ReturnedMs = 60_000;

    /// <summary>Where all nodes are active, a client may soon use its port again at another node.</summary>
    private const int ClosedMs = 60_000, SharedClosedMs = 5000;

    /// <summary>Priorities that mark a packet. Queues read only the last four bits.</summary>
    private const uint OthersQuic = 0x62750010, ForAll = 0x62750020;

    private const int MaxHops = 8, IcmpBytes = 8, Ethernet = 1;

    private NftField Ttl => Ip(IsV4 ? 8 : 7, 1);

    /// <summary>The set of floating IPs and MAC addresses from which a probe has come back.</summary>
    public static string Returned(bool v4) => v4 ? "returned4" : "returned6";

    /// <summary>
    /// Adds the rules to a chain. If rules may not change a packet, they send it to a neighbour entry, and the kernel
    /// rewrites its headers.
    /// </summary>
    public void Add(NftTable t, string chain, MacAddress[] nodes, RuleFeatures features)
    {
        bool rewrites = features.HasFlag(RuleFeatures.Rewrites);
        AcceptKnown(Rule);
        t.DynamicSet(Returned(IsV4), ReturnedMs, NftTable.AddressKey(IsV4), NftTable.MacKey);
        Probe().Is(Ttl, 1).Update(Returned(IsV4), ReturnedMs, Destination(IsV4), FromMac).Drop();
        if (rewrites)
        {
            Stamp(Probe().Set(ToMac, FromMac), 1).Forward(Exit);
        }

        Array.ForEach(rewrites ? [] : nodes,
            node => Probe().Is(FromMac, node.ToBytes()).Forward(Exit, IsV4, NextHops.AddressOf(IsV4, node)));
        if (Here is null || Plan.Next is not { } next)
        {
            return;
        }

        Rule().Is(Ttl, 1).Accept();
        AcceptOwn(Rule, features.HasFlag(RuleFeatures.Rewrites | RuleFeatures.FrameCopies));
        if (rewrites)
        {
            ToNext(Rule, 2).ForEach(rule => rule.Forward(Exit));
            return;
        }

        // A packet that no node knows ends at the active node. In a pair it has seen both nodes when it comes from the
        // other one. With more it circles until its TTL is nearly used up, but above those that other nodes may set.
        if (Plan.IsActive)
        {
            foreach (var node in nodes)
            {
                var rule = Rule().Is(FromMac, node.ToBytes());
                if (Plan.Hops > 2 || node != next)
                {
                    rule = rule.IsWithin(Ttl, MaxHops + 1, MaxHops + Plan.Hops);
                }

                rule.Accept();
            }
        }

        Rule().Forward(Exit, IsV4, NextHops.AddressOf(IsV4, next));

        NftRule Rule() => t.Rule(chain).IsIp(IsV4);

        NftRule Probe() => t.Rule(chain).Is(InType, Ethernet).IsIp(IsV4).Is(Protocol, Tcp)
            .Is(Transport(4, ProbeNumbers.Length), ProbeNumbers);
    }

    private void AcceptKnown(Func<NftRule> rule)
    {
        // Packets that a node without the lease sends itself go straight to the active node.
        (IsLocal ? rule().In(DrainRules.Gate(IsV4), Source(IsV4)) : rule().Is(InLink, LocalRules.LoopbackIndex))
            .Accept();
        var drains = rule().Is(Priority, LocalRules.Draining).Is(Protocol, Tcp);
        (Here is null ? drains.Bits(TcpFlags, Syn | Ack, Syn, equal: false) : drains.In(Here, DrainRules.Key(IsV4)))
            .Set(Priority, 0).Accept();
        Array.ForEach([LocalRules.Muted, LocalRules.Foreign, LocalRules.Draining],
            mark => rule().Is(Priority, mark).Accept());
        if (Here is not null)
        {
            if (Plan.IsActive)
            {
                rule().Flags(Fin | Rst, 0, equal: false).In(Here, DrainRules.Key(IsV4))
                    .Update(Here, Plan.IsShared ? SharedClosedMs : ClosedMs, DrainRules.Key(IsV4));
            }

            rule().Is(Protocol, Tcp).In(Here, DrainRules.Key(IsV4)).Accept();
        }
    }

    /// <summary>
    /// Adds the rules that accept SYNs, packets that belong to no connection, and packets that may belong to a
    /// connection of any node.
    /// </summary>
    private void AcceptOwn(Func<NftRule> rule, bool copies)
    {
        // "Destination unreachable" has "fragmentation needed"; IPv6 has "packet too big".
        var (icmp, error, inner) = IsV4 ? (1, 3, IcmpBytes + 20) : (IcmpV6, 2, IcmpBytes + 40);
        QuicRules.OfOthers(rule, Plan.Node).ForEach(static r => r.Set(Priority, OthersQuic));
        rule().IsSyn().Accept();
        rule().IsNot(Protocol, Tcp).IsNot(Protocol, icmp).IsNot(Priority, OthersQuic).Accept();
        rule().Is(Protocol, icmp).IsNot(Transport(0, 1), error).Accept();
        rule().Is(Protocol, icmp).IsNot(Transport(IcmpBytes + (IsV4 ? 9 : 6), 1), Tcp).Accept();

        // Later fragments have no ports. Only the node that gets the first one can put the packet together.
        if (IsV4)
        {
            rule().Bits(Ip(6, 2), 0x1FFF, 0, equal: false).Set(Priority, ForAll);
        }

        if (copies)
        {
            // A packet with a TTL of 2 has reached the last node. The frame's header may change, because the kernel has
            // already decided that the frame is for this host.
            rule().Is(Protocol, icmp).Set(Priority, ForAll);
            rule().Is(Priority, ForAll).Is(Ttl, 2).Accept();
            ToNext(() => rule().Is(Priority, ForAll), 3).ForEach(r => r.Duplicate(Exit).Accept());
            return;
        }

        var to = Destination(IsV4);
        rule().Is(Priority, ForAll).Accept();
        rule().Is(Protocol, icmp).In(Here!, to, Transport(IcmpBytes + to.Offset, to.Length), Transport(inner + 2, 2),
            Transport(inner, 2)).Accept();
    }

    /// <summary>
    /// Returns the rules that address a packet to the next node and lower its TTL. Rules cannot subtract, so there is
    /// one for each TTL.
    /// </summary>
    private List<NftRule> ToNext(Func<NftRule> rule, int lowest) =>
    [
        .. Enumerable.Range(lowest, MaxHops + 2 - lowest).Select(ttl => (ttl <= MaxHops
            ? Stamp(rule().Is(Ttl, ttl), ttl - 1) : Stamp(rule(), Math.Min(Plan.Hops, MaxHops)))
            .Set(ToMac, Plan.Next!.Value.ToBytes())),
    ];

    private NftRule Stamp(NftRule rule, int ttl) =>
        rule.Set(Ttl, [(byte)ttl], checksumAt: IsV4 ? 10 : 0).Set(FromMac, Mac.ToBytes());
}
