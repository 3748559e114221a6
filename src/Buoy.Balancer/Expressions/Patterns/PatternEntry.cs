using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// One line of a map or list as the runtime API shows it; shared by all sets that use its reference. There may be
/// millions: text is kept once, as bytes, and it is its own entry in a first set that compares the text as it is.
/// </summary>
internal sealed class PatternElement(long order, uint generation, byte[] key, byte[]? value, int line = 0)
    : PatternEntry(key)
{
    /// <summary>The <see cref="Line"/> of one that a rule has added.</summary>
    public const int OfRule = -2;

    private const int Gone = -1;
    private bool _isOwnEntry;

    public override PatternElement Element => this;

    /// <summary>A set has an entry for it.</summary>
    public bool HasEntry => _isOwnEntry || OfNextSet is not null;

    /// <summary>Rises with each element of the process: where several match, the lowest comes first.</summary>
    public long Order { get; } = order;

    /// <summary>The version it belongs to.</summary>
    public uint Generation { get; } = generation;

    /// <summary>Its line in the file, 0 = not from a file.</summary>
    public int Line { get; private set; } = line;

    /// <summary>The pattern as written.</summary>
    public byte[] Key => Text;

    /// <summary>The value as written; null in a list without values.</summary>
    public byte[]? WrittenValue { get; set; } = value;

    /// <summary><see cref="Key"/> as text, a character for each byte.</summary>
    public string Pattern => ByteText.Of(Key);

    /// <summary><see cref="WrittenValue"/> as text.</summary>
    public string? Sample => WrittenValue is null ? null : ByteText.Of(WrittenValue);

    /// <summary>It was deleted, and its reference has yet to drop it.</summary>
    public bool Deleted => Line == Gone;

    public void Delete() => Line = Gone;

    /// <summary>What it was made into, one per set of the reference, in their order.</summary>
    public PatternEntry this[int set]
    {
        get
        {
            var entry = _isOwnEntry ? this : OfNextSet!;
            for (; set > 0; set--)
            {
                entry = entry.OfNextSet!;
            }

            return entry;
        }
    }

    /// <summary>Adds the entry of the next set.</summary>
    public void Add(PatternEntry entry)
    {
        if (entry == this)
        {
            _isOwnEntry = true;
            return;
        }

        PatternEntry last = this;
        while (last.OfNextSet is { } next)
        {
            last = next;
        }

        last.OfNextSet = entry;
    }
}

/// <summary>What the value of a map is made into (manual 7.3.1, <c>map_…_int</c>, <c>map_…_ip</c>).</summary>
internal enum MapOutput : byte
{
    /// <summary>Values are not used: an ACL.</summary>
    None,
    Text,
    Integer,
    Address,
}

/// <summary>A value of a map, ready for use. Replaced as a whole when it changes.</summary>
internal sealed class MapValue(byte[] bytes, long integer)
{
    private static readonly MapValue Unused = new([], 0);

    public byte[] Text => bytes;

    /// <summary>4 or 16 bytes.</summary>
    public byte[] Address => bytes;

    public long Integer => integer;

    /// <summary>Reads a value; null where it is not of that type.</summary>
    public static MapValue? Read(string text, MapOutput output) => Read(ByteText.Bytes(text), output);

    /// <inheritdoc cref="Read(string, MapOutput)"/>
    public static MapValue? Read(byte[] text, MapOutput output)
    {
        switch (output)
        {
            case MapOutput.None:
                return Unused;
            case MapOutput.Integer:
                long number = Language.Units.Atol(ByteText.Of(text), out string rest);
                return rest.Length == 0 ? new MapValue([], number) : null;
            case MapOutput.Address:
                Span<byte> address = stackalloc byte[16];
                int length = Expressions.Samples.SampleCasts.Address(text, address);
                return length > 0 ? new MapValue(address[..length].ToArray(), 0) : null;
            default:
                return new MapValue(text, 0);
        }
    }
}

/// <summary>A pattern made ready for one matching method.</summary>
internal abstract class PatternEntry(byte[] text)
{
    private MapValue? _value;

    public abstract PatternElement Element { get; }

    /// <summary>
    /// Text methods: what to look for (folded to lower case where case is ignored). Bin: the bytes. Ip: 4 or 16 bytes.
    /// A single number: its bytes.
    /// </summary>
    public byte[] Text { get; init; } = text;

    /// <summary>The same element's entry in the next set of the reference.</summary>
    public PatternEntry? OfNextSet { get; set; }

    /// <summary>Ip: bits of the network, -1 where the mask has holes.</summary>
    public virtual int Bits => 0;

    public virtual ByteRegex? Regex => null;

    /// <summary>The value in a map, null = none. Written by one thread at a time, read by all.</summary>
    public MapValue? Value
    {
        get => Volatile.Read(ref _value);
        set => Volatile.Write(ref _value, value);
    }
}

/// <summary>An entry that is not the element itself.</summary>
internal class DerivedEntry(PatternElement element) : PatternEntry([])
{
    public override PatternElement Element => element;
}

/// <summary>Int, Len, Version: both ends of the range belong to it.</summary>
internal sealed class RangeEntry(PatternElement element, long low, long high) : DerivedEntry(element)
{
    public long Low => low;

    public long High => high;
}

/// <summary>Ip.</summary>
/// <param name="bits">See <see cref="PatternEntry.Bits"/>.</param>
/// <param name="mask">Of IPv4.</param>
internal sealed class NetworkEntry(PatternElement element, int bits, uint mask) : DerivedEntry(element)
{
    public override int Bits => bits;

    public uint Mask => mask;
}

/// <summary>Reg, Regm.</summary>
internal sealed class RegexEntry(PatternElement element, ByteRegex regex) : DerivedEntry(element)
{
    public override ByteRegex Regex => regex;
}
