namespace Buoy.Membership.Transport;

/// <summary>
/// The replay window of one sender. It accepts each datagram counter once, and none that is far behind the highest.
/// </summary>
public sealed class ReplayWindow
{
    /// <summary>How far datagrams may be reordered. It is more than any switch causes.</summary>
    public const int Size = 1024;

    private readonly ulong[] _seen = new ulong[Size / 64];
    private ulong _highest;

    /// <summary>Returns true only once for each counter.</summary>
    public bool Accept(ulong counter)
    {
        if (counter == 0 || counter + Size <= _highest)
        {
            return false;
        }

        if (counter > _highest)
        {
            ulong steps = Math.Min(counter - _highest, Size);
            for (ulong i = 1; i <= steps; i++)
            {
                ulong at = (counter - steps + i) % Size;
                _seen[at / 64] &= ~(1UL << (int)(at % 64));
            }

            _highest = counter;
        }

        ulong bit = counter % Size;
        ulong mask = 1UL << (int)(bit % 64);
        if ((_seen[bit / 64] & mask) != 0)
        {
            return false;
        }

        _seen[bit / 64] |= mask;
        return true;
    }
}
