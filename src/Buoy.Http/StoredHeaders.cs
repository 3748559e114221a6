using System.Runtime.InteropServices;

namespace Buoy.Http;

/// <summary>
/// A header section that the balancer wrote itself, packed or as HTTP/1 lines. It is split, not checked: what a peer
/// sent is read by <see cref="HttpHead"/>.
/// </summary>
public readonly ref struct StoredHeaders
{
    private readonly ReadOnlySpan<byte> _fields;

    /// <param name="data">The header section, which may be followed by a body.</param>
    public StoredHeaders(ReadOnlySpan<byte> data)
    {
        IsPacked = BeginsPacked(data);
        if (IsPacked)
        {
            var start = MemoryMarshal.Read<PackedHeaders>(data);
            Length = start.Length;
            Start = data[..start.Fields];
            First = data.Slice(PackedHeaders.Size, start.FirstLength);
            Second = data.Slice(PackedHeaders.Size + start.FirstLength, start.SecondLength);
            _fields = data[start.Fields..Length];
            return;
        }

        Start = data[..(data.IndexOf((byte)'\n') + 1)];
        int space = Start.IndexOf((byte)' '), last = Start.LastIndexOf((byte)' ');
        if (space <= 0)
        {
            return;
        }

        // A version has a slash, and a method has none.
        bool response = Start[..space].Contains((byte)'/');
        if (response ? Start.Length < space + 4 : last <= space + 1)
        {
            return;
        }

        First = response ? Start.Slice(space + 1, 3) : Start[..space];
        Second = response ? Start[(space + 4)..].Trim(" \r\n"u8) : Start[(space + 1)..last];
        int at = Start.Length;
        while (true)
        {
            int end = data[at..].IndexOf((byte)'\n');
            if (end < 0)
            {
                return;
            }

            if (end == 0 || (end == 1 && data[at] == '\r'))
            {
                _fields = data[Start.Length..at];
                Length = at + end + 1;
                return;
            }

            at += end + 1;
        }
    }

    public static bool BeginsPacked(ReadOnlySpan<byte> data) => data is [0, ..];

    public bool IsPacked { get; }

    /// <summary>The length of the section, or 0 if the data does not begin with a complete one.</summary>
    public int Length { get; }

    /// <summary>Everything before the first field: the start line, or its packed equivalent.</summary>
    public ReadOnlySpan<byte> Start { get; }

    /// <summary>A request's method, or a response's three digits.</summary>
    public ReadOnlySpan<byte> First { get; }

    /// <summary>A request's target, or a response's reason.</summary>
    public ReadOnlySpan<byte> Second { get; }

    public FieldReader Fields => new(_fields, IsPacked);

    /// <summary>Returns the value of the first field with this name, or an empty span if there is none.</summary>
    public ReadOnlySpan<byte> Find(ReadOnlySpan<byte> lowerName)
    {
        for (var fields = Fields; fields.Next(out var name, out var value);)
        {
            if (name.Length == lowerName.Length && System.Text.Ascii.EqualsIgnoreCase(name, lowerName))
            {
                return value;
            }
        }

        return default;
    }
}

/// <summary>The fields of a <see cref="StoredHeaders"/>, or trailers, in order. Packed names are lower-case.</summary>
public ref struct FieldReader(ReadOnlySpan<byte> fields, bool packed)
{
    private ReadOnlySpan<byte> _rest = fields;

    public bool IsPacked { get; } = packed;

    public bool Next(out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        while (IsPacked && !_rest.IsEmpty)
        {
            var lengths = PackedHeaders.LengthsOf(MemoryMarshal.Read<uint>(_rest));
            name = _rest.Slice(PackedHeaders.RecordSize, lengths.Name);
            value = _rest.Slice(PackedHeaders.RecordSize + lengths.Name, lengths.Value);
            _rest = _rest[(PackedHeaders.RecordSize + lengths.Name + lengths.Value)..];
            if (!name.IsEmpty)
            {
                return true;
            }
        }

        while (!IsPacked)
        {
            int end = _rest.IndexOf((byte)'\n');
            if (end <= 0)
            {
                break;
            }

            var line = _rest[..end];
            _rest = _rest[(end + 1)..];
            int colon = line.IndexOf((byte)':');
            if (colon > 0)
            {
                name = line[..colon];
                value = line[(colon + 1)..].Trim(" \t\r"u8);
                return true;
            }
        }

        name = default;
        value = default;
        return false;
    }
}
