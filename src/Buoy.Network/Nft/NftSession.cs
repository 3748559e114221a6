using System.Buffers.Binary;
using System.Text;
using Buoy.Linux;
using Buoy.Linux.Netlink;
using static Buoy.Linux.Netlink.NetlinkFrame;

namespace Buoy.Network.Nft;

/// <summary>
/// A socket to nf_tables, for one thread. Reading takes no lock. <see cref="Run"/> and <see cref="Dispose"/> wait for
/// other programs' transactions, which can take seconds. Throws <see cref="LinuxException"/>.
/// </summary>
internal sealed class NftSession : IDisposable
{
    private const ushort Dump = 0x300;
    private readonly NetlinkSocket _socket = NetlinkSocket.OpenNetfilter();
    private readonly byte[] _buffer = new byte[32 * 1024];
    private uint _sequence;

    /// <summary>The ruleset's generation, which changes with each transaction of any program.</summary>
    public uint Generation
    {
        get
        {
            if (Get(NftMessage.GetGeneration, 0, default) is not [var body])
            {
                return 0;
            }

            return BinaryPrimitives.ReadUInt32BigEndian(Field(body, 1));
        }
    }

    public List<TableName> Tables() =>
        Get(NftMessage.GetTable, Dump, default).ConvertAll(static b => new TableName((NftFamily)b[0], Text(b, 1)));

    public string[] Sets(TableName table) => [.. Get(NftMessage.GetSet, Dump, table).Select(static b => Text(b, 2))];

    /// <summary>
    /// Returns the chains of a table. They are taken from its rules, because the kernel cannot list the chains of a
    /// single table.
    /// </summary>
    public string[] Chains(TableName table) =>
        [.. Get(NftMessage.GetRule, Dump, table).Select(static b => Text(b, 2)).Distinct()];

    /// <inheritdoc cref="NftTable.StampOf"/>
    public byte[]? Stamp(TableName table) =>
        NftTable.StampOf(Get(NftMessage.GetRule, Dump, table).ConvertAll(static b => Field(b, 7).ToArray()));

    public bool IsEmpty(TableName table, string set) =>
        Get(NftMessage.GetElement, Dump, table, w => w.Text(2, set)).TrueForAll(static b => Field(b, 3).IsEmpty);

    /// <summary>
    /// Returns the time in ms until a set element expires, 0 if it never does, or null if it is not in the set.
    /// </summary>
    public long? Find(TableName table, string set, byte[] key)
    {
        if (Get(NftMessage.GetElement, 0, table, w => w.Elements(set, key)) is not [var body])
        {
            return null;
        }

        return Attribute(Attribute(Field(body, 3), 1), 5) is { Length: 8 } ms
            ? BinaryPrimitives.ReadInt64BigEndian(ms) : 0;
    }

    /// <summary>
    /// Runs a transaction. Returns 0, or the errno(3) of the command that failed, in which case nothing was done.
    /// </summary>
    public int Run(NftBatch batch, bool commits = true) => batch.IsEmpty ? 0 : Exchange(batch.ToBytes(commits), []);

    public void Dispose() => _socket.Dispose();

    private static ReadOnlySpan<byte> Field(byte[] body, ushort type) => Attribute(body.AsSpan(4), type);

    private static string Text(byte[] body, ushort type) => Encoding.UTF8.GetString(Field(body, type).TrimEnd((byte)0));

    private List<byte[]> Get(NftMessage type, ushort flags, TableName table, Action<NetlinkWriter>? attributes = null)
    {
        const int noEntry = 2;
        var request = new NetlinkWriter((ushort)type, flags, 0, [(byte)table.Family, 0, 0, 0]);
        if (table != default)
        {
            request.Text(1, table.Name);
        }

        attributes?.Invoke(request);
        List<byte[]> bodies = [];
        int errno = Exchange(request.Finish(), bodies, isSingle: flags != Dump);
        if (errno is not (0 or noEntry))
        {
            throw new LinuxException($"nf_tables: {type}", errno);
        }

        return bodies;
    }

    private int Exchange(byte[] request, List<byte[]> bodies, bool isSingle = false)
    {
        uint first = _sequence;
        NetlinkWriter.Renumber(request, ref _sequence);
        _socket.Send(request);
        for (int n; (n = _socket.Receive(_buffer)) != 0;)
        {
            for (ReadOnlySpan<byte> rest = _buffer.AsSpan(0, Math.Max(n, 0)); Next(ref rest, out var frame);)
            {
                if (unchecked(frame.Sequence - first >= _sequence - first))
                {
                    continue;
                }

                bool isLast = frame.Type is Error or Done;
                if (!isLast)
                {
                    bodies.Add(frame.Body.ToArray());
                }

                if (isLast || isSingle)
                {
                    // A transaction that fails gets an error for each later command too.
                    if (frame.Errno > 0 && !isSingle)
                    {
                        _ = _socket.Discard();
                    }

                    return frame.Errno ?? 0;
                }
            }
        }

        return DataSyscalls.ETIMEDOUT;
    }
}
