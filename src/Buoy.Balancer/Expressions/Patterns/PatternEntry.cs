using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// One line of a map or list as the runtime API shows it, shared by all sets of its reference. There may be millions,
/// so the text is kept once, as bytes. The element also serves as its own entry in the first set, if that set compares
/// the text unchanged.
/// </summary>
internal sealed class PatternElement(long order, uint generation, byte[] key, byte[]? value, int line = 0)
    : PatternEntry(key)
{
    /// <summary>The <see cref="Line"/> of an element that a rule has added.</summary>
    public const int OfRule = -2;

    private const int Gone = -1;
    private bool _isOwnEntry;

    public override PatternElement Element => this;

    /// <summary>Whether any set has an entry for this element.</summary>
    public bool HasEntry => _isOwnEntry || OfNextSet is not null;

    /// <summary>
    /// A number that increases with each element created in the process. If several match, the lowest comes first.
    /// </summary>
    public long Order { get; } = order;

    /// <summary>The version it belongs to.</summary>
    public uint Generation { get; } = generation;

    /// <summary>The line number in the file, or 0 if the element is not from a file.</summary>
    public int Line { get; private set; } = line;

    /// <summary>The pattern as written.</summary>
    public byte[] Key => Text;

    /// <summary>The value as written; null in a list without values.</summary>
    public byte[]? WrittenValue { get; set; } = value;

    /// <summary><see cref="Key"/> as text, a character for each byte.</summary>
    public string Pattern => ByteText.Of(Key);

    /// <summary><see cref="WrittenValue"/> as text.</summary>
    public string? Sample => WrittenValue is null ? null : ByteText.Of(WrittenValue);

    /// <summary>Whether the element was deleted, and its reference has yet to drop it.</summary>
    public bool Deleted => Line == Gone;

    public void Delete() => Line = Gone;

    /// <summary>The element's entry in a set, by the set's position in the reference.</summary>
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

/// <summary>The type to which a map's values are converted (manual 7.3.1, <c>map_…_int</c>, <c>map_…_ip</c>).</summary>
internal enum MapOutput : byte
{
    /// <summary>Values are not used, as in an ACL.</summary>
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
    /// For text methods, the text to search for, in lower case if case is ignored. For Bin, the bytes. For Ip, 4 or 16
    /// bytes. For a single number, its bytes.
    /// </summary>
    public byte[] Text { get; init; } = text;

    /// <summary>The same element's entry in the next set of the reference.</summary>
    public PatternEntry? OfNextSet { get; set; }

    /// <summary>For Ip, the network's prefix length, or -1 if the mask is not contiguous.</summary>
    public virtual int Bits => 0;

    public virtual ByteRegex? Regex => null;

    /// <summary>The value in a map, or null. It is written by one thread at a time, and read by all.</summary>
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

/// <summary>An entry for the methods Int, Len and Version. Both ends of the range are included.</summary>
internal sealed class RangeEntry(PatternElement element, long low, long high) : DerivedEntry(element)
{
    public long Low => low;

    public long High => high;
}

/// <summary>An entry for the method Ip.</summary>
/// <param name="bits">See <see cref="PatternEntry.Bits"/>.</param>
/// <param name="mask">The network mask. It is used for IPv4 only.</param>
internal sealed class NetworkEntry(PatternElement element, int bits, uint mask) : DerivedEntry(element)
{
    public override int Bits => bits;

    public uint Mask => mask;
}

/// <summary>An entry for the methods Reg and Regm.</summary>
internal sealed class RegexEntry(PatternElement element, ByteRegex regex) : DerivedEntry(element)
{
    public override ByteRegex Regex => regex;
}
