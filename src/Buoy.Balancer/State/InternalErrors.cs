namespace Buoy.Balancer.State;

/// <summary>Counts the errors, limits and missing features of Buoy's own that traffic runs into.</summary>
internal sealed class InternalErrors
{
    /// <summary>
    /// The minimum interval between two log lines, so that a client that repeats an error cannot fill the log.
    /// </summary>
    private const int ReportEveryMs = 1000;
    private long _count, _mutedUntil;

    public long Count => Volatile.Read(ref _count);

    /// <summary>Counts an error, and returns true if it should be logged. Thread-safe.</summary>
    public bool Add()
    {
        Interlocked.Increment(ref _count);
        long now = Environment.TickCount64;
        long until = Volatile.Read(ref _mutedUntil);
        return now >= until && Interlocked.CompareExchange(ref _mutedUntil, now + ReportEveryMs, until) == until;
    }
}
