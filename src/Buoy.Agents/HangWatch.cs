namespace Buoy.Agents;

/// <summary>
/// Judges from heartbeats whether a process hangs. Pure. Silence alone proves little on a machine that is short of
/// processor time: to accuse a process that serves costs its connections, so it gets another window while we were
/// late ourselves (no more than <see cref="MaxLatePolls"/> times) or while the machine holds it up
/// (<see cref="ProcessProgress.WasHeldUp"/>); in all no more than <see cref="MaxSilentWindows"/> windows.
/// </summary>
/// <param name="limitMs">Silence, in ms, after which it is accused.</param>
internal sealed class HangWatch(int limitMs)
{
    /// <summary>Windows of silence after which no excuse counts. All but the first last a second at most.</summary>
    public const int MaxSilentWindows = 10;

    /// <summary>
    /// Late looks in one silence that excuse it. One is a paused machine; where every look is late the process is
    /// judged all the same: if it starves as we do, the kernel's figures say so.
    /// </summary>
    public const int MaxLatePolls = 3;

    private long _from;
    private long _lastHeartbeat;
    private long _lastPoll;
    private int _late;
    private (long At, ProcessProgress Then)? _half;

    /// <summary>It has been silent too long.</summary>
    public bool Hangs { get; private set; }

    /// <summary>What the kernel said when this silence was judged last; null: it was not yet.</summary>
    public ProcessProgress? Seen { get; private set; }

    /// <summary>Milliseconds since the last heartbeat.</summary>
    public long SilentMs(long now) => now - _lastHeartbeat;

    private int MaxMs => limitMs + ((MaxSilentWindows - 1) * Math.Min(limitMs, 1000));

    public void SetLimit(int ms) => limitMs = ms;

    /// <summary>A heartbeat came. True: it hung until now.</summary>
    public bool OnHeartbeat(long now)
    {
        bool hung = Hangs;
        _lastHeartbeat = _from = now;
        // As if it had been looked at in the usual rhythm before the first look.
        _lastPoll = now + (limitMs / 4);
        _half = null;
        Seen = null;
        _late = 0;
        Hangs = false;
        return hung;
    }

    /// <summary>Time has passed. True: from now on it hangs.</summary>
    /// <param name="now">Monotonic ms.</param>
    /// <param name="progress">Reads the kernel's figures; asked only while it is silent.</param>
    public bool Poll(long now, Func<ProcessProgress> progress)
    {
        bool late = _lastPoll != 0 && now - _lastPoll > limitMs / 2;
        _lastPoll = now;
        if (late && _late < MaxLatePolls)
        {
            _late++;
            // We were late ourselves (paused, starved): the process gets half a window before it is accused.
            _from = Math.Max(_from, now - (limitMs / 2));
        }

        if (Hangs || now - _from < limitMs / 2)
        {
            return false;
        }

        if (_half is not var (at, then))
        {
            _half = (now, progress());
            return false;
        }

        if (now - _from < limitMs)
        {
            return false;
        }

        var p = Seen = progress();
        if (SilentMs(now) < MaxMs && p.WasHeldUp(then, now - at))
        {
            _from = now - (limitMs / 2);
            _half = (now, p);
            return false;
        }

        return Hangs = true;
    }

    /// <summary>Nothing is judged sooner after a heartbeat.</summary>
    public long FirstPollMs => limitMs / 2;

    /// <summary>Milliseconds until the next <see cref="Poll"/>.</summary>
    public long Next(long now)
    {
        long due = _from + (_half is null ? limitMs / 2 : limitMs) - now;
        return Hangs ? limitMs / 4 : Math.Clamp(due, 1, limitMs / 4);
    }
}
