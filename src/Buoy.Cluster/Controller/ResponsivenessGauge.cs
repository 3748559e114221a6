namespace Buoy.Cluster.Controller;

/// <summary>
/// Tracks whether this daemon has run without a stall for a while. Messages that waited in its sockets during a stall
/// are stale. A stall of the event loop can be detected only by reading the clock regularly.
/// </summary>
/// <param name="leaseMs">A gap between two ticks that is longer than this counts as a stall.</param>
internal sealed class ResponsivenessGauge(long now, int leaseMs)
{
    private const int AwakeMs = 2000;
    private long _lastTick = now;
    private long _stalledUntil = now;

    /// <summary>Called regularly while the daemon's event loop runs.</summary>
    public void Tick(long now)
    {
        if (now - _lastTick > leaseMs)
        {
            _stalledUntil = now;
        }

        _lastTick = now;
    }

    /// <summary>
    /// Returns whether there was no recent stall, so that messages which were just received are fresh.
    /// </summary>
    public bool IsAwake(long now) => now - _lastTick <= leaseMs && now - _stalledUntil > AwakeMs;
}
