using System.Text;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// A batch of increments and writes to stick table entries. Unlike the whole entries of the peers protocol, edits from
/// several nodes combine: increments add up, and of two writes to one element the later one wins.
/// </summary>
internal sealed class TableEdits : IDisposable
{
    private const byte End = byte.MaxValue;

    private readonly MemoryStream _bytes = new();
    private readonly BinaryWriter _writer;

    public TableEdits() => _writer = new BinaryWriter(_bytes, Encoding.Latin1);

    public long Length => _bytes.Length;

    /// <param name="counts">Whether to apply the increments too. If false, only the writes are applied.</param>
    /// <param name="relays">
    /// Whether the results count as this process's own changes, and so are replicated again.
    /// </param>
    public static void Apply(byte[] batch, StickTableSet tables, bool counts, bool relays, long now)
    {
        using var r = new BinaryReader(new MemoryStream(batch), Encoding.Latin1);
        while (r.BaseStream.Position < batch.Length)
        {
            var table = tables.Find(r.ReadString());
            var keyType = (StickKeyType)r.ReadByte();
            byte[] key = r.ReadBytes(r.Read7BitEncodedInt());
            var update = new Update(r.Read7BitEncodedInt(), r.ReadString(), []);
            for (byte type; (type = r.ReadByte()) != End;)
            {
                var edit = new Edit((StickData)type, r.ReadByte(), r.Read7BitEncodedInt64(), r.Read7BitEncodedInt64(),
                    r.Read7BitEncodedInt64());
                if (type < StickDataTypes.Count)
                {
                    update.Edits.Add(counts ? edit : edit with { Added = 0 });
                }
            }

            if (table is { Config.Peers: null } && table.Config.Type == keyType)
            {
                _ = relays ? table.Change(key, now, ref update) : table.Learn(key, now, ref update);
            }
        }
    }

    /// <summary>
    /// Adds an entry's edits. The caller holds the entry's lock. An entry without edits is sent too, so that it does
    /// not expire on any node.
    /// </summary>
    /// <param name="stamp">The time stamp for the entry's writes.</param>
    public void Add(StickTable table, StickEntry e, long stamp)
    {
        _writer.Write(table.Name);
        _writer.Write((byte)table.Config.Type);
        _writer.Write7BitEncodedInt(e.Key.Length);
        _writer.Write(e.Key);
        _writer.Write7BitEncodedInt(e.ServerId);
        _writer.Write(e.ServerKey ?? "");
        foreach (var (type, count, _) in table.Stores)
        {
            for (int i = 0; i < count; i++)
            {
                if (table.Layout.PlaceOf(type, i) is not { } place)
                {
                    continue;
                }

                var edit = e.EditAt(place);
                if (edit == default)
                {
                    continue;
                }

                _writer.Write([(byte)type, (byte)i]);
                long writtenAt = 0;
                if (edit.Written is not null)
                {
                    writtenAt = Math.Max(stamp, WrittenAt(e, place) + 1);
                    WrittenAt(e, place) = writtenAt;
                }

                _writer.Write7BitEncodedInt64(writtenAt);
                _writer.Write7BitEncodedInt64(edit.Written ?? 0);
                _writer.Write7BitEncodedInt64(edit.Added);
            }
        }

        _writer.Write(End);
    }

    public byte[] ToArray() => _bytes.ToArray();

    /// <inheritdoc/>
    public void Dispose() => _writer.Dispose();

    private static ref long WrittenAt(StickEntry e, int place) => ref e.HistoryAt(place).WrittenAt;

    /// <param name="Stamp">The time stamp of the write, or 0 if there was no write.</param>
    private readonly record struct Edit(StickData Type, int Index, long Stamp, long Written, long Added);

    private readonly record struct Update(int ServerId, string ServerKey, List<Edit> Edits) : IStickVisitor
    {
        public void Visit(StickEntry e, StickLayout layout, long now)
        {
            if (ServerId != 0)
            {
                e.ServerId = ServerId;
                e.ServerKey = ServerKey.Length > 0 ? ServerKey : null;
            }

            foreach (var (type, index, stamp, written, added) in Edits)
            {
                if (layout.PlaceOf(type, index) is not { } place)
                {
                    continue;
                }

                // The other nodes will apply this node's unsent edits after this one, so the same order must hold here.
                var unsent = e.EditAt(place);
                bool isLater = stamp > 0 && stamp > WrittenAt(e, place);
                if (isLater)
                {
                    WrittenAt(e, place) = stamp;
                }

                if (unsent.Written is null)
                {
                    if (isLater)
                    {
                        _ = layout.WriteHere(e, type, index, written + unsent.Added, now);
                    }

                    layout.AddHere(e, type, index, added, now);
                }
            }
        }
    }
}
