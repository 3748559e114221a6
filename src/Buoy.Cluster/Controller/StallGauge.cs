namespace Buoy.Cluster.Controller;

/// <summary>
/// Measures how long this daemon stalled, for example because it was stopped, its machine was paused, or it waited for
/// a disk. The host must call <see cref="Tick"/> every <see cref="TickMs"/>, since nothing else would show a stall
/// afterwards.
/// </summary>
public sealed class StallGauge(long now)
{
    /// <summary>The interval between two calls of <see cref="Tick"/>, in ms.</summary>
    public const int TickMs = 250;

    /// <summary>A tick that is late by more than this many ms counts as a stall.</summary>
    private const int LateMs = 250;

    /// <summary>A daemon is assumed to have rejoined the others this many ms after a stall.</summary>
    private const int MeetMs = 10_000;

    /// <summary>
    /// The recent stalls that followed each other closely. A stall is dropped when a later one is at least as long.
    /// </summary>
    private readonly List<(long Woke, long Ms)> _sleeps = [];
    private long _lastTick = now;

    /// <summary>Returns the length of the longest recent stall in ms, or 0 if there was none.</summary>
    /// <param name="since">Stalls that ended by this time do not count.</param>
    public long StalledMs(long now, long since)
    {
        Tick(now);
        return IsFresh(now) ? _sleeps.Find(s => s.Woke > since).Ms : 0;
    }

    /// <summary>Records that the daemon is running at this time.</summary>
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
