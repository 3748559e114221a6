namespace Buoy.Cluster.Controller.Fencing;

/// <summary>
/// The coordinator's wait for a target's watchdog, from the delivery of the order. It succeeds only if the watchdog was
/// unfed all that time: the target confirmed the order, or was outside a partition with quorum throughout.
/// </summary>
internal sealed class WatchdogWait(long waitMs, long nowMs, bool wasMember, bool hasQuorum)
{
    private bool _isConfirmed, _isOver;

    public long DueMs { get; private set; } = nowMs + waitMs;

    /// <summary>The target has stopped feeding for good, at the latest now.</summary>
    public void Confirm(long now)
    {
        _isConfirmed = true;
        _isOver = false;
        DueMs = now + waitMs;
    }

    /// <summary>After a new view: the target may have fed its watchdog until now, so the order is sent again.</summary>
    public bool IsVoid(bool isMember) => !_isConfirmed && (wasMember || isMember);

    /// <summary>At each view and at <see cref="DueMs"/>. Null: not yet; empty: it is reset; else why not.</summary>
    /// <param name="isAlive">The daemon that is to be fenced is a member.</param>
    public string? Judge(long now, bool isAlive, bool isQuorate)
    {
        hasQuorum &= isQuorate;
        if (_isConfirmed && !_isOver && now >= DueMs)
        {
            // The ring may take longer to miss a node than its watchdog takes to reset it.
            _isOver = true;
            DueMs = now + waitMs;
        }

        if (_isOver && !isAlive)
        {
            return "";
        }

        if (now < DueMs)
        {
            return null;
        }

        if (_isConfirmed)
        {
            return "the node is still a member: its watchdog did not reset it";
        }

        if (wasMember)
        {
            return "the node is still a member, and did not confirm the order: it runs an earlier release";
        }

        if (hasQuorum)
        {
            return "";
        }

        return "this partition has no quorum, so the node may still feed its watchdog";
    }
}
