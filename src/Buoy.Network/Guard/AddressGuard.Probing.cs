namespace Buoy.Network.Guard;

/// <summary>The state Probing: rules 3 to 6 in the list in AddressGuard.cs.</summary>
/// <remarks>
/// <code>
///            window over: PlaceTicket was sent with the last probe            ok
///   Asking ------------------------------------------------------> Deciding ------> (Held)
///    |  ^  \------- a member with precedence probes too --> Pausing   |
///    |  |                                                    |        +--- ticket over: Asking again
///    |  +----------------------------------------------------+
///    +-- a member answers --> Confirming -- it answers a unicast probe too --> Pausing, and its daemon is queried
///                                 \------- it does not, in 3 windows: a cache has answered, and is ignored
/// </code>
/// </remarks>
public sealed partial class AddressGuard
{
    /// <summary>
    /// How long probes go on after the ring works again, because the start that they prepare for comes only then.
    /// </summary>
    private const int LingerMs = 2000;

    private const int StarvedAfter = 5;

    /// <summary>
    /// The hint in the error message for a foreign owner. A cloud's network may answer ARP for this address alone, and
    /// that looks just like an owner.
    /// </summary>
    private const string WayOut = " (if the network itself answers ARP, set guard=false)";

    private Purpose _purpose;
    private Phase _phase;
    private long _windowStart;
    private long _lastProbe;
    private long _next;
    private int _sent;
    private long? _watchUntil;
    private long? _rivalAt;
    private bool _yielded;
    private MacAddress _confirming;
    private int _unicastSent;
    private int _unconfirmedWindows;
    private MacAddress? _cache;
    private MacAddress? _owner;
    private long _ownerSince;
    private long? _nextQuery;
    private int _queries;
    private bool _disowned;

    /// <summary>All probes of this window were marked as those of a node that is taking the address.</summary>
    private bool _hasClaimed;

    /// <summary>The probes found no other owner, but this node had no permission to serve at that time.</summary>
    private bool _waitedForPermission;
    private long _decidedAt;
    private int _decideWithin;

    /// <summary>The number of consecutive probe windows that were discarded because this daemon was late.</summary>
    private int _lateWindows;

    /// <summary><see cref="PermittedUntil"/> when the address was activated.</summary>
    private long _permissionGiven;

    private enum Purpose
    {
        /// <summary>The ring is silent, so this node probes ahead of a possible start.</summary>
        Watch,

        /// <summary>A start waits for the result.</summary>
        Take,

        /// <summary>The lease was lost while the address was held.</summary>
        Retake,
    }

    private enum Phase
    {
        Asking,
        Confirming,
        Pausing,
        Deciding,
    }

    /// <summary>
    /// How many additional milliseconds this daemon may be late after several late probe windows. A machine that is
    /// starved of CPU would otherwise never be in time, and serve nobody. The price is a small risk of a second owner,
    /// which the next announcement resolves.
    /// </summary>
    private int Slack
    {
        get
        {
            if (_lateWindows < StarvedAfter)
            {
                return 0;
            }

            return Math.Min(parameters.LeaseMs, parameters.ProbeIntervalMs << Math.Min(_lateWindows - StarvedAfter, 8));
        }
    }

    private int RetryMs => Math.Max(parameters.FrozenRetryMs, SpacingMs / 3);

    private long? NextProbing
    {
        get
        {
            if (_phase == Phase.Deciding)
            {
                return null;
            }

            if (_nextQuery is { } query)
            {
                return Math.Min(query, _next);
            }

            return _next;
        }
    }

    private void OnSuspicion(bool suspicious, long now)
    {
        if (!suspicious)
        {
            _watchUntil ??= now + LingerMs;
        }
        else
        {
            _watchUntil = null;
            if (State is GuardState.Free or GuardState.Gone or GuardState.Draining)
            {
                BeginTake(Purpose.Watch, now);
            }
        }
    }

    private void OnAcquireRequested(AcquireRequested t, long now)
    {
        _epoch = t.Term;
        if (State == GuardState.Held)
        {
            Do(new AcquireCompleted(null));
            return;
        }

        bool watched = State == GuardState.Probing && _purpose == Purpose.Watch && HasProbedAhead(now);
        if (!t.Released && !watched)
        {
            BeginTake(Purpose.Take, now);
            return;
        }

        ForgetResponses();
        State = GuardState.Probing;
        _purpose = Purpose.Take;
        _phase = Phase.Deciding;
        _decidedAt = now;
        _decideWithin = watched ? parameters.ActivateWithinMs : parameters.ReleasedWithinMs;
        // This probe only informs: a member of another view that is probing just now must learn that it has a rival.
        Do(new SendProbe(Claiming: true));
        Do(new PlaceTicket(_decideWithin, Confirm: true));
    }

    /// <summary>
    /// Activates the address without a probe window, because its owner has released it. The kernel still refuses an
    /// activation that comes too late, because the ticket was placed before the address was requested.
    /// </summary>
    private void OnHandedOver(HandedOver h, long now)
    {
        _epoch = h.Term;
        if (State == GuardState.Held)
        {
            Do(new AcquireCompleted(null));
            return;
        }

        ForgetResponses();
        _previousOwner = h.From;
        State = GuardState.Probing;
        _purpose = Purpose.Take;
        _phase = Phase.Deciding;
        _decidedAt = now;
        // This probe only informs: a member of another view that is probing just now must learn that it has a rival.
        Do(new SendProbe(Claiming: true));
        BeginActivation(now);
    }

    /// <summary>
    /// Returns whether the probes that were sent ahead of a start make a new probe window unnecessary. They must fill a
    /// whole window without a pause. Also, no member outside this node's view may have probed lately, because that
    /// member might get a start too.
    /// </summary>
    private bool HasProbedAhead(long now)
    {
        bool isWindowFull = _sent >= parameters.Probes && now - _windowStart >= parameters.WindowMs;
        bool isFresh = now - _lastProbe <= parameters.ProbeIntervalMs + parameters.ActivateWithinMs;
        bool hasNoRival = _rivalAt is null || now - _rivalAt > 2 * parameters.WindowMs;
        return isWindowFull && isFresh && hasNoRival;
    }

    private void BeginTake(Purpose purpose, long now)
    {
        State = GuardState.Probing;
        _purpose = purpose;
        ForgetResponses();
        BeginWindow(now);
    }

    private void ForgetResponses()
    {
        _previousOwner = null;
        _owner = null;
        _cache = null;
        _nextQuery = null;
        _lateWindows = 0;
        _unconfirmedWindows = 0;
        _waitedForPermission = false;
        _disowned = false;
        _yielded = false;
        _rivalAt = null;
    }

    private void BeginWindow(long now)
    {
        _phase = Phase.Asking;
        _next = now;
        _windowStart = now;
        _sent = 0;
        SendNextProbe(now);
    }

    private void Pause(long now, int ms)
    {
        _phase = Phase.Pausing;
        _next = now + ms;
    }

    private void SendNextProbe(long now)
    {
        if (_purpose == Purpose.Watch && _sent > 0 && now - _lastProbe > 2 * parameters.ProbeIntervalMs)
        {
            // This node was late and may have missed a response, so the window begins again.
            _sent = 0;
            _windowStart = now;
        }

        _sent++;
        _lastProbe = now;

        // A node without permission does not claim the address. If it also receives nothing, it would hold up the other
        // node for ever.
        _hasClaimed = (_sent == 1 || _hasClaimed) && _purpose != Purpose.Watch && PermittedUntil > now;
        Do(new SendProbe(_hasClaimed));
        bool last = _purpose != Purpose.Watch && _sent == parameters.Probes;
        _next = now + (last ? parameters.ProbeWaitMs : parameters.ProbeIntervalMs);
        if (last)
        {
            Do(new PlaceTicket(parameters.ProbeWaitMs + parameters.ActivateWithinMs + Slack, Confirm: false));
        }
    }

    private void OnProbingTick(long now)
    {
        if (_nextQuery is { } query && now >= query)
        {
            QueryOwnerAgain(now);
        }

        if (_phase == Phase.Deciding || now < _next)
        {
            return;
        }

        switch (_phase)
        {
            case Phase.Pausing or Phase.Asking when _purpose == Purpose.Watch && now >= _watchUntil:
                EnterRest();
                break;
            case Phase.Pausing:
                BeginWindow(now);
                break;
            case Phase.Confirming:
                Confirm(now);
                break;
            case Phase.Asking when _purpose == Purpose.Watch:
                SendNextProbe(now);
                break;
            case Phase.Asking when _sent < parameters.Probes:
                if (now - _next > parameters.ProbeIntervalMs + Slack)
                {
                    // This node stalled during the window, so its probes were not spread as they must be to survive
                    // losses.
                    ReportLate(now - _next);
                    BeginWindow(now);
                    break;
                }

                SendNextProbe(now);
                break;
            default:
                OnWindowOver(now);
                break;
        }
    }

    /// <summary>
    /// Rule 6: nobody has responded. The node takes the address now, or probes again if the result is too old.
    /// </summary>
    private void OnWindowOver(long now)
    {
        if (now > _next + parameters.ActivateWithinMs + Slack)
        {
            ReportLate(now - _next);
            BeginWindow(now);
            return;
        }

        if (!_hasClaimed && PermittedUntil > now)
        {
            _waitedForPermission = true;
            BeginWindow(now);
            return;
        }

        _phase = Phase.Deciding;
        _decidedAt = now;
        BeginActivation(now);
    }

    /// <summary>The probes have found no other owner. Activates the address unless the cluster forbids it.</summary>
    private void BeginActivation(long now)
    {
        if (RunsElsewhere && _purpose == Purpose.Retake)
        {
            EnterMuted(retakeable: false);
            Do(new RemoveAddress());
            return;
        }

        if (_denied is not null && _purpose == Purpose.Retake)
        {
            EnterMuted(retakeable: true);
            return;
        }

        if (PermittedUntil <= now)
        {
            _waitedForPermission = true;
            Pause(now, parameters.ProbeIntervalMs);
            return;
        }

        if (_waitedForPermission && RunsElsewhere)
        {
            // The permission came back with the other node, which has served the address meanwhile.
            Refuse(GuardNotice.Refused, $"the cluster has {address} on another node by now");
            return;
        }

        _permissionGiven = PermittedUntil;
        Do(new Activate(PermittedUntil));
    }

    private void OnTicketPlaced(string? error, long now)
    {
        if (State != GuardState.Probing || _phase != Phase.Deciding)
        {
            return;
        }

        if (error is not null)
        {
            Refuse(GuardNotice.Refused, error);
        }
        else if (now - _decidedAt > _decideWithin)
        {
            ReportLate(now - _decidedAt);
            BeginWindow(now);
        }
        else
        {
            BeginActivation(now);
        }
    }

    private void OnActivated(Activated a, long now)
    {
        if (State != GuardState.Probing || _phase != Phase.Deciding)
        {
            return;
        }

        switch (a.Result)
        {
            case ActivationResult.Done:
                EnterHeld(_decidedAt);
                if (_purpose == Purpose.Take)
                {
                    Do(new AcquireCompleted(null));
                }

                break;
            case ActivationResult.TooLate:
                ReportLate(now - _decidedAt);
                BeginWindow(now);
                break;
            default:
                Refuse(GuardNotice.Refused, a.Error);
                break;
        }
    }

    private void ReportLate(long ms)
    {
        if (_lateWindows++ == 0)
        {
            Report(GuardNotice.LateActivation,
                $"{address}: the result of the probes was {ms} ms old: the segment is probed again");
        }
    }

    private void OnProbeFailed(string error, long now)
    {
        if (State != GuardState.Probing)
        {
            return;
        }

        if (_purpose == Purpose.Watch)
        {
            _sent = 0;
            _windowStart = now;
        }
        else
        {
            Refuse(GuardNotice.Refused, $"no probe for {address} could be sent: {error}");
        }
    }

    private void OnPacketWhileProbing(AddressPacket packet, long now)
    {
        bool member = _members.TryGetValue(packet.Mac, out var who);
        switch (packet.Kind)
        {
            case AddressPacketKind.Claim:
                OnResponse(packet, member, now);
                break;
            case AddressPacketKind.Watch when member && !who.InView:
                _rivalAt = now;
                break;
            case AddressPacketKind.Probe when member:
                OnRival(packet, now);
                break;
        }
    }

    /// <summary>
    /// Rule 5: another member probes too. The node with precedence begins its window again, and the other one waits.
    /// </summary>
    private void OnRival(AddressPacket packet, long now)
    {
        _rivalAt = now;
        if (_purpose == Purpose.Watch || _phase == Phase.Pausing)
        {
            return;
        }

        if (!HasPrecedence(packet))
        {
            BeginWindow(now);
            return;
        }

        if (!_yielded)
        {
            _yielded = true;
            Report(GuardNotice.Yielded, $"{NameOf(packet.Mac)} takes {address} at the same time and has precedence");
        }

        Pause(now, Math.Max(parameters.BackOffMs, parameters.WindowMs + parameters.ProbeIntervalMs));
    }

    /// <summary>Rule 4: another host has the address.</summary>
    private void OnResponse(AddressPacket packet, bool member, long now)
    {
        if (_purpose == Purpose.Watch)
        {
            // Probe less often if there are many addresses. The owner is only slow, and probes for hundreds of
            // addresses would slow it further.
            _sent = 0;
            _windowStart = now;
            if (RetryMs > parameters.FrozenRetryMs)
            {
                Pause(now, RetryMs);
            }

            return;
        }

        if (!member)
        {
            Refuse(GuardNotice.Conflict,
                $"{address} is in use by {packet.Mac}, which is no node of this cluster{WayOut}");
            return;
        }

        if (packet.Mac == _owner)
        {
            if (_phase is Phase.Asking or Phase.Deciding)
            {
                OnOwnerStillAnswers(now);
            }
        }
        else if (_phase == Phase.Confirming && packet.Mac == _confirming)
        {
            if (packet.IsRelayed)
            {
                return;
            }

            _owner = packet.Mac;
            _ownerSince = now;
            _queries = 0;
            QueryOwnerAgain(now);
            Pause(now, Math.Max(1, (int)(_windowStart + RetryMs - now)));
        }
        else if (packet.Mac != _cache && _phase != Phase.Pausing)
        {
            _phase = Phase.Confirming;
            _confirming = packet.Mac;
            _unicastSent = 0;
            Confirm(now);
        }
    }

    private void Confirm(long now)
    {
        if (_unicastSent < parameters.UnicastTries)
        {
            _unicastSent++;
            bool isLast = _unicastSent == parameters.UnicastTries;
            _next = now + (isLast ? parameters.ProbeWaitMs : parameters.ProbeIntervalMs);
            Do(new SendProbe(Claiming: true, _confirming));
            return;
        }

        if (++_unconfirmedWindows >= parameters.CacheWindows)
        {
            _cache = _confirming;
            Report(GuardNotice.AnsweredByCache,
                $"something answers for {address} with {NameOf(_confirming)}, which does not answer itself: "
                + "it is ignored");
        }

        BeginWindow(now);
    }

    private void OnOwnerStillAnswers(long now)
    {
        if (now - _ownerSince < (long)parameters.FrozenLeases * parameters.LeaseMs)
        {
            Pause(now, Math.Max(1, (int)(_windowStart + RetryMs - now)));
            return;
        }

        string owner = NameOf(_owner!.Value);
        if (_disowned)
        {
            Refuse(GuardNotice.Refused, $"{owner} answers for {address}, though its daemon does not hold it");
            return;
        }

        Refuse(GuardNotice.Refused,
            $"{owner} answers for {address} without a lease that ends, and its daemon does not "
            + "answer on UDP port 5415");
    }

    private void QueryOwnerAgain(long now)
    {
        if (_queries < parameters.Queries)
        {
            _queries++;
            _nextQuery = now + parameters.QueryMs;
            Do(new QueryOwner(_owner!.Value));
            return;
        }

        _nextQuery = null;
        Report(GuardNotice.HolderFrozen,
            $"{NameOf(_owner!.Value)} answers for {address}, its daemon does not: waiting for its lease to end");
    }

    private void OnOwnerResponded(OwnerResponded a)
    {
        if (State != GuardState.Probing || _owner != a.Mac)
        {
            return;
        }

        _nextQuery = null;
        if (a.Holds)
        {
            Refuse(GuardNotice.Refused,
                $"{NameOf(a.Mac)} holds {address}, its lease is valid: only the ring has failed");
        }
        else
        {
            _disowned = true;
        }
    }

    private void Refuse(GuardNotice notice, string reason)
    {
        Report(notice, $"not taken: {reason}");
        Mute();
        Do(new RemoveAddress());
        if (_purpose == Purpose.Retake)
        {
            EnterMuted(retakeable: false);
            Do(new AddressLost(reason));
        }
        else
        {
            EnterRest();
            Do(new AcquireCompleted(reason));
        }
    }
}
