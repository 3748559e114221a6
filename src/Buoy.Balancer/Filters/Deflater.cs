using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace Buoy.Balancer.Filters;

/// <summary>
/// Deflate (RFC 1951) with greedy matching and the fixed Huffman codes. A block refers to no earlier block and ends on
/// a byte boundary, so a stream keeps no state, and one deflater serves all streams of a shard.
/// </summary>
internal sealed unsafe class Deflater
{
    /// <summary>The size of deflate's window, so that every distance within a block can be encoded.</summary>
    public const int MaxBlock = 32768;

    private const int MinMatch = 4, MaxMatch = 256, HashBits = 13, StoredHeader = 5, EndOfBlockBits = 7;

    /// <summary>
    /// The offsets in <see cref="Codes"/> of the length codes and the distance codes, which follow the literals.
    /// </summary>
    private const int Lengths = 256, Distances = Lengths + MaxMatch + 1;

    /// <summary>
    /// The Huffman codes. In each entry the low byte is the number of bits, and the rest holds the bits in the order in
    /// which they are sent.
    /// </summary>
    private static readonly uint[] Codes = MakeCodes();

    /// <summary>Maps the hash of four bytes to the position where such bytes last began.</summary>
    private readonly ushort[] _seen = new ushort[1 << HashBits];

    /// <summary>
    /// Returns the output space that a block needs: nine bits for each byte, the block's framing, and slack for
    /// eight-byte writes.
    /// </summary>
    public static int MaxOutput(int length) => length + (length / 8) + 32;

    /// <summary>Compresses one block; returns the bytes written.</summary>
    public int Write(ReadOnlySpan<byte> block, bool last, Span<byte> into)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(block.Length, MaxBlock);
        ArgumentOutOfRangeException.ThrowIfLessThan(into.Length, MaxOutput(block.Length));

        // A stale position could lie beyond this block, and would let one response influence another's output.
        Array.Clear(_seen);
        fixed (byte* input = block, start = into)
        fixed (ushort* seen = _seen)
        fixed (uint* codes = Codes)
        {
            int size = (int)(Compress(input, block.Length, last, start, seen, codes) - start);
            if (size <= block.Length + StoredHeader)
            {
                return size;
            }

            start[0] = (byte)(last ? 1 : 0);
            Unsafe.WriteUnaligned(start + 1, block.Length | (~block.Length << 16));
            block.CopyTo(into[StoredHeader..]);
            return block.Length + StoredHeader;
        }
    }

    private static byte* Compress(byte* input, nint length, bool last, byte* output, ushort* seen, uint* codes)
    {
        // A condition within an argument of Put would make the compiler keep the bits in memory, not in registers.
        uint header = last ? 0b011u : 0b010u;
        int endBits = EndOfBlockBits + (last ? 0 : 3);
        var bits = new Bits { Next = output };
        bits.Put(header, 3);
        nint at = 0;
        if (length > 0)
        {
            // An empty hash slot means position 0, so that position must be passed before matching starts.
            bits.Put(codes[input[at++]]);
        }

        while (at + Vector128<byte>.Count <= length)
        {
            uint ahead = Unsafe.ReadUnaligned<uint>(input + at);
            ushort* slot = seen + ((ahead * 2654435761u) >> (32 - HashBits));
            nint earlier = *slot;
            *slot = (ushort)at;
            if (ahead != Unsafe.ReadUnaligned<uint>(input + earlier))
            {
                bits.Put(codes[(byte)ahead]);
                at++;
                continue;
            }

            // Most matches end within one vector, so the processor predicts this loop.
            nint match = 0, equal;
            do
            {
                var same = Vector128.Equals(
                    Vector128.Load(input + at + match), Vector128.Load(input + earlier + match));
                equal = BitOperations.TrailingZeroCount(~same.ExtractMostSignificantBits());
                match += equal;
            }
            while (equal == Vector128<byte>.Count && match < MaxMatch && at + match + equal <= length);

            uint distance = (uint)(at - earlier - 1), code = codes[Lengths + match];
            int extra = BitOperations.Log2(distance | 2) - 1;
            uint far = codes[Distances + (uint)(2 * extra) + (distance >> extra)]
                | ((distance & ((1u << extra) - 1)) << 5);
            bits.Put((code >> 8) | (far << (byte)code), (byte)code + 5 + extra);
            at += match;
        }

        while (at < length)
        {
            bits.Put(codes[input[at++]]);
        }

        // A block that is not the last is followed by an empty stored block, which pads the stream to a byte boundary.
        bits.Put(0, endBits);
        bits.Put(0, -bits.Count & 7);
        if (!last)
        {
            bits.Put(0xffff0000, 32);
        }

        return bits.Next;
    }

    /// <summary>
    /// Writes bits without branching: it stores eight bytes for each code, and advances by the number of complete
    /// bytes.
    /// </summary>
    private struct Bits
    {
        public byte* Next;
        public int Count;
        private ulong _waiting;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Put(uint code) => Put(code >> 8, (byte)code);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Put(uint value, int count)
        {
            _waiting |= (ulong)value << Count;
            Count += count;
            Unsafe.WriteUnaligned(Next, _waiting);
            Next += (uint)Count >> 3;
            _waiting >>= Count & ~7;
            Count &= 7;
        }
    }

    /// <summary>
    /// Builds <see cref="Codes"/> (RFC 1951, 3.2.5 and 3.2.6). Distance codes all have five bits, so their entries omit
    /// the count.
    /// </summary>
    private static uint[] MakeCodes()
    {
        uint[] codes = new uint[Distances + 30];
        for (int b = 0; b < Lengths; b++)
        {
            codes[b] = b < 144 ? Code(0x30 + b, 8) : Code(0x190 + b - 144, 9);
        }

        for (int length = MinMatch; length <= MaxMatch; length++)
        {
            int rest = length - 3, extra = BitOperations.Log2((uint)rest | 4) - 2;
            int symbol = 257 + (4 * extra) + (rest >> extra);
            uint code = symbol < 280 ? Code(symbol - 256, 7) : Code(0xc0 + symbol - 280, 8);
            codes[Lengths + length] = code + (uint)(((rest & ((1 << extra) - 1)) << (8 + (byte)code)) + extra);
        }

        for (int symbol = 0; Distances + symbol < codes.Length; symbol++)
        {
            codes[Distances + symbol] = Code(symbol, 5) >> 8;
        }

        return codes;
    }

    private static uint Code(int value, int count)
    {
        int reversed = 0;
        for (int i = 0; i < count; i++)
        {
            reversed = (reversed << 1) | ((value >> i) & 1);
        }

        return (uint)((reversed << 8) | count);
    }
}
