using System.Net;
using System.Security.Cryptography;
using Buoy.Linux.Netlink;

namespace Buoy.Network.Nft;

/// <summary>
/// The desired content of a table. Each rule carries a stamp that nft(8) does not print. So the rules show whether a
/// table is current, was written by a previous daemon, or is a copy from a saved ruleset. The class does no I/O.
/// </summary>
internal sealed class NftTable(TableName name)
{
    public const int Prerouting = 0, Input = 1, Output = 3, Ingress = 0, Egress = 1;

    /// <summary>
    /// An empty set of packet types that pass each hook untouched. nft reads its name back without the space, and the
    /// set of that name has all types. So a copy from a saved ruleset, whose leases nobody renews, does nothing.
    /// </summary>
    public const string Bypass = "saved-copy ";

    /// <summary>Types of keys, with nft's numbers.</summary>
    public static readonly (int Type, int Bytes) MacKey = (9, 8), PortKey = (13, 4), PacketTypeKey = (31, 1);

    /// <summary>The type of the stamp. A release whose sets mean something else must take another.</summary>
    private const byte Format = 0xB1;

    private readonly Dictionary<string, Action<NetlinkWriter>?> _chains = [];
    private readonly Dictionary<string, (Action<NetlinkWriter> Kind, byte[][]? Keys)> _sets = [];
    private readonly List<NftRule> _rules = [];

    public TableName Name => name;

    public bool IsV4 => name.Family != NftFamily.IPv6;

    /// <summary>The addresses of a packet in an arp, ip or ip6 table.</summary>
    public NftField From
    {
        get
        {
            if (name.Family == NftFamily.Arp)
            {
                return NftField.Ip(14, 4);
            }

            return NftField.Source(IsV4);
        }
    }

    /// <inheritdoc cref="From"/>
    public NftField To
    {
        get
        {
            if (name.Family == NftFamily.Arp)
            {
                return NftField.Ip(24, 4);
            }

            return NftField.Destination(IsV4);
        }
    }

    /// <summary>
    /// Whether the table has an owner, so that "nft flush ruleset" skips it while its socket is open. Needs Linux 6.9
    /// or later.
    /// </summary>
    public bool IsOwned { get; init; }

    public bool HasRules => _rules.Count > 0;

    /// <summary>
    /// The stamp of this table's rules: a type and a length, the number of rules, and a hash of the content.
    /// </summary>
    public byte[] Stamp => field ??= [Format, 12, .. BitConverter.GetBytes(_rules.Count),
        .. SHA256.HashData(Write(new(), [], [], []).ToBytes(commits: false))[..8]];

    public static NftFamily FamilyOf(bool v4) => v4 ? NftFamily.IPv4 : NftFamily.IPv6;

    public static (int Type, int Bytes) AddressKey(bool v4) => v4 ? (7, 4) : (8, 16);

    /// <summary>
    /// Returns the stamp that all rules of a table have, or null if another program has changed the rules.
    /// </summary>
    public static byte[]? StampOf(List<byte[]> all)
    {
        if (all is [[Format, ..] and { Length: 14 } first, ..]
            && BitConverter.ToInt32(first, 2) == all.Count && all.TrueForAll(s => s.SequenceEqual(first)))
        {
            return first;
        }

        return null;
    }

    /// <summary>Declares a base chain. It exists once it has a rule.</summary>
    public void Hook(string chain, int hook, int priority, string? device = null, string type = "filter") =>
        _chains[chain] = w => w.U32(5, 1).Text(7, type)
            .Nest(4, _ => (device is null ? w : w.Text(3, device)).U32(1, hook).U32(2, priority));

    public NftRule Rule(string chain)
    {
        if (_chains.ContainsKey(chain) && !_rules.Exists(r => r.Chain == chain))
        {
            _sets[Bypass] = (static w => Key(w, PacketTypeKey), []);
            _sets[Bypass.Trim()] = (static w => Key(w, PacketTypeKey), [[0], [1], [2], [3]]);
            _rules.Add(new(chain));
            _rules[^1].In(Bypass, NftField.PacketType).Accept();
        }

        _rules.Add(new(chain));
        return _rules[^1];
    }

    /// <summary>Declares a set that packets change. Its elements stay when the table is written again.</summary>
    /// <param name="ms">
    /// The time after which elements expire, unless a rule sets another. With 0 they never expire.
    /// </param>
    public void DynamicSet(string set, long ms, params (int Type, int Bytes)[] key)
    {
        // The kernel allocates buckets for the size modulo 65536 at once, and adds more as the set grows.
        const int dynamic = 0x20, expires = 0x10, size = 1 << 22, collectMs = 5000;
        _sets[set] = (w => Key(ms > 0 ? w.U32(3, dynamic | expires).U64(11, ms).U32(12, collectMs)
            : w.U32(3, dynamic), key).Nest(9, _ => w.U32(1, size)), null);
    }

    /// <summary>Declares a constant set of at least one address, and returns its name.</summary>
    public string SetOf(IEnumerable<IPAddress> addresses, string? set = null)
    {
        byte[][] keys = [.. addresses.Distinct().Select(static a => a.GetAddressBytes())];
        _sets[set ??= $"group-{_sets.Count}"] = (w => Key(w, AddressKey(keys[0].Length == 4)), keys);
        return set;
    }

    /// <summary>Adds the commands that turn a table with these chains and sets into this one.</summary>
    /// <param name="chains">
    /// The chains of the existing table. If there are none, any table of that name is replaced.
    /// </param>
    public NftBatch Write(NftBatch b, string[] chains, string[] sets) => Write(b, chains, sets, Stamp);

    private NftBatch Write(NftBatch b, string[] chains, string[] sets, byte[] stamp)
    {
        const int ownerAndPersist = 2 | 4;
        if (chains.Length > 0)
        {
            b.Add(NftMessage.DeleteRule, name);
        }
        else
        {
            b.Remove(name).Add(NftMessage.NewTable, name, w => w.U32(2, IsOwned ? ownerAndPersist : 0));
        }

        string[] used = [.. _rules.Select(static r => r.Chain).Distinct()];
        string[] kept = [.. sets.Where(s => _sets.TryGetValue(s, out var set) && set.Keys is null)];
        Each(NftMessage.DeleteChain, chains.Except(used), static (w, chain) => w.Text(3, chain));
        Each(NftMessage.DeleteSet, sets.Except(kept), static (w, set) => w.Text(2, set));
        Each(NftMessage.NewChain, used.Except(chains), (w, chain) =>
        {
            w.Text(3, chain);
            _chains.GetValueOrDefault(chain)?.Invoke(w);
        });
        foreach (var (id, set) in _sets.Keys.Except(kept).Index())
        {
            b.Add(NftMessage.NewSet, name, w => _sets[set].Kind(w.Text(2, set).U32(10, id + 1)))
                .Elements(NftMessage.NewElement, name, set, _sets[set].Keys ?? []);
        }

        Each(NftMessage.NewRule, _rules,
            (w, rule) => w.Text(2, rule.Chain).Attribute(0x8004, rule.Expressions).Attribute(7, stamp));
        return b;

        void Each<T>(NftMessage type, IEnumerable<T> items, Action<NetlinkWriter, T> write) =>
            items.ToList().ForEach(item => b.Add(type, name, w => write(w, item)));
    }

    private static NetlinkWriter Key(NetlinkWriter w, params (int Type, int Bytes)[] key) =>
        w.U32(4, key.Aggregate(0, static (type, k) => (type << 6) | k.Type)).U32(5, key.Sum(static k => k.Bytes));
}
