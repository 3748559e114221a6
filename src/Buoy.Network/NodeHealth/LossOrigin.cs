using Buoy.Network.Floating;

namespace Buoy.Network.NodeHealth;

/// <summary>
/// Decides whether packet loss has followed a floating IP to this node: the address came while another node had loss,
/// and that loss has ended since. The clients' own traffic is then the likely cause, and a further move would only take
/// it along. The loss of a bad cable or of a bad gateway does not end when the address leaves. The class does no I/O.
/// </summary>
internal sealed class LossOrigin
{
    /// <summary>
    /// How long another node is given to report that its packet loss has ended. A node needs about half of this to see
    /// that.
    /// </summary>
    private const int RecoveryMs = 60_000;

    private bool _hadAddress;
    private long _cameAt;
    private long _rememberedUntil = long.MinValue;

    /// <param name="hasAddress">This node has a floating IP on the interface.</param>
    /// <param name="isLossyElsewhere">Whether another node reports loss for such an address.</param>
    public void Poll(bool hasAddress, Func<bool> isLossyElsewhere, long now)
    {
        if (!hasAddress)
        {
            _rememberedUntil = long.MinValue;
        }
        else if (!_hadAddress && isLossyElsewhere())
        {
            _cameAt = now;
            _rememberedUntil = now + AddressTimes.RememberMs;
        }

        _hadAddress = hasAddress;
    }

    /// <summary>Returns how to rate the heavy loss that this node has now.</summary>
    public Certainty Judge(bool isLossyElsewhere, long now)
    {
        if (now >= _rememberedUntil)
        {
            return Certainty.Relative;
        }

        if (isLossyElsewhere)
        {
            return now - _cameAt < RecoveryMs ? Certainty.Suspected : Certainty.Relative;
        }

        // Load comes in waves, so each one extends the memory.
        _rememberedUntil = now + AddressTimes.RememberMs;
        return Certainty.Follows;
    }
}
