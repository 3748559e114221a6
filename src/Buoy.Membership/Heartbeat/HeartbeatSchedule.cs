namespace Buoy.Membership.Heartbeat;

/// <summary>
/// Which vouchers the daemon owes its heartbeat process: one for each slot up to <paramref name="stallLimit"/> from
/// now. What it does not make, because it stands still, is never sent.
/// </summary>
/// <param name="interval">Between two vouchers, ms.</param>
/// <param name="stallLimit">How long this daemon may stand still, ms.</param>
public sealed class HeartbeatSchedule(int interval, int stallLimit)
{
    private long _made = -1;

    /// <summary>How often to look, ms: vouchers end so much sooner than the limit at most.</summary>
    public int PollMs { get; } = Math.Max(interval, stallLimit / 8);

    /// <summary>The slots that vouchers are to be made for now.</summary>
    public (long First, int Count) Owed(long now)
    {
        long first = Math.Max(_made + 1, HeartbeatQueue.SlotOf(now, interval));
        long last = HeartbeatQueue.SlotOf(now + stallLimit, interval);
        _made = Math.Max(_made, last);
        return (first, (int)Math.Max(0, last - first + 1));
    }

    /// <summary>All are to be made again: what was made is sealed with a key that ends.</summary>
    public void Renew() => _made = -1;
}
