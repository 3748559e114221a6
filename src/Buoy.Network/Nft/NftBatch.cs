using Buoy.Linux.Netlink;

namespace Buoy.Network.Nft;

/// <summary>
/// Builds one transaction of nf_tables as bytes (linux/netfilter/nfnetlink.h, linux/netfilter/nf_tables.h). All of its
/// commands take effect together, or none if one fails.
/// </summary>
internal sealed class NftBatch
{
    private const ushort BatchBegin = 16, BatchEnd = 17, Subsystem = 10, Ack = 4, Create = 0x400, Append = 0x800;
    private readonly NetlinkWriter _writer = new();
    private int _lastCommand = -1;

    public NftBatch() => _writer.End(_writer.Begin(BatchBegin, 0, 0, [0, 0, 0, (byte)Subsystem]));

    public bool IsEmpty => _lastCommand < 0;

    /// <summary>Each command names its table in attribute 1.</summary>
    public NftBatch Add(NftMessage type, TableName table, Action<NetlinkWriter>? attributes = null)
    {
        int flags = type switch
        {
            NftMessage.NewRule => Create | Append,
            NftMessage.NewTable or NftMessage.NewChain or NftMessage.NewSet or NftMessage.NewElement => Create,
            _ => 0,
        };
        _lastCommand = _writer.Begin((ushort)type, flags, 0, [(byte)table.Family, 0, 0, 0]);
        _writer.Text(1, table.Name);
        attributes?.Invoke(_writer);
        _writer.End(_lastCommand);
        return this;
    }

    /// <summary>Removes a table, whether it is there or not.</summary>
    public NftBatch Remove(TableName table) => Add(NftMessage.NewTable, table).Add(NftMessage.DeleteTable, table);

    /// <summary>
    /// Adds commands for a set's elements, in chunks: a list of elements is one attribute, and so limited to 64 kB.
    /// </summary>
    public NftBatch Elements(NftMessage type, TableName table, string set, IEnumerable<byte[]> keys) =>
        keys.Chunk(1000).Aggregate(this, (b, part) => b.Add(type, table, w => w.Elements(set, part)));

    /// <param name="commits">If false, the kernel only checks the commands, as for <c>nft -c</c>.</param>
    public byte[] ToBytes(bool commits)
    {
        _writer.AddFlags(_lastCommand, Ack);
        if (commits)
        {
            _ = _writer.Begin(BatchEnd, 0, 0, [0, 0, 0, (byte)Subsystem]);
        }

        return _writer.Finish();
    }
}

/// <summary>Attributes of nf_tables, whose numbers are big-endian.</summary>
internal static class NftAttributes
{
    public static NetlinkWriter U32(this NetlinkWriter w, ushort type, long value) =>
        w.Attribute(type, NftField.Bytes(value, sizeof(uint)));

    public static NetlinkWriter U64(this NetlinkWriter w, ushort type, long value) =>
        w.Attribute(type, NftField.Bytes(value, sizeof(long)));

    public static NetlinkWriter Data(this NetlinkWriter w, ushort type, byte[] value) =>
        w.Nest(type, _ => w.Attribute(1, value));

    public static NetlinkWriter Elements(this NetlinkWriter w, string set, params byte[][] keys) =>
        w.Text(2, set).Nest(3, _ => Array.ForEach(keys, key => w.Nest(1, _ => w.Data(1, key))));

    public static NetlinkWriter Nest(this NetlinkWriter w, ushort type, Action<NetlinkWriter> inner)
    {
        int at = w.Open((ushort)(type | 0x8000));
        inner(w);
        w.Close(at);
        return w;
    }
}

internal readonly record struct TableName(NftFamily Family, string Name);

internal enum NftFamily : byte
{
    Any = 0, Inet = 1, IPv4 = 2, Arp = 3, Netdev = 5, IPv6 = 10,
}

internal enum NftMessage : ushort
{
    NewTable = 0xA00, GetTable, DeleteTable, NewChain, GetChain, DeleteChain, NewRule, GetRule, DeleteRule,
    NewSet, GetSet, DeleteSet, NewElement, GetElement, DeleteElement, NewGeneration, GetGeneration,
}
