using System.Globalization;
using System.Text;

namespace Buoy.Cluster.Controller.Alerts;

/// <summary>A time as date(1) and strftime(3) write it in the C locale, with date's <c>%N</c>.</summary>
public static class DateFormat
{
    private const int NanosecondDigits = 9;

    /// <summary>
    /// Formats <paramref name="t"/> in its own offset. Text that is not a known conversion is copied as it is.
    /// </summary>
    public static string Format(string format, DateTimeOffset t)
    {
        var b = new StringBuilder();
        for (int i = 0; i < format.Length; i++)
        {
            if (format[i] != '%' || i + 1 == format.Length)
            {
                b.Append(format[i]);
                continue;
            }

            int start = i++;
            int width = 0;
            for (; i < format.Length && char.IsAsciiDigit(format[i]) && width < 100; i++)
            {
                width = (width * 10) + format[i] - '0';
            }

            string? text = i < format.Length ? Part(format[i], width, t) : null;
            b.Append(text ?? format[start..Math.Min(format.Length, i + 1)]);
        }

        return b.ToString();
    }

    private static string? Part(char c, int width, DateTimeOffset t)
    {
        string F(string f) => t.ToString(f, CultureInfo.InvariantCulture);
        string Padded(int n, int digits) => n.ToString(CultureInfo.InvariantCulture).PadLeft(digits);
        return c switch
        {
            'N' => F("fffffff").PadRight(NanosecondDigits, '0')[..(width is > 0 and < NanosecondDigits
                ? width : NanosecondDigits)],
            'H' => F("HH"), 'I' => F("hh"), 'M' => F("mm"), 'S' => F("ss"), 'p' => F("tt"), 'P' =>
                F("tt").ToLowerInvariant(),
            'k' => Padded(t.Hour, 2), 'l' => Padded(((t.Hour + 11) % 12) + 1, 2),
            'd' => F("dd"), 'e' => Padded(t.Day, 2), 'm' => F("MM"), 'y' => F("yy"), 'Y' => F("yyyy"),
            'C' => (t.Year / 100).ToString("D2", CultureInfo.InvariantCulture),
            'a' => F("ddd"), 'A' => F("dddd"), 'b' or 'h' => F("MMM"), 'B' => F("MMMM"),
            'j' => t.DayOfYear.ToString("D3", CultureInfo.InvariantCulture),
            'u' => (((int)t.DayOfWeek + 6) % 7 + 1).ToString(CultureInfo.InvariantCulture),
            'w' => ((int)t.DayOfWeek).ToString(CultureInfo.InvariantCulture),
            'U' => ((t.DayOfYear + 6 - (int)t.DayOfWeek) / 7).ToString("D2", CultureInfo.InvariantCulture),
            'W' => ((t.DayOfYear + 6 - (((int)t.DayOfWeek + 6) % 7)) / 7).ToString("D2", CultureInfo.InvariantCulture),
            'V' => ISOWeek.GetWeekOfYear(t.DateTime).ToString("D2", CultureInfo.InvariantCulture),
            'G' => ISOWeek.GetYear(t.DateTime).ToString("D4", CultureInfo.InvariantCulture),
            'F' => F("yyyy-MM-dd"), 'T' or 'X' => F("HH:mm:ss"), 'R' => F("HH:mm"), 'D' or 'x' => F("MM'/'dd'/'yy"),
            'r' => F("hh:mm:ss tt"), 'c' => $"{F("ddd MMM ")}{Padded(t.Day, 2)}{F(" HH:mm:ss yyyy")}",
            's' => t.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture),
            'z' => F("zzz").Replace(":", "", StringComparison.Ordinal),
            'Z' => t.Offset == TimeSpan.Zero ? "UTC" : F("zzz").Replace(":", "", StringComparison.Ordinal),
            'n' => "\n", 't' => "\t", '%' => "%",
            _ => null,
        };
    }
}
