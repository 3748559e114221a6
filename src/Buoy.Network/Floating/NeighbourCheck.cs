using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

/// <summary>Whether hosts on the segment that are no cluster nodes respond to this node.</summary>
public enum NeighbourVerdict
{
    /// <summary>None is known to respond at all.</summary>
    Unknown,

    /// <summary>They have done so for as long as the guard probes.</summary>
    Respond,

    /// <summary>They used to, and have not just now.</summary>
    Silent,
}

/// <summary>
/// A node whose own link is broken misses the active node just as if that had died. The neighbours tell the two cases
/// apart. Pure.
/// </summary>
internal sealed class NeighbourCheck
{
    private const int UrgentMs = 40, CalmMs = 2000, SteadyMs = 160, GapMs = (2 * UrgentMs) + HeartbeatMs;
    private const int KnownMs = 10_000, LingerMs = 2000, SearchMs = 200, RecentMs = 500;
    private long _requestedAt = PeerContact.Never, _respondedAt = PeerContact.Never, _urgentUntil = PeerContact.Never;
    private long _since, _unansweredSince = long.MaxValue;
    private bool _expected;

    /// <summary>The start that a suspicion was for comes a moment after it.</summary>
    public bool IsUrgent(long now) => now < _urgentUntil;

    /// <param name="isProbing">Its result counts only if they responded throughout. Later probes need no wait.</param>
    public NeighbourVerdict Verdict(long now, bool isProbing)
    {
        if (!_expected)
        {
            return NeighbourVerdict.Unknown;
        }

        if (IsUrgent(now) && (!isProbing || _respondedAt - _since >= SteadyMs - UrgentMs)
            && now - _respondedAt <= GapMs)
        {
            return NeighbourVerdict.Respond;
        }

        return NeighbourVerdict.Silent;
    }

    /// <summary>True: the neighbours are to be asked now.</summary>
    /// <param name="isInTouch">The active node is heard, so silent neighbours are gone, and not cut off.</param>
    /// <param name="isUrgent">A takeover may follow.</param>
    public bool Poll(bool isInTouch, bool isUrgent, long now)
    {
        _expected &= !isInTouch || now - _unansweredSince < KnownMs;
        if (isUrgent)
        {
            _urgentUntil = now + LingerMs;
        }

        return IsDue(IsUrgent(now) ? UrgentMs : CalmMs, now);
    }

    /// <summary>As <see cref="Poll"/>, for an active node that has heard nobody yet.</summary>
    public bool Search(long now) => IsDue(SearchMs, now);

    public bool IsRecent(long now) => now - _respondedAt < RecentMs;

    private bool IsDue(int everyMs, long now)
    {
        if (now - _requestedAt < everyMs)
        {
            return false;
        }

        _requestedAt = now;
        _unansweredSince = Math.Min(_unansweredSince, now);
        return true;
    }

    public void OnResponse(long now)
    {
        // A late question is this node's delay, and no gap.
        if (now - _unansweredSince > GapMs || now - _respondedAt > CalmMs / 4)
        {
            _since = now;
        }

        _respondedAt = now;
        _unansweredSince = long.MaxValue;
        _expected = true;
    }
}
