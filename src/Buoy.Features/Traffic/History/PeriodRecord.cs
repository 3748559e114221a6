using System.IO.Compression;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic.History;

/// <summary>
/// What one node has counted in one minute, hour or day. Of two records of the same period and node, the one with the
/// higher version has all that the other has. formats.md, "Traffic", has the format.
/// </summary>
/// <param name="Span">The length of the period in seconds.</param>
/// <param name="Start">In seconds since 1970.</param>
/// <param name="Origin">The id of the node.</param>
/// <param name="Version">A minute's counts its writes. An hour's or a day's is the sum of those of its parts.</param>
/// <param name="Servers">Null if there are none, or if the store has had no room for them.</param>
internal sealed record PeriodRecord(long Span, long Start, long Origin, long Version, byte[] Totals, byte[]? Servers)
{
    public const long Minute = 60, Hour = 3600, Day = 86_400;

    public static PeriodRecord Of(long span, long start, long origin, long version, TrafficSummary summary)
    {
        bool hasServers = summary.Counts.Keys.Any(static subject => subject.Kind == SubjectKind.Server);
        byte[]? servers = hasServers ? Pack(summary.WriteServers) : null;
        return new(span, start, origin, version, Pack(summary.WriteTotals), servers);
    }

    public static PeriodRecord Read(BinaryReader r) => new(
        r.ReadInt64(), r.ReadInt64(), r.ReadInt64(), r.ReadInt64(), r.ReadBytes(r.ReadInt32()),
        r.ReadBytes(r.ReadInt32()) is [_, ..] servers ? servers : null);

    public void Write(BinaryWriter w)
    {
        Array.ForEach([Span, Start, Origin, Version], w.Write);
        foreach (byte[] part in new[] { Totals, Servers ?? [] })
        {
            w.Write(part.Length);
            w.Write(part);
        }
    }

    /// <param name="wants">Chooses the counts. Null takes all.</param>
    public void AddTo(TrafficSummary summary, Predicate<TrafficSubject>? wants = null)
    {
        Unpack(Totals, r => summary.ReadTotals(r, wants));
        Unpack(Servers, r => summary.ReadCounts(r, wants));
    }

    public void AddTo(TrafficCounts counts, TrafficSubject subject) =>
        Unpack(Totals, r => TrafficSummary.ReadOne(r, subject, counts));

    private static byte[] Pack(Action<BinaryWriter> write)
    {
        using var plain = new MemoryStream();
        using var writer = new BinaryWriter(plain);
        write(writer);
        using var packed = new MemoryStream();
        using (var packer = new ZLibStream(packed, CompressionLevel.Optimal))
        {
            plain.WriteTo(packer);
        }

        return packed.ToArray();
    }

    /// <summary>SQLite has no checksums, but zlib has. A damaged record is left out, and the others still count.
    /// </summary>
    private static void Unpack(byte[]? packed, Action<BinaryReader> read)
    {
        if (packed is null)
        {
            return;
        }

        using var plain = new MemoryStream(4 * packed.Length);
        try
        {
            using var unpacker = new ZLibStream(new MemoryStream(packed), CompressionMode.Decompress);
            unpacker.CopyTo(plain);
            plain.Position = 0;
            read(new BinaryReader(plain));
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or FormatException)
        {
            // The time of this record then counts as one without clients.
        }
    }
}

/// <summary>The minutes of one hour, or the hours of one day, that one node has counted.</summary>
internal readonly record struct RecordGroup(long Span, long Start, long Origin)
{
    public long End => Start + (Span == PeriodRecord.Minute ? PeriodRecord.Hour : PeriodRecord.Day);

    public static RecordGroup Read(BinaryReader r) => new(r.ReadInt64(), r.ReadInt64(), r.ReadInt64());

    public void Write(BinaryWriter w) => Array.ForEach([Span, Start, Origin], w.Write);
}
