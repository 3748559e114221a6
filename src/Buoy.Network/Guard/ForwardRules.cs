using System.Net;
using Buoy.Network.Floating;
using Buoy.Network.Local;

namespace Buoy.Network.Guard;

/// <summary>
/// The one rule that decides where a packet for a floating IP goes while a node drains: what began on this node stays,
/// and the rest goes to the next node. Each node fills its own set, so no list of connections travels. Pure.
/// <code>
/// table netdev buoy-vip-from-1 {
///   set here { client, ports; timeout }
///   chain learn   { hook ingress; a SYN, or a SYN-ACK to a source port of this node: add it to @here }
///   chain connect { hook egress; in place of those SYN-ACKs: a SYN from the address }
///   chain forward { hook ingress; TCP to the address, ICMP errors about it, and other nodes' QUIC:
///     another node's probe: back to its sender       an own probe that is back: count, drop
///     a SYN, or in @here: accept                     a later fragment: accept, and a copy to the next node
///     TTL 1: accept, it has been round the circle    TTL 2 to 8: one less, to the next node
///     any other: TTL = the number of nodes, to the next node }
/// }
/// </code>
/// A packet that no node knows ends where it came in. So the active node's set is only a cache: it may be full, and it
/// forgets a connection a minute after the client's FIN.
/// </summary>
/// <param name="generation">Names the table. A new set is filled beside the old one, and then replaces it.</param>
/// <param name="entrances">The interfaces at which packets for the address come in.</param>
internal sealed class ForwardRules(string resource, IPAddress address, int generation, IReadOnlyList<string> entrances)
{
    /// <summary>Between a resource's name and the generation in the names of the tables.</summary>
    public const string Mark = "-from-";

    /// <summary>Sequence and acknowledgement number of a probe.</summary>
    public static readonly byte[] ProbeNumbers = "BuoyPing"u8.ToArray();

    private const string Here = "here", Learn = "learn", Forward = "forward";
    private const byte Family = NftBatch.FamilyNetdev, Tcp = 6, Fin = 1, Syn = 2, Rst = 4, Ack = 16, MostHops = 8;
    private const uint MetaProtocol = 1, MetaTransport = 16, FlagsAt = 13, MostFlows = 1 << 20, IcmpBytes = 8;
    private const long OpenMs = 25 * 3_600_000L, ClosedMs = 60_000;

    /// <summary>Where all nodes are active, a client may soon use its port again at another node.</summary>
    private const long SharedClosedMs = 5000;

    private const uint MetaPacketType = 19;
    private readonly string _table = $"{LeaseRules.Prefix}{resource}{Mark}{generation}";
    private readonly byte[] _address = address.GetAddressBytes();

    /// <summary>
    /// Where rules may not change a packet: each node's neighbour entry. The kernel then writes the link header and
    /// lowers the TTL, as a router does. Null: the rules do both.
    /// </summary>
    public IReadOnlyDictionary<LinkAddress, IPAddress>? NextHops { get; set; }

    /// <summary>The interface through which the other nodes are reached.</summary>
    public int Exit { get; set; }

    /// <summary>The kernel has taken a <see cref="Complete"/>. Another one replaces its rules.</summary>
    public bool IsComplete { get; set; }

    public (byte Family, string Table) Table => (Family, _table);

    private bool IsV4 => _address.Length == 4;

    /// <summary>The register after the client's address.</summary>
    private uint Ports => IsV4 ? 1u : 4u;

    private uint TtlAt => IsV4 ? 8u : 7u;

    /// <summary>First step: connections that begin from now on are in the set.</summary>
    /// <param name="ownPorts">
    /// SYN-ACKs to these ports count as this node's. Null: it learns its own SYNs as they leave.
    /// </param>
    public NftBatch Begin(uint sequence, uint flags, (int First, int Last)? ownPorts)
    {
        var b = new NftBatch(sequence);
        b.AddTable(Family, _table);
        b.DeleteTable(Family, _table);
        b.AddTable(Family, _table, flags);
        b.AddChangingSet(Family, _table, Here, (uint)_address.Length + 8, MostFlows, OpenMs);
        b.AddIngressChain(_table, Learn, entrances, -1);
        LearnFrom(Syn, (0, ushort.MaxValue));
        if (ownPorts is { } share)
        {
            LearnFrom(Syn | Ack, share);
        }
        else
        {
            LearnOwnSyns(b);
        }

        return b;

        void LearnFrom(byte handshake, (int First, int Last) ports) => b.AddRule(Family, _table, Learn, () =>
        {
            Ip(b, isOurs: true);
            Destination(b, isOurs: true);
            Transport(b, Tcp);
            IsHandshake(b, handshake);
            b.Load(NftBase.Transport, 2, 2, 0);
            b.ComparePort(0, ports.First, ports.Last);
            b.Exclude(NftMatch.Priority(LocalRules.Silent));
            b.Exclude(NftMatch.Priority(LocalRules.Draining));
            LoadKey(b);
            b.Update(Here, 0, OpenMs);
        });
    }

    /// <summary>Second step: those that began before.</summary>
    public NftBatch Add(uint sequence, IEnumerable<FlowKey> flows)
    {
        var b = new NftBatch(sequence);
        b.AddElements(Family, _table, Here, flows.Select(f => f.ToBytes(IsV4)).Select(static k =>
            (byte[])[.. k[..^2], 0, 0, .. k[^2..], 0, 0]), 0);
        return b;
    }

    /// <summary>Last step: the rule takes the place of those in other tables.</summary>
    /// <param name="copiesFragments">False for a kernel without nft_dup_netdev.</param>
    public NftBatch Complete(
        uint sequence, LinkInfo link, ForwardPlan plan, IEnumerable<string> replaced, bool copiesFragments)
    {
        var b = Lift(sequence, replaced);
        if (IsComplete)
        {
            b.FlushChain(Family, _table, Forward);
        }
        else
        {
            b.AddIngressChain(_table, Forward, entrances, 0);
        }

        Accept(() => Ip(b, isOurs: false));
        Accept(() => Destination(b, isOurs: false));

        // A switch that floods delivers other nodes' frames too.
        Accept(() =>
        {
            b.LoadMeta(MetaPacketType, 0);
            b.Compare(0, [0], equal: false);
        });

        AcceptLocal(b, Accept);

        // Most packets end with these two rules.
        if (plan.IsActive)
        {
            Accept(() =>
            {
                Transport(b, Tcp);
                AnyFlag(b, Fin | Rst);
                LoadKey(b);
                b.Lookup(Here, 0);
                b.Update(Here, 0, plan.IsShared ? SharedClosedMs : ClosedMs);
            });
        }

        Accept(() =>
        {
            Transport(b, Tcp);
            LoadKey(b);
            b.Lookup(Here, 0);
        });
        foreach (var peer in plan.Probed)
        {
            Rule(() =>
            {
                IsProbe(b, isBack: true);
                Match(b, NftBase.Link, LinkAddress.Bytes, peer.ToBytes());
                b.Count();
                b.End(NftBatch.Verdict.Drop);
            });
        }

        ReturnProbes(b, Rule, link);
        Rule(() =>
        {
            IsProbe(b, isBack: true);
            b.End(NftBatch.Verdict.Drop);
        });
        if (plan.Next is not { } next)
        {
            return b;
        }

        QuicRules.Mark(b, Rule, plan.Node);
        AcceptOwn(b, Accept);
        if (IsV4)
        {
            AcceptLaterFragments(b, Accept, link, copiesFragments ? next : null, plan.Hops);
        }

        Accept(() => Match(b, NftBase.Network, TtlAt, [1]));
        if (NextHops is not null)
        {
            EndCircle(b, Accept, plan, NextHops.Keys);
            Rule(() => b.Forward(Exit, NextHops[next].GetAddressBytes(), 0));
            return b;
        }

        for (byte ttl = 2; ttl <= MostHops; ttl++)
        {
            Rule(() =>
            {
                Match(b, NftBase.Network, TtlAt, [ttl]);
                b.Write(NftBase.Link, 0, next.ToBytes(), 0);
                Send(b, link, ttl - 1);
            });
        }

        Rule(() =>
        {
            b.Write(NftBase.Link, 0, next.ToBytes(), 0);
            Send(b, link, Math.Min(plan.Hops, MostHops));
        });
        return b;

        void Rule(Action body) => b.AddRule(Family, _table, Forward, body);

        void Accept(Action match) => Rule(() =>
        {
            match();
            b.End(NftBatch.Verdict.Accept);
        });
    }

    /// <summary>Removes tables, whether they are there or not.</summary>
    public static NftBatch Lift(uint sequence, IEnumerable<string> tables)
    {
        var b = new NftBatch(sequence);
        foreach (string table in tables)
        {
            b.AddTable(Family, table);
            b.DeleteTable(Family, table);
        }

        return b;
    }

    /// <summary>
    /// Where the floating IP is the interface's only address, health checks come from it, and from any port. Some
    /// kernels miss the transport header at this hook, so all offsets count from the IP header.
    /// </summary>
    private void LearnOwnSyns(NftBatch b)
    {
        const string chain = "connect";
        uint tcp = IsV4 ? 20u : 40u;
        b.AddEgressChain(_table, chain, entrances);
        b.AddRule(Family, _table, chain, () =>
        {
            Ip(b, isOurs: true);
            Match(b, NftBase.Network, IsV4 ? 12u : 8u, _address);
            Match(b, NftBase.Network, IsV4 ? 9u : 6u, [Tcp]);
            b.Load(NftBase.Network, tcp + FlagsAt, 1, 0);
            b.Mask(0, [Syn | Ack]);
            b.Compare(0, [Syn]);
            b.Load(NftBase.Network, IsV4 ? 16u : 24u, (uint)_address.Length, 0);
            b.Load(NftBase.Network, tcp + 2, 2, Ports);
            b.Load(NftBase.Network, tcp, 2, Ports + 1);
            b.Update(Here, 0, OpenMs);
        });
    }

    /// <summary>What a node without the lease sends itself goes straight to the active node.</summary>
    private void AcceptLocal(NftBatch b, Action<Action> accept)
    {
        if (entrances.Contains(LocalRules.Loopback))
        {
            accept(() => Match(b, NftBase.Network, IsV4 ? 12u : 8u, _address));
            accept(() => b.Match(NftMatch.Priority(LocalRules.Silent)));
            accept(() => b.Match(NftMatch.Priority(LocalRules.Foreign)));
            accept(() =>
            {
                b.Match(NftMatch.Priority(LocalRules.Draining));
                Transport(b, Tcp);
                LoadKey(b);
                b.Lookup(Here, 0);
                b.SetPriority(0);
            });
            accept(() => b.Match(NftMatch.Priority(LocalRules.Draining)));
        }
    }

    private void ReturnProbes(NftBatch b, Action<Action> rule, LinkInfo link)
    {
        if (NextHops is null)
        {
            rule(() =>
            {
                IsProbe(b, isBack: false);
                b.Load(NftBase.Link, LinkAddress.Bytes, LinkAddress.Bytes, 0);
                b.Store(NftBase.Link, 0, LinkAddress.Bytes, 0);
                Send(b, link, 1);
            });
            return;
        }

        foreach (var (node, hop) in NextHops)
        {
            rule(() =>
            {
                IsProbe(b, isBack: false);
                Match(b, NftBase.Link, LinkAddress.Bytes, node.ToBytes());
                b.Forward(Exit, hop.GetAddressBytes(), 0);
            });
        }
    }

    /// <summary>
    /// Where the TTL cannot be set, a packet that no node knows ends at the active node. In a pair it has seen both
    /// nodes when it comes from the other one. With more nodes it circles until its TTL is nearly used up, but still
    /// above those that other nodes may set.
    /// </summary>
    private void EndCircle(NftBatch b, Action<Action> accept, ForwardPlan plan, IEnumerable<LinkAddress> nodes)
    {
        foreach (var node in plan.IsActive ? nodes : [])
        {
            accept(() =>
            {
                Match(b, NftBase.Link, LinkAddress.Bytes, node.ToBytes());
                if (plan.Hops > 2 || node != plan.Next)
                {
                    b.Load(NftBase.Network, TtlAt, 1, 0);
                    b.CompareRange(0, [MostHops + 1], [(byte)(MostHops + plan.Hops)]);
                }
            });
        }
    }

    /// <summary>A SYN, an error about a connection of this node, and what belongs to no connection.</summary>
    private void AcceptOwn(NftBatch b, Action<Action> accept)
    {
        // "Destination unreachable" has "fragmentation needed"; IPv6 has "packet too big".
        var (icmp, error) = IsV4 ? ((byte)1, (byte)3) : ((byte)58, (byte)2);
        uint inner = IcmpBytes + (IsV4 ? 20u : 40u);
        accept(() =>
        {
            Transport(b, Tcp);
            IsHandshake(b, Syn);
        });
        accept(() =>
        {
            Transport(b, Tcp, equal: false);
            Transport(b, icmp, equal: false);
            b.Exclude(NftMatch.Priority(QuicRules.Foreign));
        });
        accept(() =>
        {
            Transport(b, icmp);
            Match(b, NftBase.Transport, 0, [error], equal: false);
        });
        accept(() =>
        {
            Transport(b, icmp);
            Match(b, NftBase.Transport, IcmpBytes + (IsV4 ? 9u : 6u), [Tcp], equal: false);
        });
        accept(() =>
        {
            Transport(b, icmp);
            b.Load(NftBase.Transport, IcmpBytes + (IsV4 ? 16u : 24u), (uint)_address.Length, 0);
            b.Load(NftBase.Transport, inner + 2, 2, Ports);
            b.Load(NftBase.Transport, inner, 2, Ports + 1);
            b.Lookup(Here, 0);
        });
    }

    /// <summary>
    /// Later fragments have no ports, so every node in the circle gets a copy. Only the one that gets the first
    /// fragment can put the packet together.
    /// </summary>
    private void AcceptLaterFragments(NftBatch b, Action<Action> accept, LinkInfo link, LinkAddress? next, int hops)
    {
        for (byte ttl = 1; next is not null && ttl <= MostHops; ttl++)
        {
            accept(() =>
            {
                IsLaterFragment();
                Match(b, NftBase.Network, TtlAt, [ttl]);

                // With 2 it has reached the last node.
                Copy(ttl > 2 ? next : null, ttl - 1);
            });
        }

        accept(() =>
        {
            IsLaterFragment();
            Copy(next, Math.Min(hops, MostHops));
        });

        void IsLaterFragment()
        {
            b.Load(NftBase.Network, 6, 2, 0);
            b.Mask(0, [0x1F, 0xFF]);
            b.Compare(0, [0, 0], equal: false);
        }

        // The kernel has decided already that the frame is for this host, so its header may change.
        void Copy(LinkAddress? to, int ttl)
        {
            if (to is { } mac)
            {
                b.Write(NftBase.Link, 0, mac.ToBytes(), 0);
                Stamp(b, link, ttl);
                b.Duplicate(Exit, 0);
            }
        }
    }

    private void IsProbe(NftBatch b, bool isBack)
    {
        Transport(b, Tcp);
        Match(b, NftBase.Transport, 4, ProbeNumbers);
        Match(b, NftBase.Network, TtlAt, [1], equal: isBack);
    }

    private void Ip(NftBatch b, bool isOurs)
    {
        b.LoadMeta(MetaProtocol, 0);
        b.Compare(0, IsV4 ? [0x08, 0x00] : [0x86, 0xDD], isOurs);
    }

    private void Destination(NftBatch b, bool isOurs) => Match(b, NftBase.Network, IsV4 ? 16u : 24u, _address, isOurs);

    private static void Transport(NftBatch b, byte protocol, bool equal = true)
    {
        b.LoadMeta(MetaTransport, 0);
        b.Compare(0, [protocol], equal);
    }

    private static void Match(NftBatch b, NftBase from, uint at, byte[] value, bool equal = true)
    {
        b.Load(from, at, (uint)value.Length, 0);
        b.Compare(0, value, equal);
    }

    private static void AnyFlag(NftBatch b, byte flags)
    {
        b.Load(NftBase.Transport, FlagsAt, 1, 0);
        b.Mask(0, [flags]);
        b.Compare(0, [0], equal: false);
    }

    private static void IsHandshake(NftBatch b, byte flags)
    {
        b.Load(NftBase.Transport, FlagsAt, 1, 0);
        b.Mask(0, [Syn | Ack]);
        b.Compare(0, [flags]);
    }

    private void LoadKey(NftBatch b)
    {
        b.Load(NftBase.Network, IsV4 ? 12u : 8u, (uint)_address.Length, 0);
        b.Load(NftBase.Transport, 0, 2, Ports);
        b.Load(NftBase.Transport, 2, 2, Ports + 1);
    }

    private void Send(NftBatch b, LinkInfo link, int ttl)
    {
        Stamp(b, link, ttl);
        b.Forward(Exit, 0);
    }

    private void Stamp(NftBatch b, LinkInfo link, int ttl)
    {
        b.Write(NftBase.Network, TtlAt, [(byte)ttl], 0, checksumAt: IsV4 ? 10u : null);
        b.Write(NftBase.Link, LinkAddress.Bytes, link.Mac, 0);
    }
}
