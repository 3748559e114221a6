using System.Buffers.Binary;
using Buoy.Balancer.Language;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Peers;

/// <summary>
/// A stick table as one connection between peers sees it. It writes the local definition and entries, and reads those
/// of the other side. The protocol is documented only up to version 2.0. The additions of 2.1 (expiry, periods, arrays,
/// the dictionary of server names) follow what HAProxy sends.
/// </summary>
internal sealed class PeerTable(StickTable table, string name, int id)
{
    /// <summary>The number of server names in each side's dictionary.</summary>
    public const int DictionarySize = 128;

    private readonly List<StickStore> _theirs = [];
    private readonly List<long> _values = [];

    public StickTable Table => table;

    /// <summary>Its name on the wire.</summary>
    public string Name => name;

    /// <summary>The number of the last update that was sent.</summary>
    public uint Sent { get; set; }

    /// <summary>The oldest and the newest round that are not acknowledged, with the update that ended each.</summary>
    public List<(long Round, uint Update)> OpenRounds { get; } = [];

    /// <summary>The number of the last update that was received.</summary>
    public uint Received { get; set; }

    /// <summary>Writes the content of a table definition message.</summary>
    public void WriteDefinition(List<byte> into)
    {
        PeerNumbers.Write(into, id);
        PeerNumbers.Write(into, name.Length);
        into.AddRange(ByteText.Bytes(name));
        PeerNumbers.Write(into, KeyType(table.Config.Type));
        PeerNumbers.Write(into, KeySize);
        long types = 0;
        foreach (var s in table.Stores)
        {
            types |= 1L << (int)s.Type;
        }

        PeerNumbers.Write(into, types);
        PeerNumbers.Write(into, table.Config.Expire);
        foreach (var s in table.Stores.Where(s => s.Type.IsArray() || s.Type.IsRate()))
        {
            PeerNumbers.Write(into, (int)s.Type);
            if (s.Type.IsArray())
            {
                PeerNumbers.Write(into, s.Count);
            }

            if (s.Type.IsRate())
            {
                PeerNumbers.Write(into, s.Period);
            }
        }
    }

    private int KeySize => table.Config.Type switch
    {
        StickKeyType.Ip or StickKeyType.Integer => 4,
        StickKeyType.Ipv6 => 16,
        StickKeyType.String => table.Config.KeySize,
        _ => table.Config.Length,
    };

    private static int KeyType(StickKeyType type) => type switch
    {
        StickKeyType.Integer => 2, StickKeyType.Ip => 4, StickKeyType.Ipv6 => 5, StickKeyType.String => 6, _ => 7,
    };

    /// <summary>
    /// Reads the part of the peer's table definition after the name. Returns false if it is malformed or its keys do
    /// not match this table's.
    /// </summary>
    public bool ReadDefinition(ReadOnlySpan<byte> from)
    {
        _theirs.Clear();
        if (!PeerNumbers.Read(ref from, out long type)
            || !PeerNumbers.Read(ref from, out long keySize)
            || !PeerNumbers.Read(ref from, out long types))
        {
            return false;
        }

        bool isSameKeySize = table.Config.Type == StickKeyType.String || keySize == KeySize;
        bool hasUnknownTypes = types >> StickDataTypes.Count != 0;
        if (!isSameKeySize || type != KeyType(table.Config.Type) || hasUnknownTypes)
        {
            return false;
        }

        _ = PeerNumbers.Read(ref from, out _); // The expiry is skipped, because each side keeps its own.
        for (int i = 0; i < StickDataTypes.Count; i++)
        {
            if ((types & (1L << i)) == 0)
            {
                continue;
            }

            var data = (StickData)i;
            long count = 1;
            long period = 0;
            if ((data.IsArray() || data.IsRate()) && !from.IsEmpty)
            {
                bool isRead = PeerNumbers.Read(ref from, out _)
                    && (!data.IsArray() || PeerNumbers.Read(ref from, out count))
                    && (!data.IsRate() || PeerNumbers.Read(ref from, out period));
                if (!isRead || (ulong)count > StickDataTypes.MaxArray)
                {
                    return false;
                }
            }

            _theirs.Add(new StickStore(data, (int)count, (int)period));
        }

        return true;
    }

    /// <summary>Writes the part of an update message after its number: the key and the data.</summary>
    public void WriteEntry(List<byte> into, StickEntry e, PeerDictionary names, long now)
    {
        if (table.Config.Type == StickKeyType.String)
        {
            PeerNumbers.Write(into, e.Key.Length);
            into.AddRange(e.Key);
        }
        else if (table.Config.Type == StickKeyType.Integer)
        {
            for (int i = 3; i >= 0; i--)
            {
                into.Add(e.Key[i]); // on the wire the highest byte comes first
            }
        }
        else
        {
            into.AddRange(e.Key);
        }

        for (int k = 0; k < table.Stores.Count; k++)
        {
            var s = table.Stores[k];
            if (s.Type == StickData.ServerId)
            {
                PeerNumbers.Write(into, e.ServerId);
                continue;
            }

            if (s.Type == StickData.ServerKey)
            {
                names.Write(into, e.ServerKey);
                continue;
            }

            for (int i = 0; i < s.Count; i++)
            {
                var values = table.Layout.Numbers(e, s.Type, i);
                PeerNumbers.Write(into, values.Length == 1 ? values[0] : (uint)(now - values[0]));
                for (int v = 1; v < values.Length; v++)
                {
                    PeerNumbers.Write(into, values[v]);
                }
            }
        }
    }

    /// <summary>Applies the part of an update message after its number. Returns false if it is malformed.</summary>
    /// <param name="left">The entry's remaining lifetime at the peer in ms, or 0 if the update has none.</param>
    public bool Learn(ReadOnlySpan<byte> from, PeerDictionary names, long now, long left, PeerMerge merge)
    {
        int size = KeySize;
        if (table.Config.Type == StickKeyType.String)
        {
            if (!PeerNumbers.Read(ref from, out long length) || (ulong)length > (ulong)from.Length)
            {
                return false;
            }

            size = (int)length;
        }

        if (size > from.Length)
        {
            return false;
        }

        scoped var key = from[..size];
        Span<byte> number = stackalloc byte[sizeof(uint)];
        from = from[size..];
        if (table.Config.Type == StickKeyType.Integer)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(number, BinaryPrimitives.ReadUInt32BigEndian(key));
            key = number;
        }

        _values.Clear();
        long expires = left > 0 && left < table.Config.Expire ? now + left : 0;
        var update = new Learned(_theirs, _values) { Expires = expires, TakesConnections = table.Config.OnlyReceives };
        foreach (var s in _theirs)
        {
            if (s.Type == StickData.ServerKey)
            {
                if (!names.Read(ref from, out string? server))
                {
                    return false;
                }

                update = update with { Server = server };
                continue;
            }

            for (int i = s.Count * (s.Type.IsRate() ? StickRate.Width : 1); i > 0; i--)
            {
                if (!PeerNumbers.Read(ref from, out long value))
                {
                    return false;
                }

                update.Values.Add(value);
            }
        }

        // A full table rejects the entry, which is not a protocol error.
        if (merge == PeerMerge.Overwrite)
        {
            _ = table.Learn(key, now, ref update);
            update = update with { Expires = 0, OnlyTags = true };
            _ = table.Copy?.Learn(key, now, ref update);
            return true;
        }

        var life = new StickOperation(StickQuery.Expire, default, default, 0, table.Config.Expire > 0);
        var merged = new Merged(update, merge, table.Peek(key, now, ref life) ? now + life.Value : 0);
        _ = table.Learn(key, now, ref merged);
        return true;
    }

    /// <param name="Expires">The expiry of the local entry before this update.</param>
    private readonly record struct Merged(Learned Update, PeerMerge Merge, long Expires) : IStickVisitor
    {
        public void Visit(StickEntry e, StickLayout layout, long now)
        {
            int id = e.ServerId;
            string? name = e.ServerKey;
            Span<long> own = stackalloc long[e.Data.Length];
            e.Data.CopyTo(own);
            Update.Visit(e, layout, now);
            e.Expires = Math.Max(Expires, e.Expires);
            if (id != 0)
            {
                e.ServerId = id;
                e.ServerKey = name;
            }

            Span<long> theirs = stackalloc long[StickRate.Width];
            foreach (var (type, count, _) in Update.Types)
            {
                for (int i = 0; i < count && layout.Numbers(e, type, i) is { IsEmpty: false } numbers; i++)
                {
                    _ = layout.Read(e, type, i, now, out long other);
                    numbers.CopyTo(theirs);
                    own.Slice(layout.PlaceOf(type, i)!.Value, numbers.Length).CopyTo(numbers);
                    _ = layout.Read(e, type, i, now, out long value);
                    bool takesTheirs = type.IsTag() ? value == 0 : Merge == PeerMerge.Larger && other > value;
                    if (takesTheirs)
                    {
                        theirs[..numbers.Length].CopyTo(numbers);
                    }
                }
            }
        }
    }

    /// <summary>
    /// The values of an entry as a peer sent them. They overwrite the local ones, except for the number of current
    /// connections.
    /// </summary>
    private record struct Learned(List<StickStore> Types, List<long> Values) : IStickVisitor
    {
        public string? Server { get; init; }

        public bool TakesConnections { get; init; }

        /// <summary>
        /// If true, only the tags and the server are applied. The counters would overwrite what the table has counted
        /// itself.
        /// </summary>
        public bool OnlyTags { get; init; }

        /// <summary>When the entry expires, or 0 to treat it as used just now.</summary>
        public long Expires { get; init; }

        public readonly void Visit(StickEntry e, StickLayout layout, long now)
        {
            int at = 0;
            if (Expires > 0)
            {
                e.Expires = Expires;
            }

            foreach (var s in Types)
            {
                switch (s.Type)
                {
                    case StickData.ServerKey:
                        e.ServerKey = Server ?? e.ServerKey;
                        break;
                    case StickData.ServerId:
                        e.ServerId = (int)Values[at++];
                        break;
                    default:
                        for (int i = 0; i < s.Count; i++)
                        {
                            int width = s.Type.IsRate() ? StickRate.Width : 1;
                            bool isTaken = OnlyTags ? s.Type.IsTag() : s.Type != StickData.ConnCur || TakesConnections;
                            var into = isTaken ? layout.Numbers(e, s.Type, i) : default;
                            for (int v = 0; v < Math.Min(width, into.Length); v++)
                            {
                                into[v] = width > 1 && v == 0 ? now - Values[at] : Values[at + v];
                            }

                            at += width;
                        }

                        break;
                }
            }
        }
    }
}
