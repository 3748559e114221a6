using System.Net;
using System.Text;
using Buoy.Linux.Sockets;
using Buoy.Network.Guard;
using Buoy.Network.Nft;
using static Buoy.Network.Nft.NftField;

namespace Buoy.Network.Rules;

/// <summary>
/// The values of one floating IP that go into the table of all drains. Each node fills its own set of connections, so
/// no list of them is sent to other nodes.
/// <code>
/// chain in-N    { hook ingress at interface N; to @floating4 or @floating6: goto learn }
/// chain learn   { a SYN, or a SYN-ACK to a source port of this node: add it to @here; then the ForwardRules }
/// chain out-N   { hook egress; in place of those SYN-ACKs: a SYN from the floating IP }
/// </code>
/// </summary>
/// <param name="Entrances">The interfaces at which packets for the address come in.</param>
/// <param name="OwnPorts">
/// SYN-ACKs to these ports belong to this node's own connections. Null if it connects from any port.
/// </param>
/// <param name="Sets">The sets that learn its connections. A new one is filled beside the one in use.</param>
/// <param name="Nodes">All nodes that may send a probe.</param>
internal sealed record DrainRules(IPAddress Address, int[] Entrances, (int First, int Last)? OwnPorts, string[] Sets,
    MacAddress[] Nodes, ForwardRules Forward)
{
    public const string Prefix = "buoy/drain-";

    private const string Learn = "learn", Connect = "connect";
    private const long OpenMs = 25 * 3_600_000L;

    /// <summary>
    /// Whether this node's own SYNs leave through one of the <see cref="Entrances"/>. Learning them there is better
    /// than relying on <see cref="OwnPorts"/>, which NAT ignores.
    /// </summary>
    public bool SeesOwnSyns { get; init; }

    /// <summary>
    /// Returns the name of the set of addresses that the table handles. A successor process ends the drain of an
    /// address by taking it out of this set.
    /// </summary>
    public static string Gate(bool v4) => v4 ? "floating4" : "floating6";

    /// <summary>
    /// Returns the name of a drain table, which ends in a space, because nft refuses a saved ruleset that names a table
    /// with an owner. nft reads the name back without the space, and so makes another table, which the daemon removes.
    /// </summary>
    public static TableName NameOf(int number) => new(NftFamily.Netdev, $"{Prefix}{number} ");

    public static NftField[] Key(bool v4) => [Destination(v4), Source(v4), FromPort, ToPort];

    public static byte[] Key(byte[] address, FlowKey flow)
    {
        byte[] k = flow.ToBytes(address.Length == 4);
        return [.. address, .. k[..^2], 0, 0, .. k[^2..], 0, 0];
    }

    public static NftTable Table(TableName name, DrainRules[] all, List<LinkInfo> links, RuleFeatures features)
    {
        var t = new NftTable(name) { IsOwned = features.HasFlag(RuleFeatures.Owner) };
        bool hasEgress = all.Any(LearnsAtEgress);
        bool mutes = features.HasFlag(RuleFeatures.Owner | RuleFeatures.Egress)
            && all.Any(static d => d.Forward is { IsV4: true, Plan.IsShared: false });
        foreach (var link in links)
        {
            t.Hook(In(link), NftTable.Ingress, 0, link.Name);
            t.Hook(Out(link), NftTable.Egress, 0, link.Name);
            if (mutes)
            {
                Mute(t, link);
            }

            if (hasEgress)
            {
                t.Rule(Out(link)).Goto(Connect);
            }
        }

        foreach (var family in all.GroupBy(static d => d.Forward.IsV4, static d => d.Address))
        {
            // Match only frames for this host, because an Ethernet switch that floods delivers other nodes' frames too.
            string gate = t.SetOf(family, Gate(family.Key));
            links.ForEach(l => t.Rule(In(l)).IsIp(family.Key).In(gate, Destination(family.Key))
                .Is(PacketType, 0).Goto(Learn));
        }

        foreach (var g in from d in all
                          from set in d.Sets
                          group d.Address by (set, d.Forward.IsV4, d.OwnPorts, AtEgress: LearnsAtEgress(d)))
        {
            AddLearning(t, g.Key.set, g.Key.IsV4, t.SetOf(g), g.Key.OwnPorts, g.Key.AtEgress);
        }

        MacAddress[] nodes = [.. all.SelectMany(static d => d.Nodes).Distinct().Order()];
        foreach (var (i, g) in all.GroupBy(static d => d.Forward, static d => d.Address).Index())
        {
            t.Rule(Learn).IsIp(g.Key.IsV4).In(t.SetOf(g), Destination(g.Key.IsV4)).Goto($"circle-{i}");
            g.Key.Add(t, $"circle-{i}", nodes, features);
        }

        return t;

        bool LearnsAtEgress(DrainRules d) =>
            features.HasFlag(RuleFeatures.Egress) && (d.SeesOwnSyns || d.OwnPorts is null);
    }

    private static string In(LinkInfo link) => "in-" + Suffix(link);

    private static string Out(LinkInfo link) => "out-" + Suffix(link);

    /// <summary>From Linux 6.16 on a hook belongs to a name, so a renamed interface needs a new chain.</summary>
    private static string Suffix(LinkInfo link) =>
        $"{link.Index}-{Convert.ToHexStringLower(Encoding.UTF8.GetBytes(link.Name))}";

    /// <summary>
    /// Adds rules that drop a draining address's ARP packets, and that follow the lease's command packets. This table
    /// stays when a firewall removes the lease's tables, after which a draining node would otherwise answer ARP.
    /// </summary>
    private static void Mute(NftTable t, LinkInfo link)
    {
        const uint command = LeaseRules.CommandMark | (uint)LeaseCommand.SetState, drains = (uint)LeaseState.Draining;
        t.DynamicSet(LeaseRules.Draining, 0, NftTable.AddressKey(v4: true));
        if (link.Index != LocalRules.LoopbackIndex)
        {
            Arp(Out(link)).In(LeaseRules.Draining, Ip(14, 4)).In(Gate(v4: true), Ip(14, 4)).Drop();
            return;
        }

        Arp(In(link)).Bits(Mark, 0xFFFFFF00 | drains, command | drains).Update(LeaseRules.Draining, 0, Ip(24, 4));
        Arp(In(link)).Bits(Mark, 0xFFFFFF00 | drains, command).Delete(LeaseRules.Draining, Ip(24, 4));

        NftRule Arp(string chain) => t.Rule(chain).Is(EtherType, PacketSocket.ProtocolArp);
    }

    private static void AddLearning(
        NftTable t, string here, bool v4, string group, (int First, int Last)? ownPorts, bool atEgress)
    {
        var address = NftTable.AddressKey(v4);
        t.DynamicSet(here, OpenMs, address, address, NftTable.PortKey, NftTable.PortKey);
        Enter(t.Rule(Learn).IsIp(v4).IsSyn());
        if (!atEgress)
        {
            // If the port does not show which node a SYN-ACK is for, the active node keeps all, because it has the new
            // clients.
            Enter(SynAcks(ownPorts ?? (0, ushort.MaxValue)));
            return;
        }

        if (ownPorts is { } own)
        {
            // A SYN that NAT leads into a container passes no egress hook of ours. Its response comes through lo.
            Enter(SynAcks(own).Is(InLink, LocalRules.LoopbackIndex));
        }

        // Older kernels miss the transport header at this hook.
        bool isOld = Environment.OSVersion.Version < new Version(6, 11);
        int protocolOffset = v4 ? 9 : 6;
        t.Rule(Connect).IsIp(v4).In(group, Source(v4)).Is(isOld ? Ip(protocolOffset, 1) : Protocol, Tcp)
            .Bits(At(TcpFlags), Syn | Ack, Syn)
            .Update(here, OpenMs, Source(v4), Destination(v4), At(ToPort), At(FromPort));

        NftRule SynAcks((int First, int Last) to) =>
            t.Rule(Learn).IsIp(v4).Flags(Syn | Ack, Syn | Ack).IsWithin(ToPort, to.First, to.Last);

        NftField At(NftField f)
        {
            if (isOld)
            {
                return Ip((v4 ? 20 : 40) + f.Offset, f.Length);
            }

            return f;
        }

        void Enter(NftRule rule) => rule.In(group, Destination(v4)).IsNot(Priority, LocalRules.Muted)
            .IsNot(Priority, LocalRules.Draining).Update(here, OpenMs, Key(v4));
    }
}
