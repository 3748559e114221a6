namespace Buoy.Http.Http2;

/// <summary>
/// HPACK's index of fields: the static table (RFC 7541, appendix A), and one peer's dynamic table (2.3.2). The text of
/// the dynamic entries is kept in order of arrival in one array, which grows with use.
/// </summary>
public sealed class HpackTable
{
    /// <summary>The bytes that an entry counts for in addition to its name and value (RFC 7541, 4.1).</summary>
    public const int Overhead = 32;

    /// <summary>The largest table that a peer may use. It is also the protocol's initial value.</summary>
    public const int SizeLimit = 4096;
    private const int MinBytes = 256;
    private const int MinEntries = 8;

    private static readonly (byte[] Name, byte[] Value)[] Static = [.. (
        ":authority|;:method|GET;:method|POST;:path|/;:path|/index.html;:scheme|http;:scheme|https;:status|200;"
        + ":status|204;:status|206;:status|304;:status|400;:status|404;:status|500;accept-charset|;"
        + "accept-encoding|gzip, deflate;accept-language|;accept-ranges|;accept|;access-control-allow-origin|;age|;"
        + "allow|;authorization|;cache-control|;content-disposition|;content-encoding|;content-language|;"
        + "content-length|;content-location|;content-range|;content-type|;cookie|;date|;etag|;expect|;expires|;from|;"
        + "host|;if-match|;if-modified-since|;if-none-match|;if-range|;if-unmodified-since|;last-modified|;link|;"
        + "location|;max-forwards|;proxy-authenticate|;proxy-authorization|;range|;referer|;refresh|;retry-after|;"
        + "server|;set-cookie|;strict-transport-security|;transfer-encoding|;user-agent|;vary|;via|;www-authenticate|")
        .Split(';').Select(f => (Ascii(f[..f.IndexOf('|')]), Ascii(f[(f.IndexOf('|') + 1)..])))];

    /// <summary>
    /// A hash table with open addressing, which maps each name to the index of its first static entry.
    /// </summary>
    private static readonly byte[] Names = Hashed();

    private byte[] _bytes = [];

    /// <summary>The range of <see cref="_bytes"/> that is in use.</summary>
    private int _start;
    private int _end;

    /// <summary>Lengths of name and value, as a ring.</summary>
    private (ushort Name, ushort Value)[] _entries = [];
    private int _oldest;
    private int _count;

    public static int StaticCount => Static.Length;

    /// <summary>Size as RFC 7541 counts it.</summary>
    public int Size => _end - _start + (_count * Overhead);

    public int MaxSize { get; private set; } = SizeLimit;

    /// <summary>Returns the index of the first static entry with this name, or 0 if there is none.</summary>
    public static int Find(ReadOnlySpan<byte> name)
    {
        for (int at = Hash(name); Names[at] != 0; at = (at + 1) & 127)
        {
            if (Static[Names[at] - 1].Name.AsSpan().SequenceEqual(name))
            {
                return Names[at];
            }
        }

        return 0;
    }

    /// <summary>
    /// Gets a field by its index, which starts at 1. The spans are valid until a field is added. Returns false if there
    /// is no such index.
    /// </summary>
    public bool Get(int number, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        name = default;
        value = default;
        if (number <= Static.Length)
        {
            if (number < 1)
            {
                return false;
            }

            name = Static[number - 1].Name;
            value = Static[number - 1].Value;
            return true;
        }

        int behind = number - Static.Length - 1;
        if (behind >= _count)
        {
            return false;
        }

        // Search backwards from the newest entry, because the indexes in use are mostly small.
        int end = _end;
        int mask = _entries.Length - 1;
        int at = _oldest + _count - 1;
        for (; behind > 0; behind--, at--)
        {
            end -= _entries[at & mask].Name + _entries[at & mask].Value;
        }

        var (n, v) = _entries[at & mask];
        name = _bytes.AsSpan(end - n - v, n);
        value = _bytes.AsSpan(end - v, v);
        return true;
    }

    /// <summary>
    /// Adds a field, and evicts the oldest ones to make room. The name and value must not point into the table itself.
    /// A field larger than the table empties it (RFC 7541, 4.4).
    /// </summary>
    public void Add(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        int size = name.Length + value.Length;
        Shrink(MaxSize - size - Overhead);
        if (size + Overhead > MaxSize)
        {
            return;
        }

        EnsureCapacity(size);
        name.CopyTo(_bytes.AsSpan(_end));
        value.CopyTo(_bytes.AsSpan(_end + name.Length));
        _end += size;
        _entries[(_oldest + _count++) & (_entries.Length - 1)] = ((ushort)name.Length, (ushort)value.Length);
    }

    public void SetMaxSize(int size)
    {
        MaxSize = size;
        Shrink(size);
    }

    private void Shrink(int size)
    {
        while (_count > 0 && Size > size)
        {
            var (name, value) = _entries[_oldest];
            _start += name + value;
            _oldest = (_oldest + 1) & (_entries.Length - 1);
            _count--;
        }
    }

    private void EnsureCapacity(int size)
    {
        if (_count == _entries.Length)
        {
            var larger = new (ushort, ushort)[Math.Max(MinEntries, 2 * _count)];
            for (int i = 0; i < _count; i++)
            {
                larger[i] = _entries[(_oldest + i) & (_count - 1)];
            }

            _entries = larger;
            _oldest = 0;
        }

        int used = _end - _start;
        if (_end + size <= _bytes.Length)
        {
            return;
        }

        byte[] from = _bytes;
        if (used + size > _bytes.Length)
        {
            _bytes = new byte[Math.Min(SizeLimit, Math.Max(MinBytes, 2 * (used + size)))];
        }

        from.AsSpan(_start, used).CopyTo(_bytes);
        _start = 0;
        _end = used;
    }

    private static byte[] Ascii(string text) => System.Text.Encoding.ASCII.GetBytes(text);

    private static int Hash(ReadOnlySpan<byte> name)
    {
        if (name.IsEmpty)
        {
            return 0;
        }

        return ((name.Length * 5) + name[0] + (name[^1] * 3) + (name[name.Length / 2] * 7)) & 127;
    }

    private static byte[] Hashed()
    {
        byte[] names = new byte[128];
        for (int i = 0; i < Static.Length; i++)
        {
            int at = Hash(Static[i].Name);
            while (names[at] != 0 && !Static[names[at] - 1].Name.AsSpan().SequenceEqual(Static[i].Name))
            {
                at = (at + 1) & 127;
            }

            if (names[at] == 0)
            {
                names[at] = (byte)(i + 1);
            }
        }

        return names;
    }
}
