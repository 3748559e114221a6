using System.Globalization;
using System.Text;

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

            if (One(c, time, zone) is { } text)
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

    private static string? One(char c, DateTimeOffset t, string zone) => c switch
    {
        'a' => t.ToString("ddd", C),
        'A' => t.ToString("dddd", C),
        'b' or 'h' => t.ToString("MMM", C),
        'B' => t.ToString("MMMM", C),
        'c' => Format("%a %b %e %H:%M:%S %Y", t, zone),
        'C' => (t.Year / 100).ToString("00", C),
        'd' => t.ToString("dd", C),
        'D' or 'x' => Format("%m/%d/%y", t, zone),
        'e' => t.Day.ToString(C).PadLeft(2),
        'F' => Format("%Y-%m-%d", t, zone),
        'g' => (ISOWeek.GetYear(t.DateTime) % 100).ToString("00", C),
        'G' => ISOWeek.GetYear(t.DateTime).ToString(C),
        'H' => t.ToString("HH", C),
        'I' => t.ToString("hh", C),
        'j' => t.DayOfYear.ToString("000", C),
        'k' => t.Hour.ToString(C).PadLeft(2),
        'l' => (((t.Hour + 11) % 12) + 1).ToString(C).PadLeft(2),
        'm' => t.ToString("MM", C),
        'M' => t.ToString("mm", C),
        'n' => "\n",
        'p' => t.Hour < 12 ? "AM" : "PM",
        'P' => t.Hour < 12 ? "am" : "pm",
        'r' => Format("%I:%M:%S %p", t, zone),
        'R' => Format("%H:%M", t, zone),
        's' => t.ToUnixTimeSeconds().ToString(C),
        'S' => t.ToString("ss", C),
        't' => "\t",
        'T' or 'X' => Format("%H:%M:%S", t, zone),
        'u' => (((int)t.DayOfWeek + 6) % 7 + 1).ToString(C),
        'U' => ((t.DayOfYear + 6 - (int)t.DayOfWeek) / 7).ToString("00", C),
        'V' => ISOWeek.GetWeekOfYear(t.DateTime).ToString("00", C),
        'w' => ((int)t.DayOfWeek).ToString(C),
        'W' => ((t.DayOfYear + 6 - (((int)t.DayOfWeek + 6) % 7)) / 7).ToString("00", C),
        'y' => (t.Year % 100).ToString("00", C),
        'Y' => t.Year.ToString(C),
        'z' => (t.Offset < TimeSpan.Zero ? "-" : "+") + t.Offset.ToString("hhmm", C),
        'Z' => zone,
        '%' => "%",
        _ => null,
    };
}
