using Buoy.Network.Guard;
using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

/// <summary>
/// The state machine of one floating IP on one node. It is pure: facts and the time go in, and effects and a status
/// come out. The cluster decides where the address should be, and the machine brings it there:
/// 1. A shared address is active wherever it is started, and needs no handover (<see cref="DecideShared"/>).
/// 2. An active node releases the address when a node with precedence serves it, or when its guard has lost it. While
///    it is not started, it also releases it on request, and gives it up at its limit or when it is stopped everywhere
///    (<see cref="WhileActive"/>).
/// 3. A node cancels its take when the reason is gone, or another owner appears (<see cref="WhileTaking"/>).
/// 4. A started node requests the address from an owner that is not started, and yields to one that is. It takes the
///    address if there is no owner, or if the owner is out of contact (<see cref="WhileStarted"/>).
/// 5. Any other node takes it back if it still drains and its successor is lost, or takes it early if the owner is
///    out of contact (<see cref="WhilePassive"/>).
/// 6. A drain ends with its last connection, at drain_limit, or when the resource is stopped everywhere
///    (<see cref="EndDrainIfDone"/>).
/// <code>
///   Passive, Draining --started and ready, another node serves--> Requesting --released--> Taking
///   Passive, Draining --started and nobody serves; or the active node is out of contact--> Taking
///   Taking --free--> Active if started; else Offering if it drained; else Provisional
///   Provisional, Offering --started--> Active --stopped for a move--> Offering
///   Provisional, Offering --requested--> Draining --no connection is left--> Passive
///   Active, Provisional, Offering --a node with a later epoch serves--> Draining
/// </code>
/// </summary>
/// <param name="address">The address as the log shows it.</param>
/// <param name="isShared">All nodes are active (AddressMachine.Shared.cs).</param>
public sealed partial class AddressMachine(
    uint node, string address, IReadOnlyList<AddressPeer> peers, bool isShared = false)
{
    private const int RetryMs = 200, StopsMs = 500;
    private readonly List<AddressEffect> _effects = [];
    private readonly TakeoverWatch _watch = new();
    private AddressFacts _facts;
    private long _now;
    private ulong _epoch;
    private uint _request;
    private (uint Node, uint Request) _released;
    private long _requestedAt, _firstRequestAt, _activeAt, _stoppedAt;
    private long _releasedAt = PeerContact.Never, _retryAt = PeerContact.Never;
    private long _replacedAt = PeerContact.Never, _wokeAt = PeerContact.Never, _deniedAt = PeerContact.Never;
    private Purpose _purpose;
    private bool _startWaits, _isStopped, _hasServed, _mayTakeBack, _isInPlace;
    private int _emptyCounts;

    /// <summary>The node whose status is stale while this one takes the address.</summary>
    private AddressPeer? _against;

    /// <summary>
    /// The heartbeat key of <see cref="_against"/> when the takeover began. Each daemon has a new key, so a change
    /// shows a restart.
    /// </summary>
    private byte[]? _againstKey;

    private enum Purpose
    {
        Start,
        Early,

        /// <summary>This node drains, and its successor is lost.</summary>
        Return,
    }

    public bool IsShared { get; private set; } = isShared;

    /// <summary>The cluster has started the resource here.</summary>
    public bool IsStarted { get; private set; }

    /// <summary>This node still serves the connections that it had before another node took over.</summary>
    public bool Drains { get; private set; }

    /// <summary>The address is on the interface so that services can bind it, but does not answer ARP.</summary>
    public bool IsPrepared { get; private set; }

    /// <summary>
    /// The time at which this node stops serving or draining an address whose resource is not started here.
    /// </summary>
    public long Until { get; private set; }

    /// <summary>The time from which a drain closes idle connections.</summary>
    public long IdleFrom { get; private set; }

    /// <summary>The address has just come here, and the cluster may not have started its balancer yet.</summary>
    public bool HasJustArrived => Role == AddressRole.Active && _now - _activeAt < DecideMs;

    /// <summary>
    /// The resource was stopped because quorum was lost. The address is muted, and its connections go on if quorum
    /// returns.
    /// </summary>
    public bool AwaitsQuorum => IsOffering && _isInPlace && !_facts.MayRenew;

    /// <summary>The time at which another node last had to take over because this one stalled repeatedly.</summary>
    public long StalledAgainAt { get; private set; } = PeerContact.Never;

    /// <summary>
    /// After repeated stalls this node does not request the address back, so that the cluster can start it where it is
    /// served.
    /// </summary>
    public bool StaysPassiveAfterStall =>
        IsStarted && _hasServed && Role == AddressRole.Passive && _now - StalledAgainAt < DecideMs / 2;

    /// <summary>The node that must release the address before this one can have it.</summary>
    public AddressPeer? CurrentOwner { get; private set; }

    public TakeoverWatch Watch => _watch;

    public ulong Epoch => _epoch;

    public AddressStatus Status(MacAddress mac, bool answersArp) => new()
    {
        Role = Role,
        AnswersArp = answersArp && Role == AddressRole.Active,
        IsStarted = IsStarted,
        IsStopped = _isStopped,
        Drains = Drains,
        Epoch = _epoch,
        Mac = mac,
        Request = _request,
        Released = _released,
        ReachesActive = peers.Count > 1 && _watch.ReachesOwner(_now),
    };

    /// <summary>
    /// Handles one event. The <see cref="AddressHost"/> carries the effects out in order, and then calls again with
    /// fresh facts.
    /// </summary>
    public IReadOnlyList<AddressEffect> Handle(AddressEvent e, in AddressFacts facts, long now)
    {
        _effects.Clear();
        if (IsStarted && _hasServed && now - _now >= LeaseMs)
        {
            // This daemon has stalled, perhaps before it has the address back from the last time.
            _wokeAt = now;
            if (Role == AddressRole.Passive && facts.MovesToHealthiest)
            {
                StalledAgainAt = now;
            }
        }

        _facts = facts;
        _now = now;
        if (!facts.MayRenew)
        {
            _deniedAt = now;
        }

        FollowSharing();
        Action handle = e switch
        {
            StartRequested => OnStart,
            StopRequested stop => () => OnStop(stop),
            AcquireEnded ended when Role == AddressRole.Taking => () => OnAcquireEnded(ended.Refused),
            DrainInherited left => () => OnDrainInherited(left),
            ConnectionsCounted counted => () => OnCounted(counted.Connections),

            // A successor that is about to be ready shall find no gap.
            LimitChanged limit when !IsProvisional => () =>
                Until = _now + Math.Max(limit.Ms, IsOffering ? ResponseMs : 0),
            CloseIdleRequested => () => IdleFrom = _now,
            Reevaluate or AcquireEnded or LimitChanged => static () => { },
        };
        handle();
        if (e is DrainInherited)
        {
            // Return without deciding, because the AddressHost must first take over the previous daemon's nftables
            // rules. If the drain ended at once, those rules would be left behind.
            return _effects.ToArray();
        }

        Decide();
        AssertInvariants();
        return _effects.Count == 0 ? [] : _effects.ToArray();
    }

    private void OnStart()
    {
        IsStarted = true;
        _startWaits = true;
        _isStopped = false;
        _hasServed = false;
    }

    private void OnDrainInherited(DrainInherited left)
    {
        Until = left.Until;
        IdleFrom = left.IdleFrom;
        EnterDraining(isInherited: true);
    }

    private void OnCounted(int connections)
    {
        // One empty count is not enough: the last connection may have been spliced, and its record be on its way.
        bool isEmpty = connections == 0 && _now - _releasedAt >= LearnMs && !_facts.ExpectsClients;
        _emptyCounts = isEmpty ? _emptyCounts + 1 : 0;
    }

    private void Decide()
    {
        var seen = new PeerSummary(peers, _now);
        CurrentOwner = Role == AddressRole.Active ? null : seen.Giver;
        _isStopped &= !seen.AnyStarted;
        _mayTakeBack |= Drains && seen.AnyInCharge;
        bool mayTakeOver = _facts.MayTakeEarly || IsStarted || MayReturnEarly;
        _watch.Poll(seen, Role == AddressRole.Active || IsShared, mayTakeOver, _facts, _now);
        bool isStoppedElsewhere = !IsStarted && !seen.AnyStarted && (IsStoppedForGood(seen) || IsAbandoned);
        if (IsShared)
        {
            DecideShared(seen);
        }
        else if (Role == AddressRole.Active)
        {
            WhileActive(seen, isStoppedElsewhere);
        }
        else if (Role == AddressRole.Taking)
        {
            WhileTaking(seen);
        }
        else if (IsStarted)
        {
            WhileStarted(seen);
        }
        else
        {
            WhilePassive(seen);
        }

        if (State == AddressState.Draining)
        {
            EndDrainIfDone(isStoppedElsewhere);
        }
    }

    private void EndDrainIfDone(bool isStoppedElsewhere)
    {
        if (isStoppedElsewhere)
        {
            EndDrain("it was stopped: draining connections are closed");
        }
        else if (_now >= Until)
        {
            EndDrain("drain_limit is reached: draining connections are closed");
        }
        else if (_emptyCounts >= 2)
        {
            EndDrain("the last draining connection has ended");
        }
    }

    private void EndDrain(string why)
    {
        Note(AddressNotice.DrainEnded, why);
        EnterPassive();
    }

    /// <summary>
    /// Whether the resource was stopped and not moved. A successor that is stopped before it has served reports no
    /// epoch, because its start may have failed.
    /// </summary>
    private bool IsStoppedForGood(in PeerSummary seen) => seen.StoppedEpoch >= _epoch || _facts.IsDisabled;

    private bool MayReturnEarly => Drains && _facts.AllowsEarly;

    /// <summary>
    /// Whether this node briefly ignores requests for the address. After a split brain the cluster stops the resource
    /// everywhere and starts it here, so a requesting node has merely not got its own stop yet.
    /// </summary>
    private bool AwaitsOtherStops => IsOffering && _isInPlace && _now - _stoppedAt < StopsMs;

    /// <summary>
    /// Returns whether the rival has precedence. Two nodes that do not receive each other's probes can take the same
    /// epoch. The higher MAC address then wins, as in <see cref="AddressGuard"/>, because no probe may follow. That
    /// does not apply beside an earlier Buoy release, with which a planned move keeps the epoch.
    /// </summary>
    private bool HasPrecedence(AddressPeer rival)
    {
        if (rival.Status.Epoch != _epoch)
        {
            return rival.Status.Epoch > _epoch;
        }

        if (_facts.IsUnprobed)
        {
            return rival.Node > node;
        }

        return rival.Status.Mac.CompareTo(_facts.Mac) > 0;
    }

    private void WhileActive(in PeerSummary seen, bool isStoppedElsewhere)
    {
        if (IsStarted)
        {
            if (IsProvisional)
            {
                Note(AddressNotice.TakeoverConfirmed, $"the cluster has started {address} here, after the takeover");
            }

            if (State != AddressState.Active)
            {
                EnterActive();
            }

            _hasServed = true;
            CompleteStart(null);
        }

        if (AwaitsQuorum)
        {
            Until = Math.Max(Until, Math.Min(_now - (_now % ResponseMs) + DecideMs, _stoppedAt + _facts.DrainMs));
        }

        OutbidWeakerOwner(seen);
        if (!_facts.GuardWants || (seen.Server is { } rival && HasPrecedence(rival)))
        {
            OnDisplaced(seen);
        }
        else if (!IsStarted && seen.Taker is { } taker && !AwaitsOtherStops && !_facts.IsPreparingDrain)
        {
            HandOverTo(taker);
        }
        else if (!IsStarted && isStoppedElsewhere)
        {
            GiveUp("the cluster has stopped it");
        }
        else if (!IsStarted && _now >= Until)
        {
            GiveUp(IsProvisional ? "the cluster did not start it here" : "no successor was ready in time");
        }
        else if (IsUnproven)
        {
            EarnEpoch(seen);
        }
    }

    private void OnDisplaced(in PeerSummary seen)
    {
        Note(AddressNotice.Displaced, $"{address} is released: another node has taken over");
        if (IsStarted && _facts.MovesToHealthiest && seen.Server is not { Status.IsStarted: true })
        {
            // Count the takeover against this node only if its daemon has stalled. Otherwise the cause may be that the
            // other node's link flaps.
            bool isAgain = _now - _replacedAt < RememberMs && _now - _wokeAt < DecideMs;
            if (isAgain)
            {
                StalledAgainAt = _now;
            }

            _replacedAt = _now;
        }

        Release(default);
        if (IsStarted && seen.Server is null && _facts.RunsElsewhere)
        {
            Fail($"the cluster has {address} on another node by now");
        }
    }

    private void HandOverTo(AddressPeer taker)
    {
        if (IsProvisional || (_purpose == Purpose.Early && _stoppedAt < _activeAt))
        {
            Note(AddressNotice.GivenBack, $"{address} is given back to the node on which the cluster has it");
        }

        // After a lapse of the lease another node may have the address, so the taker must probe. So must a third node
        // while the lost node's lease may last: it may reach that node although this one does not.
        bool isOnlyLease = peers.Count < 2 || _purpose == Purpose.Start || _now - _activeAt >= LeaseMs;
        bool maySkipProbes = _facts.AnswersArp && taker.Status.Role == AddressRole.Requesting && isOnlyLease;
        Release((taker.Node, maySkipProbes ? taker.Status.Request : 0));
    }

    private void GiveUp(string why)
    {
        Note(AddressNotice.GivenUp, $"{address} is given up: {why}");
        EnterPassive();
    }

    private void WhileTaking(in PeerSummary seen)
    {
        bool isNeedless = _purpose switch
        {
            Purpose.Early => !_watch.Suspects,
            Purpose.Return => seen.AnyInCharge || IsStarted,
            _ => false,
        };
        if (isNeedless || ((seen.Giver ?? seen.Server) is { } other && other != _against))
        {
            StepBack();
            NotifyGuard(new AcquireCancelled());
        }
    }

    private void WhileStarted(in PeerSummary seen)
    {
        if (Role == AddressRole.Requesting && seen.ReleasedFor(node, _request) is { } former)
        {
            BeginTake(Purpose.Start, null, seen);
            NotifyGuard(new HandedOver(_epoch, former.Status.Mac));
        }
        else if (seen.Server is { Status.IsStarted: true } rival)
        {
            // If both nodes are in one membership view, the cluster sees two owners and stops one.
            StepBack();
            if (_startWaits || !rival.IsInView)
            {
                Fail($"{_facts.NameOf(rival)} holds {address}, its lease is valid: only the ring has failed");
            }
        }
        else if (seen.Giver is { } giver)
        {
            Request(giver, seen);
        }
        else if (_now >= _facts.TakeFrom && IsTicketOver(seen) && (!_watch.IsCutOff(_facts) || IsOutOfContact))
        {
            BeginTake(Purpose.Start, null, seen);
            if (IsOutOfContact)
            {
                EnterUnproven();
            }

            // Delay the resets of the lost node's clients, because this node has lacked quorum too. If an Ethernet
            // switch has restarted, the active node is back in a moment.
            if (_facts.AllowsEarly && _watch.Owner is { IsInView: false } lost && _now - _deniedAt < ResponseMs)
            {
                _effects.Add(new PreserveClients(lost, _now + WindowMs));
            }

            NotifyGuard(new AcquireRequested(_epoch, _facts.WasReleased && _watch.Owner is null));
        }
        else
        {
            StepBack();
        }

        // An owner whose heartbeats arrive is serving, whether it receives those of this node or not.
        if (IsStarted && Role != AddressRole.Taking && _watch.Owner?.HasHeartbeat(_now) == false)
        {
            TakeEarly(seen);
        }
    }

    /// <summary>
    /// Completes the start as soon as services can bind the address, because they may be ordered after it.
    /// </summary>
    private void Prepare()
    {
        if (_facts.CanBeMuted && !IsPrepared)
        {
            IsPrepared = true;
            _effects.Add(new PrepareAddress());
        }

        if (IsPrepared)
        {
            CompleteStart(null);
        }
    }

    private void Request(AddressPeer giver, in PeerSummary seen)
    {
        // The other node serves well. A node that has stalled for a lease must run for as long before it requests the
        // address back.
        if (StaysPassiveAfterStall || (_hasServed && Role == AddressRole.Passive && _now - _wokeAt < LeaseMs))
        {
            return;
        }

        Prepare();
        if (Role == AddressRole.Passive && (_facts.IsServiceReady || !IsPrepared))
        {
            EnterRequesting(PeerContact.Never);
        }

        if (Role != AddressRole.Requesting)
        {
            return;
        }

        if (_now - _firstRequestAt >= ResponseMs && !giver.HasHeartbeat(_now))
        {
            Note(AddressNotice.NoResponse, "the active node does not respond: the segment is probed");
            BeginTake(Purpose.Start, giver, seen);
            NotifyGuard(new AcquireRequested(_epoch, Released: false));
        }
        else if (_now - _requestedAt >= TicketMs)
        {
            // Place the ticket, a short-lived kernel entry that activation requires, before the request is sent. The
            // kernel then refuses a late activation however long this daemon stalls. The number is taken from the
            // clock, because a new daemon must not repeat one that another node still names in its status.
            _request = Math.Max(_request + 1, (uint)_now);
            _requestedAt = _now;
            NotifyGuard(new HandoverExpected(TicketMs));
        }
    }

    private void WhilePassive(in PeerSummary seen)
    {
        StepBack();
        if (ShouldTakeBack(seen))
        {
            _mayTakeBack = false;
            BeginTake(Purpose.Return, null, seen);
            NotifyGuard(new AcquireRequested(_epoch, Released: false));
        }
        else
        {
            TakeEarly(seen);
        }
    }

    /// <summary>Returns whether this draining node has lost its successor, and may take the address back.</summary>
    private bool ShouldTakeBack(in PeerSummary seen)
    {
        bool hasLostSuccessor = Drains && _mayTakeBack && !seen.AnyInCharge && !IsStoppedForGood(seen);
        if (!hasLostSuccessor)
        {
            return false;
        }

        bool isPermitted = _facts.MayRenew && _now >= _facts.TakeFrom && !_facts.HasNewMember;
        return isPermitted && IsTicketOver(seen) && !_watch.IsCutOff(_facts);
    }

    private void TakeEarly(in PeerSummary seen)
    {
        bool isDue = _watch.Suspects && _watch.IsDue(_facts, _now - ExtraWaitMs()) && _now >= _retryAt;
        if (!isDue || !IsTicketOver(seen))
        {
            return;
        }

        bool anotherServes = seen.Server is not null && seen.Server != _watch.Owner;
        if (anotherServes || !seen.AgreeOnLossOf(_watch.Owner!, _now))
        {
            return;
        }

        BeginTake(Purpose.Early, _watch.Owner, seen);
        _effects.Add(new PreserveClients(_watch.Owner!, _watch.Owner!.Contact.ContactAt));
        NotifyGuard(new AcquireRequested(_epoch, Released: false));
    }

    /// <summary>
    /// Returns how many milliseconds a draining node waits, so that the standby and draining nodes with lower ids go
    /// first.
    /// </summary>
    private int ExtraWaitMs()
    {
        if (_facts.MayTakeEarly || IsStarted)
        {
            return 0;
        }

        return 2 * HeartbeatMs
            * peers.Count(p => p != _watch.Owner && p.IsInView && (!p.Status.Drains || p.Node < node));
    }

    /// <summary>
    /// Whether the node to which this one released the address can no longer take it without probing.
    /// </summary>
    private bool IsTicketOver(in PeerSummary seen) =>
        _released.Request == 0 || _now - _releasedAt >= TicketMs || seen.HasUsed(_released, _epoch);

    private void BeginTake(Purpose purpose, AddressPeer? against, in PeerSummary seen)
    {
        EnterTaking(purpose, against);
        RaiseEpoch(seen);
    }

    private void OnAcquireEnded(string? refused)
    {
        if (refused is not null)
        {
            StepBack();
            IsPrepared = false;
            _retryAt = _now + RetryMs;
            if (_purpose == Purpose.Start)
            {
                Fail(refused);
            }

            return;
        }

        _activeAt = _now;
        Note(AddressNotice.Active, $"this node is active for {address}");
        if (_purpose == Purpose.Early && !IsStarted)
        {
            Note(AddressNotice.EarlyTakeover, $"{address} is answered here for now: the active node has been out of "
                + $"contact for {_watch.SilentMs(_now)} ms");
            Until = Math.Max(Drains ? Until : 0, _now + _facts.TokenMs + DecideMs);
        }
        else if (_purpose == Purpose.Return)
        {
            Note(AddressNotice.TakenBack, $"{address} is taken back: the node that it moved to is lost");
        }

        if (IsStarted)
        {
            EnterActive();
        }
        else if (Drains)
        {
            EnterOffering();
        }
        else
        {
            EnterProvisional();
        }

        Drains = false;
        IsPrepared = false;
        _mayTakeBack = false;
        _isStopped = false;
    }

    private void OnStop(StopRequested stop)
    {
        bool wasStarted = IsStarted;

        // Report the resource as stopped everywhere only if this node has quorum. Otherwise the majority may start it
        // on a node that drains.
        if (wasStarted && _hasServed && !stop.Moves && _facts.MayRenew)
        {
            _epoch = Math.Max(_epoch, new PeerSummary(peers, _now).Epoch);
            _isStopped = true;
        }

        IsStarted = false;
        _startWaits = false;
        if (State == AddressState.Active)
        {
            EnterOffering();
        }

        if (IsShared && TryLeaveShared(stop))
        {
            return;
        }

        if (Role == AddressRole.Active && stop.Moves && !IsShared && _facts is { DrainMs: > 0, CanBeMuted: true })
        {
            if (wasStarted)
            {
                SetLimits(_facts.DrainMs);
                _stoppedAt = _now;
                _isInPlace = stop.IsInPlace;
                if (stop.IsInPlace)
                {
                    Until = _now + DecideMs;
                }
            }
        }
        else if (Drains && (wasStarted || stop.Moves))
        {
            // This node is still draining connections from an earlier time as the active node, and has not become
            // active again. The stop cancels any attempt to take the address, and the drain continues.
            StepBack();
            IsPrepared = false;
            KeepDraining();
        }
        else
        {
            EnterPassive(closes: !wasStarted);
        }
    }

    private void Release((uint Node, uint Request) to)
    {
        bool hasRestarted = _against?.Contact.Key != _againstKey;
        if (IsProvisional && !hasRestarted)
        {
            _watch.NoteNeedless(_now);
        }

        // The limit counts from the stop, where there was one.
        if (!IsOffering || _isInPlace)
        {
            SetLimits(_facts.DrainMs);
        }

        _released = to;
        _releasedAt = _now;
        if (_facts is { DrainMs: > 0, CanBeMuted: true })
        {
            EnterDraining();
        }
        else
        {
            EnterPassive(closes: false);
        }
    }

    private void SetLimits(long ms)
    {
        Until = _now + ms;
        IdleFrom = _now + Math.Min(ms, _facts.DrainIdleMs);
    }

    private void KeepDraining() => NotifyGuard(new DrainRequested(Math.Max(1, Until - _now)));

    private void Fail(string why)
    {
        IsStarted = false;
        _effects.Add(_startWaits ? new CompleteStart(why) : new ReportFailure(why));
        _startWaits = false;
        if (Drains)
        {
            IsPrepared = false;
            KeepDraining();
        }
        else
        {
            EnterPassive(closes: false);
        }
    }

    private void CompleteStart(string? refused)
    {
        if (_startWaits)
        {
            _startWaits = false;
            _effects.Add(new CompleteStart(refused));
        }
    }

    private void NotifyGuard(GuardEvent e) => _effects.Add(new NotifyGuard(e));

    private void Note(AddressNotice notice, string text) => _effects.Add(new AddressNote(notice, text));
}
