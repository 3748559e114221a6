using Buoy.Network.Floating;

namespace Buoy.Network.Fitness;

/// <summary>
/// Tells whether packet loss has followed a floating IP to this node. The clients' own traffic is then the likely
/// cause, and a further move would only take it along. Pure.
/// </summary>
internal sealed class LossOrigin
{
    private bool _hadAddress;
    private long _followsUntil = long.MinValue;

    /// <param name="hasAddress">This node has a floating IP on the interface.</param>
    /// <param name="isLossyElsewhere">Whether another node reports loss for such an address.</param>
    public void Look(bool hasAddress, Func<bool> isLossyElsewhere, long now)
    {
        if (!hasAddress)
        {
            _followsUntil = long.MinValue;
        }
        else if (!_hadAddress && isLossyElsewhere())
        {
            _followsUntil = now + AddressTimes.RememberMs;
        }

        _hadAddress = hasAddress;
    }

    /// <summary>The loss is heavy now. Load comes in waves, so each one that has followed extends the memory.</summary>
    public bool HasFollowed(long now)
    {
        if (now >= _followsUntil)
        {
            return false;
        }

        _followsUntil = now + AddressTimes.RememberMs;
        return true;
    }
}
