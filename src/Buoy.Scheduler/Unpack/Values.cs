using System.Globalization;

namespace Buoy.Scheduler.Unpack;

/// <summary>Parses values in the CIB (scheduler.md, "Values"). Each method returns null for invalid text.</summary>
internal static class Values
{
    public static long? Number(string? text)
    {
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long n))
        {
            return null;
        }

        return n;
    }

    /// <summary>Parses seconds since the Unix epoch. Returns null if the text is absent or zero.</summary>
    public static DateTimeOffset? Epoch(string? text)
    {
        if (Number(text) is > 0 and < 253402300800 and long n)
        {
            return DateTimeOffset.FromUnixTimeSeconds(n).ToLocalTime();
        }

        return null;
    }
}
