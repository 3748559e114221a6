namespace Buoy.Agents;

/// <summary>
/// Decides from heartbeats whether a process hangs. It does no I/O. Missing heartbeats alone prove little on a machine
/// that is short of CPU time, and a false verdict costs the process its connections. So it gets another time window if
/// the daemon's own polls were late (at most <see cref="MaxLatePolls"/> times) or if the machine holds it up
/// (<see cref="ProcessProgress.WasHeldUp"/>), up to <see cref="MaxSilentWindows"/> windows in all.
/// </summary>
/// <param name="limitMs">The time without a heartbeat after which the process counts as hung, in milliseconds.</param>
internal sealed class HangWatch(int limitMs)
{
    /// <summary>
    /// After this many windows without a heartbeat the process counts as hung in any case. All windows but the first
    /// last at most one second.
    /// </summary>
    public const int MaxSilentWindows = 10;

    /// <summary>
    /// How many late polls extend the wait for a heartbeat. A single late poll means that the machine was paused. If
    /// every poll is late, the process is judged anyway: if it is starved like the daemon, the kernel's figures show
    /// that.
    /// </summary>
    public const int MaxLatePolls = 3;

    private long _from;
    private long _lastHeartbeat;
    private long _lastPoll;
    private int _late;
    private (long At, ProcessProgress Then)? _half;

    /// <summary>Whether heartbeats have been missing for too long.</summary>
    public bool Hangs { get; private set; }

    /// <summary>
    /// The kernel's figures at the last evaluation since the last heartbeat, or null if there has been none.
    /// </summary>
    public ProcessProgress? Seen { get; private set; }

    /// <summary>Milliseconds since the last heartbeat.</summary>
    public long SilentMs(long now) => now - _lastHeartbeat;

    private int MaxMs => limitMs + ((MaxSilentWindows - 1) * Math.Min(limitMs, 1000));

    public void SetLimit(int ms) => limitMs = ms;

    /// <summary>Records a heartbeat. Returns true if the process counted as hung until then.</summary>
    public bool OnHeartbeat(long now)
    {
        bool hung = Hangs;
        _lastHeartbeat = now;
        _from = now;

        // This acts as if the process had been polled at the usual interval, so the first poll does not count as late.
        _lastPoll = now + (limitMs / 4);
        _half = null;
        Seen = null;
        _late = 0;
        Hangs = false;
        return hung;
    }

    /// <summary>
    /// Evaluates the time since the last heartbeat. Returns true if the process has just been found to hang.
    /// </summary>
    /// <param name="now">The monotonic time in milliseconds.</param>
    /// <param name="progress">Reads the kernel's figures. It is called only while heartbeats are missing.</param>
    public bool Poll(long now, Func<ProcessProgress> progress)
    {
        bool late = _lastPoll != 0 && now - _lastPoll > limitMs / 2;
        _lastPoll = now;
        if (late && _late < MaxLatePolls)
        {
            _late++;
            // The daemon itself was late (paused or starved), so the process gets another half window.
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

        var p = progress();
        Seen = p;
        if (SilentMs(now) < MaxMs && p.WasHeldUp(then, now - at))
        {
            _from = now - (limitMs / 2);
            _half = (now, p);
            return false;
        }

        Hangs = true;
        return true;
    }

    /// <summary>The delay between a heartbeat and the first <see cref="Poll"/>, in milliseconds.</summary>
    public long FirstPollMs => limitMs / 2;

    /// <summary>Milliseconds until the next <see cref="Poll"/>.</summary>
    public long Next(long now)
    {
        long due = _from + (_half is null ? limitMs / 2 : limitMs) - now;
        return Hangs ? limitMs / 4 : Math.Clamp(due, 1, limitMs / 4);
    }
}
