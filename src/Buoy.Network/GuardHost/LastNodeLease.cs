using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>Keeps the long lease of <see cref="LastNodeRules"/> beside the ordinary one.</summary>
/// <param name="isAlone">No other node is in the view, and none has a say in this node's right to serve.</param>
internal sealed class LastNodeLease(NftSession session, LastNodeRules rules, Func<bool> isAlone)
{
    private const int RenewMs = 5000, NoEntry = 2;
    private long _renewAt, _renewedAt;
    private int _ordinaryMs;

    /// <summary>Null: not tried yet. Kept, because a transaction that fails holds the loop up for 20 ms.</summary>
    private bool? _hasRules;

    /// <summary>The ordinary lease has new tables.</summary>
    public void Forget() => (_hasRules, _renewAt) = (null, 0);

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
            _hasRules ??= session.Run(rules.Lay) == 0;
            Change(true);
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
        if (_renewAt > 0)
        {
            _renewAt = 0;
            Change(false);
        }
    }

    private void Change(bool isOn)
    {
        if (_hasRules == true && session.Run(s => rules.Change(s, isOn)) == NoEntry)
        {
            Forget();
        }
    }
}
