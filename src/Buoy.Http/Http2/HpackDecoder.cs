namespace Buoy.Http.Http2;

/// <summary>What <see cref="HpackDecoder.Next"/> found.</summary>
public enum HpackResult : byte
{
    Field,

    /// <summary>The block is over.</summary>
    End,

    /// <summary>The block cannot be decoded, which is a connection error (RFC 9113, 4.3).</summary>
    Broken,
}

/// <summary>
/// Decodes the field blocks of one peer (RFC 7541). Strings that cannot be used as they are in the block are built in
/// the caller's scratch memory, so that a connection holds nothing but its table.
/// </summary>
public sealed class HpackDecoder
{
    /// <summary>Numbers in a block are smaller than this.</summary>
    private const int MaxNumber = int.MaxValue >> 1;

    private readonly HpackTable _table = new();

    /// <summary>
    /// Whether a field of the block has been read. After that the table may not change its size (RFC 7541, 4.2).
    /// </summary>
    private bool _begun;

    public HpackTable Table => _table;

    /// <summary>A new block begins.</summary>
    public void Begin() => _begun = false;

    /// <summary>
    /// Reads the next field. Its name and value are valid until the next call. <paramref name="scratch"/> must have
    /// room for all strings of the block: one and five eighths of its length, plus the size of a table.
    /// </summary>
    public HpackResult Next(
        scoped ref ReadOnlySpan<byte> block, Span<byte> scratch, out ReadOnlySpan<byte> name,
        out ReadOnlySpan<byte> value)
    {
        name = default;
        value = default;
        while (!block.IsEmpty)
        {
            byte first = block[0];
            if ((first & 0x80) != 0)
            {
                _begun = true;
                if (Number(ref block, 7, out int field) && _table.Get(field, out name, out value))
                {
                    return HpackResult.Field;
                }

                return HpackResult.Broken;
            }

            if ((first & 0xe0) != 0x20)
            {
                _begun = true;
                if (Literal(ref block, (first & 0x40) != 0, scratch, out name, out value))
                {
                    return HpackResult.Field;
                }

                return HpackResult.Broken;
            }

            // A table size update is valid only at the start of a block, and never above the limit.
            if (_begun || !Number(ref block, 5, out int size) || size > HpackTable.SizeLimit)
            {
                return HpackResult.Broken;
            }

            _table.SetMaxSize(size);
        }

        return HpackResult.End;
    }

    private bool Literal(
        scoped ref ReadOnlySpan<byte> block, bool added, Span<byte> scratch, out ReadOnlySpan<byte> name,
        out ReadOnlySpan<byte> value)
    {
        name = default;
        value = default;
        if (!Number(ref block, added ? 6 : 4, out int number))
        {
            return false;
        }

        if (number == 0)
        {
            if (!Text(ref block, ref scratch, out name))
            {
                return false;
            }
        }
        else if (!_table.Get(number, out name, out _))
        {
            return false;
        }
        else if (added && number > HpackTable.StaticCount)
        {
            // Copy the name, because adding the new entry may evict the one that it comes from.
            name.CopyTo(scratch);
            name = scratch[..name.Length];
            scratch = scratch[name.Length..];
        }

        if (!Text(ref block, ref scratch, out value))
        {
            return false;
        }

        if (added)
        {
            _table.Add(name, value);
        }

        return true;
    }

    /// <summary>Reads an integer with a prefix of this many bits (RFC 7541, 5.1).</summary>
    internal static bool Number(scoped ref ReadOnlySpan<byte> block, int bits, out int number)
    {
        int max = (1 << bits) - 1;
        number = block[0] & max;
        int at = 1;
        if (number == max)
        {
            byte b;
            int shift = 0;
            do
            {
                if (at == block.Length || shift > 28)
                {
                    return false;
                }

                b = block[at++];
                long sum = number + ((long)(b & 0x7f) << shift);
                if (sum > MaxNumber)
                {
                    return false;
                }

                number = (int)sum;
                shift += 7;
            }
            while ((b & 0x80) != 0);
        }

        block = block[at..];
        return true;
    }

    /// <summary>Reads a string literal (RFC 7541, 5.2). QPACK also uses length prefixes of fewer than 7 bits.</summary>
    internal static bool Text(
        scoped ref ReadOnlySpan<byte> block, scoped ref Span<byte> scratch, out ReadOnlySpan<byte> text, int bits = 7)
    {
        text = default;
        if (block.IsEmpty)
        {
            return false;
        }

        bool packed = (block[0] & (1 << bits)) != 0;
        if (!Number(ref block, bits, out int length) || length > block.Length)
        {
            return false;
        }

        text = block[..length];
        block = block[length..];
        if (!packed)
        {
            return true;
        }

        int unpacked = Huffman.Decode(text, scratch);
        if (unpacked < 0)
        {
            return false;
        }

        text = scratch[..unpacked];
        scratch = scratch[unpacked..];
        return true;
    }
}
