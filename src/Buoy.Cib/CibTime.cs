namespace Buoy.Cib;

/// <summary>Arithmetic on a CIB's times. It saturates, because operators write huge numbers for "never".</summary>
public static class CibTime
{
    /// <summary>About 30,000 years. Sums of many such durations still fit a long.</summary>
    private const long LongestMs = 1_000_000_000_000_000;

    /// <summary>Milliseconds of so many units, and <paramref name="plus"/> more.</summary>
    public static long Scale(long count, long unitMs, long plus = 0) =>
        (long)Int128.Clamp(((Int128)count * unitMs) + plus, -LongestMs, LongestMs);

    public static DateTimeOffset FromUnix(double seconds) => Add(DateTimeOffset.UnixEpoch, seconds);

    /// <summary>It stops at the calendar's ends.</summary>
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
            return (((12 * years) + months) * MonthSeconds) + seconds < 0 ? DateTimeOffset.MinValue
                : DateTimeOffset.MaxValue;
        }
    }
}
