using System.Net;
using Buoy.Network.Local;
using Buoy.Network.Nft;

namespace Buoy.Network.Rules;

/// <summary>
/// The values of one floating IP that go into the nf_tables tables named "buoy". They are the same in each role, so a
/// takeover needs no transaction. Floating IPs with equal values share their rules.
/// </summary>
/// <param name="Node">This node's id, which is part of its QUIC connection IDs.</param>
internal sealed record AddressRules(IPAddress Address, uint Node = 0)
{
    /// <summary>No table hooks an interface but lo, or names one by its index: a saved ruleset must load.</summary>
    public static readonly TableName[] Names = [.. ((NftFamily[])[NftFamily.IPv4, NftFamily.Arp, NftFamily.IPv6,
        NftFamily.Netdev, NftFamily.Inet]).Select(static family => new TableName(family, "buoy"))];

    public bool IsV4 { get; } = Address.GetAddressBytes().Length == 4;

    /// <summary>The node's own address on the interface.</summary>
    public IPAddress? Own { get; init; }

    /// <summary>
    /// Whether the own address is outside the floating IP's subnet, so that neighbours there may ignore ARP requests
    /// from it.
    /// </summary>
    public bool IsInOtherSubnet { get; init; }

    /// <summary>The address may get a lifetime, so that it does not outlast a container.</summary>
    public bool CanExpire { get; init; }

    public LocalRules? Local { get; init; }

    public TunnelRules? Tunnel { get; init; }

    public IReadOnlyList<PortMap> PortMaps { get; init; } = [];

    /// <summary>The tables that have a family's lease. The one that lets packets in is the first.</summary>
    public static TableName[] LeaseTables(bool v4) => v4 ? Names[..2] : Names[2..3];

    /// <summary>Builds one table for each of <see cref="Names"/>. Tables without rules are not needed.</summary>
    public static NftTable[] Tables(AddressRules[] all, RuleFeatures features)
    {
        var tables = Array.ConvertAll(Names, static name => new NftTable(name));
        var arp = tables[1];
        var loopback = tables[3];
        LocalRules.HookLoopback(loopback);
        foreach (var family in all.GroupBy(static a => a.IsV4))
        {
            var ip = tables[family.Key ? 0 : 2];
            bool expires = family.Any(static a => a.CanExpire);
            LeaseRules.Begin(ip, family.First().Node, expires);
            LocalRules.Add(ip, loopback, Groups<LocalRules>(family, static a => [a.Local]), features);
            Groups<TunnelRules>(family, static a => [a.Tunnel is { } t ? t with { Senders = null } : null])
                .ForEach(g => g.Key.LimitSegments(ip, g, features));
            Groups(family, static a => a.PortMaps).ForEach(g => g.Key.Add(ip, g, features));
            ip.Rule(LeaseRules.In).Drop();
            if (family.Key)
            {
                LeaseRules.AddArp(
                    arp, Groups<IPAddress>(family, static a => [a.IsInOtherSubnet ? null : a.Own]), features, expires);
            }
        }

        TunnelRules.Add(tables[4], [.. all.SelectMany(static a => a.Tunnel?.Senders ?? [])]);
        return tables;
    }

    private static List<IGrouping<T, IPAddress>> Groups<T>(
        IEnumerable<AddressRules> all, Func<AddressRules, IEnumerable<T?>> keys)
        where T : class => [.. from a in all from key in keys(a).OfType<T>() group a.Address by key];
}

/// <summary>The optional features that the kernel accepts in rules, beyond those that the lease needs.</summary>
[Flags]
internal enum RuleFeatures
{
    None = 0,

    /// <summary>Rules that change a packet. Recent kernels refuse them in a user namespace.</summary>
    Rewrites = 1,
    Nat = 2,
    Tproxy = 4,
    Owner = 8,
    Egress = 16,
    FrameCopies = 32,
    PacketCopies = 64,
    Mss = 128,
}
