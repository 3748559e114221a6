namespace Buoy.Network.Guard;

/// <summary>The new holder: it takes the address when it can serve, and passes old connections on.</summary>
public sealed partial class AddressHandover
{
    private readonly Dictionary<uint, LinkAddress> _relays = [];
    private readonly Dictionary<uint, List<FlowKey>> _lists = [];
    private readonly HashSet<uint> _awaited = [];
    private long? _deadline;
    private long? _lookAt;
    private long? _settleAt;
    private long _quietSince;
    private int _portsOpen;

    private uint? Offerer => _peers.Where(static p => p.Value.Offers).Select(static p => (uint?)p.Key).FirstOrDefault();

    private void OnStart(bool canBeSilent, bool isOwn)
    {
        if (State == HandoverState.Offering && !isOwn)
        {
            // The guard lost it while it was offered: it is taken as on any other node.
            EnterQuiet();
            Say(new HandoverWord(HandoverWordKind.Done));
        }

        switch (State)
        {
            case HandoverState.Offering:
                // It never went away.
                EnterQuiet();
                Say(new HandoverWord(HandoverWordKind.Done));
                Do(new AnswerOperation(null));
                break;
            case HandoverState.Taking:
                _startWaits = true;
                break;
            case HandoverState.Awaiting or HandoverState.Asking or HandoverState.Muting:
                Do(new AnswerOperation(null));
                break;
            case var _ when Offerer is null:
                State = HandoverState.Taking;
                _startWaits = true;
                Do(new TakeFreely(MayBeReleased: true));
                break;
            case var _ when canBeSilent:
                State = HandoverState.Awaiting;
                _countAt = null;
                _quietSince = _now;
                _portsOpen = 0;
                Do(new PrepareAddress());
                Do(new AnswerOperation(null));
                Do(new LookAtPorts());
                break;
            default:
                // It cannot be here without speaking: what serves it can only be started after it.
                _startWaits = true;
                BeginAsking();
                break;
        }
    }

    private void OnPorts(PortsSeen p)
    {
        var wanted = Offerer is { } offerer ? _peers[offerer].Ports : [];
        List<ushort> missing = [.. wanted.Except(p.Ports)];
        int open = wanted.Count - missing.Count;
        if (p.Busy || open != _portsOpen)
        {
            _quietSince = _now;
            _portsOpen = open;
        }

        if (missing.Count > 0 && _now - _quietSince < parameters.PatienceMs)
        {
            _lookAt = _now + parameters.LookMs;
            return;
        }

        if (missing.Count > 0)
        {
            Note($"taken, though nobody listens here at port {string.Join(", ", missing)} as at its former holder");
        }

        BeginAsking();
    }

    private void BeginAsking()
    {
        State = HandoverState.Asking;
        _lookAt = null;
        _countAt = null;
        _lists.Clear();
        _awaited.Clear();
        _awaited.UnionWith(_peers.Keys);
        _deadline = _now + parameters.AnswerMs;
        Say(new HandoverWord(HandoverWordKind.Ask));
    }

    private void OnList(uint from, HandoverWord w)
    {
        if (State != HandoverState.Asking || !_awaited.Contains(from))
        {
            return;
        }

        if (!_lists.TryGetValue(from, out var list))
        {
            list = _lists[from] = [];
        }

        list.AddRange(w.Flows);
        if (w.Last)
        {
            _awaited.Remove(from);
            DropRelay(from, dead: false);
            _relays[from] = w.Station;
            Do(new BeginRelay(w.Station, list, Late: from == Offerer));
            _lists.Remove(from);
            BeginMutingWhenListed();
        }
    }

    private void BeginMutingWhenListed()
    {
        if (_awaited.Count == 0 && Offerer is { } offerer)
        {
            State = HandoverState.Muting;
            _deadline = _now + parameters.AnswerMs;
            // First the ticket, then the word: whatever sleeps after that, the kernel refuses what comes too late.
            Do(new ExpectHandover(parameters.TicketMs));
            Say(new HandoverWord(HandoverWordKind.Mute) { To = offerer });
        }
    }

    private void OnMuted(uint from, HandoverWord w)
    {
        if (_relays.TryGetValue(from, out var to) && w.Flows.Count > 0)
        {
            Do(new AddToRelay(to, w.Flows));
        }

        if (_peers.TryGetValue(from, out var peer))
        {
            _peers[from] = peer with { Offers = false, Alive = w.Alive };
        }

        if (State == HandoverState.Muting && w.WasSilent)
        {
            TakeWithoutWord("its former holder had lost it for a moment: the segment is asked");
        }
        else if (State == HandoverState.Muting && w.Last)
        {
            State = HandoverState.Taking;
            _deadline = null;
            Do(new TakeOver(w.Station));
        }
    }

    private void OnMore(uint from, HandoverWord w)
    {
        if (_relays.TryGetValue(from, out var to))
        {
            if (w.Flows.Count > 0)
            {
                Do(new AddToRelay(to, w.Flows));
            }

            if (w.Last)
            {
                Do(new SettleRelay(to));
                _settleAt = null;
            }
        }
    }

    private void OnTakeEnded(string? refused)
    {
        bool back = _back, waits = _startWaits;
        _startWaits = false;
        if (refused is null)
        {
            if (back && !waits)
            {
                EnterOffering();
                return;
            }

            EnterQuiet();
            Say(new HandoverWord(HandoverWordKind.Done));
            _relayProof.Begin(_relays.Keys, _now);
            _settleAt = _relays.Count > 0 ? _now + parameters.LaterMs[^1] + parameters.AnswerMs : null;
        }
        else if (Serves)
        {
            EnterDraining();
        }
        else
        {
            DropRelays();
            EnterQuiet();
        }

        if (refused is not null && !back && _peers.Count > 0)
        {
            Say(new HandoverWord(HandoverWordKind.Declined));
        }

        if (waits)
        {
            Do(new AnswerOperation(refused));
        }
        else if (refused is not null && !back)
        {
            Do(new HandoverFailed(refused));
        }
    }

    /// <summary>
    /// The one that still answered is lost, or says nothing: the guard finds out whether the address is free.
    /// </summary>
    private void TakeWithoutWord(string why)
    {
        Note(why);
        ForgetTaking();
        State = HandoverState.Taking;
        Do(new TakeFreely(MayBeReleased: false));
    }

    private void ForgetTaking()
    {
        _deadline = _lookAt = null;
        _lists.Clear();
        _awaited.Clear();
    }

    private void OnViewTaking()
    {
        if (State is not (HandoverState.Awaiting or HandoverState.Asking or HandoverState.Muting))
        {
            return;
        }

        if (Offerer is null)
        {
            TakeWithoutWord("its former holder is lost: taken as a free address");
        }
        else if (State == HandoverState.Asking && _awaited.RemoveWhere(n => !_members.Contains(n)) > 0)
        {
            BeginMutingWhenListed();
        }
    }

    private void OnTickTaking()
    {
        if (_now >= _lookAt)
        {
            _lookAt = null;
            Do(new LookAtPorts());
        }

        if (_now >= _deadline)
        {
            TakeWithoutWord("its former holder does not answer: the segment is asked");
        }

        if (_now >= _settleAt)
        {
            _settleAt = null;
            foreach (var to in _relays.Values)
            {
                Do(new SettleRelay(to));
            }
        }
    }

    private void FollowStation(uint node, LinkAddress station)
    {
        if (_relays.TryGetValue(node, out var to) && to != station)
        {
            _relays[node] = station;
            Do(new MoveRelay(to, station));
        }
    }

    private void DropRelay(uint node, bool dead)
    {
        if (_relays.Remove(node, out var to))
        {
            Do(new EndRelay(to, dead));
        }
    }

    private void DropRelays()
    {
        foreach (uint node in _relays.Keys.ToArray())
        {
            DropRelay(node, dead: false);
        }
    }

    /// <summary>A former holder says whether what is passed on to it arrives.</summary>
    private void OnProof(uint from, HandoverWord w)
    {
        if (w.To != own || !_relayProof.Settle(from) || w.Kind == HandoverWordKind.Arrived)
        {
            return;
        }

        Note("the network drops what is passed on to the former holder (port security, allowed address pairs): "
            + "clients of old connections are told that they are over");
        DropRelay(from, dead: true);
    }
}
