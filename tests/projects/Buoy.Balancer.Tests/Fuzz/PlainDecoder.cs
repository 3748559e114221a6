using System.Text;
using Buoy.Http.Http2;
using static Buoy.Balancer.Tests.Engine.Http2.HpackWriter;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>RFC 7541 with a list and bit by bit. It shares only the appendices' tables with the product.</summary>
internal sealed class PlainDecoder
{
    /// <summary>Symbols by their codes, with a 1 before each.</summary>
    private static readonly Dictionary<long, char> Symbols = Enumerable.Range(0, 256).ToDictionary(
        s => (1L << Huffman.CodeOf((byte)s).Length) | Huffman.CodeOf((byte)s).Code, s => (char)s);

    private static readonly (string, string)[] Static = [.. Enumerable.Range(1, 61).Select(
        n => new HpackTable().Get(n, out var name, out var value) ? (Latin(name), Latin(value)) : default)];

    private readonly List<(string Name, string Value)> _table = [];
    private long _most = 4096;
    private byte[] _block = [];
    private int _at;
    private bool _broken;

    public int Size => _table.Sum(f => f.Name.Length + f.Value.Length + 32);

    /// <summary>Null where the block is broken.</summary>
    public List<(string, string)>? Read(byte[] block)
    {
        var fields = new List<(string, string)>();
        for ((_block, _at) = (block, 0); _at < block.Length && !_broken;)
        {
            int first = block[_at];
            if (first >= 0x80)
            {
                fields.Add(Entry(Number(7)));
            }
            else if (first >> 5 == 1)
            {
                _most = Number(5);
                _broken |= _most > 4096 || fields.Count > 0;
            }
            else
            {
                long name = Number(first >= 0x40 ? 6 : 4);
                fields.Add((name == 0 ? Text() : Entry(name).Name, Text()));
                _table.InsertRange(0, first >= 0x40 ? [fields[^1]] : []);
            }

            while (Size > _most)
            {
                _table.RemoveAt(_table.Count - 1);
            }
        }

        return _broken ? null : fields;
    }

    /// <summary>RFC 9204, 4.5, without a dynamic table. Null where the section is broken.</summary>
    public List<(string, string)>? ReadSection(byte[] section, (string Name, string Value)[] table)
    {
        (_block, _at) = (section, 0);
        bool isDynamic = Number(8) != 0 || section is [_, >= 0x80, ..] || Number(7) >= 1 << 30;
        var fields = new List<(string, string)>();
        while (_at < section.Length && !_broken && !isDynamic)
        {
            fields.Add((section[_at] >> 4) switch
            {
                >= 0b1100 => Known(Number(6)),
                0b0101 or 0b0111 => (Known(Number(4)).Name, Text()),
                0b0010 or 0b0011 => (Text(3), Text()),
                _ => Known(table.Length),
            });
        }

        return _broken || isDynamic ? null : fields;

        (string Name, string Value) Known(long index) => (_broken |= index >= table.Length) ? ("", "") : table[index];
    }

    private (string Name, string Value) Entry(long number)
    {
        _broken |= number == 0 || number > 61 + _table.Count;
        return _broken ? ("", "") : number <= 61 ? Static[number - 1] : _table[(int)number - 62];
    }

    private int Byte() => (_broken |= _at == _block.Length) ? 0 : _block[_at++];

    private long Number(int bits)
    {
        long number = Byte() % (1 << bits);
        for (int shift = 0, next = number == (1 << bits) - 1 ? 0x80 : 0; next >= 0x80; shift += 7)
        {
            // 5.1 lets a decoder limit a number's bytes.
            _broken |= shift > 28;
            next = Byte();
            number += (long)(next % 0x80) << shift;
        }

        return number;
    }

    private string Text(int bits = 7)
    {
        bool packed = _at < _block.Length && (_block[_at] >> bits) % 2 == 1;
        long length = Number(bits);
        if (_broken |= length > _block.Length - _at)
        {
            return "";
        }

        byte[] bytes = _block[_at..(_at += (int)length)];
        if (!packed)
        {
            return Latin(bytes);
        }

        var text = new StringBuilder();
        long code = 1;
        for (int bit = 0; bit < 8 * length && code < 1L << 31; bit++)
        {
            code = (2 * code) + ((bytes[bit / 8] >> (7 - (bit % 8))) & 1);
            if (code >= 32 && Symbols.TryGetValue(code, out char symbol))
            {
                text.Append(symbol);
                code = 1;
            }
        }

        // What is left are seven ones at most (5.2).
        _broken |= code > 0xff || (code & (code + 1)) != 0;
        return text.ToString();
    }
}
