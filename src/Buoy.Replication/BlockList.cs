using System.Buffers.Binary;

namespace Buoy.Replication;

/// <summary>What one command has said of a network. The times are seconds since 1970.</summary>
/// <param name="Until">It is 0 for an unblock.</param>
/// <param name="KeptUntil">Until then it must outlast the earlier records that it overrides.</param>
public readonly record struct BlockRecord(ClientNetwork Network, long Stamp, uint Until, uint KeptUntil);

/// <summary>
/// The networks of <c>buoy block</c>, as entries of the daemons' journal (pair.md, "Pauses and blocks"). It is pure.
/// <code>
/// blocked, BUCKET, NODE   all records that this node has made for the networks of that bucket
/// </code>
/// </summary>
public sealed class BlockList
{
    public const string KeyPart = "blocked";
    public const int MaxBlocks = 200_000, Buckets = 64;

    private const byte Format = 1;
    private const int RecordSize = 33;

    private readonly Bucket[] _buckets = [.. Enumerable.Range(0, Buckets).Select(static _ => new Bucket())];

    /// <summary>It must be the same on every node and in every release.</summary>
    public static int BucketOf(ClientNetwork network)
    {
        const ulong Golden = 0x9E3779B97F4A7C15;
        ulong folded = (ulong)(network.First >> 64) ^ (ulong)network.First;
        return (int)((folded * Golden) >> 58);
    }

    /// <summary>Takes an entry of the journal. One of another kind or format is ignored.</summary>
    public void Take(Frame entry)
    {
        if (entry.Key.Split(Journal.Separator) is [KeyPart, var name, var node, ""]
            && byte.TryParse(name, out byte number) && number < Buckets && entry.Body.Span is [Format, .. var records])
        {
            _buckets[number].Put(node, Read(records));
        }
    }

    /// <summary>Returns the blocks that hold now, in no order.</summary>
    public IEnumerable<BlockRecord> Active(long now) => _buckets.SelectMany(bucket => bucket.Active(now));

    public IEnumerable<BlockRecord> ActiveIn(int bucket, long now) => _buckets[bucket].Active(now);

    public int Count(long now) => _buckets.Sum(bucket => bucket.Active(now).Length);

    /// <summary>Returns when the next block ends, or <see cref="long.MaxValue"/>.</summary>
    public long NextEnd(long now) => _buckets.Min(bucket => bucket.NextEnd(now));

    /// <summary>Returns the entries with which a node blocks networks, or with an end of 0 unblocks them.</summary>
    /// <param name="now">The node's records that are of no use after this time are dropped.</param>
    public List<Frame> Change(uint node, IEnumerable<ClientNetwork> networks, uint until, long now, Func<long> stamp)
    {
        List<Frame> entries = [];
        foreach (var same in networks.Distinct().GroupBy(BucketOf))
        {
            long at = stamp();
            var records = _buckets[same.Key].With($"{node}", same, at, until, now);
            entries.Add(new(FrameKind.Entry, Journal.KeyOf(KeyPart, $"{same.Key}", $"{node}"), at, Write(records)));
        }

        return entries;
    }

    /// <summary>
    /// Returns the entries with which a node moves the ends of its blocks, after the clock that set them has jumped.
    /// The records keep their stamps, so a later command on any node still overrides them.
    /// </summary>
    /// <param name="from">The stamp of the first block to move.</param>
    public List<Frame> Shift(uint node, long from, long seconds, Func<long> stamp)
    {
        List<Frame> entries = [];
        foreach (var (number, bucket) in _buckets.Index())
        {
            if (bucket.Shifted($"{node}", from, seconds) is { } records)
            {
                string key = Journal.KeyOf(KeyPart, $"{number}", $"{node}");
                entries.Add(new(FrameKind.Entry, key, stamp(), Write(records)));
            }
        }

        return entries;
    }

    private static BlockRecord[] Read(ReadOnlySpan<byte> bytes)
    {
        var records = new BlockRecord[bytes.Length / RecordSize];
        for (int i = 0; i < records.Length; i++)
        {
            var at = bytes[(i * RecordSize)..];
            var network = new ClientNetwork(BinaryPrimitives.ReadUInt128BigEndian(at), Math.Min(at[16], (byte)128));
            records[i] = new(network, BinaryPrimitives.ReadInt64BigEndian(at[17..]),
                BinaryPrimitives.ReadUInt32BigEndian(at[25..]), BinaryPrimitives.ReadUInt32BigEndian(at[29..]));
        }

        return records;
    }

    private static byte[] Write(List<BlockRecord> records)
    {
        byte[] body = new byte[1 + (records.Count * RecordSize)];
        body[0] = Format;
        foreach (var (i, record) in records.Index())
        {
            var at = body.AsSpan(1 + (i * RecordSize));
            BinaryPrimitives.WriteUInt128BigEndian(at, record.Network.First);
            at[16] = record.Network.Length;
            BinaryPrimitives.WriteInt64BigEndian(at[17..], record.Stamp);
            BinaryPrimitives.WriteUInt32BigEndian(at[25..], record.Until);
            BinaryPrimitives.WriteUInt32BigEndian(at[29..], record.KeptUntil);
        }

        return body;
    }

    private sealed class Bucket
    {
        private readonly Dictionary<string, BlockRecord[]> _byNode = [];
        private BlockRecord[] _active = [];

        /// <summary>The times for which <see cref="_active"/> is right. A clock can also be set back.</summary>
        private long _from, _nextEnd;

        public void Put(string node, BlockRecord[] records)
        {
            _byNode[node] = records;
            _nextEnd = 0;
        }

        public BlockRecord[] Active(long now)
        {
            if (now < _from || now >= _nextEnd)
            {
                _active = [.. Latest().Values.Where(record => record.Until > now)];
                _from = now;
                _nextEnd = _active.Length == 0 ? long.MaxValue : _active.Min(static record => record.Until);
            }

            return _active;
        }

        public long NextEnd(long now)
        {
            _ = Active(now);
            return _nextEnd;
        }

        /// <summary>Returns a node's records after a command, without those that are of no more use.</summary>
        public List<BlockRecord> With(
            string node, IEnumerable<ClientNetwork> networks, long stamp, uint until, long now)
        {
            var latest = Latest();
            var own = _byNode.GetValueOrDefault(node, []).ToDictionary(static record => record.Network);
            foreach (var network in networks)
            {
                own[network] = new(network, stamp, until, Math.Max(until, latest.GetValueOrDefault(network).KeptUntil));
            }

            return [.. own.Values.Where(record => record.KeptUntil > now)];
        }

        /// <summary>Returns a node's records with the moved ends, or null if none has moved.</summary>
        public List<BlockRecord>? Shifted(string node, long from, long seconds)
        {
            var own = _byNode.GetValueOrDefault(node, []);
            var latest = Latest();

            // A record that is overridden stays as it is, or it could outlast the one that overrides it.
            bool Moves(BlockRecord r) => r.Stamp >= from && r.Until > 0 && latest[r.Network].Stamp == r.Stamp;
            BlockRecord Move(BlockRecord record)
            {
                uint until = (uint)Math.Clamp(record.Until + seconds, 1, uint.MaxValue);
                return record with { Until = until, KeptUntil = Math.Max(until, record.KeptUntil) };
            }

            return own.Any(Moves) ? [.. own.Select(record => Moves(record) ? Move(record) : record)] : null;
        }

        private Dictionary<ClientNetwork, BlockRecord> Latest()
        {
            Dictionary<ClientNetwork, BlockRecord> latest = new(_byNode.Values.Sum(static records => records.Length));
            foreach (var record in _byNode.Values.SelectMany(static records => records))
            {
                var other = latest.GetValueOrDefault(record.Network);
                var later = other.Stamp > record.Stamp ? other : record;
                latest[record.Network] = later with { KeptUntil = Math.Max(other.KeptUntil, record.KeptUntil) };
            }

            return latest;
        }
    }
}
