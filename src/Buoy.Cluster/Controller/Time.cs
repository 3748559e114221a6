using System.Globalization;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>Times of the CIB (Pacemaker Explained, "Time"): a number and a unit, bare = seconds.</summary>
internal static class Time
{
    /// <summary>Milliseconds; null where the text is no time.</summary>
    public static long? Milliseconds(string? text)
    {
        text = text?.Trim() ?? "";
        int digits = text.TakeWhile(char.IsAsciiDigit).Count();
        return !long.TryParse(text.AsSpan(0, digits), NumberStyles.None, CultureInfo.InvariantCulture, out long n)
            ? null
            : text[digits..].Trim() switch
            {
                "" or "s" or "sec" => CibTime.Scale(n, 1000),
                "ms" or "msec" => CibTime.Scale(n, 1),
                "us" or "usec" => n / 1000,
                "m" or "min" => CibTime.Scale(n, 60_000),
                "h" or "hr" => CibTime.Scale(n, 3_600_000),
                _ => null,
            };
    }
}
