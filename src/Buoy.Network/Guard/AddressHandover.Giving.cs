namespace Buoy.Network.Guard;

/// <summary>
/// The former holder: it answers until another is ready, then serves its old connections to their end.
/// </summary>
public sealed partial class AddressHandover
{
    /// <summary>Connections in one word: 12 bytes each (IPv6: 20) stay well below a megabyte.</summary>
    private const int MaxFlows = 20_000;

    private readonly HashSet<FlowKey> _told = [];
    private readonly Queue<HandoverWordKind> _listFor = new();
    private IReadOnlyCollection<ushort> _ports = [];
    private uint? _taker;

    /// <summary>How many connections were told last.</summary>
    private int _said;
    private long _mutedAt;

    /// <summary>What late connections are looked for from, and whether the new holder speaks by now.</summary>
    private long _lateSince;
    private bool _taken;
    private int _later = int.MaxValue;
    private long? _countAt;
    private long? _backAt;
    private bool _back;
    private bool _startWaits;

    private void OnStop(HandoverStop s)
    {
        switch (State)
        {
            case HandoverState.Quiet when s.Moves:
                _ports = s.Ports;
                Until = _now + s.DrainMs;
                IdleFrom = s.IdleMs >= s.DrainMs ? Until : _now + s.IdleMs;
                EnterOffering();
                break;
            case HandoverState.Offering or HandoverState.Draining when s.Moves:
                // It is stopped already.
                break;
            case HandoverState.Awaiting or HandoverState.Asking when Serves:
                // Its start came to nothing; what was served before is still served.
                Do(new UnprepareAddress());
                ForgetTaking();
                EnterDraining();
                break;
            default:
                if (_peers.Count > 0)
                {
                    Say(new HandoverWord(
                        State == HandoverState.Quiet ? HandoverWordKind.Stopped : HandoverWordKind.Declined));
                }

                ForgetTaking();
                DropRelays();
                Do(new EndService(Alive));
                EnterQuiet();
                break;
        }

        Do(new AnswerOperation(null));
    }

    private void EnterOffering()
    {
        State = HandoverState.Offering;
        Serves = false;
        _back = false;
        _taker = null;
        _countAt = _now + parameters.CountMs;
        SayStatus();
    }

    private void EnterDraining()
    {
        State = HandoverState.Draining;
        _back = false;
        _arrivalProof.Forget();
        _countAt = _now + parameters.CountMs;
    }

    private void EnterQuiet()
    {
        State = HandoverState.Quiet;
        Serves = false;
        Alive = 0;
        _back = false;
        _countAt = _backAt = null;
        _later = int.MaxValue;
        _taker = null;
        _told.Clear();
    }

    private void SayStatus()
    {
        _said = Alive;
        Say(new HandoverWord(Serves ? HandoverWordKind.Drains : HandoverWordKind.Offer)
        {
            Alive = Alive, LeftMs = Math.Max(0, Until - _now), Ports = _ports, Flows = Clients,
        });
    }

    private void List(HandoverWordKind purpose)
    {
        _listFor.Enqueue(purpose);
        Do(new ListFlows());
    }

    private void OnAsked(uint from)
    {
        if (State is HandoverState.Offering or HandoverState.Draining)
        {
            _told.Clear();
            List(HandoverWordKind.Flows);
        }
    }

    /// <summary>Be silent first, and say so then: nobody else speaks before that.</summary>
    private void OnMute(uint from, HandoverWord w)
    {
        if (w.To == own && State == HandoverState.Offering)
        {
            Serves = true;
            EnterDraining();
            _taker = from;
            _mutedAt = _lateSince = _now;
            _taken = false;
            _later = 0;
            Do(new BeginDrain(Math.Max(1, Until - _now)));
            _arrivalProof.Ask(from, 0);
            Do(new CountArrived(w.Station));
            List(HandoverWordKind.Muted);
        }
        else if (State == HandoverState.Draining)
        {
            _taker = from;
        }
    }

    /// <summary>The new holder speaks: only from now on do clients learn of it.</summary>
    private void OnTaken()
    {
        if (!_taken)
        {
            _taken = true;
            _lateSince = _now;
            _later = 0;
        }
    }

    private void OnFlows(FlowsSeen f)
    {
        if (!_listFor.TryDequeue(out var purpose))
        {
            return;
        }

        bool noneTwice = Alive == 0 && f.Alive == 0;
        Alive = f.Alive;
        Clients = f.Clients;
        if (purpose == HandoverWordKind.Drains)
        {
            OnCounted(noneTwice);
            return;
        }

        FlowKey[][] parts = [.. f.All.Where(_told.Add).Chunk(MaxFlows)];
        for (int i = 0; i < Math.Max(1, parts.Length); i++)
        {
            bool last = i >= parts.Length - 1
                && (purpose != HandoverWordKind.More || _later >= parameters.LaterMs.Count);
            Say(new HandoverWord(purpose)
            {
                Flows = parts.Length == 0 ? [] : parts[i], Last = last, Alive = Alive,
                WasSilent = purpose == HandoverWordKind.Muted && !f.Held,
            });
        }
    }

    private void OnCounted(bool noneTwice)
    {
        // Once is not enough: the last one may have been spliced, and its record not be at the new holder yet.
        if (State == HandoverState.Draining && noneTwice && _said == 0 && _later >= parameters.LaterMs.Count)
        {
            End("its last old connection has ended");
        }
        else if (Alive != _said && State is HandoverState.Offering or HandoverState.Draining)
        {
            SayStatus();
        }
    }

    private void End(string why)
    {
        Note(why);
        DropRelays();
        Do(new EndService(Alive));
        EnterQuiet();
        Say(new HandoverWord(HandoverWordKind.Done));
    }

    /// <summary>The new holder is lost: this node still has the old connections, and whatever served them.</summary>
    private void OnViewGiving()
    {
        if (State == HandoverState.Draining && _taker is { } taker && !_members.Contains(taker))
        {
            LoseTaker();
        }

        if (State is HandoverState.Offering or HandoverState.Draining)
        {
            SayStatus();
        }
    }

    private void LoseTaker()
    {
        // Until its ticket is over the lost one could still take the address, had it only slept.
        _backAt = Math.Max(_now, _mutedAt + parameters.TicketMs);
        _taker = null;
        TakeBackWhenDue();
    }

    private void TakeBackWhenDue()
    {
        if (_backAt <= _now && State == HandoverState.Draining)
        {
            _backAt = null;
            _back = true;
            State = HandoverState.Taking;
            Note("its new holder is lost: taken back, for old connections and new ones");
            Do(new TakeFreely(MayBeReleased: false));
        }
    }

    private void OnTickGiving()
    {
        TakeBackWhenDue();
        if (State is HandoverState.Offering or HandoverState.Draining && _now >= Until)
        {
            End(State == HandoverState.Offering ? "no successor was ready in time: it is given up"
                : $"{Alive} old connections have had their time: they are ended");
            return;
        }

        if (State == HandoverState.Draining && _later < parameters.LaterMs.Count
            && _now >= _lateSince + parameters.LaterMs[_later])
        {
            if (!_taken && _later == parameters.LaterMs.Count - 1)
            {
                // The new holder is late: clients still come here, and will until it speaks.
                _lateSince = _now;
            }
            else
            {
                _later++;
            }

            List(HandoverWordKind.More);
            if (_later == parameters.LaterMs.Count)
            {
                // Neighbours know the new holder by now: nothing comes here that would have to be passed on.
                DropRelays();
            }
        }

        if (_now >= _countAt)
        {
            _countAt = _now + parameters.CountMs;
            if (State == HandoverState.Draining && _now >= IdleFrom)
            {
                Do(new CloseIdle());
            }

            List(HandoverWordKind.Drains);
        }
    }

    private void OnProofAsked(uint from, HandoverWord w)
    {
        if (w.To == own && State == HandoverState.Draining)
        {
            _arrivalProof.Ask(from, w.Alive);
            Do(new CountArrived(w.Station));
        }
    }

    private void OnArrived(long? packets)
    {
        if (State != HandoverState.Draining || _arrivalProof.Answer(packets) is not { } answer)
        {
            return;
        }

        Say(new HandoverWord(answer) { To = _arrivalProof.From });
        if (answer == HandoverWordKind.Dropped)
        {
            End("the network drops packets that the new holder passes on, because they have their clients' addresses "
                + "(port security, allowed address pairs): old connections are ended");
        }
    }
}
