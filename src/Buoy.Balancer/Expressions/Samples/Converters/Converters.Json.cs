using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Buoy.Balancer.Expressions.Samples.Converters;

/// <summary><c>json_query</c>, <c>jwt_header_query</c> and <c>jwt_payload_query</c> (manual 7.3.1).</summary>
internal static unsafe class JsonConverters
{
    public static IEnumerable<ConverterEntry> Entries() =>
    [
        new("json_query", "string[,string]", SampleType.Str, SampleType.Any, Query,
            (a, _) => a[0] is { Length: > 0 } ? CheckType(a) : "the path is missing; expected one such as $.name"),
        new("jwt_header_query", "[string,string]", SampleType.Bin, SampleType.Any,
            (SampleScope c, SampleArguments a, ref Sample s) => Token(c, a, ref s, 0), (a, _) => CheckType(a)),
        new("jwt_payload_query", "[string,string]", SampleType.Bin, SampleType.Any,
            (SampleScope c, SampleArguments a, ref Sample s) => Token(c, a, ref s, 1), (a, _) => CheckType(a)),
    ];

    private static string? CheckType(SampleArguments arguments)
    {
        if (arguments[1] is { Length: > 0 } a && a.Text != "int")
        {
            return "the second argument can only be int";
        }

        return null;
    }

    private static bool Query(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        bool integer = arguments[1] is { Length: > 0 };
        var kind = new JsonPath(sample.Bytes).Find(arguments[0]!.Bytes, out var value);
        switch (kind)
        {
            case JsonKind.Array:
                return sample.SetCopy(scope, value);
            case JsonKind.Text:
                byte* p = scope.Temporary.Take(value.Length * 3);
                int n = p == null ? -1 : JsonPath.Unescape(value, new Span<byte>(p, value.Length * 3));
                sample.SetText(p, Math.Max(0, n));
                return n >= 0;
            case JsonKind.Number when value[0] is (byte)'-' or (>= (byte)'0' and <= (byte)'9'):
                _ = sample.Bytes.Overlaps(value, out int at);
                if (integer)
                {
                    return Whole(sample.Bytes[at..], ref sample);
                }

                return Utf8Parser.TryParse(value, out double number, out _)
                    && sample.SetCopy(scope, Encoding.ASCII.GetBytes(ShortNumber(number)));
            case JsonKind.True or JsonKind.False:
                sample.SetBool(kind == JsonKind.True);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Parses an integer with strtol(3)'s rules, as HAProxy does: an exponent is ignored, and 010 is octal.
    /// </summary>
    private static bool Whole(ReadOnlySpan<byte> text, ref Sample sample)
    {
        int sign = text[0] == '-' ? -1 : 1;
        text = text[(sign < 0 ? 1 : 0)..];
        int radix = text switch
        {
            [(byte)'0', (byte)'x' or (byte)'X', ..] => 16,
            [(byte)'0', ..] => 8,
            _ => 10,
        };
        double number = 0;
        foreach (byte b in text[(radix == 16 ? 2 : 0)..])
        {
            int digit = "0123456789abcdef"u8[..radix].IndexOf(Patterns.AsciiFold.Lower(b));
            if (digit < 0)
            {
                break;
            }

            number = (number * radix) + (sign * digit);
        }

        // From this magnitude on, JSON does not represent integers exactly (RFC 8259, 6).
        const double Limit = 1L << 53;
        sample.SetInteger(Math.Abs(number) < Limit ? (long)number : 0);
        return Math.Abs(number) < Limit;
    }

    /// <summary>Formats a number like printf's %g, with six significant digits.</summary>
    private static string ShortNumber(double number)
    {
        const int Digits = 6;
        if (double.IsInfinity(number))
        {
            return number > 0 ? "inf" : "-inf";
        }

        string exponential = number.ToString("e5", CultureInfo.InvariantCulture);
        int at = exponential.IndexOf('e');
        int exponent = int.Parse(exponential.AsSpan(at + 1), NumberStyles.AllowLeadingSign,
            CultureInfo.InvariantCulture);
        if (number == 0 || (exponent >= -4 && exponent < Digits))
        {
            return number.ToString("0." + new string('#', Digits - 1 - Math.Min(exponent, Digits - 1)),
                CultureInfo.InvariantCulture);
        }

        string mantissa = exponential[..at].TrimEnd('0').TrimEnd('.');
        return FormattableString.Invariant($"{mantissa}e{(exponent < 0 ? '-' : '+')}{Math.Abs(exponent):00}");
    }

    /// <summary>
    /// Decodes a JWT's header (part 0) or payload (part 1), and runs the query on it, if there is one.
    /// </summary>
    private static bool Token(SampleScope scope, SampleArguments arguments, ref Sample sample, int part)
    {
        var rest = sample.Bytes;
        int first = rest.IndexOf((byte)'.');
        if (part > 0 && first < 0)
        {
            return false;
        }

        // A token with too few or too many parts must not get past a rule on its claims.
        if (part != 0)
        {
            rest = rest[(first + 1)..];
        }

        int end = rest.IndexOf((byte)'.');
        var encoded = end >= 0 ? rest[..end] : rest;
        byte* p = scope.Temporary.Take(encoded.Length);
        int n = p == null ? -1 : Base64Text.Decode(encoded, new Span<byte>(p, encoded.Length), url: true);
        if (n < 0)
        {
            return false;
        }

        sample.SetText(p, n, SampleType.Bin);
        return arguments[0] is not { Length: > 0 } || Query(scope, arguments, ref sample);
    }
}
