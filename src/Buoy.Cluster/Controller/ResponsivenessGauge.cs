namespace Buoy.Cluster.Controller;

/// <summary>
/// Whether this node's daemon is awake, and has been for a while: what waited in its sockets while it slept is old
/// news. How long a loop stood still is only seen by a clock that is looked at all the time.
/// </summary>
/// <param name="leaseMs">Who looks at the clock later than this slept.</param>
internal sealed class ResponsivenessGauge(long now, int leaseMs)
{
    private const int AwakeMs = 2000;
    private long _lastTick = now;
    private long _stalledUntil = now;

    /// <summary>The daemon turns.</summary>
    public void Tick(long now)
    {
        if (now - _lastTick > leaseMs)
        {
            _stalledUntil = now;
        }

        _lastTick = now;
    }

    /// <summary>What was heard just now is news.</summary>
    public bool IsAwake(long now) => now - _lastTick <= leaseMs && now - _stalledUntil > AwakeMs;
}
