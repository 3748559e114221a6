using System.Globalization;
using System.Text;
using Buoy.Linux;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>strftime(3) in the C locale.</summary>
internal static class StrfTime
{
    private static readonly CultureInfo C = CultureInfo.InvariantCulture;

    /// <summary>The format with its conversions replaced; an unknown one stays as it is.</summary>
    /// <param name="format">A strftime format.</param>
    /// <param name="time">The time, with the offset of its zone.</param>
    /// <param name="zone">The zone's name at that time.</param>
    /// <param name="nanoseconds">
    /// The fraction for %N and %3N, as in date(1). If it is null, they count as unknown conversions.
    /// </param>
    public static string Format(string format, DateTimeOffset time, string zone, long? nanoseconds = null)
    {
        var s = new StringBuilder();
        for (int i = 0; i < format.Length; i++)
        {
            if (format[i] != '%' || i + 1 == format.Length)
            {
                s.Append(format[i]);
                continue;
            }

            char c = format[++i];
            if (nanoseconds is { } fraction && format.AsSpan(i) is ['N', ..] or [>= '1' and <= '9', 'N', ..])
            {
                s.Append(fraction.ToString("D9", C), 0, c == 'N' ? 9 : format[i++] - '0');
                continue;
            }

            char flag = c is '-' or '_' or '0' or '^' && i + 1 < format.Length ? c : default;
            if (flag != default)
            {
                c = format[++i];
            }

            if (c is 'E' or 'O' && i + 1 < format.Length)
            {
                c = format[++i];
            }

            if (TimeConversions.Of(c, time, zone) is { } text)
            {
                s.Append(Flagged(text, flag));
            }
            else
            {
                s.Append(flag == default ? $"%{c}" : $"%{flag}{c}");
            }
        }

        return s.ToString();
    }

    /// <summary>The flags of the GNU C library: no padding, spaces, zeros, upper case.</summary>
    private static string Flagged(string text, char flag)
    {
        if (flag == '^')
        {
            return text.ToUpperInvariant();
        }

        if (flag is '-' or '_' or '0' && long.TryParse(text, NumberStyles.AllowLeadingWhite, C, out long number))
        {
            int width = flag == '-' ? 0 : text.Length;
            char padding = flag == '_' ? ' ' : '0';
            return number.ToString(C).PadLeft(width, padding);
        }

        return text;
    }
}
