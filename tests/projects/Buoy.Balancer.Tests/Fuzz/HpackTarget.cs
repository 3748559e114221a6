using System.Text;
using Buoy.Http.Http2;
using static Buoy.Balancer.Tests.Engine.Http2.HpackWriter;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// Field blocks of one connection. The decoder finds the same fields and errors as <see cref="PlainDecoder"/>, within
/// the memory that it asks for, and what the encoder writes of a field is that field.
/// </summary>
internal sealed class HpackTarget : IFuzzTarget
{
    private readonly byte[] _scratch = new byte[1 << 18];

    private static ReadOnlySpan<byte> Between => "||"u8;

    public IEnumerable<byte[]> Examples() => Enumerable.Range(0, 30).Select(i => Fields.Block(new Random(i)));

    public byte[] Grow(byte[] input, Random random) =>
        [.. input, .. Between, .. Fields.Block(random), (byte)(0x80 + random.Next(58, 68))];

    public void Check(byte[] input)
    {
        var (ours, plain) = (new HpackDecoder(), new PlainDecoder());
        foreach (var range in input.AsSpan().Split(Between))
        {
            ReadOnlySpan<byte> block = Guarded.Next(input.AsSpan(range));
            var scratch = _scratch.AsSpan(0, (block.Length * 13 / 8) + HpackTable.SizeLimit);
            var found = new List<(string Name, string Value)>();
            ours.Begin();
            HpackResult result;
            while ((result = ours.Next(ref block, scratch, out var name, out var value)) == HpackResult.Field)
            {
                found.Add((Latin(name), Latin(value)));
            }

            var expected = plain.Read(input[range]);
            Assert.True(expected is null == (result == HpackResult.Broken), "only one decoder takes the block");
            if (expected is null)
            {
                return;
            }

            Assert.True(expected.SequenceEqual(found), "the fields differ");
            Assert.True(plain.Size == ours.Table.Size, "the tables differ");
            foreach (var (name, value) in found.TakeLast(2))
            {
                byte[] room = new byte[name.Length + value.Length + HpackEncoder.Overhead];
                int length = HpackEncoder.Write(room, Encoding.Latin1.GetBytes(name), Encoding.Latin1.GetBytes(value));
                Assert.True(new PlainDecoder().Read(room[..length])!.Single() == (name, value), "it is written wrong");
            }
        }
    }
}
