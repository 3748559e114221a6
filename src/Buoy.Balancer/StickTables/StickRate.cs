namespace Buoy.Balancer.StickTables;

/// <summary>
/// An event rate over a sliding window of one period. It is the events of the current period, plus those of the
/// previous period weighted by how much of that period still lies in the window. A rate is stored as three numbers: the
/// start of the current period (ms), its events, and the events of the previous period. In comparisons, HAProxy shows
/// the same values at the same times.
/// </summary>
internal static class StickRate
{
    /// <summary>How many numbers one rate occupies.</summary>
    public const int Width = 3;

    /// <summary>Counts events.</summary>
    public static void Add(Span<long> rate, int period, long events, long now)
    {
        long since = now - rate[0];
        if (since >= period)
        {
            bool next = since < 2L * period;
            rate[2] = next ? rate[1] : 0;
            rate[1] = 0;
            rate[0] = next ? rate[0] + period : now;
        }

        rate[1] = (rate[1] + events) & uint.MaxValue;
    }

    /// <summary>Sets the rate to this many events, in a period that starts at <paramref name="now"/>.</summary>
    public static void Set(Span<long> rate, long events, long now)
    {
        rate[0] = now;
        rate[1] = events & uint.MaxValue;
        rate[2] = 0;
    }

    /// <summary>
    /// Returns the events in the last period. A single event of the previous period is still reported in full until the
    /// current period ends.
    /// </summary>
    public static long Read(ReadOnlySpan<long> rate, int period, long now)
    {
        long remain = rate[0] + period - now;
        long current = rate[1], past = rate[2];
        if (remain < 0)
        {
            past = current;
            current = 0;
            remain += period;
            if (remain < 0)
            {
                return 0;
            }
        }

        if (past <= 1 && current == 0)
        {
            return past;
        }

        return current + (period == 0 ? 0 : past * remain / period);
    }
}
