using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

// An epoch is earned. A node that hears nobody may be the last one alive, so it serves. But its port may only be
// blocked, and the other node have all the clients. So it serves with epoch 0, and yields to any other node.
public sealed partial class AddressMachine
{
    /// <summary>Two of the guard's probes would have found another owner by then.</summary>
    private const int EarnMs = 600;

    private ulong _highestEpoch;
    private long _aloneAt;
    private bool _isUnproven, _wasCutOff;

    /// <summary>It has or takes the address with epoch 0.</summary>
    public bool IsUnproven => _isUnproven && Role is AddressRole.Taking or AddressRole.Active;

    /// <summary>Also, its neighbours used to respond. So it leaves the protected connections alone.</summary>
    public bool SeemsCutOff => IsUnproven && _wasCutOff;

    /// <summary>
    /// Without probes no other owner would be found, and a router goes by the epoch alone. A standby whose neighbours
    /// have never responded could earn no epoch, and would never reset the lost node's clients.
    /// </summary>
    private bool HearsNobody => _facts is { IsUnprobed: false, HasLegacyMembers: false, Members.Count: > 0 }
        && !_facts.HearsNeighbours && !peers.Any(p => p.IsHeard(_now)) && !HasMembers
        && (_watch.Owner is null || _watch.IsCutOff(_facts));

    private bool HasMembers => _facts.Members.Values.Any(static m => m.InView);

    private void RaiseEpoch(in Survey seen)
    {
        // An earlier release compares ring numbers, and would yield to a late announcement with a higher one.
        _epoch = _facts.HasLegacyMembers ? _facts.Ring
            : Math.Max(Math.Max(Math.Max(_epoch, _highestEpoch), seen.Epoch) + 1, _facts.Ring);
        _isUnproven = false;
    }

    private void EnterUnproven() =>
        (_highestEpoch, _epoch, _isUnproven, _wasCutOff) = (_epoch - 1, 0, true, _watch.IsCutOff(_facts));

    private void EarnEpoch(in Survey seen)
    {
        if (seen.Active is not null || !_facts.Answers || !(_facts.HearsNeighbours || HasMembers))
        {
            _aloneAt = _now;
        }
        else if (_now - Math.Max(_aloneAt, _activeAt) >= EarnMs)
        {
            RaiseEpoch(seen);
            Note(AddressNotice.EpochEarned, $"{address} stays here: other hosts respond, and no other node has it");
            Tell(new EpochRaised(_epoch));
        }
    }
}
