using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>Parses the text of patterns (configuration manual 7.1.1 to 7.1.6).</summary>
internal static class PatternReader
{
    private const int BitsV4 = 32;
    private const int BitsV6 = 128;

    /// <summary>Parses an element's pattern for a method. Returns null and an error if it is invalid.</summary>
    /// <param name="element">The element whose pattern is parsed.</param>
    /// <param name="method">How it will be compared.</param>
    /// <param name="ignoreCase">Whether <c>-i</c> was given.</param>
    /// <param name="resolve">
    /// Whether host names are resolved, for the method Ip. That is done only while the configuration is read, and
    /// without <c>-n</c>.
    /// </param>
    /// <param name="error">For example <c>'x' is not a number</c>.</param>
    public static PatternEntry? Read(
        PatternElement element, MatchMethod method, bool ignoreCase, bool resolve, out string error)
    {
        error = "";
        switch (method)
        {
            case MatchMethod.Found or MatchMethod.Bool:
                return new DerivedEntry(element);
            case MatchMethod.Int or MatchMethod.Len:
                return Range(element, out error);
            case MatchMethod.Version:
                return Version(element, out error);
            case MatchMethod.Ip:
                return Network(element, resolve, out error);
            case MatchMethod.Bin:
                return Binary(element, out error);
            case MatchMethod.Reg or MatchMethod.Regm:
                if (ByteRegex.Create(
                    element.Pattern, ignoreCase, method == MatchMethod.Regm, out error) is not { } regex)
                {
                    return null;
                }

                return new RegexEntry(element, regex);
            default:
                byte[] bytes = element.Key;
                if (method is MatchMethod.Dir or MatchMethod.Dom)
                {
                    bytes = WordMatch.Strip(bytes, method);
                }

                if (ignoreCase && bytes.AsSpan().ContainsAnyInRange((byte)'A', (byte)'Z'))
                {
                    bytes = AsciiFold.Lower(bytes);
                }

                if (bytes == element.Key && !element.HasEntry)
                {
                    return element;
                }

                return new DerivedEntry(element) { Text = bytes };
        }
    }

    /// <summary>
    /// Parses a number, or a range with a colon or a hyphen. As in HAProxy, <c>-3</c> means all numbers up to 3.
    /// </summary>
    private static PatternEntry? Range(PatternElement element, out string error)
    {
        string text = element.Pattern;
        int digits = 0;
        while (digits < text.Length && char.IsAsciiDigit(text[digits]))
        {
            digits++;
        }

        long low = digits > 0 ? Units.Atol(text[..digits], out _) : long.MinValue;
        bool range = digits < text.Length && text[digits] is ':' or '-';
        long high = low;
        bool good = digits > 0 && digits == text.Length;
        if (range)
        {
            string end = text[(digits + 1)..];
            string rest = "";
            high = end.Length == 0 ? long.MaxValue : Units.Atol(end, out rest);
            good = rest.Length == 0 && (digits > 0 || end.Length > 0) && low <= high;
        }

        if (!good)
        {
            bool hasSeparator = text.AsSpan().ContainsAny(':', '-');
            error = hasSeparator ? $"'{text}' is not a valid number range" : $"'{text}' is not a number";
            return null;
        }

        error = "";
        return Numbers(element, low, high);
    }

    private static RangeEntry Numbers(PatternElement element, long low, long high)
    {
        byte[] key = [];
        if (low == high)
        {
            key = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(key, low);
        }

        return new RangeEntry(element, low, high) { Text = key };
    }

    /// <summary>
    /// Parses a version or a range of them: <c>3</c>, <c>3.1</c>, <c>3:3.1</c>, <c>3.1-3.4</c>. Major and minor take 16
    /// bits each.
    /// </summary>
    private static PatternEntry? Version(PatternElement element, out string error)
    {
        string text = element.Pattern;
        int colon = text.AsSpan().IndexOfAny(':', '-');
        string low = colon < 0 ? text : text[..colon];
        string high = colon < 0 ? text : text[(colon + 1)..];
        error = "";
        long? from = low.Length == 0 && colon >= 0 ? 0 : Number(low, 0);
        long? to = high.Length == 0 && colon >= 0 ? long.MaxValue : Number(high, 0);
        if (from is null || to is null || text is "" or ":" or "-" || to < from)
        {
            error = colon < 0 ? $"'{text}' is not a dotted number" : "expected a version such as 1.1, or a range of "
                + $"two, but got '{text}'";
            return null;
        }

        return Numbers(element, from.Value, to.Value);

        static long? Number(string part, long minor)
        {
            int dot = part.IndexOf('.');
            string major = dot < 0 ? part : part[..dot];
            bool good = ushort.TryParse(major, NumberStyles.None, CultureInfo.InvariantCulture, out ushort a);
            if (dot >= 0)
            {
                good &= ushort.TryParse(part[(dot + 1)..], NumberStyles.None, CultureInfo.InvariantCulture,
                    out ushort b);
                minor = b;
            }

            return good ? ((long)a << 16) | minor : null;
        }
    }

    private static PatternEntry? Binary(PatternElement element, out string error)
    {
        string text = element.Pattern;
        error = "";
        if (text.Length % 2 != 0)
        {
            error = "each byte needs two hexadecimal digits, but one is left over";
            return null;
        }

        foreach (char c in text)
        {
            if (!char.IsAsciiHexDigit(c))
            {
                error = $"expected only 0 to 9 and a to f, but got '{c}'";
                return null;
            }
        }

        return new DerivedEntry(element) { Text = Convert.FromHexString(text) };
    }

    private static PatternEntry? Network(PatternElement element, bool resolve, out string error)
    {
        error = "";
        if (Plain4(element.Key) is { } plain)
        {
            return Entry4(element, plain, uint.MaxValue);
        }

        string text = element.Pattern;
        int slash = text.IndexOf('/');
        string host = slash < 0 ? text : text[..slash];
        string? mask = slash < 0 ? null : text[(slash + 1)..];
        error = "";
        bool colon = host.Contains(':');
        if (!colon && (V4(host) ?? (resolve ? Lookup(host) : null)) is { } four && Mask4(mask) is { } cut)
        {
            return Entry4(element, four & cut, cut);
        }

        if (colon && !host.AsSpan().ContainsAny('%', '[', ']') && IPAddress.TryParse(host, out var six)
            && six.AddressFamily == AddressFamily.InterNetworkV6)
        {
            int bits = BitsV6;
            bool hasBits = mask is null
                || int.TryParse(mask, NumberStyles.None, CultureInfo.InvariantCulture, out bits);
            if (hasBits && bits <= BitsV6)
            {
                return new NetworkEntry(element, bits, 0) { Text = six.GetAddressBytes() };
            }
        }

        error = $"expected an IP address or a network, but got '{text}'";
        return null;
    }

    private static PatternEntry Entry4(PatternElement element, uint address, uint mask)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, address);
        bool holes = (~mask & (~mask + 1)) != 0;
        int bits = holes ? -1 : System.Numerics.BitOperations.PopCount(mask);
        return new NetworkEntry(element, bits, mask) { Text = bytes };
    }

    /// <summary>
    /// Parses a plain dotted IPv4 address, which is common in long lists, without allocating a string. Returns null for
    /// anything else.
    /// </summary>
    private static uint? Plain4(ReadOnlySpan<byte> text)
    {
        const int Parts = 4;
        uint address = 0, part = 0;
        int digits = 0, dots = 0;
        foreach (byte b in text)
        {
            if (b is >= (byte)'0' and <= (byte)'9' && ++digits <= 3)
            {
                part = (part * 10) + b - '0';
            }
            else if (b == '.' && digits > 0 && part <= byte.MaxValue && ++dots < Parts)
            {
                address = (address << 8) | part;
                part = 0;
                digits = 0;
            }
            else
            {
                return null;
            }
        }

        if (dots == Parts - 1 && digits > 0 && part <= byte.MaxValue)
        {
            return (address << 8) | part;
        }

        return null;
    }

    /// <summary>
    /// Parses a dotted IPv4 address that may be abbreviated. The last number is the last byte, and omitted bytes are 0
    /// (10.12 = 10.0.0.12).
    /// </summary>
    private static uint? V4(string text)
    {
        string[] parts = text.Split('.');
        if (parts.Length > 4)
        {
            return null;
        }

        uint value = 0;
        for (int i = 0; i < parts.Length; i++)
        {
            if (parts[i].Length is 0 or > 3
                || !byte.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out byte b))
            {
                return null;
            }

            value |= (uint)b << (i == parts.Length - 1 ? 0 : 24 - (8 * i));
        }

        return value;
    }

    private static uint? Mask4(string? text)
    {
        if (text is null)
        {
            return uint.MaxValue;
        }

        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int bits))
        {
            if (bits > BitsV4)
            {
                return null;
            }

            return bits == 0 ? 0 : uint.MaxValue << (BitsV4 - bits);
        }

        return text.Count(c => c == '.') == 3 ? V4(text) : null;
    }

    private static uint? Lookup(string host)
    {
        if (host.Length == 0)
        {
            return null;
        }

        try
        {
            foreach (var a in NameLookup.Resolve(host, AddressFamily.InterNetwork))
            {
                var address = NameLookup.Vanished?.ForPattern(host, a) ?? a;
                return BinaryPrimitives.ReadUInt32BigEndian(address.GetAddressBytes());
            }
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            // The name does not resolve. The caller reports the error.
        }

        return null;
    }
}
