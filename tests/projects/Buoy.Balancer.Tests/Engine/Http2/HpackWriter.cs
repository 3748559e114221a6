using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>How a field is written (RFC 7541, 6).</summary>
internal enum FieldForm
{
    /// <summary>By its number where the table has it, else as <see cref="Added"/>.</summary>
    Indexed,
    Added,
    Plain,
    Never,
}

/// <summary>
/// The other side's encoder: every form that RFC 7541 knows, with a table that is a plain list, so that it shares no
/// mistake with the decoder's.
/// </summary>
internal sealed class HpackWriter
{
    private const int Most = 4096;
    private readonly List<(string Name, string Value)> _table = [];
    private readonly List<byte> _block = [];
    private int _maxSize = Most;

    public int Size => _table.Sum(f => f.Name.Length + f.Value.Length + 32);

    public byte[] TakeBlock()
    {
        byte[] block = [.. _block];
        _block.Clear();
        return block;
    }

    public void SetSize(int size)
    {
        _maxSize = size;
        Evict();
        Number(0x20, 5, size);
    }

    public void Add(string name, string value, FieldForm form = FieldForm.Plain, bool packed = false)
    {
        int same = Find(f => f == (name, value));
        if (form == FieldForm.Indexed && same > 0)
        {
            Number(0x80, 7, same);
            return;
        }

        var (first, bits) = form switch
        {
            FieldForm.Plain => (0, 4), FieldForm.Never => (0x10, 4), _ => (0x40, 6),
        };
        int named = Find(f => f.Name == name);
        Number((byte)first, bits, named);
        if (named == 0)
        {
            Text(name, packed);
        }

        Text(value, packed);
        if (bits == 6)
        {
            _table.Insert(0, (name, value));
            Evict();
        }
    }

    private void Evict()
    {
        while (Size > _maxSize)
        {
            _table.RemoveAt(_table.Count - 1);
        }
    }

    private int Find(Func<(string Name, string Value), bool> match)
    {
        var fixedOnes = new HpackTable();
        for (int i = 1; i <= HpackTable.StaticCount; i++)
        {
            _ = fixedOnes.Get(i, out var name, out var value);
            if (match((Latin(name), Latin(value))))
            {
                return i;
            }
        }

        int at = _table.FindIndex(f => match(f));
        return at < 0 ? 0 : HpackTable.StaticCount + 1 + at;
    }

    public static string Latin(ReadOnlySpan<byte> text) => System.Text.Encoding.Latin1.GetString(text);

    private void Number(byte first, int bits, int number)
    {
        int most = (1 << bits) - 1;
        if (number < most)
        {
            _block.Add((byte)(first | number));
            return;
        }

        _block.Add((byte)(first | most));
        for (number -= most; number >= 128; number /= 128)
        {
            _block.Add((byte)((number % 128) + 128));
        }

        _block.Add((byte)number);
    }

    private void Text(string text, bool packed)
    {
        byte[] bytes = System.Text.Encoding.Latin1.GetBytes(text);
        bytes = packed ? Pack(bytes) : bytes;
        Number((byte)(packed ? 0x80 : 0), 7, bytes.Length);
        _block.AddRange(bytes);
    }

    public static byte[] Pack(ReadOnlySpan<byte> text)
    {
        var bits = new List<bool>();
        foreach (byte b in text)
        {
            var (length, code) = Huffman.CodeOf(b);
            for (int i = length - 1; i >= 0; i--)
            {
                bits.Add(((code >> i) & 1) == 1);
            }
        }

        while (bits.Count % 8 != 0)
        {
            bits.Add(true);
        }

        return [.. bits.Chunk(8).Select(c => (byte)c.Aggregate(0, (sum, bit) => (sum * 2) + (bit ? 1 : 0)))];
    }
}
