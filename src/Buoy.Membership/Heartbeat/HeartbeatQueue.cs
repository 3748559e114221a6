namespace Buoy.Membership.Heartbeat;

/// <summary>
/// The pure logic of the heartbeat process: it stores prepared heartbeats and returns the one that is due. Time is
/// divided into slots of one interval. Each heartbeat is valid for one slot and is sent once. So the heartbeats of a
/// daemon that stops preparing them simply run out, and the process need not judge the daemon's health. All memory is
/// allocated with the object.
/// </summary>
public sealed class HeartbeatQueue
{
    /// <summary>
    /// The number of slots stored in advance. It covers <see cref="Totem.TotemParameters.StallLimit"/> at the shortest
    /// interval, 5 ms.
    /// </summary>
    public const int Slots = 256;

    /// <summary>
    /// The maximum size of an encrypted heartbeat: the envelope with the longest tag, plus a message of ten bytes.
    /// </summary>
    public const int MaxLength = 192;

    private readonly byte[] _bytes = new byte[Slots * MaxLength];
    private readonly int[] _lengths = new int[Slots];
    private readonly long[] _slots = new long[Slots];
    private long _next;

    /// <summary>The interval between heartbeats in ms, or 0 until <see cref="Begin"/> is called.</summary>
    public int Interval { get; private set; }

    /// <summary>Returns the slot that a time falls into.</summary>
    public static long SlotOf(long now, int interval) => now / interval;

    /// <summary>Sets a new interval and discards the stored heartbeats.</summary>
    public void Begin(int interval)
    {
        Interval = interval;
        _next = 0;
        Array.Clear(_lengths);
    }

    /// <summary>
    /// Stores a heartbeat, replacing any for the same slot. Returns false if it is empty or too long.
    /// </summary>
    public bool Keep(long slot, ReadOnlySpan<byte> voucher)
    {
        if (voucher.Length is 0 or > MaxLength)
        {
            return false;
        }

        int at = (int)(slot % Slots);
        voucher.CopyTo(_bytes.AsSpan(at * MaxLength));
        _lengths[at] = voucher.Length;
        _slots[at] = slot;
        return true;
    }

    /// <summary>
    /// Returns the heartbeat that is due, or an empty span if there is none. Missed slots are skipped.
    /// </summary>
    public ReadOnlySpan<byte> Take(long now)
    {
        long slot = Interval > 0 ? SlotOf(now, Interval) : -1;
        int at = (int)(slot % Slots);
        if (slot < _next || _lengths[at] == 0 || _slots[at] != slot)
        {
            return default;
        }

        _next = slot + 1;
        return _bytes.AsSpan(at * MaxLength, _lengths[at]);
    }

    /// <summary>Returns the ms until the next slot begins, or -1 (no timeout) if no interval is set yet.</summary>
    public int WaitMs(long now) => Interval > 0 ? (int)(Interval - (now % Interval)) : -1;
}
