using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Buoy.Splice;

/// <summary>
/// Encodes several records in one message: first the part of each record that identifies its connection, then a zero
/// byte, then the remaining fields of each record.
/// </summary>
public static class RecordBatch
{
    /// <summary>The most bytes that a record adds to a message.</summary>
    public static int MaxBytes => SpliceRecord.MaxBytes + Unsafe.SizeOf<RecordTail>();

    /// <summary>Encodes the records as a message.</summary>
    /// <param name="whole">
    /// False if the records only have to identify their connections. The remaining fields are then left out.
    /// </param>
    public static byte[] Write(ReadOnlySpan<SpliceRecord> records, bool whole)
    {
        byte[] bytes = new byte[(records.Length * MaxBytes) + 1];
        int at = 0;
        foreach (var r in records)
        {
            at += r.Write(bytes.AsSpan(at));
        }

        at++;
        if (whole)
        {
            foreach (var r in records)
            {
                MemoryMarshal.Write(
                    bytes.AsSpan(at),
                    new RecordTail(r.Settings, r.Bytes.Client, r.Bytes.Server, r.Ended.Client, r.Ended.Server));
                at += Unsafe.SizeOf<RecordTail>();
            }
        }

        return bytes[..at];
    }

    /// <summary>Decodes the records of a message.</summary>
    public static List<SpliceRecord> Read(ReadOnlySpan<byte> bytes)
    {
        var records = new List<SpliceRecord>();
        while (SpliceRecord.Read(ref bytes, out var record))
        {
            records.Add(record);
        }

        var rests = bytes is [0, .. var more] ? MemoryMarshal.Cast<byte, RecordTail>(more) : [];
        for (int i = 0; i < records.Count && rests.Length >= records.Count; i++)
        {
            var r = rests[i];
            records[i] = records[i] with
            {
                Settings = r.Settings, Bytes = (r.FromClient, r.FromServer), Ended = (r.ClientEnded, r.ServerEnded),
            };
        }

        return records;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct RecordTail(
        SpliceSettings Settings, ulong FromClient, ulong FromServer, bool ClientEnded, bool ServerEnded);
}
