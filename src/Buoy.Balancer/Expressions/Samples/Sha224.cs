using System.Buffers.Binary;
using System.Numerics;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// SHA-224 (FIPS 180-4), which .NET does not have. It is SHA-256 with other initial values and a truncated result.
/// </summary>
internal static class Sha224
{
    public const int Size = 28;
    private const int Block = 64;

    private static readonly uint[] Constants = Roots();

    /// <summary>The first 32 bits of the fractional parts of the cube roots of the first 64 primes.</summary>
    private static uint[] Roots()
    {
        var constants = new uint[Block];
        for (int n = 2, found = 0; found < constants.Length; n++)
        {
            if (Enumerable.Range(2, Math.Max(0, (int)Math.Sqrt(n) - 1)).All(d => n % d != 0))
            {
                // floor(cbrt(n) * 2^32), exactly: the largest x with x³ <= n * 2^96.
                BigInteger target = (BigInteger)n << 96;
                ulong x = 0;
                for (int bit = 35; bit >= 0; bit--)
                {
                    BigInteger next = x | (1ul << bit);
                    if (next * next * next <= target)
                    {
                        x = (ulong)next;
                    }
                }

                constants[found++] = (uint)x;
            }
        }

        return constants;
    }

    public static int HashData(ReadOnlySpan<byte> data, Span<byte> into)
    {
        Span<uint> h = [0xc1059ed8, 0x367cd507, 0x3070dd17, 0xf70e5939, 0xffc00b31, 0x68581511, 0x64f98fa7, 0xbefa4fa4];
        int whole = data.Length / Block * Block;
        for (int i = 0; i < whole; i += Block)
        {
            Mix(h, data.Slice(i, Block));
        }

        // The last blocks hold the remaining bytes, a one bit, zeros, and the length in bits.
        Span<byte> end = stackalloc byte[2 * Block];
        end.Clear();
        data[whole..].CopyTo(end);
        int rest = data.Length - whole;
        end[rest] = 0x80;
        end = end[..(rest + 9 <= Block ? Block : 2 * Block)];
        BinaryPrimitives.WriteUInt64BigEndian(end[^8..], (ulong)data.Length * 8);
        for (int i = 0; i < end.Length; i += Block)
        {
            Mix(h, end.Slice(i, Block));
        }

        for (int i = 0; i < Size / 4; i++)
        {
            BinaryPrimitives.WriteUInt32BigEndian(into[(4 * i)..], h[i]);
        }

        return Size;
    }

    private static void Mix(Span<uint> h, ReadOnlySpan<byte> block)
    {
        Span<uint> w = stackalloc uint[Block];
        for (int i = 0; i < Block; i++)
        {
            w[i] = i < 16 ? BinaryPrimitives.ReadUInt32BigEndian(block[(4 * i)..])
                : w[i - 16] + w[i - 7] + Small(w[i - 15], 7, 18, 3) + Small(w[i - 2], 17, 19, 10);
        }

        uint a = h[0], b = h[1], c = h[2], d = h[3], e = h[4], f = h[5], g = h[6], k = h[7];
        for (int i = 0; i < Block; i++)
        {
            uint first = k + Large(e, 6, 11, 25) + ((e & f) ^ (~e & g)) + Constants[i] + w[i];
            uint second = Large(a, 2, 13, 22) + ((a & b) ^ (a & c) ^ (b & c));
            k = g;
            g = f;
            f = e;
            e = d + first;
            d = c;
            c = b;
            b = a;
            a = first + second;
        }

        h[0] += a;
        h[1] += b;
        h[2] += c;
        h[3] += d;
        h[4] += e;
        h[5] += f;
        h[6] += g;
        h[7] += k;
    }

    private static uint Small(uint x, int a, int b, int shift) =>
        BitOperations.RotateRight(x, a) ^ BitOperations.RotateRight(x, b) ^ (x >> shift);

    private static uint Large(uint x, int a, int b, int c) =>
        BitOperations.RotateRight(x, a) ^ BitOperations.RotateRight(x, b) ^ BitOperations.RotateRight(x, c);
}
