namespace Buoy.Balancer.State;

/// <summary>Counts the errors, limits and missing features of Buoy's own that traffic runs into.</summary>
internal sealed class InternalErrors
{
    /// <summary>A client that can repeat one must not fill the log.</summary>
    private const int ReportEveryMs = 1000;
    private long _count, _mutedUntil;

    public long Count => Volatile.Read(ref _count);

    /// <summary>Any thread may call it. True if this one is to be logged.</summary>
    public bool Add()
    {
        Interlocked.Increment(ref _count);
        long now = Environment.TickCount64, until = Volatile.Read(ref _mutedUntil);
        return now >= until && Interlocked.CompareExchange(ref _mutedUntil, now + ReportEveryMs, until) == until;
    }
}
