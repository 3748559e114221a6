using System.Globalization;
using System.Text;
using Buoy.Linux;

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

    private static string? Part(char c, int width, DateTimeOffset t) => c switch
    {
        'N' => Fraction(t, width is > 0 and < NanosecondDigits ? width : NanosecondDigits),
        'Z' => t.Offset == TimeSpan.Zero ? "UTC" : TimeConversions.Of('z', t, zone: ""),
        'g' => null,
        _ => TimeConversions.Of(c, t, zone: ""),
    };

    private static string Fraction(DateTimeOffset t, int digits) =>
        t.ToString("fffffff", CultureInfo.InvariantCulture).PadRight(NanosecondDigits, '0')[..digits];
}
