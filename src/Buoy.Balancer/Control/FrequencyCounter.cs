namespace Buoy.Balancer.Control;

/// <summary>
/// Computes events per second from a growing total that is sampled each second. The rate is the current second's events
/// plus the share of the previous second's that lies within the last 1000 ms. Scripts may read it on any thread.
/// </summary>
public sealed class FrequencyCounter
{
    private readonly Lock _gate = new();
    private long _atTick;
    private long _previous;
    private long _tick;
    private bool _begun;

    /// <summary>The largest rate seen.</summary>
    public long Max { get; private set; }

    /// <summary>Samples the total. Call it once a second, with the time in milliseconds.</summary>
    /// <param name="quietUntil">Ticks up to this time were left out, because the total had not grown.</param>
    public void Tick(long total, long now, long quietUntil = 0)
    {
        using var locked = _gate.EnterScope();
        if (_begun)
        {
            long seconds = Math.Max(1, (now - Math.Max(_tick, quietUntil) + 500) / 1000);
            _previous = Math.Max(0, total - _atTick) / seconds;
            Max = Math.Max(Max, _previous);
        }

        _begun = true;
        _atTick = total;
        _tick = now;
    }

    /// <summary>Returns the current rate.</summary>
    public long Read(long total, long now)
    {
        using var locked = _gate.EnterScope();
        if (!_begun)
        {
            return 0;
        }

        long passed = Math.Clamp(now - _tick, 0, 1000);
        long rate = Math.Max(0, total - _atTick) + (_previous * (1000 - passed) / 1000);
        Max = Math.Max(Max, rate);
        return rate;
    }

    /// <summary>Resets the maximum, for <c>clear counters</c>.</summary>
    public void ClearMax() => Max = 0;
}
