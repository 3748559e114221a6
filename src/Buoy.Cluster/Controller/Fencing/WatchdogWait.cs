namespace Buoy.Cluster.Controller.Fencing;

/// <summary>
/// The coordinator's wait for a target's watchdog, from the delivery of the order. It succeeds only if the watchdog was
/// unfed all that time: the target confirmed the order, or was outside a partition with quorum throughout.
/// </summary>
internal sealed class WatchdogWait(long waitMs, long nowMs, bool wasMember, bool hasQuorum)
{
    private bool _isConfirmed, _isOver;

    public long DueMs { get; private set; } = nowMs + waitMs;

    /// <summary>
    /// Called when the target confirms that it has stopped feeding its watchdog for good. The wait starts again.
    /// </summary>
    public void Confirm(long now)
    {
        _isConfirmed = true;
        _isOver = false;
        DueMs = now + waitMs;
    }

    /// <summary>
    /// Returns whether the order must be sent again after a new view, because the target may have fed its watchdog
    /// until then.
    /// </summary>
    public bool IsVoid(bool isMember) => !_isConfirmed && (wasMember || isMember);

    /// <summary>
    /// Called at each view and at <see cref="DueMs"/>. Returns null while the wait goes on, an empty string if the node
    /// has been reset, and otherwise the reason for the failure.
    /// </summary>
    /// <param name="isAlive">The daemon that is to be fenced is a member.</param>
    public string? Judge(long now, bool isAlive, bool isQuorate)
    {
        hasQuorum &= isQuorate;
        if (_isConfirmed && !_isOver && now >= DueMs)
        {
            // The ring may take longer to detect a node's loss than the watchdog takes to reset the node.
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
            return "the node is still a member, and did not confirm the order";
        }

        if (hasQuorum)
        {
            return "";
        }

        return "this partition has no quorum, so the node may still feed its watchdog";
    }
}
