using System.Runtime.CompilerServices;
using Buoy.Network.Guard;
using static Buoy.Network.Floating.AddressState;

namespace Buoy.Network.Floating;

// Only these methods set the state. Each asserts from which states it may be called, and what must hold then. A node
// that reaches no other host still serves, because it may be the last one alive. But its port on the Ethernet switch
// may merely be blocked while the other node has all the clients. So it serves with epoch 0 and yields to any other
// node. It earns a real epoch only when other hosts respond again.
public sealed partial class AddressMachine
{
    /// <summary>
    /// How long a node with epoch 0 must find no other owner before it raises its epoch. Two ARP probes would have
    /// found another owner by then.
    /// </summary>
    private const int EarnMs = 600;

    private ulong _highestEpoch;
    private long _aloneAt;
    private bool _isUnproven, _wasCutOff;

    private Assertions Assertions =>
        field ??= new(() => $"{address} in state {State}", text => Note(AddressNotice.AssertionFailed, text));

    public AddressState State { get; private set; }

    public AddressRole Role => State switch
    {
        Passive or Draining => AddressRole.Passive,
        Requesting => AddressRole.Requesting,
        Taking => AddressRole.Taking,
        _ => AddressRole.Active,
    };

    /// <inheritdoc cref="Provisional"/>
    public bool IsProvisional => State == Provisional;

    /// <inheritdoc cref="Offering"/>
    public bool IsOffering => State == Offering;

    /// <summary>
    /// Whether a successor is still taking the address. The successor would have to probe if it saw this node leave the
    /// cluster before it has read that this node released the address.
    /// </summary>
    public bool AwaitsSuccessor => Drains && peers.Any(static p => p.IsInView
        && p.Status is { IsStarted: true, Role: AddressRole.Requesting or AddressRole.Taking });

    /// <summary>Whether this node has or is taking the address with epoch 0.</summary>
    public bool IsUnproven => _isUnproven && Role is AddressRole.Taking or AddressRole.Active;

    /// <summary>
    /// Whether this node has epoch 0 although its neighbours used to respond. This node then leaves the protected
    /// connections alone.
    /// </summary>
    public bool SeemsCutOff => IsUnproven && _wasCutOff;

    /// <summary>Whether this node reaches neither a neighbour nor another node, and so must earn its epoch.</summary>
    private bool IsOutOfContact
    {
        get
        {
            // Without probes no other owner would be found, and a router goes by the epoch alone.
            if (_facts is not { IsUnprobed: false, Members.Count: > 0 })
            {
                return false;
            }

            bool reachesSomebody = _facts.ReachesNeighbours || peers.Any(p => p.IsInContact(_now)) || HasMembers;
            if (reachesSomebody)
            {
                return false;
            }

            // A standby whose neighbours have never responded could earn no epoch, and would never reset the lost
            // node's clients.
            return _watch.Owner is null || _watch.IsCutOff(_facts);
        }
    }

    private bool HasMembers => _facts.Members.Values.Any(static m => m.InView);

    /// <summary>Stops serving the address, from any state.</summary>
    private void EnterPassive(bool closes = true)
    {
        State = Passive;
        Drains = false;
        IsPrepared = false;
        _mayTakeBack = false;
        _effects.Add(new EndService(closes));
    }

    /// <summary>Gives up requesting or taking the address. A drain goes on.</summary>
    private void StepBack()
    {
        Assert(Role != AddressRole.Active || (IsShared && !_facts.GuardWants));
        State = Drains ? Draining : Passive;
    }

    private void EnterDraining(bool isInherited = false)
    {
        Assert(isInherited ? State == Passive : Role == AddressRole.Active && _facts.CanBeMuted);
        State = Draining;
        Drains = true;
        _emptyCounts = 0;
        KeepDraining();
    }

    private void EnterRequesting(long requestedAt)
    {
        Assert(State is Passive or Draining && IsStarted);
        Assert(IsPrepared ? _facts.IsServiceReady : !_facts.CanBeMuted);
        State = Requesting;
        _firstRequestAt = _now;
        _requestedAt = requestedAt;
    }

    private void EnterTaking(Purpose purpose, AddressPeer? against)
    {
        Assert(State is Passive or Draining or Requesting);
        Assert(purpose != Purpose.Start || IsStarted);
        Assert(purpose != Purpose.Early || (against is not null && _facts is { AllowsEarly: true, MayRenew: true }));
        Assert(purpose != Purpose.Return || (State == Draining && !IsStarted && _facts.MayRenew));
        State = Taking;
        _purpose = purpose;
        _against = against;
        _released = default;
        _againstKey = against?.Contact.Key;
    }

    private void EnterActive()
    {
        Assert(State is Taking or Provisional or Offering && IsStarted);
        State = Active;
    }

    private void EnterProvisional()
    {
        Assert(State == Taking && _purpose == Purpose.Early && !IsStarted && !IsShared && Until > _now);
        State = Provisional;
    }

    /// <summary>Called after a stop, or when a draining node has taken the address back.</summary>
    private void EnterOffering()
    {
        Assert((State == Active || (State == Taking && Drains)) && !IsStarted);
        State = Offering;
    }

    private void RaiseEpoch(in PeerSummary seen)
    {
        ulong highest = Math.Max(Math.Max(_epoch, _highestEpoch), seen.Epoch);
        _epoch = Math.Max(highest + 1, _facts.Ring);
        _isUnproven = false;
    }

    private void EnterUnproven()
    {
        _wasCutOff = _watch.IsCutOff(_facts);
        _highestEpoch = _epoch - 1;
        _epoch = 0;
        _isUnproven = true;
    }

    private void EarnEpoch(in PeerSummary seen)
    {
        if (seen.Active is not null || !_facts.AnswersArp || !(_facts.ReachesNeighbours || HasMembers))
        {
            _aloneAt = _now;
        }
        else if (_now - Math.Max(_aloneAt, _activeAt) >= EarnMs)
        {
            RaiseEpoch(seen);
            Note(AddressNotice.EpochEarned, $"{address} stays here: other hosts respond, and no other node has it");
            NotifyGuard(new EpochRaised(_epoch));
        }
    }

    /// <summary>Keeps the address against an owner with a worse standing, which yields to the later epoch.</summary>
    private void OutbidWeakerOwner(in PeerSummary seen)
    {
        if (_facts.WeakerEpoch is { } rival && rival >= _epoch)
        {
            _highestEpoch = Math.Max(_highestEpoch, rival);
            RaiseEpoch(seen);
            Note(AddressNotice.Kept, $"{address} stays here: its other owner lacks the clients or the majority");
            NotifyGuard(new EpochRaised(_epoch));
        }
    }

    /// <summary>Asserts what must hold between two events.</summary>
    private void AssertInvariants()
    {
        Assert(State is not (Requesting or Active) || IsStarted);
        Assert(State is not (Provisional or Offering) || (!IsStarted && !IsShared && _now < Until));
        Assert(State is Requesting or Taking || Drains == (State == Draining));
        Assert(!IsPrepared || (IsStarted && Role != AddressRole.Active));
        Assert(!_startWaits || (IsStarted && State != Active));
        Assert(!IsUnproven || _epoch == 0);

        // The status must no longer report that this node released the address, because the other node could then take
        // it without a probe.
        Assert(Role is AddressRole.Passive or AddressRole.Requesting || _released == default);
    }

    private void Assert(bool holds, [CallerArgumentExpression(nameof(holds))] string condition = "") =>
        Assertions.That(holds, condition);
}
