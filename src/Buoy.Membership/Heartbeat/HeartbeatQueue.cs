namespace Buoy.Membership.Heartbeat;

/// <summary>
/// What the heartbeat process decides: (packet, now) in, the datagram to send out. Time is cut into slots of an
/// interval; each voucher is good for one slot and is sent once. So a daemon that makes no more of them is vouched for
/// no more, and nobody has to judge it. Everything is allocated with the object.
/// </summary>
public sealed class HeartbeatQueue
{
    /// <summary>Slots ahead: <see cref="Totem.TotemParameters.StallLimit"/> over the shortest interval, 5 ms.</summary>
    public const int Slots = 256;

    /// <summary>Bytes of a sealed voucher: the envelope with the longest tag, and a message of ten bytes.</summary>
    public const int MaxLength = 192;

    private readonly byte[] _bytes = new byte[Slots * MaxLength];
    private readonly int[] _lengths = new int[Slots];
    private readonly long[] _slots = new long[Slots];
    private long _next;

    /// <summary>Between two vouchers, ms; 0: there are none yet.</summary>
    public int Interval { get; private set; }

    /// <summary>The slot of a moment.</summary>
    public static long SlotOf(long now, int interval) => now / interval;

    /// <summary>Another interval: vouchers that are here are void.</summary>
    public void Begin(int interval)
    {
        Interval = interval;
        _next = 0;
        Array.Clear(_lengths);
    }

    /// <summary>Keeps a voucher; one for the same slot is replaced. False: it is too long.</summary>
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

    /// <summary>What is to be sent now; empty: nothing. What was missed is not made up for.</summary>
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

    /// <summary>Ms until the next slot begins; -1: nothing is awaited but the daemon.</summary>
    public int WaitMs(long now) => Interval > 0 ? (int)(Interval - (now % Interval)) : -1;
}
