using System.Buffers.Binary;
using Buoy.Linux;

namespace Buoy.Network.Guard;

/// <summary>
/// Rules of any expressions. A register is one of the 32-bit ones, from 0 on; what is longer takes several.
/// </summary>
internal sealed partial class NftBatch
{
    /// <summary>NFT_REG32_00 (linux/netfilter/nf_tables.h).</summary>
    private const uint FirstRegister = 8;

    private const uint EvaluatedFlag = 0x20;

    /// <summary>What a rule does at its end.</summary>
    public enum Verdict : uint
    {
        Drop = 0,
        Accept = 1,
    }

    /// <summary>
    /// Adds a set that packets may change themselves, of at most <paramref name="size"/> elements that run out after
    /// <paramref name="ms"/>, unless each says otherwise.
    /// </summary>
    /// <param name="type">Of the key, for nft's output; 4 is an integer.</param>
    public void AddChangingSet(byte family, string table, string set, uint keyBytes, uint size, long ms, uint type = 4)
    {
        int at = Begin(Command(NewSet), Create, family, 0);
        Text(1, table);
        Text(2, set);
        Number(3, TimeoutFlag | EvaluatedFlag);
        Number(4, type);
        Number(5, keyBytes);
        int description = BeginNest(9);
        Number(1, size);
        EndNest(description);
        Number(10, ++_setId);
        Long(11, ms);
        End(at);
    }

    /// <summary>
    /// Adds a base chain on what comes in at some interfaces, before anything else of the kernel sees it.
    /// </summary>
    public void AddIngressChain(string table, string chain, IReadOnlyList<string> links, int priority) =>
        AddNetdevChain(table, chain, links, hook: 0, priority);

    /// <summary>The same on what leaves. Linux 5.16 and later.</summary>
    public void AddEgressChain(string table, string chain, IReadOnlyList<string> links) =>
        AddNetdevChain(table, chain, links, hook: 1, priority: 0);

    private void AddNetdevChain(string table, string chain, IReadOnlyList<string> links, uint hook, int priority)
    {
        int at = Begin(Command(NewChain), Create, FamilyNetdev, 0);
        Text(1, table);
        Text(3, chain);
        int nest = BeginNest(4);
        Number(1, hook);
        Number(2, unchecked((uint)priority));
        if (links is [var link])
        {
            Text(3, link);
        }
        else
        {
            // Linux 5.5 and later.
            int list = BeginNest(4);
            foreach (string name in links)
            {
                Text(1, name);
            }

            EndNest(list);
        }

        EndNest(nest);
        Number(5, 1);
        Text(7, "filter");
        End(at);
    }

    /// <summary>Appends a rule; <paramref name="body"/> adds its expressions in order.</summary>
    public void AddRule(byte family, string table, string chain, Action body, bool isFirst = false)
    {
        int at = Begin(Command(NewRule), isFirst ? Create : (ushort)(Create | Append), family, 0);
        Text(1, table);
        Text(2, chain);
        int list = BeginNest(4);
        body();
        EndNest(list);
        End(at);
    }

    /// <summary>
    /// Adds elements that run out after <paramref name="ms"/> (0: as the set says); those there stay.
    /// </summary>
    public void AddElements(byte family, string table, string set, IEnumerable<byte[]> keys, long ms)
    {
        // A list of elements is an attribute, and so no longer than 64 KB.
        foreach (byte[][] part in keys.Chunk(1000))
        {
            int at = Begin(Command(NewElement), Create, family, 0);
            Text(1, table);
            Text(2, set);
            int list = BeginNest(3);
            foreach (byte[] key in part)
            {
                int element = BeginNest(1);
                Data(1, key);
                if (ms > 0)
                {
                    Long(4, ms);
                }

                EndNest(element);
            }

            EndNest(list);
            End(at);
        }
    }

    /// <summary>Expression: bytes of the packet into registers.</summary>
    public void Load(NftBase from, uint offset, uint length, uint register) => Expression("payload", () =>
    {
        Number(1, FirstRegister + register);
        Number(2, (uint)from);
        Number(3, offset);
        Number(4, length);
    });

    /// <summary>Expression: a key of nft's meta into a register.</summary>
    public void LoadMeta(uint key, uint register) => Expression("meta", () =>
    {
        Number(2, key);
        Number(1, FirstRegister + register);
    });

    /// <summary>Expression: keeps only the bits of <paramref name="mask"/> of a register.</summary>
    public void Mask(uint register, byte[] mask) => Expression("bitwise", () =>
    {
        Number(1, FirstRegister + register);
        Number(2, FirstRegister + register);
        Number(3, (uint)mask.Length);
        Data(4, mask);
        Data(5, new byte[mask.Length]);
    });

    /// <summary>Expression: the rule goes on only where the registers hold the value, or, where not
    /// <paramref name="equal"/>, another one.</summary>
    public void Compare(uint register, byte[] value, bool equal = true) => Compare(register, equal ? 0u : 1u, value);

    /// <summary>Expressions: the rule goes on only where a register has a port of this range.</summary>
    public void ComparePort(uint register, int first, int last) =>
        CompareRange(register, [(byte)(first >> 8), (byte)first], [(byte)(last >> 8), (byte)last]);

    /// <summary>The same for any big-endian number.</summary>
    public void CompareRange(uint register, byte[] first, byte[] last)
    {
        const uint atMost = 3, atLeast = 5;
        Compare(register, atLeast, first);
        Compare(register, atMost, last);
    }

    private void Compare(uint register, uint operation, byte[] value) => Expression("cmp", () =>
    {
        Number(1, FirstRegister + register);
        Number(2, operation);
        Data(3, value);
    });

    /// <summary>Expression: the rule goes on only where the key is in the set, or, where not <paramref name="inside"/>,
    /// is not.</summary>
    public void Lookup(string set, uint register, bool inside = true) => Expression("lookup", () =>
    {
        Text(1, set);
        Number(2, FirstRegister + register);
        Number(5, inside ? 0u : 1u);
    });

    /// <summary>Expression: adds the key to the set, or makes it last anew, for <paramref name="ms"/>.</summary>
    public void Update(string set, uint register, long ms) => Expression("dynset", () =>
    {
        const uint update = 1;
        Text(1, set);
        Number(3, update);
        Number(4, FirstRegister + register);
        Long(6, ms);
    });

    /// <summary>Expression: removes the key from the set.</summary>
    public void Delete(string set, uint register) => Expression("dynset", () =>
    {
        const uint delete = 2;
        Text(1, set);
        Number(3, delete);
        Number(4, FirstRegister + register);
    });

    /// <summary>Expression: the rule goes on for so many packets a second, and as many in a burst.</summary>
    public void Limit(uint packets) => Expression("limit", () =>
    {
        Long(1, packets);
        Long(2, 1);
        Number(3, packets);
    });

    /// <summary>Expressions: the rule goes on only where the packet has these bytes. They stay in register 0.</summary>
    public void Match(NftMatch match) => Match(match, equal: true);

    /// <summary>Expressions: the rule goes on only where the packet has other bytes.</summary>
    public void Exclude(NftMatch match) => Match(match, equal: false);

    /// <summary>Expressions: sets the packet's priority.</summary>
    public void SetPriority(uint value)
    {
        var priority = NftMatch.Priority(value);
        Put(0, priority.Value);
        Expression("meta", () =>
        {
            Number(2, priority.Offset);
            Number(3, FirstRegister);
        });
    }

    /// <summary>Expressions: a copy of the packet is routed to an address, as if this node had sent it.</summary>
    public void Duplicate(byte[] address)
    {
        Put(0, address);
        Expression("dup", () => Number(1, FirstRegister));
    }

    /// <summary>Expressions: the connection gets another source address (SNAT).</summary>
    public void TranslateSource(byte family, byte[] address)
    {
        Put(0, address);
        Expression("nat", () =>
        {
            Number(1, 0);
            Number(2, family);
            Number(3, FirstRegister);
        });
    }

    /// <summary>Expressions: a transparent socket gets the packet as it is (TPROXY).</summary>
    public void GiveToListener(byte family, byte[] address, ushort port)
    {
        Put(0, [(byte)(port >> 8), (byte)port]);
        Put(1, address);
        Expression("tproxy", () =>
        {
            Number(1, family);
            Number(2, FirstRegister + 1);
            Number(3, FirstRegister);
        });
    }

    private void Match(NftMatch match, bool equal)
    {
        if (match.Base is { } header)
        {
            Load(header, match.Offset, (uint)match.Value.Length, 0);
        }
        else
        {
            LoadMeta(match.Offset, 0);
        }

        Compare(0, match.Value, equal);
    }

    /// <summary>Expressions: writes bytes into the packet, by way of a register.</summary>
    /// <param name="checksumAt">Where the header has a checksum that must follow; null: none changes.</param>
    public void Write(NftBase to, uint offset, byte[] value, uint register, uint? checksumAt = null)
    {
        Put(register, value);
        Store(to, offset, (uint)value.Length, register, checksumAt);
    }

    /// <summary>Expression: writes a register's bytes into the packet.</summary>
    public void Store(NftBase to, uint offset, uint length, uint register, uint? checksumAt = null) =>
        Expression("payload", () =>
        {
            Number(5, FirstRegister + register);
            Number(2, (uint)to);
            Number(3, offset);
            Number(4, length);
            Number(6, checksumAt is null ? 0u : 1u);
            Number(7, checksumAt ?? 0);
        });

    /// <summary>
    /// Expressions: the packet leaves at an interface, link header and all; nobody else here sees it.
    /// </summary>
    public void Forward(int link, uint register) => ToLink("fwd", 1, link, register);

    /// <summary>Expressions: the packet goes to a neighbour, with a new link header and a TTL of one less.</summary>
    public void Forward(int link, byte[] neighbour, uint register)
    {
        Put(register, BitConverter.GetBytes(link));
        Put(register + 1, neighbour);
        Expression("fwd", () =>
        {
            Number(1, FirstRegister + register);
            Number(2, FirstRegister + register + 1);
            Number(3, neighbour.Length == 4 ? FamilyIPv4 : FamilyIPv6);
        });
    }

    /// <summary>Expressions: a copy of the packet leaves at an interface.</summary>
    public void Duplicate(int link, uint register) => ToLink("dup", 2, link, register);

    private void ToLink(string expression, ushort attribute, int link, uint register)
    {
        byte[] index = new byte[4];
        BinaryPrimitives.WriteInt32LittleEndian(index, link);
        Put(register, index);
        Expression(expression, () => Number(attribute, FirstRegister + register));
    }

    /// <summary>Expressions: a SYN offers no larger segments than this.</summary>
    public void LowerMss(int mss, uint register)
    {
        const byte option = 2;
        Put(register, [(byte)(mss >> 8), (byte)mss]);
        Expression("exthdr", () =>
        {
            Attribute(2, [option]);
            Number(3, 2);
            Number(4, 2);
            Number(6, 1);
            Number(7, FirstRegister + register);
        });
    }

    /// <summary>Expression: counts the packets that come this far.</summary>
    public void Count() => Expression("counter", () =>
    {
        Long(1, 0);
        Long(2, 0);
    });

    /// <summary>
    /// The counters of the rules in a datagram of a dump are appended to <paramref name="packets"/>; false: it was the
    /// last datagram.
    /// </summary>
    public static bool ReadCounters(ReadOnlySpan<byte> datagram, uint sequence, List<long> packets)
    {
        while (NetlinkFrame.Next(ref datagram, out var frame))
        {
            bool ours = frame.Sequence == sequence;
            if (ours && frame.Type is NetlinkFrame.Error or NetlinkFrame.Done)
            {
                return false;
            }

            // NFTA_RULE_EXPRESSIONS, each NFTA_EXPR_NAME and NFTA_EXPR_DATA.
            var list = ours && frame.Type == Command(NewRule) ? NetlinkFrame.Attribute(AttributesOf(frame), 4) : [];
            while (NetlinkFrame.NextAttribute(ref list, out _, out var expression))
            {
                if (NetlinkFrame.Attribute(expression, 1).StartsWith("counter"u8)
                    && NetlinkFrame.Attribute(NetlinkFrame.Attribute(expression, 2), 2) is { Length: 8 } count)
                {
                    packets.Add(BinaryPrimitives.ReadInt64BigEndian(count));
                }
            }
        }

        return datagram.Length < NetlinkFrame.HeaderBytes;
    }

    /// <summary>Expression: the end of the packet's way, or of this chain.</summary>
    public void End(Verdict verdict) => Expression("immediate", () =>
    {
        Number(1, 0);
        int data = BeginNest(2);
        int code = BeginNest(2);
        Number(1, (uint)verdict);
        EndNest(code);
        EndNest(data);
    });

    private void Put(uint register, byte[] value) => Expression("immediate", () =>
    {
        Number(1, FirstRegister + register);
        Data(2, value);
    });

    private void Data(ushort type, byte[] value)
    {
        int data = BeginNest(type);
        Attribute(1, value);
        EndNest(data);
    }

    private void Long(ushort type, long value)
    {
        byte[] b = new byte[8];
        BinaryPrimitives.WriteInt64BigEndian(b, value);
        Attribute(type, b);
    }
}
