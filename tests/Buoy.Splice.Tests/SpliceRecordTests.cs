using CsCheck;

namespace Buoy.Splice.Tests;

public sealed class SpliceRecordTests
{
    private static readonly Gen<BothWays> Pairs = Gen.Select(Gen.UInt, Gen.UInt, static (a, b) => new BothWays(a, b));

    private static Gen<Endpoint> Ends(bool wide) => Gen.Select(Gen.Byte.Array[wide ? 16 : 4], Gen.UShort,
        static (a, p) => new Endpoint(WireAddress.Of(new System.Net.IPAddress(a)), p));

    [Fact]
    public void Written_AndRead_IsTheSame() => Gen.Bool.SelectMany(wide =>
        Gen.Select(Ends(wide), Ends(wide), Ends(wide), Ends(wide), Pairs, Pairs, Pairs, Gen.UInt)).SampleFixed(
        t =>
        {
            var scales = new WindowScales((int)(t.Item8 & 15), 7, 14, (int)(t.Item8 >> 28));
            var record = new SpliceRecord(t.Item1, t.Item2, t.Item3, t.Item4, t.Item5, t.Item6, scales, t.Item7,
                t.Item8);
            byte[] bytes = new byte[SpliceRecord.MostBytes + 1];
            int length = record.Write(bytes);
            ReadOnlySpan<byte> rest = bytes.AsSpan(0, length + 1);
            Assert.True(SpliceRecord.Read(ref rest, out var read));
            Assert.Equal(record, read);
            Assert.Equal(1, rest.Length);
            rest = bytes.AsSpan(0, length - 1);
            Assert.False(SpliceRecord.Read(ref rest, out _));
        });
}
