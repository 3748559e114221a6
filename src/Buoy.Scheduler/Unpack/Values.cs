using System.Globalization;

namespace Buoy.Scheduler;

/// <summary>Texts of a CIB as values (scheduler.md, "Values"). Each returns null for text that is not one.</summary>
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

    /// <summary>Epoch seconds; null for absent or zero.</summary>
    public static DateTimeOffset? Epoch(string? text)
    {
        if (Number(text) is > 0 and < 253402300800 and long n)
        {
            return DateTimeOffset.FromUnixTimeSeconds(n).ToLocalTime();
        }

        return null;
    }
}
