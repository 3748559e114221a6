namespace Buoy.Http.Http2;

/// <summary>
/// The Huffman code for strings in field blocks (RFC 7541, appendix B). It is canonical: the codes follow from their
/// lengths.
/// </summary>
public static class Huffman
{
    private const int EndOfString = 256;
    private const int Leaf = 0x8000;

    /// <summary>The length in bits of each byte's code, and last that of the end-of-string symbol (EOS).</summary>
    private static ReadOnlySpan<byte> Lengths =>
    [
        13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28,
        28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15,
        6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6,
        15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22,
        20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23,
        23, 24, 22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22,
        22, 22, 23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26,
        27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27,
        26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30,
    ];

    /// <summary>
    /// The decoding tables, which have 256 entries for each eight bits of a code. An entry with <see cref="Leaf"/>
    /// holds how many of those bits belong to the code, and the decoded byte. Any other entry is the number of the
    /// table for the next eight bits, or 0 for EOS, which no string may contain.
    /// </summary>
    private static readonly ushort[] Steps = Build();

    /// <summary>The codes by byte, as numbers of <see cref="Lengths"/> bits.</summary>
    private static uint[] Codes()
    {
        uint[] codes = new uint[EndOfString + 1];
        uint next = 0;
        for (int length = 1; length <= 30; length++, next <<= 1)
        {
            for (int symbol = 0; symbol <= EndOfString; symbol++)
            {
                if (Lengths[symbol] == length)
                {
                    codes[symbol] = next++;
                }
            }
        }

        return codes;
    }

    private static ushort[] Build()
    {
        uint[] codes = Codes();
        var steps = new List<ushort>(new ushort[256]);
        for (int symbol = 0; symbol < EndOfString; symbol++)
        {
            int at = 0;
            int left = Lengths[symbol];
            for (; left > 8; left -= 8)
            {
                int step = at + (byte)(codes[symbol] >> (left - 8));
                if (steps[step] == 0)
                {
                    steps[step] = (ushort)(steps.Count / 256);
                    steps.AddRange(new ushort[256]);
                }

                at = steps[step] * 256;
            }

            int first = at + (byte)(codes[symbol] << (8 - left));
            for (int i = 0; i < 1 << (8 - left); i++)
            {
                steps[first + i] = (ushort)(Leaf | (left << 8) | symbol);
            }
        }

        return [.. steps];
    }

    /// <summary>
    /// Decodes a string, and returns its length, or -1 if it is invalid or does not fit. Eight bytes decode to fewer
    /// than thirteen.
    /// </summary>
    public static int Decode(ReadOnlySpan<byte> data, Span<byte> into)
    {
        ushort[] steps = Steps;
        ulong bits = 0;
        int have = 0;
        int at = 0;
        int length = 0;
        foreach (byte b in data)
        {
            bits = (bits << 8) | b;
            have += 8;
            while (have >= 8)
            {
                int step = steps[at + (byte)(bits >> (have - 8))];
                if (step < Leaf)
                {
                    if (step == 0)
                    {
                        return -1;
                    }

                    at = step * 256;
                    have -= 8;
                    continue;
                }

                if (length == into.Length)
                {
                    return -1;
                }

                into[length++] = (byte)step;
                have -= (step >> 8) & 15;
                at = 0;
            }
        }

        // Fewer than eight bits are left. They may hold short codes, and then padding, which is the first bits of EOS.
        while (have > 0)
        {
            int step = steps[at + (byte)((bits << (8 - have)) | (0xffu >> have))];
            int used = (step >> 8) & 15;
            if (step < Leaf || used > have)
            {
                break;
            }

            if (length == into.Length)
            {
                return -1;
            }

            into[length++] = (byte)step;
            have -= used;
            at = 0;
        }

        uint rest = (1u << have) - 1;
        if (at == 0 && ((uint)bits & rest) == rest)
        {
            return length;
        }

        return -1;
    }

    /// <summary>Returns a byte's code and its length in bits, for an encoder.</summary>
    public static (int Length, uint Code) CodeOf(byte symbol) => (Lengths[symbol], AllCodes[symbol]);

    private static readonly uint[] AllCodes = Codes();
}
