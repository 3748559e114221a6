using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

/// <summary>Whether hosts on the segment that are no cluster nodes respond to this node.</summary>
public enum NeighbourVerdict
{
    /// <summary>No neighbour is known to respond at all.</summary>
    Unknown,

    /// <summary>The neighbours have responded throughout the time that this node has probed for the address.</summary>
    Respond,

    /// <summary>The neighbours responded earlier, but have not responded recently.</summary>
    Silent,
}

/// <summary>
/// Asks other hosts on the segment whether they respond, to tell a dead active node from this node's own broken link.
/// Both cases look the same otherwise. The class does no I/O.
/// </summary>
internal sealed class NeighbourCheck
{
    private const int UrgentMs = 40, CalmMs = 2000, SteadyMs = 160, GapMs = (2 * UrgentMs) + HeartbeatMs;
    private const int KnownMs = 10_000, LingerMs = 2000, SearchMs = 200, RecentMs = 500;
    private long _requestedAt = PeerContact.Never, _respondedAt = PeerContact.Never, _urgentUntil = PeerContact.Never;
    private long _since, _unansweredSince = long.MaxValue;
    private bool _expected;

    /// <summary>
    /// Returns whether the neighbours are asked at the short interval. That lasts a while beyond a suspicion, because
    /// the start of the resource follows a moment later.
    /// </summary>
    public bool IsUrgent(long now) => now < _urgentUntil;

    /// <param name="isProbing">
    /// Whether this node is probing for the address. The probes' result counts only if the neighbours responded
    /// throughout. Probes that begin later need no such wait.
    /// </param>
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

    /// <summary>Returns true if the neighbours are to be asked now.</summary>
    /// <param name="isInTouch">
    /// Whether this node is in touch with the active node. If so, neighbours that do not respond are gone, and this
    /// node is not cut off.
    /// </param>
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

    /// <summary>Like <see cref="Poll"/>, for an active node to which no neighbour has responded yet.</summary>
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
        // If this node sent its request late, the delay does not count as a gap in the responses.
        if (now - _unansweredSince > GapMs || now - _respondedAt > CalmMs / 4)
        {
            _since = now;
        }

        _respondedAt = now;
        _unansweredSince = long.MaxValue;
        _expected = true;
    }
}
