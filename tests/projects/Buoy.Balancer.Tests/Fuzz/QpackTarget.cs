using System.Text;
using Buoy.Http.Http2;
using Buoy.Http.Http3;
using static Buoy.Balancer.Tests.Engine.Http2.HpackWriter;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// Field sections. The decoder finds the same fields and errors as <see cref="PlainDecoder"/>, within the memory that
/// it asks for, and what the encoder writes of them is those fields.
/// </summary>
internal sealed class QpackTarget : IFuzzTarget
{
    /// <summary>The table is the product's. tests/balancer/http3 compares it with another implementation.</summary>
    private static readonly (string, string)[] Table = [.. Enumerable.Range(0, 99).Select(
        static i => Decode(i < 63 ? [0, 0, (byte)(0xc0 | i)] : [0, 0, 0xff, (byte)(i - 63)])![0])];

    public static byte[] Section(Random random) => Encode(new PlainDecoder().Read(Fields.Block(random)) ?? []);

    public static byte[] Encode(IEnumerable<(string Name, string Value)> fields) => [0, 0, .. fields.SelectMany(f =>
    {
        byte[] room = new byte[f.Name.Length + f.Value.Length + HpackEncoder.Overhead];
        return room[..Qpack.Write(room, Encoding.Latin1.GetBytes(f.Name), Encoding.Latin1.GetBytes(f.Value))];
    })];

    private static List<(string, string)>? Decode(ReadOnlySpan<byte> section)
    {
        byte[] scratch = new byte[section.Length * 13 / 8];
        var found = new List<(string, string)>();
        bool isGood = Qpack.ReadPrefix(ref section);
        while (isGood && !section.IsEmpty)
        {
            isGood = Qpack.Read(ref section, scratch, out var name, out var value);
            found.Add((Latin(name), Latin(value)));
        }

        return isGood ? found : null;
    }

    /// <summary>The last has a name and a value in Huffman's code (RFC 7541, C.4.3).</summary>
    public IEnumerable<byte[]> Examples() => Enumerable.Range(0, 30).Select(static i => Section(new Random(i)))
        .Append(Convert.FromHexString("00002f0125a849e95ba97d7f8925a849e95bb8e8b4bf"));

    public byte[] Grow(byte[] input, Random random) =>
        [.. input, .. Section(random)[2..], 0xff, (byte)random.Next(38)];

    public void Check(byte[] input)
    {
        var (found, expected) = (Decode(Guarded.Copy(input)), new PlainDecoder().ReadSection(input, Table));
        Assert.True(expected is null == found is null, "only one decoder takes the section");
        if (found is not null)
        {
            Assert.True(found.SequenceEqual(expected!), "the fields differ");
            Assert.True(found.SequenceEqual(new PlainDecoder().ReadSection(Encode(found), Table)!), "written wrong");
        }
    }
}
