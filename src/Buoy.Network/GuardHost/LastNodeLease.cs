using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>Keeps the long lease of <see cref="LastNodeRules"/> beside the ordinary one.</summary>
/// <param name="isAlone">No other node is in the view, and none has a say in this node's right to serve.</param>
internal sealed class LastNodeLease(NftSession session, LastNodeRules rules, Func<bool> isAlone)
{
    private const int LeaseMs = 60_000, RenewMs = 5000, NoEntry = 2;
    private long _renewAt, _renewedAt;
    private int _ordinaryMs;

    public void OnRenewed(int ms)
    {
        (_renewedAt, _ordinaryMs) = (EventLoop.Now, ms);
        if (!isAlone())
        {
            End();
        }
        else if (_renewedAt >= _renewAt)
        {
            // A kernel that refuses the rules still has the ordinary lease.
            _renewAt = _renewedAt + RenewMs;
            _ = Change(true) == NoEntry && session.Run(s => rules.Lay(s, LeaseMs)) == 0 ? Change(true) : 0;
        }
    }

    /// <summary>After a stall the daemon drops the ordinary lease and probes. Clients are served meanwhile.</summary>
    public void OnDropped()
    {
        if (!isAlone() || EventLoop.Now - _renewedAt < _ordinaryMs * 3 / 4)
        {
            End();
        }
    }

    public void End()
    {
        _ = _renewAt > 0 ? Change(false) : 0;
        _renewAt = 0;
    }

    private int Change(bool isOn) => session.Run(s => rules.Change(s, isOn));
}
