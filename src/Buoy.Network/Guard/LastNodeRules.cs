using System.Net;

namespace Buoy.Network.Guard;

/// <summary>
/// A second, long lease for a node without others, so that a stalled daemon does not stop a balancer that works. The
/// kernel ends it at the first probe or announcement of another host, so it delays no takeover. Pure.
/// <code>
/// before the <see cref="LeaseRules"/>:   a probe or an announcement: delete from @alone      in @alone: accept
/// </code>
/// </summary>
internal sealed class LastNodeRules(string resource, IPAddress address)
{
    public const string Set = "alone";
    private const int LeaseMs = 60_000;
    private const byte IcmpV6 = 58, Solicitation = 135, Advertisement = 136;
    private readonly string _table = LeaseRules.Prefix + resource;
    private readonly byte[] _key = address.GetAddressBytes();

    private byte[] Families => _key.Length == 4 ? [NftBatch.FamilyArp, NftBatch.FamilyIPv4] : [NftBatch.FamilyIPv6];

    public static void AddSet(NftBatch b, byte family, string table, bool v4) =>
        b.AddChangingSet(family, table, Set, v4 ? 4u : 16u, 16, LeaseMs, v4 ? 7u : 8u);

    /// <summary>Needs Linux 5.4. Each rule goes before those that were added earlier.</summary>
    public NftBatch Lay(uint sequence)
    {
        var b = new NftBatch(sequence);
        bool v4 = _key.Length == 4;
        Array.ForEach(Families, f => AddSet(b, f, _table, v4));
        if (v4)
        {
            NftMatch sender = Own(14), target = Own(24), isReply = new(NftBase.Network, 6, [0, 2]);
            Rule(NftBatch.FamilyIPv4, LeaseRules.In, Accept, Own(16));
            Rule(NftBatch.FamilyArp, LeaseRules.Out, Accept, isReply, sender);
            Rule(NftBatch.FamilyArp, LeaseRules.In, Accept, target);
            Rule(NftBatch.FamilyArp, LeaseRules.In, End, sender with { Value = new byte[4] }, target);
            Rule(NftBatch.FamilyArp, LeaseRules.In, End, sender);
            return b;
        }

        NftMatch icmp = NftMatch.Protocol(IcmpV6), about = new(NftBase.Transport, 8, _key);
        NftMatch asks = new(NftBase.Transport, 0, [Solicitation]), tells = asks with { Value = [Advertisement] };
        Rule(NftBatch.FamilyIPv6, LeaseRules.Out, Accept, icmp, Own(8));
        Rule(NftBatch.FamilyIPv6, LeaseRules.Out, Accept, icmp, tells, about);
        Rule(NftBatch.FamilyIPv6, LeaseRules.In, Accept, Own(24));
        Rule(NftBatch.FamilyIPv6, LeaseRules.In, Accept, icmp, asks, about);
        Rule(NftBatch.FamilyIPv6, LeaseRules.In, End, icmp, asks, Own(8) with { Value = new byte[16] }, about);
        Rule(NftBatch.FamilyIPv6, LeaseRules.In, End, icmp, tells, about);
        return b;

        NftMatch Own(uint offset) => new(NftBase.Network, offset, _key);

        void Rule(byte family, string chain, Action action, params NftMatch[] matches) =>
            b.AddRule(family, _table, chain, () =>
            {
                Array.ForEach(matches, b.Match);
                action();
            }, isFirst: true);

        void End() => b.Delete(Set, 0);

        void Accept()
        {
            b.Lookup(Set, 0);
            b.End(NftBatch.Verdict.Accept);
        }
    }

    /// <summary>Renews or ends it. Fails (ENOENT) before <see cref="Lay"/>.</summary>
    public NftBatch Change(uint sequence, bool isOn)
    {
        var b = new NftBatch(sequence);
        foreach (byte family in Families)
        {
            b.Flush(family, _table, Set);
            b.AddElements(family, _table, Set, isOn ? [_key] : [], 0);
        }

        return b;
    }
}
