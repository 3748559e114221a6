namespace Buoy.Membership.Heartbeat;

/// <summary>
/// Tracks which heartbeats the daemon must prepare for its heartbeat process: one for each slot up to
/// <paramref name="stallLimit"/> ahead. A stalled daemon prepares none, so its heartbeats run out.
/// </summary>
/// <param name="interval">The interval between heartbeats, in ms.</param>
/// <param name="stallLimit">How long this daemon may stall, in ms.</param>
public sealed class HeartbeatSchedule(int interval, int stallLimit)
{
    private long _made = -1;

    /// <summary>
    /// How often to prepare more heartbeats, in ms. The prepared ones run out at most this much before the stall limit.
    /// </summary>
    public int PollMs { get; } = Math.Max(interval, stallLimit / 8);

    /// <summary>Returns the slots for which heartbeats must be prepared now.</summary>
    public (long First, int Count) Owed(long now)
    {
        long first = Math.Max(_made + 1, HeartbeatQueue.SlotOf(now, interval));
        long last = HeartbeatQueue.SlotOf(now + stallLimit, interval);
        _made = Math.Max(_made, last);
        return (first, (int)Math.Max(0, last - first + 1));
    }

    /// <summary>
    /// Makes all heartbeats due again, for example because the prepared ones use a key that is being replaced.
    /// </summary>
    public void Renew() => _made = -1;
}
