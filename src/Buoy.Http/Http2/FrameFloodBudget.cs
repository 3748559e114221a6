namespace Buoy.Http.Http2;

/// <summary>
/// How many frames a peer may still send that make work and bring none: resets, pings, settings, empty ones. Time and
/// answers that it takes allow for more; who goes on is a flood.
/// </summary>
public struct FrameFloodBudget(Http2Limits limits, long now)
{
    private int _left = limits.Idle;
    private long _since = now, _dueUpdates;

    public readonly bool IsExceeded => _left < 0;

    /// <summary>The peer may return sent bytes to both windows in steps of any size: that is flow control.</summary>
    public void ExpectUpdates(int sentBytes) => _dueUpdates += 2L * sentBytes;

    /// <summary>A WINDOW_UPDATE came. False if no sent byte accounts for it.</summary>
    public bool TakeUpdate() => _dueUpdates > 0 && _dueUpdates-- > 0;

    /// <summary>One came. False where that is too many.</summary>
    public bool Take(Http2Limits limits, long now)
    {
        if (_left > 0)
        {
            _left--;
            return true;
        }

        long earned = (now - _since) * limits.IdlePerSecond / 1000;
        _left = (int)Math.Min(limits.Idle, earned) - 1;
        _since = now;
        return _left >= 0;
    }

    /// <summary>The peer got something that it had asked for. Some respond to that with a ping or a reset.</summary>
    public void Earn(Http2Limits limits) => _left = Math.Min(limits.Idle, _left + 4);
}
