namespace Buoy.Http.Http2;

/// <summary>
/// How many frames a peer may still send that make work and bring none: resets, pings, settings, empty ones. Time and
/// answers that it takes allow for more; who goes on is a flood.
/// </summary>
public struct IdleFrames(Http2Limits limits, long now)
{
    private int _left = limits.Idle;
    private long _since = now;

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

    /// <summary>
    /// The peer got something that it had asked for: two windows are updated for it, and some measure the way with a
    /// ping.
    /// </summary>
    public void Earn(Http2Limits limits) => _left = Math.Min(limits.Idle, _left + 4);
}
