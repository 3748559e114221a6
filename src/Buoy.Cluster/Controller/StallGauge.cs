namespace Buoy.Cluster.Controller;

/// <summary>
/// Knows how long this daemon stood still: stopped, on a paused machine, waiting for a disk. Whoever turns the daemon
/// has it look at the clock every <see cref="TickMs"/>; nothing else would show it afterwards.
/// </summary>
public sealed class StallGauge(long now)
{
    /// <summary>From look to look, ms.</summary>
    public const int TickMs = 250;

    /// <summary>What is later than this, ms, is a sleep.</summary>
    private const int LateMs = 250;

    /// <summary>Whoever wakes up has met the others again after this time, ms.</summary>
    private const int MeetMs = 10_000;

    /// <summary>Sleeps that followed each other closely, without those that a later one is as long as.</summary>
    private readonly List<(long Woke, long Ms)> _sleeps = [];
    private long _lastTick = now;

    /// <summary>How long it stood still at most, if it woke up just now, ms; else 0.</summary>
    /// <param name="since">Sleeps that ended by then do not count.</param>
    public long StalledMs(long now, long since)
    {
        Tick(now);
        return IsFresh(now) ? _sleeps.Find(s => s.Woke > since).Ms : 0;
    }

    /// <summary>The daemon is awake.</summary>
    public void Tick(long now)
    {
        long gap = now - _lastTick;
        if (gap > TickMs + LateMs)
        {
            bool follows = IsFresh(now);
            _sleeps.RemoveAll(s => !follows || s.Ms <= gap);
            _sleeps.Add((now, gap));
        }

        _lastTick = now;
    }

    private bool IsFresh(long now) => _sleeps.Count > 0 && now - _sleeps[^1].Woke < MeetMs;
}
