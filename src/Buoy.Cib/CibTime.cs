using System.Globalization;

namespace Buoy.Cib;

/// <summary>Reads and adds a CIB's times. It saturates, because operators write huge numbers for "never".</summary>
public static class CibTime
{
    /// <summary>About 30,000 years. Sums of many such durations still fit a long.</summary>
    private const long MaxMs = 1_000_000_000_000_000;

    /// <summary>
    /// Works like <see cref="Signed"/>, but returns null for a negative time, and for a fraction, since 0.5h would
    /// become 0.
    /// </summary>
    public static long? Milliseconds(string? text)
    {
        if (text?.Contains('.') == false && Signed(text) is long ms and >= 0)
        {
            return ms;
        }

        return null;
    }

    /// <summary>
    /// Parses a number with a unit (seconds if it has none) or an ISO 8601 duration, and returns milliseconds.
    /// </summary>
    public static long? Signed(string? text)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            return null;
        }

        string s = text.Trim();
        if (s[0] == 'P')
        {
            return IsoDuration(s.AsSpan(1));
        }

        int end = s[0] is '-' or '+' ? 1 : 0;
        int first = end;
        while (end < s.Length && char.IsAsciiDigit(s[end]))
        {
            end++;
        }

        if (end == first || !long.TryParse(
            s.AsSpan(0, end), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long n))
        {
            return null;
        }

        // A fraction is cut off, as Pacemaker does.
        int unit = end;
        if (unit < s.Length && s[unit] == '.')
        {
            unit++;
            while (unit < s.Length && char.IsAsciiDigit(s[unit]))
            {
                unit++;
            }
        }

        return s[unit..].Trim().ToLowerInvariant() switch
        {
            "" or "s" or "sec" => Scale(n, 1000),
            "ms" or "msec" => Scale(n, 1),
            "us" or "usec" => n / 1000,
            "m" or "min" => Scale(n, 60000),
            "h" or "hr" => Scale(n, 3600000),
            _ => null,
        };
    }

    /// <summary>Parses an ISO 8601 duration after its P. A missing T is accepted, as in Pacemaker.</summary>
    private static long? IsoDuration(ReadOnlySpan<char> s)
    {
        long total = 0;
        bool time = false;
        while (s.Length > 0)
        {
            if (s[0] == 'T')
            {
                time = true;
                s = s[1..];
                continue;
            }

            int end = 0;
            while (end < s.Length && char.IsAsciiDigit(s[end]))
            {
                end++;
            }

            if (end == 0 || end == s.Length
                || !long.TryParse(s[..end], NumberStyles.None, CultureInfo.InvariantCulture, out long n))
            {
                return null;
            }

            long? unit = s[end] switch
            {
                'Y' => 365 * 86400000L,
                'M' when !time => 30 * 86400000L,
                'W' => 7 * 86400000L,
                'D' => 86400000L,
                'H' => 3600000L,
                'M' => 60000L,
                'S' => 1000L,
                _ => null,
            };
            if (unit is null)
            {
                return null;
            }

            total = Scale(n, unit.Value, total);
            s = s[(end + 1)..];
        }

        return total;
    }

    /// <summary>
    /// Returns <paramref name="count"/> units in milliseconds, plus <paramref name="plus"/>. The result saturates.
    /// </summary>
    public static long Scale(long count, long unitMs, long plus = 0) =>
        (long)Int128.Clamp(((Int128)count * unitMs) + plus, -MaxMs, MaxMs);

    public static DateTimeOffset FromUnix(double seconds) => Add(DateTimeOffset.UnixEpoch, seconds);

    /// <summary>
    /// Adds to a date. The result saturates at the minimum and maximum of <see cref="DateTimeOffset"/>.
    /// </summary>
    public static DateTimeOffset Add(DateTimeOffset from, double seconds, double years = 0, double months = 0)
    {
        const double MonthSeconds = 30 * 86_400;
        try
        {
            return from.AddYears(int.CreateSaturating(years)).AddMonths(int.CreateSaturating(months))
                .AddSeconds(seconds);
        }
        catch (ArgumentOutOfRangeException)
        {
            if ((((12 * years) + months) * MonthSeconds) + seconds < 0)
            {
                return DateTimeOffset.MinValue;
            }

            return DateTimeOffset.MaxValue;
        }
    }
}
