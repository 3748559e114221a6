namespace Buoy.Http.Http2;

/// <summary>
/// Writes field blocks (RFC 7541) without a dynamic table. Names from the static table are sent as their index, and
/// everything else literally. That costs a few more bytes than other encoders send, but needs no state per connection.
/// </summary>
public static class HpackEncoder
{
    /// <summary>Names in the static table (RFC 7541, appendix A).</summary>
    public const int Authority = 1, Path = 4;
    private const int Method = 2, Status = 8;

    /// <summary>The complete encodings of fields in the static table.</summary>
    public const byte Http = 0x86, Https = 0x87;
    private const byte Get = 0x82, Post = 0x83;

    /// <summary>The most bytes that an encoded field takes in addition to its name and value.</summary>
    public const int Overhead = 13;

    /// <summary>The one-byte instruction that sets the size of the peer's dynamic table to 0 (RFC 7541, 4.2).</summary>
    public const byte NoTable = 0x20;

    /// <summary>Writes :status, and returns the number of bytes written.</summary>
    public static int WriteStatus(Span<byte> into, ReadOnlySpan<byte> digits)
    {
        int known = digits switch
        {
            [(byte)'2', (byte)'0', (byte)'0'] => 8,
            [(byte)'2', (byte)'0', (byte)'4'] => 9,
            [(byte)'2', (byte)'0', (byte)'6'] => 10,
            [(byte)'3', (byte)'0', (byte)'4'] => 11,
            [(byte)'4', (byte)'0', (byte)'0'] => 12,
            [(byte)'4', (byte)'0', (byte)'4'] => 13,
            [(byte)'5', (byte)'0', (byte)'0'] => 14,
            _ => 0,
        };
        if (known > 0)
        {
            into[0] = (byte)(0x80 | known);
            return 1;
        }

        into[0] = Status;
        return 1 + WriteText(into[1..], digits);
    }

    /// <summary>Writes :method, and returns the number of bytes written.</summary>
    public static int WriteMethod(Span<byte> into, ReadOnlySpan<byte> method)
    {
        if (method.SequenceEqual("GET"u8))
        {
            into[0] = Get;
            return 1;
        }

        if (method.SequenceEqual("POST"u8))
        {
            into[0] = Post;
            return 1;
        }

        return Write(into, Method, method);
    }

    /// <summary>Writes a field whose name is in the static table, and returns the number of bytes written.</summary>
    public static int Write(Span<byte> into, int name, ReadOnlySpan<byte> value)
    {
        int at = WriteNumber(into, 4, name);
        return at + WriteText(into[at..], value);
    }

    /// <summary>Writes a field, whose name must be lower-case, and returns the number of bytes written.</summary>
    public static int Write(Span<byte> into, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        int number = HpackTable.Find(name);
        int at = WriteNumber(into, 4, number);
        if (number == 0)
        {
            at += WriteText(into[at..], name);
        }

        return at + WriteText(into[at..], value);
    }

    internal static int WriteText(Span<byte> into, ReadOnlySpan<byte> text, int bits = 7)
    {
        int at = WriteNumber(into, bits, text.Length);
        text.CopyTo(into[at..]);
        return at + text.Length;
    }

    internal static int WriteNumber(Span<byte> into, int bits, int number)
    {
        int max = (1 << bits) - 1;
        if (number < max)
        {
            into[0] = (byte)number;
            return 1;
        }

        into[0] = (byte)max;
        int at = 1;
        for (number -= max; number >= 0x80; number >>= 7)
        {
            into[at++] = (byte)(number | 0x80);
        }

        into[at++] = (byte)number;
        return at;
    }
}
