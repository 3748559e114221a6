using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.Local;

/// <summary>
/// Linux delivers a node's own packets for a floating IP through lo whenever the address is local, with or without the
/// lease. These rules send them to the node that has the lease. They extend the <see cref="LeaseRules"/>. Pure.
/// <code>
/// chain local  { hook output; no lease: mark as Silent; draining: mark as Draining; SYNs get the link's MSS }
/// chain late   { hook input, after NAT; a masqueraded container's packet: through lo, like the node's own }
/// table netdev { hook ingress at lo; still marked: out through the interface }
/// </code>
/// The mark is the packet's priority, because network plugins use all bits of the firewall mark.
/// </summary>
/// <param name="Own">The node's own address on the interface.</param>
internal sealed record LocalRules(string Resource, IPAddress Address, IPAddress Own, int Link, int Mtu)
{
    /// <summary>
    /// The forwarding rule clears Draining for this node's own connections. splice.bpf.c turns it into Foreign for
    /// protected ones, which that rule may still know.
    /// </summary>
    public const uint Silent = 0x62750001, Draining = 0x62750002, Foreign = 0x62750003;

    /// <summary>The copy of another host's SYN, which this node has accepted.</summary>
    public const uint Stays = 0x62750004;

    public const string Loopback = "lo";
    public const int LoopbackIndex = 1;

    private const string Local = "local", Late = "late", Drains = "drains";
    private const uint Input = 1, Output = 3, MetaProtocol = 1, MetaIn = 4, MetaOut = 5, MetaPacketType = 19;
    private const int AfterNat = 200, AfterForwarding = 1;
    private const byte Tcp = 6, Syn = 2, Rst = 4, Ack = 16;

    /// <summary>The next hop to the active node. Null: the floating IP is a neighbour.</summary>
    public IPAddress? Router { get; init; }

    /// <summary>The same while the address is on the interface: IPv6 then ignores its owner's advertisements.</summary>
    public IPAddress? SilentRouter { get; init; }

    /// <summary>Buoy has set accept_local, so these rules must drop what the kernel no longer does.</summary>
    public bool DropsSpoofed { get; init; }

    private string Table => LeaseRules.Prefix + Resource;

    private byte[] Key => Address.GetAddressBytes();

    private bool IsV4 => Key.Length == 4;

    private byte Family => IsV4 ? NftBatch.FamilyIPv4 : NftBatch.FamilyIPv6;

    private NftMatch ToAddress => new(NftBase.Network, IsV4 ? 16u : 24u, Key);

    /// <summary>Whether a netdev table is one of these.</summary>
    public static bool IsTable(string name) => name.StartsWith(LeaseRules.Prefix, StringComparison.Ordinal)
        && !name.Contains('/') && !name.Contains(ForwardRules.Mark, StringComparison.Ordinal);

    /// <param name="isFirst">The lease's tables are new. Otherwise the rules replace those of an earlier call.</param>
    public NftBatch Lay(uint sequence, uint flags, bool rewrites, bool isFirst)
    {
        var b = new NftBatch(sequence);
        if (isFirst)
        {
            ExtendLease(b);
            b.AddTable(NftBatch.FamilyNetdev, Table);
            b.DeleteTable(NftBatch.FamilyNetdev, Table);
            b.AddTable(NftBatch.FamilyNetdev, Table, flags);
            b.AddIngressChain(Table, Local, [Loopback], AfterForwarding);
        }

        b.FlushChain(Family, Table, Local);
        b.FlushChain(Family, Table, Late);
        b.FlushChain(NftBatch.FamilyNetdev, Table, Local);
        MarkOwnPackets(b, rewrites);
        TakeContainerPackets(b);
        SendOut(b, Silent, SilentRouter);
        SendOut(b, Draining, Router);
        SendOut(b, Foreign, Router);
        return b;
    }

    /// <summary>
    /// After <see cref="Lay"/>. A pod's new connection is masqueraded, as its network plugin would do if the address
    /// were not local, and so reaches the active node. This turns connection tracking on.
    /// </summary>
    public NftBatch Masquerade(uint sequence)
    {
        const string chain = "pods";
        const int sourceNat = 100;
        var b = new NftBatch(sequence);
        b.AddChain(Family, Table, chain, Input, sourceNat, "nat");
        b.FlushChain(Family, Table, chain);
        foreach (string kind in (string[])["veth", "bridge"])
        {
            foreach (var lacksLease in (Action<NftBatch>[])[IsSilent, IsDraining])
            {
                b.AddRule(Family, Table, chain, () =>
                {
                    FromOtherInterface(b);
                    IsSyn(b);
                    b.Match(NftMatch.InterfaceKind(kind));
                    lacksLease(b);
                    b.TranslateSource(Family, Own.GetAddressBytes());
                });
            }
        }

        b.AddRule(Family, Table, Late, () =>
        {
            IsSyn(b);
            CopyMasqueraded(b);
            DiscardSyn(b);
        }, isFirst: true);
        return b;
    }

    /// <param name="ms">0: the node does not drain.</param>
    public NftBatch Drain(uint sequence, long ms)
    {
        var b = new NftBatch(sequence);
        b.Flush(Family, Table, Drains);
        b.AddElements(Family, Table, Drains, ms > 0 ? [Key] : [], ms);
        return b;
    }

    public static void IsSyn(NftBatch b) => HasFlags(b, Syn | Ack, Syn);

    /// <summary>Conntrack forgets a connection whose SYN is dropped. As a RST it passes, and TCP ignores it.</summary>
    public static void DiscardSyn(NftBatch b)
    {
        b.Write(NftBase.Transport, 13, [Rst], 0);
        b.End(NftBatch.Verdict.Accept);
    }

    private static NftMatch Meta(uint key, int value) => new(null, key, BitConverter.GetBytes(value));

    private static void HasFlags(NftBatch b, byte mask, byte flags)
    {
        b.Match(NftMatch.Protocol(Tcp));
        b.Load(NftBase.Transport, 13, 1, 0);
        b.Mask(0, [mask]);
        b.Compare(0, [flags]);
    }

    private NftMatch From(IPAddress source) => new(NftBase.Network, IsV4 ? 12u : 8u, source.GetAddressBytes());

    private void ExtendLease(NftBatch b)
    {
        LastNodeRules.AddSet(b, Family, Table, IsV4);
        b.AddTimeoutSet(Family, Table, Drains, IsV4 ? 7u : 8u, (uint)Key.Length);
        b.AddChain(Family, Table, Local, Output, AfterNat);
        b.AddChain(Family, Table, Late, Input, AfterNat);
        First(Family, LeaseRules.In, NftBatch.Verdict.Accept, () => FromOtherInterface(b));
        if (IsV4)
        {
            // The kernel must learn the active node's MAC address from its announcement, and must not reply to that.
            NftMatch sender = new(NftBase.Network, 14, Key), target = sender with { Offset = 24 };
            First(NftBatch.FamilyArp, LeaseRules.In, NftBatch.Verdict.Accept, () => b.Match(sender));
            First(NftBatch.FamilyArp, LeaseRules.Out, NftBatch.Verdict.Drop,
                () => Array.ForEach([new(NftBase.Network, 6, [0, 2]), sender, target], b.Match));
        }

        void First(byte family, string chain, NftBatch.Verdict verdict, Action match) =>
            b.AddRule(family, Table, chain, () =>
            {
                match();
                b.End(verdict);
            }, isFirst: true);
    }

    private void MarkOwnPackets(NftBatch b, bool rewrites)
    {
        End(b, Local, NftBatch.Verdict.Accept, () => b.Exclude(Meta(MetaOut, LoopbackIndex)));
        End(b, Local, NftBatch.Verdict.Accept, () => b.Match(NftMatch.Priority(Stays)));

        // The connection may go on through another node, and lo's segments do not fit on the wire.
        foreach (var end in rewrites ? [ToAddress, From(Address)] : (NftMatch[])[])
        {
            b.AddRule(Family, Table, Local, () =>
            {
                b.Match(end);
                HasFlags(b, Syn, Syn);
                b.LowerMss(Math.Min(Mtu, ushort.MaxValue) - (IsV4 ? 40 : 60), 0);
            });
        }

        // No response to such a packet would find its way back from another node.
        End(b, Local, NftBatch.Verdict.Accept, () => b.Match(From(Address)));
        b.AddRule(Family, Table, Local, () =>
        {
            IsDraining(b);
            b.SetPriority(Draining);
        });
        b.AddRule(Family, Table, Local, () =>
        {
            IsSilent(b);
            b.SetPriority(Silent);
        });
    }

    private void TakeContainerPackets(NftBatch b)
    {
        End(b, Late, NftBatch.Verdict.Drop, () => CopyMasqueraded(b));
        End(b, Late, NftBatch.Verdict.Drop, () =>
        {
            FromOtherInterface(b);
            IsSilent(b);
        });
        if (DropsSpoofed)
        {
            // Other TCP segments may be this node's own, back from a draining node that does not know them.
            DropSpoofed(() => b.Exclude(NftMatch.Protocol(Tcp)));
            DropSpoofed(() => IsSyn(b));
        }

        void DropSpoofed(Action match) => End(b, Late, NftBatch.Verdict.Drop, () =>
        {
            Array.ForEach([From(Own), Meta(MetaIn, Link), new(null, MetaPacketType, [0])], b.Match);
            match();
        });
    }

    private void SendOut(NftBatch b, uint mark, IPAddress? router) =>
        b.AddRule(NftBatch.FamilyNetdev, Table, Local, () =>
        {
            b.Match(NftMatch.Priority(mark));
            b.Match(new(null, MetaProtocol, IsV4 ? [0x08, 0x00] : [0x86, 0xDD]));
            b.Match(ToAddress);
            b.SetPriority(0);
            b.Forward(Link, router?.GetAddressBytes() ?? Key, 0);
        });

    private void FromOtherInterface(NftBatch b)
    {
        b.Exclude(Meta(MetaIn, Link));
        b.Exclude(Meta(MetaIn, LoopbackIndex));
        b.Match(ToAddress);
        b.Match(NftMatch.Protocol(Tcp));
    }

    private void CopyMasqueraded(NftBatch b)
    {
        b.Match(From(Own));
        FromOtherInterface(b);
        b.Duplicate(Key);
    }

    private void IsDraining(NftBatch b)
    {
        b.Match(ToAddress);
        b.Lookup(Drains, 0);
    }

    private void IsSilent(NftBatch b)
    {
        b.Match(ToAddress);
        b.Lookup(LeaseRules.Open, 0, inside: false);
        b.Lookup(LastNodeRules.Set, 0, inside: false);
    }

    private void End(NftBatch b, string chain, NftBatch.Verdict verdict, Action match) =>
        b.AddRule(Family, Table, chain, () =>
        {
            match();
            b.End(verdict);
        });
}
