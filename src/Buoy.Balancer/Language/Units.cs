using System.Globalization;

namespace Buoy.Balancer.Language;

/// <summary>
/// Numbers, times and sizes (configuration manual 2.5), and the C library's forgiving reading of integers.
/// </summary>
internal static class Units
{
    /// <summary>Returns the number at the start of the text, or 0 if there is none, like atoi(3).</summary>
    public static int Atoi(string text) => (int)Math.Clamp(Atol(text, out _), int.MinValue, int.MaxValue);

    /// <summary>As strtol(3); <paramref name="rest"/> is what follows the number.</summary>
    public static long Atol(string text, out string rest)
    {
        int i = 0;
        while (i < text.Length && text[i] is ' ' or '\t')
        {
            i++;
        }

        int start = i;
        if (i < text.Length && text[i] is '-' or '+')
        {
            i++;
        }

        int digits = i;
        while (i < text.Length && char.IsAsciiDigit(text[i]))
        {
            i++;
        }

        if (i == digits)
        {
            rest = text;
            return 0;
        }

        rest = text[i..];
        if (long.TryParse(
            text.AsSpan(start, i - start), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long v))
        {
            return v;
        }

        if (text[start] == '-')
        {
            return long.MinValue;
        }

        return long.MaxValue;
    }

    /// <summary>
    /// Parses a size in bytes, with an optional <c>k</c>, <c>m</c> or <c>g</c>. Returns null if it is invalid or
    /// exceeds 32 bits.
    /// </summary>
    public static long? Size(string text)
    {
        if (text is not [>= '0' and <= '9', ..])
        {
            return null;
        }

        long size = Size(text, out string rest);
        return size <= uint.MaxValue && rest.Length == 0 ? size : null;
    }

    /// <summary>The size at the start of the text; <paramref name="rest"/> is what follows its unit.</summary>
    public static long Size(string text, out string rest)
    {
        long number = Math.Clamp(Atol(text, out rest), int.MinValue, 1L << 32);
        int power = rest.Length == 0 || rest == text ? 0 : "kmg".IndexOf(char.ToLowerInvariant(rest[0])) + 1;
        rest = rest[Math.Sign(power)..];
        return number << (10 * power);
    }

    /// <summary>Parses permission bits in octal. Returns null if the text is invalid.</summary>
    public static int? Octal(string text)
    {
        const int MaxCount = 0x10000;
        int bits = 0;
        foreach (char c in text)
        {
            if (c is < '0' or > '7' || bits >= MaxCount)
            {
                return null;
            }

            bits = (bits * 8) + (c - '0');
        }

        return text.Length > 0 ? bits : null;
    }

    /// <summary>The errors in parsing a time.</summary>
    public enum TimeError { None, Unexpected, Overflow, Underflow }

    /// <summary>
    /// Reads a time; without a unit it counts in <paramref name="unit"/> ms. Values of microseconds are rounded up.
    /// </summary>
    public static TimeError Time(string text, out int milliseconds, out string unexpected, int unit = 1)
    {
        milliseconds = 0;
        unexpected = "";
        int i = 0;
        decimal value = 0;
        while (i < text.Length && char.IsAsciiDigit(text[i]))
        {
            value = Math.Min((value * 10) + (text[i++] - '0'), 1e20m);
        }

        string suffix = text[i..];
        if (i == 0)
        {
            unexpected = text.Length > 0 ? text[..1] : "";
            return TimeError.Unexpected;
        }

        decimal factor = suffix switch
        {
            "" => unit,
            "us" => 0.001m,
            "ms" => 1,
            "s" => 1000,
            "m" => 60_000,
            "h" => 3_600_000,
            "d" => 86_400_000,
            _ => 0,
        };
        if (factor == 0)
        {
            int unitLength = suffix switch
            {
                ['m' or 'u', 's', ..] => 2,
                ['s' or 'm' or 'h' or 'd', ..] => 1,
                _ => 0,
            };
            unexpected = suffix.Substring(Math.Min(unitLength, suffix.Length - 1), 1);
            if (unitLength > 0 && suffix.Length > unitLength)
            {
                // Characters after a valid unit cause only a warning. The caller finds the first of them in
                // "unexpected".
                var error = Time(text[..(i + unitLength)], out milliseconds, out _, unit);
                return error;
            }

            return TimeError.Unexpected;
        }

        decimal ms = Math.Ceiling(value * factor);
        if (ms > int.MaxValue)
        {
            return TimeError.Overflow;
        }

        milliseconds = (int)ms;
        if (value > 0 && value * factor < 1 && suffix == "us" && ms == 0)
        {
            return TimeError.Underflow;
        }

        return TimeError.None;
    }

    /// <summary>
    /// Returns the first character that is not allowed in the name of a section or a server, or null.
    /// </summary>
    public static char? BadNameCharacter(string name)
    {
        foreach (char c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('_' or '-' or '.' or ':'))
            {
                return c;
            }
        }

        return null;
    }
}
