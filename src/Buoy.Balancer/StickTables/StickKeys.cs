using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.StickTables;

/// <summary>
/// Makes table keys from samples and from text, and formats them. Integers are stored little-endian, because entries
/// are listed in the order of their bytes and HAProxy has that order on a little-endian machine.
/// </summary>
internal static unsafe class StickKeys
{
    /// <summary>The type a sample is cast to before it is a key.</summary>
    public static SampleType TypeOf(StickKeyType type) => type switch
    {
        StickKeyType.Ip => SampleType.Ipv4,
        StickKeyType.Ipv6 => SampleType.Ipv6,
        StickKeyType.Integer => SampleType.Sint,
        StickKeyType.String => SampleType.Str,
        _ => SampleType.Bin,
    };

    /// <summary>
    /// Converts a sample to a key of the table. Text is cut to the table's length, and binary data is cut or padded
    /// with zeros. The key is valid as long as the sample. Returns false if the sample cannot be converted.
    /// </summary>
    public static bool Make(SampleScope scope, StickTableConfig table, ref Sample sample, out ReadOnlySpan<byte> key)
    {
        key = default;
        if (!SampleCasts.Apply(scope, ref sample, TypeOf(table.Type)))
        {
            return false;
        }

        switch (table.Type)
        {
            case StickKeyType.Ip or StickKeyType.Ipv6:
                return Copy(scope, sample.AddressSpan, table.Type == StickKeyType.Ip ? 4 : 16, out key);
            case StickKeyType.Integer:
                Span<byte> number = stackalloc byte[sizeof(uint)];
                BinaryPrimitives.WriteUInt32LittleEndian(number, (uint)sample.Integer);
                return Copy(scope, number, number.Length, out key);
            case StickKeyType.Binary when sample.Length < table.Length:
                return Copy(scope, sample.Bytes, table.Length, out key);
            default:
                key = sample.Bytes[..Math.Min(sample.Length, table.Length)];
                return true;
        }
    }

    /// <summary>Formats a key as the runtime API shows it.</summary>
    public static string Show(StickKeyType type, ReadOnlySpan<byte> key) => type switch
    {
        StickKeyType.Ip or StickKeyType.Ipv6 => new IPAddress(key).ToString(),
        StickKeyType.Integer => BinaryPrimitives.ReadUInt32LittleEndian(key).ToString(CultureInfo.InvariantCulture),
        StickKeyType.String => Escaped(key),
        _ => Convert.ToHexString(key),
    };

    /// <summary>Parses a key from the runtime API. Returns false if the text is not a valid key of the table.</summary>
    public static bool Read(StickTableConfig table, string text, out byte[] key)
    {
        key = [];
        switch (table.Type)
        {
            case StickKeyType.Ip or StickKeyType.Ipv6:
                if (!IPAddress.TryParse(text, out var address))
                {
                    return false;
                }

                // The address is converted as a client's is, so that it names the entry of that client.
                if (table.Type == StickKeyType.Ipv6)
                {
                    key = address.MapToIPv6().GetAddressBytes();
                    return true;
                }

                key = (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).GetAddressBytes();
                return key.Length == 4;
            case StickKeyType.Integer:
                if (!uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint number))
                {
                    return false;
                }

                key = new byte[sizeof(uint)];
                BinaryPrimitives.WriteUInt32LittleEndian(key, number);
                return true;
            default:
                key = ByteText.Bytes(text.Length > table.Length ? text[..table.Length] : text);
                return true;
        }
    }

    /// <summary>
    /// Escapes a string key. Separators get a backslash, and unprintable bytes become <c>\t</c>, <c>\n</c>, <c>\r</c>,
    /// <c>\e</c> or a code such as <c>\x01</c>.
    /// </summary>
    private static string Escaped(ReadOnlySpan<byte> key)
    {
        if (!key.ContainsAnyExceptInRange((byte)'!', (byte)'~') && !key.ContainsAny((byte)'=', (byte)'\\'))
        {
            return Encoding.ASCII.GetString(key);
        }

        var s = new StringBuilder(key.Length);
        foreach (byte b in key)
        {
            _ = b switch
            {
                (byte)' ' or (byte)'=' or (byte)'\\' => s.Append('\\').Append((char)b),
                (byte)'\t' => s.Append("\\t"),
                (byte)'\n' => s.Append("\\n"),
                (byte)'\r' => s.Append("\\r"),
                0x1b => s.Append("\\e"),
                > 0x1f and < 0x7f => s.Append((char)b),
                _ => s.Append(CultureInfo.InvariantCulture, $"\\x{b:X2}"),
            };
        }

        return s.ToString();
    }

    private static bool Copy(SampleScope scope, scoped ReadOnlySpan<byte> bytes, int length, out ReadOnlySpan<byte> key)
    {
        byte* p = scope.Temporary.Take(length);
        key = new ReadOnlySpan<byte>(p, p == null ? 0 : length);
        if (p == null)
        {
            return false;
        }

        var into = new Span<byte>(p, length);
        into.Clear();
        bytes.CopyTo(into);
        return true;
    }
}
