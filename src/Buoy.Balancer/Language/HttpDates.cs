using System.Globalization;

namespace Buoy.Balancer.Language;

/// <summary>Dates in the fields of HTTP (RFC 9110, 5.6.7).</summary>
internal static class HttpDates
{
    private static readonly string[] DateForms =
        ["dd MMM yyyy HH:mm:ss 'GMT'", "dd-MMM-yy HH:mm:ss 'GMT'", "MMM d HH:mm:ss yyyy"];

    /// <summary>
    /// Parses a date in one of HTTP's three formats to seconds since 1970, ignoring the day of the week. Returns null
    /// if it is invalid.
    /// </summary>
    public static long? Read(string text)
    {
        text = text.Trim();
        if (!DateTimeOffset.TryParseExact(
            text[(text.IndexOf(' ') + 1)..], DateForms, CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal | DateTimeStyles.AllowInnerWhite, out var date))
        {
            return null;
        }

        return date.ToUnixTimeSeconds();
    }
}
