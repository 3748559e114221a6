namespace Buoy.Balancer.State;

/// <summary>
/// The events per second of each entity, for rules. A rate is the count of the current second, plus the share of the
/// previous second that lies within the last 1000 ms. The control thread marks the seconds, and shards read the rates.
/// A read during a tick may be off by one second's share, which a rate limit cannot distinguish from a late packet.
/// </summary>
internal sealed class EventRates(Counters counters)
{
    private static readonly Counter[] Counted = [Counter.SessionsTotal, Counter.Requests];
    private readonly long[] _atTick = new long[counters.Entities * Counted.Length];
    private readonly long[] _before = new long[counters.Entities * Counted.Length];
    private long _lastTick;

    /// <summary>Called once a second. <paramref name="now"/> is in ms.</summary>
    public void Tick(long now)
    {
        long seconds = _lastTick == 0 ? 1 : Math.Max(1, (now - _lastTick + 500) / 1000);
        for (int i = 0; i < _atTick.Length; i++)
        {
            long total = counters.Sum(i / Counted.Length, Counted[i % Counted.Length]);
            Volatile.Write(ref _before[i], Math.Max(0, total - _atTick[i]) / seconds);
            Volatile.Write(ref _atTick[i], total);
        }

        Volatile.Write(ref _lastTick, now);
    }

    public long Read(int entity, Counter counter, long now)
    {
        int i = (entity * Counted.Length) + Array.IndexOf(Counted, counter);
        long passed = Math.Clamp(now - Volatile.Read(ref _lastTick), 0, 1000);
        long current = counters.Sum(entity, counter) - Volatile.Read(ref _atTick[i]);
        return Math.Max(0, current) + (((Volatile.Read(ref _before[i]) * (1000 - passed)) + 500) / 1000);
    }
}
