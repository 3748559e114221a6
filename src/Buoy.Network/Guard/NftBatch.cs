using System.Buffers.Binary;
using System.Text;
using Buoy.Linux;

namespace Buoy.Network.Guard;

/// <summary>
/// One transaction of nf_tables as bytes (linux/netfilter/nfnetlink.h, linux/netfilter/nf_tables.h): all of its
/// commands take effect together, or, where one fails, none. Pure.
/// </summary>
internal sealed partial class NftBatch
{
    public const byte FamilyIPv4 = 2, FamilyArp = 3, FamilyNetdev = 5, FamilyIPv6 = 10;

    private const ushort BatchBegin = 16, BatchEnd = 17, Subsystem = 10;
    private const ushort NewTable = 0, GetTable = 1, DelTable = 2, NewChain = 3, NewRule = 6, NewSet = 9;
    private const ushort GetRule = 7, DelRule = 8, NewElement = 12, DelElement = 14;

    /// <summary>
    /// NFT_TABLE_F_OWNER and NFT_TABLE_F_PERSIST: only the socket that made the table changes it, and "nft flush
    /// ruleset" passes over it; when that socket is closed it stays, as anybody's.
    /// </summary>
    public const uint OwnedTable = 2 | 4;

    private const ushort AckFlag = 4, Dump = 0x300, Create = 0x400, Append = 0x800, Nested = 0x8000;
    private const uint TimeoutFlag = 0x10;
    private readonly NetlinkWriter _writer = new();
    private uint _sequence;
    private int _lastCommand = -1;
    private uint _setId;

    /// <summary>Begins a transaction; its messages are numbered from <paramref name="sequence"/> on.</summary>
    public NftBatch(uint sequence)
    {
        _sequence = sequence;
        End(Begin(BatchBegin, 0, 0, Subsystem));
    }

    /// <summary>Asks for the tables of a family.</summary>
    public static byte[] DumpTables(uint sequence, byte family) =>
        new NetlinkWriter(Command(GetTable), Dump, sequence, [family, 0, 0, 0]).Finish();

    /// <summary>
    /// Names of the tables (of a dump of rules: one for each rule) in a datagram; false: it was the last.
    /// </summary>
    /// <param name="sequence">Of the question: answers to others are passed over.</param>
    /// <param name="interrupted">Something changed during the dump: it has to be asked for again.</param>
    public static bool ReadTables(
        ReadOnlySpan<byte> datagram, uint sequence, ICollection<string> names, ref bool interrupted)
    {
        while (NetlinkFrame.Next(ref datagram, out var frame))
        {
            if (frame.Sequence != sequence)
            {
                continue;
            }

            if (frame.Type is NetlinkFrame.Error or NetlinkFrame.Done)
            {
                return false;
            }

            interrupted |= frame.IsInterrupted;
            if (frame.Type is (Subsystem << 8 | NewTable) or (Subsystem << 8 | NewRule)
                && NetlinkFrame.Attribute(AttributesOf(frame), 1) is { Length: > 0 } name)
            {
                names.Add(Encoding.UTF8.GetString(name.TrimEnd((byte)0)));
            }
        }

        return datagram.Length < NetlinkFrame.HeaderBytes;
    }

    /// <summary>Asks for the rules of a table.</summary>
    public static byte[] DumpRules(uint sequence, byte family, string table) =>
        new NetlinkWriter(Command(GetRule), Dump, sequence, [family, 0, 0, 0]).Text(1, table).Finish();

    /// <summary>Makes a table, or does nothing where it is there.</summary>
    /// <param name="flags">NFTA_TABLE_FLAGS; 0: as it is there.</param>
    public void AddTable(byte family, string table, uint flags = 0)
    {
        int at = Begin(Command(NewTable), Create, family, 0);
        Text(1, table);
        if (flags != 0)
        {
            Number(2, flags);
        }

        End(at);
    }

    /// <summary>Removes a table and all in it; it must be there.</summary>
    public void DeleteTable(byte family, string table)
    {
        int at = Begin(Command(DelTable), 0, family, 0);
        Text(1, table);
        End(at);
    }

    /// <summary>Removes all rules of a chain.</summary>
    public void FlushChain(byte family, string table, string chain)
    {
        int at = Begin(Command(DelRule), 0, family, 0);
        Text(1, table);
        Text(2, chain);
        End(at);
    }

    /// <summary>Adds a set whose elements run out.</summary>
    /// <param name="keyType">As nft names it to people: 7 = ipv4_addr, 8 = ipv6_addr.</param>
    public void AddTimeoutSet(byte family, string table, string set, uint keyType, uint keyBytes)
    {
        int at = Begin(Command(NewSet), Create, family, 0);
        Text(1, table);
        Text(2, set);
        Number(3, TimeoutFlag);
        Number(4, keyType);
        Number(5, keyBytes);
        Number(10, ++_setId);
        End(at);
    }

    /// <summary>Adds a base chain that lets everything through.</summary>
    public void AddChain(byte family, string table, string chain, uint hook, int priority, string type = "filter")
    {
        int at = Begin(Command(NewChain), Create, family, 0);
        Text(1, table);
        Text(3, chain);
        int nest = BeginNest(4);
        Number(1, hook);
        Number(2, unchecked((uint)priority));
        EndNest(nest);
        Number(5, 1);
        Text(7, type);
        End(at);
    }

    /// <summary>
    /// Appends a rule: packets that match all of <paramref name="matches"/> are dropped, unless the key of the last
    /// match is in the set.
    /// </summary>
    public void AddDropUnlessIn(byte family, string table, string chain, string set, params NftMatch[] matches) =>
        AddRule(family, table, chain, () =>
        {
            Array.ForEach(matches, Match);
            Lookup(set, 0, inside: false);
            End(Verdict.Drop);
        });

    /// <summary>Adds an element that runs out after <paramref name="ms"/>.</summary>
    public void AddElement(byte family, string table, string set, byte[] key, long ms)
    {
        int at = Begin(Command(NewElement), Create, family, 0);
        ElementBody(table, set, key, ms);
        End(at);
    }

    /// <summary>Removes an element; the transaction fails (ENOENT) where it is not there or has run out.</summary>
    public void DeleteElement(byte family, string table, string set, byte[] key)
    {
        int at = Begin(Command(DelElement), 0, family, 0);
        ElementBody(table, set, key, 0);
        End(at);
    }

    /// <summary>Removes all elements there are.</summary>
    public void Flush(byte family, string table, string set)
    {
        int at = Begin(Command(DelElement), 0, family, 0);
        Text(1, table);
        Text(2, set);
        End(at);
    }

    /// <summary>The whole transaction.</summary>
    public byte[] ToBytes()
    {
        if (_lastCommand < 0)
        {
            throw new InvalidOperationException("a transaction of nothing");
        }

        _writer.AddFlags(_lastCommand, AckFlag);
        Begin(BatchEnd, 0, 0, Subsystem);
        return _writer.Finish();
    }

    /// <summary>What follows struct nfgenmsg.</summary>
    private static ReadOnlySpan<byte> AttributesOf(NetlinkFrame frame) => frame.Body[Math.Min(4, frame.Body.Length)..];

    private static ushort Command(ushort command) => (ushort)((Subsystem << 8) | command);

    private void ElementBody(string table, string set, byte[] key, long ms)
    {
        Text(1, table);
        Text(2, set);
        int list = BeginNest(3);
        int element = BeginNest(1);
        int value = BeginNest(1);
        Attribute(1, key);
        EndNest(value);
        if (ms > 0)
        {
            byte[] timeout = new byte[8];
            BinaryPrimitives.WriteUInt64BigEndian(timeout, (ulong)ms);
            Attribute(4, timeout);
        }

        EndNest(element);
        EndNest(list);
    }

    private void Expression(string name, Action body)
    {
        int element = BeginNest(1);
        Text(1, name);
        int data = BeginNest(2);
        body();
        EndNest(data);
        EndNest(element);
    }

    private int Begin(ushort type, ushort flags, byte family, ushort resource)
    {
        int at = _writer.Begin(type, flags, _sequence, [family, 0, (byte)(resource >> 8), (byte)resource]);
        if (type >> 8 == Subsystem)
        {
            _lastCommand = at;
        }

        _sequence++;
        return at;
    }

    private void End(int at) => _writer.End(at);

    private int BeginNest(ushort type) => _writer.Open((ushort)(type | Nested));

    private void EndNest(int at) => _writer.Close(at);

    private void Number(ushort type, uint value)
    {
        byte[] b = new byte[4];
        BinaryPrimitives.WriteUInt32BigEndian(b, value);
        Attribute(type, b);
    }

    private void Text(ushort type, string value) => _writer.Text(type, value);

    private void Attribute(ushort type, byte[] value) => _writer.Attribute(type, value);
}

/// <summary>Bytes that a packet must have.</summary>
/// <param name="Base">Counted from which header; null: <paramref name="Offset"/> is a key of nft's meta
/// expression.</param>
internal readonly record struct NftMatch(NftBase? Base, uint Offset, byte[] Value)
{
    /// <summary>The protocol above IP.</summary>
    public static NftMatch Protocol(byte number) => new(null, 16, [number]);

    /// <summary>The driver of the interface at which the packet came in.</summary>
    public static NftMatch InterfaceKind(string kind) => new(null, 26, Encoding.ASCII.GetBytes(kind + "\0"));

    public static NftMatch Priority(uint value) => new(null, 2, BitConverter.GetBytes(value));
}

/// <summary>NFT_PAYLOAD_*_HEADER.</summary>
internal enum NftBase : uint
{
    Link = 0,
    Network = 1,
    Transport = 2,
}
