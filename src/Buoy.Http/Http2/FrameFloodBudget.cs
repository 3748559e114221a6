namespace Buoy.Http.Http2;

/// <summary>
/// Counts how many more overhead frames a peer may send: resets, pings, settings and empty frames, which cost work but
/// carry no request. The budget refills with time and with the responses that the peer receives. A peer that exceeds it
/// is flooding.
/// </summary>
public struct FrameFloodBudget(Http2Limits limits, long now)
{
    private int _left = limits.Idle;
    private long _since = now, _dueUpdates;

    public readonly bool IsExceeded => _left < 0;

    /// <summary>
    /// Allows WINDOW_UPDATE frames for sent bytes. The peer may return them to both windows in steps of any size, and
    /// that is ordinary flow control.
    /// </summary>
    public void ExpectUpdates(int sentBytes) => _dueUpdates += 2L * sentBytes;

    /// <summary>Counts a WINDOW_UPDATE. Returns false if no sent byte accounts for it.</summary>
    public bool TakeUpdate()
    {
        if (_dueUpdates <= 0)
        {
            return false;
        }

        _dueUpdates--;
        return true;
    }

    /// <summary>Counts one overhead frame. Returns false if the budget is exceeded.</summary>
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
    /// Refills the budget when the peer is sent something it asked for. Some peers respond to that with a ping or a
    /// reset.
    /// </summary>
    public void Earn(Http2Limits limits) => _left = Math.Min(limits.Idle, _left + 4);
}
