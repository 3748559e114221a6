using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Buoy.Agents;

/// <summary>Parses and formats time intervals in human-readable form.</summary>
public static partial class Interval
{
    private const long MaxNumber = 1L << 40;

    /// <summary>90000 → 1m30s, 1500 → 1.500s, 20 → 20ms.</summary>
    public static string Text(long milliseconds)
    {
        if (milliseconds is > 0 and < 1000)
        {
            return $"{milliseconds}ms";
        }

        var text = new StringBuilder();
        foreach (var (unit, name) in ((long, string)[])[(86_400_000, "d"), (3_600_000, "h"), (60_000, "m")])
        {
            if (milliseconds >= unit)
            {
                text.Append(milliseconds / unit).Append(name);
                milliseconds %= unit;
            }
        }

        if (milliseconds > 0 || text.Length == 0)
        {
            text.Append(milliseconds / 1000);
            text.Append(milliseconds % 1000 > 0 ? $".{milliseconds % 1000:D3}s" : "s");
        }

        return text.ToString();
    }

    /// <summary>
    /// Parses a time such as <c>500ms</c>, <c>2.5s</c>, <c>2 minutes</c>, <c>1h30m</c> or <c>1d</c> into milliseconds.
    /// A bare number is multiplied by <paramref name="bareUnit"/>. Returns null if the text is not a time.
    /// </summary>
    public static long? Parse(string text, int bareUnit)
    {
        var groups = Terms().Match(text).Groups;
        var numbers = groups["number"].Captures;
        var units = groups["unit"].Captures;
        decimal? sum = numbers.Count == 0 ? null : 0;
        foreach (var (number, unit) in numbers.Zip(units))
        {
            bool isBare = unit.Length == 0 && numbers.Count == 1;
            sum += NumberOf(number.Value) * (isBare ? bareUnit : MillisecondsOf(unit.Value));
        }

        // It is rounded up, because 0 often turns something off.
        return sum <= long.MaxValue / 2 ? (long)Math.Ceiling(sum.Value) : null;
    }

    private static decimal? NumberOf(string text)
    {
        if (decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal number)
            && number <= MaxNumber)
        {
            return number;
        }

        return null;
    }

    private static decimal? MillisecondsOf(string unit) => unit.ToLowerInvariant() switch
    {
        "us" or "usec" => 0.001m,
        "ms" or "msec" or "millisecond" or "milliseconds" => 1,
        "s" or "sec" or "secs" or "second" or "seconds" => 1000,
        "m" or "min" or "mins" or "minute" or "minutes" => 60_000,
        "h" or "hr" or "hrs" or "hour" or "hours" => 3_600_000,
        "d" or "day" or "days" => 86_400_000,
        _ => null,
    };

    [GeneratedRegex(@"^(?>(?<number>[0-9.]+)\s*(?<unit>[A-Za-z]*)\s*){1,6}$")]
    private static partial Regex Terms();
}
