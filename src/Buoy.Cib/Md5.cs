using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;

namespace Buoy.Cib;

/// <summary>
/// MD5 (RFC 1321) for digests of CIBs and parameters, which have no security purpose. .NET's implementation is not used
/// because it loads OpenSSL, which takes a sixth of the whole run time of a command like <c>crm_simulate</c>.
/// </summary>
public static class Md5
{
    private const int Block = 64;

    /// <summary>Constants of the 64 steps: the integer part of 2^32 times |sin(step + 1)|, step in radians.</summary>
    private static readonly uint[] Sines =
        [.. Enumerable.Range(1, Block).Select(static i => (uint)(Math.Abs(Math.Sin(i)) * 4294967296.0))];

    /// <summary>The rotation amounts in bits: four for each of the four rounds.</summary>
    private static ReadOnlySpan<byte> Shifts => [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];

    /// <summary>The digest of a text in UTF-8, 32 lower-case hexadecimal digits.</summary>
    public static string Hex(string text) => Hex(Encoding.UTF8.GetBytes(text));

    /// <summary>The digest, 32 lower-case hexadecimal digits.</summary>
    public static string Hex(ReadOnlySpan<byte> data)
    {
        Span<uint> state = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476];
        ulong bits = (ulong)data.Length * 8;
        for (; data.Length >= Block; data = data[Block..])
        {
            Add(state, data);
        }

        // The padding is a 1 bit, then zeros, then the length in bits at the end of a block.
        Span<byte> last = stackalloc byte[2 * Block];
        last.Clear();
        data.CopyTo(last);
        last[data.Length] = 0x80;
        int length = data.Length + 9 <= Block ? Block : 2 * Block;
        BinaryPrimitives.WriteUInt64LittleEndian(last[(length - 8)..], bits);
        for (int at = 0; at < length; at += Block)
        {
            Add(state, last[at..]);
        }

        Span<byte> digest = stackalloc byte[16];
        for (int i = 0; i < state.Length; i++)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(digest[(4 * i)..], state[i]);
        }

        return Convert.ToHexStringLower(digest);
    }

    private static void Add(Span<uint> state, ReadOnlySpan<byte> block)
    {
        uint a = state[0];
        uint b = state[1];
        uint c = state[2];
        uint d = state[3];
        for (int i = 0; i < 16; i++)
        {
            Step(block, i, i, (b & c) | (~b & d), ref a, ref b, ref c, ref d);
        }

        for (int i = 16; i < 32; i++)
        {
            Step(block, i, (5 * i) + 1, (d & b) | (~d & c), ref a, ref b, ref c, ref d);
        }

        for (int i = 32; i < 48; i++)
        {
            Step(block, i, (3 * i) + 5, b ^ c ^ d, ref a, ref b, ref c, ref d);
        }

        for (int i = 48; i < 64; i++)
        {
            Step(block, i, 7 * i, c ^ (b | ~d), ref a, ref b, ref c, ref d);
        }

        state[0] += a;
        state[1] += b;
        state[2] += c;
        state[3] += d;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Step(
        ReadOnlySpan<byte> block, int i, int word, uint mixed, ref uint a, ref uint b, ref uint c, ref uint d)
    {
        uint sum = a + mixed + Sines[i] + BinaryPrimitives.ReadUInt32LittleEndian(block[(4 * (word & 15))..]);
        uint next = b + BitOperations.RotateLeft(sum, Shifts[(i / 16 * 4) + (i & 3)]);
        a = d;
        d = c;
        c = b;
        b = next;
    }
}
