using System.Numerics;

namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// A hashed timer wheel of <see cref="Link"/>s, with O(1) insertion and removal. It is lazy: an entry's time is the
/// earliest at which the link needs attention, and the handler sets the timer again if the real deadline has moved.
/// Entries beyond the wheel's range fire at its end, and are set again in the same way. An entry due at t never fires
/// early. It fires at the first <see cref="Expire"/> with now ≥ t, and at most one tick late.
/// </summary>
internal sealed unsafe class TimerWheel
{
    /// <summary>ms per slot.</summary>
    public const int Tick = 2;
    private const int SlotBits = 13;
    private const int Slots = 1 << SlotBits;
    private readonly nint[] _slots = new nint[Slots];
    private readonly ulong[] _used = new ulong[Slots / 64];
    private long _tick;

    public TimerWheel(long now) => _tick = now / Tick;

    /// <summary>The number of entries in the wheel.</summary>
    public int Count { get; private set; }

    /// <summary>
    /// Makes the entry fire at <paramref name="due"/> or before. A timer that is already set earlier stays as it is.
    /// </summary>
    public void FileNoLaterThan(Link* c, long due)
    {
        // Rounded up, so that it is never early, and always ahead of the tick that was expired last.
        long tick = Math.Max(_tick + 1, (due + Tick - 1) / Tick);
        tick = Math.Min(tick, _tick + Slots - 1);
        if (c->TimerSlot >= 0)
        {
            if (_tick + ((c->TimerSlot - _tick) & (Slots - 1)) <= tick)
            {
                return;
            }

            Remove(c);
        }

        int slot = (int)(tick & (Slots - 1));
        var head = (Link*)_slots[slot];
        c->TimerSlot = (short)slot;
        c->TimerPrevious = null;
        c->TimerNext = head;
        if (head != null)
        {
            head->TimerPrevious = c;
        }

        _slots[slot] = (nint)c;
        _used[slot >> 6] |= 1ul << (slot & 63);
        Count++;
    }

    /// <summary>Removes an entry. It does nothing if the entry is not in the wheel.</summary>
    public void Remove(Link* c)
    {
        int slot = c->TimerSlot;
        if (slot < 0)
        {
            return;
        }

        if (c->TimerNext != null)
        {
            c->TimerNext->TimerPrevious = c->TimerPrevious;
        }

        if (c->TimerPrevious != null)
        {
            c->TimerPrevious->TimerNext = c->TimerNext;
        }
        else
        {
            _slots[slot] = (nint)c->TimerNext;
            if (c->TimerNext == null)
            {
                _used[slot >> 6] &= ~(1ul << (slot & 63));
            }
        }

        c->TimerSlot = -1;
        Count--;
    }

    /// <summary>
    /// Takes out one entry whose slot has come, or null when there is none up to <paramref name="now"/>. Call until
    /// null.
    /// </summary>
    public Link* Expire(long now)
    {
        long last = now / Tick;
        while (_tick <= last)
        {
            var c = (Link*)_slots[_tick & (Slots - 1)];
            if (c != null)
            {
                Remove(c);
                return c;
            }

            if (_tick == last)
            {
                return null;
            }

            if (Count == 0)
            {
                _tick = last;
                return null;
            }

            _tick++;
        }

        return null;
    }

    /// <summary>ms from <paramref name="now"/> until the next slot in use; -1 when the wheel is empty.</summary>
    public int NextWait(long now)
    {
        if (Count == 0)
        {
            return -1;
        }

        int from = (int)(_tick & (Slots - 1));
        int word = from >> 6;
        ulong bits = _used[word] & (ulong.MaxValue << (from & 63));
        if (bits == 0)
        {
            int later = _used.AsSpan(word + 1).IndexOfAnyExcept(0ul);
            word = later >= 0 ? word + 1 + later : _used.AsSpan().IndexOfAnyExcept(0ul);
            bits = _used[word];
        }

        int slot = (word << 6) + BitOperations.TrailingZeroCount(bits);
        long ahead = (slot - from) & (Slots - 1);
        return (int)Math.Max(0, ((_tick + ahead) * Tick) - now);
    }
}
