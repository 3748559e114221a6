using System.Runtime.CompilerServices;
using CsCheck;

namespace Buoy.Splice.Tests;

public sealed class SpliceRecordTests
{
    private static readonly Gen<PerDirection> Pairs =
        Gen.Select(Gen.UInt, Gen.UInt, static (a, b) => new PerDirection(a, b));

    private static Gen<Endpoint> Ends(bool wide) => Gen.Select(Gen.Byte.Array[wide ? 16 : 4], Gen.UShort,
        static (a, p) => new Endpoint(WireAddress.Of(new System.Net.IPAddress(a)), p));

    [Fact]
    public void Written_AndRead_IsTheSame() => Gen.Bool.SelectMany(wide =>
        Gen.Select(Ends(wide), Ends(wide), Ends(wide), Ends(wide), Pairs, Pairs, Pairs, Gen.UInt)).SampleFixed(
        t =>
        {
            var scales = new WindowScales((int)(t.Item8 & 15), 7, 14, (int)(t.Item8 >> 28));
            var record = new SpliceRecord(t.Item1, t.Item2, t.Item3, t.Item4, t.Item5, t.Item6, scales, t.Item7,
                default);
            byte[] bytes = new byte[SpliceRecord.MaxBytes + 1];
            int length = record.Write(bytes);
            ReadOnlySpan<byte> rest = bytes.AsSpan(0, length + 1);
            Assert.True(SpliceRecord.Read(ref rest, out var read));
            Assert.Equal(record, read);
            Assert.Equal(1, rest.Length);
            rest = bytes.AsSpan(0, length - 1);
            Assert.False(SpliceRecord.Read(ref rest, out _));
        });

    [Fact]
    public void Batch_IsReadWhole_OrIdentifiesItsConnections() => Gen.Bool.SelectMany(wide =>
        Gen.Select(Ends(wide), Ends(wide), Pairs, Gen.ULong, Gen.Bool)).Array[1, 7].SampleFixed(all =>
    {
        SpliceRecord[] records = [.. all.Select(t => new SpliceRecord(t.Item1, t.Item2, t.Item1, t.Item2, t.Item3,
            t.Item3, default, t.Item3, new SpliceSettings(new(0, 5, 6, 7, 8), new(1500, 9), t.Item4, 77, t.Item5))
        {
            Bytes = (t.Item4, 3), Ended = (t.Item5, !t.Item5),
        })];
        byte[] bytes = RecordBatch.Write(records, whole: true);
        Assert.Equal(records, RecordBatch.Read(bytes));
        Assert.Equal(
            records.Select(r => r with { Settings = default, Bytes = default, Ended = default }),
            RecordBatch.Read(RecordBatch.Write(records, whole: false)));
    });

    /// <summary>A new daemon takes the maps of the former one.</summary>
    [Fact]
    public void Layouts_AreThoseOfTheMaps() => Assert.Equal(
        (36, 256, 56), (Unsafe.SizeOf<Flow>(), Unsafe.SizeOf<KernelConnection>(), Unsafe.SizeOf<SpliceSettings>()));
}
