using System.Globalization;
using Buoy.Cib;

namespace Buoy.Shell.Language;

/// <summary>An ISO 8601 duration: P1Y2M3DT4H5M6S, P2W.</summary>
public sealed record IsoDuration(int Years, int Months, int Days, long Seconds)
{
    /// <summary>As a length of time, with months of 30 days and years of 365.</summary>
    public long Milliseconds => ((((Years * 365L) + (Months * 30L) + Days) * 86_400) + Seconds) * 1000;

    /// <summary>Returns null if the text is not a valid duration.</summary>
    public static IsoDuration? Parse(string text)
    {
        if (text.Length < 3 || text[0] != 'P')
        {
            return null;
        }

        int years = 0, months = 0, days = 0;
        long seconds = 0;
        bool time = false, any = false;
        for (int i = 1; i < text.Length;)
        {
            if (text[i] == 'T' && !time)
            {
                time = true;
                i++;
                continue;
            }

            int from = i;
            while (i < text.Length && char.IsAsciiDigit(text[i]))
            {
                i++;
            }

            if (i == from || i == text.Length
                || !int.TryParse(text[from..i], NumberStyles.None, CultureInfo.InvariantCulture, out int n))
            {
                return null;
            }

            any = true;
            switch (text[i++], time)
            {
                case ('Y', false): years = n; break;
                case ('M', false): months = n; break;
                case ('W', false): days += 7 * n; break;
                case ('D', false): days += n; break;
                case ('H', true): seconds += 3600L * n; break;
                case ('M', true): seconds += 60L * n; break;
                case ('S', true): seconds += n; break;
                default: return null;
            }
        }

        return any ? new IsoDuration(years, months, days, seconds) : null;
    }

    /// <summary>Adds this duration to a time, or subtracts it if <paramref name="sign"/> is -1.</summary>
    public DateTimeOffset From(DateTimeOffset at, int sign = 1) =>
        CibTime.Add(at, sign * ((86_400.0 * Days) + Seconds), sign * Years, sign * Months);

    /// <summary>In words, as iso8601(8) prints it.</summary>
    public override string ToString()
    {
        string text = Part(Years, "year", 4) + Part(Months, "month", 2) + Part(Days, "day", 2);
        if (Seconds == 0)
        {
            return text;
        }

        long h = Seconds / 3600, m = Seconds / 60 % 60, s = Seconds % 60;
        IEnumerable<string> parts = new[] { (h, "hour"), (m, "minute"), (s, "second") }
            .Where(p => p.Item1 > 0).Select(p => FormatUnit(p.Item1, p.Item2));
        return $"{text}{FormatUnit(Seconds, "second")}" + (Seconds >= 60 ? $" ({string.Join(' ', parts)})" : "");
    }

    private static string FormatUnit(long n, string unit) => $"{n} {unit}{(n == 1 ? "" : "s")}";

    private static string Part(int n, string unit, int width)
    {
        if (n == 0)
        {
            return "";
        }

        return $"{n.ToString(CultureInfo.InvariantCulture).PadLeft(width)} {unit}{(n == 1 ? "" : "s")} ";
    }
}
