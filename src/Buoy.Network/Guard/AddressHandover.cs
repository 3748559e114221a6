namespace Buoy.Network.Guard;

/// <summary>
/// How one address goes from node to node on purpose, without a moment in which a client meets nobody, and without the
/// end of a connection: (event, now) in, effects out. One on each node, beside the address's
/// <see cref="AddressGuard"/>.
/// <code>
///   former holder                                            new holder
///   Quiet    stop                                            Quiet
///     v      Say Offer: "I still answer"                       |
///   Offering                                          start    v
///     |                                                      Awaiting   silent; until the same ports are open here
///     |                                         Say Ask        v
///     |      Say Flows: old connections                      Asking     BeginRelay: they will be passed on
///     |                                         Say Mute       v
///     v      BeginDrain, Say Muted                           Muting
///   Draining                                                   v        TakeOver: the guard takes it, announces
///     |      Say More: what came late                        Quiet (holds it)
///     v      none left, or the limit: Say Done                 |        EndRelay
///   Quiet                                                      v
/// </code>
/// Where the new holder is lost, the former one takes the address back (Taking, then Offering); where the former one is
/// lost, the new one takes it as any free address, and ends the connections that it passed on.
/// </summary>
public sealed partial class AddressHandover(HandoverParameters parameters, uint own)
{
    private readonly List<HandoverEffect> _effects = [];
    private readonly SortedDictionary<uint, HandoverPeer> _peers = [];
    private HashSet<uint> _members = [own];

    /// <summary>Nodes whose daemon has left in order, and until when their old connections go on.</summary>
    private readonly Dictionary<uint, long> _unattended = [];
    private readonly RelayProof _relayProof = new(parameters);
    private readonly ArrivalProof _arrivalProof = new(parameters);
    private long _now;

    /// <summary>What this node does.</summary>
    public HandoverState State { get; private set; }

    /// <summary>Old connections are served here, silently.</summary>
    public bool Serves { get; private set; }

    /// <summary>Old connections that are left here, as counted last.</summary>
    public int Alive { get; private set; }

    /// <summary>One old connection of each client, of a few clients, as seen last.</summary>
    public IReadOnlyList<FlowKey> Clients { get; private set; } = [];

    /// <summary>When what is served here is ended, in the clock of <c>now</c>.</summary>
    public long Until { get; private set; }

    /// <summary>From when on old connections are closed that carry nothing at the moment.</summary>
    public long IdleFrom { get; private set; }

    /// <summary>Other nodes with old connections.</summary>
    public IReadOnlyDictionary<uint, HandoverPeer> Peers => _peers;

    /// <summary>The cluster has started it here, but it is not held yet.</summary>
    public bool IsComing => State is HandoverState.Awaiting or HandoverState.Asking or HandoverState.Muting
        || (State == HandoverState.Taking && !_back);

    /// <summary>The cluster has stopped it here, whatever is still done for it.</summary>
    public bool IsLeaving => State is HandoverState.Offering or HandoverState.Draining
        || (State == HandoverState.Taking && _back);

    /// <summary>When a <see cref="HandoverTick"/> is wanted, in the clock of <c>now</c>; null: not at all.</summary>
    public long? NextAt => State switch
    {
        HandoverState.Offering => Earliest(_settleAt, _relayProof.NextAt, _countAt, Until),
        HandoverState.Draining => Earliest(_settleAt, _relayProof.NextAt, _countAt, Until, _backAt,
            _later < parameters.LaterMs.Count ? _lateSince + parameters.LaterMs[_later] : null),
        _ => Earliest(_deadline, _lookAt, _settleAt, _relayProof.NextAt, _unattended.Count > 0
            ? _unattended.Values.Min() : null),
    };

    /// <summary>
    /// Handles one event; the effects are to be carried out in order, their answers handed over after them.
    /// </summary>
    public IReadOnlyList<HandoverEffect> Handle(HandoverEvent e, long now)
    {
        _effects.Clear();
        _now = now;
        switch (e)
        {
            case HandoverStop s:
                OnStop(s);
                break;
            case HandoverStart s:
                OnStart(s.CanBeSilent, s.IsOwn);
                break;
            case PortsSeen p when State == HandoverState.Awaiting:
                OnPorts(p);
                break;
            case FlowsSeen f:
                OnFlows(f);
                break;
            case HandoverTold t when t.From != own:
                OnTold(t.From, t.Word);
                break;
            case HandoverView v:
                OnView([.. v.Members], v.LeftInOrder);
                break;
            case TakeEnded t when State == HandoverState.Taking:
                OnTakeEnded(t.Refused);
                break;
            case LimitChanged l when State is HandoverState.Offering or HandoverState.Draining:
                // A successor that is about to be ready shall not find a gap.
                Until = now + Math.Max(l.Ms, State == HandoverState.Offering ? parameters.OfferMs : 0);
                OnTick();
                break;
            case PassedCounted p:
                if (_relayProof.IsQuestion(p.Node, p.Packets))
                {
                    Say(new HandoverWord(HandoverWordKind.Passed) { To = p.Node, Alive = p.Packets });
                }

                break;
            case ArrivedCounted a:
                OnArrived(a.Packets);
                break;
            case IdleUnwanted when State is HandoverState.Offering or HandoverState.Draining:
                IdleFrom = now;
                break;
            case HandoverStationChanged when State is HandoverState.Offering or HandoverState.Draining:
                SayStatus();
                break;
            case HandoverTick:
                OnTick();
                break;
        }

        return _effects.ToArray();
    }

    private static long? Earliest(params ReadOnlySpan<long?> times)
    {
        long? first = null;
        foreach (long? at in times)
        {
            first = at is null || at > first ? first : at;
        }

        return first;
    }

    private void Do(HandoverEffect effect) => _effects.Add(effect);

    private void Say(HandoverWord word) => Do(new SayWord(word));

    private void Note(string text) => Do(new HandoverNote(text));

    private void OnTold(uint from, HandoverWord w)
    {
        switch (w.Kind)
        {
            case HandoverWordKind.Offer or HandoverWordKind.Drains:
                _peers[from] = new HandoverPeer(w.Station, w.Kind == HandoverWordKind.Offer, w.Ports, w.Alive, w.LeftMs)
                {
                    Clients = w.Flows,
                };
                FollowStation(from, w.Station);
                if (w.Kind == HandoverWordKind.Offer && State == HandoverState.Taking && !_back)
                {
                    // A member still answers, and the segment may not say so: it is asked to be silent first.
                    Do(new WithdrawTake());
                    BeginAsking();
                }

                break;
            case HandoverWordKind.Done:
                _peers.Remove(from);
                if (State != HandoverState.Draining || _taker != from)
                {
                    // Clients that do not know the new holder yet still send its older connections here.
                    DropRelay(from, dead: false);
                }
                else
                {
                    OnTaken();
                }

                break;
            case HandoverWordKind.Ask:
                OnAsked(from);
                break;
            case HandoverWordKind.Flows:
                OnList(from, w);
                break;
            case HandoverWordKind.Mute:
                OnMute(from, w);
                break;
            case HandoverWordKind.Muted:
                OnMuted(from, w);
                break;
            case HandoverWordKind.More:
                OnMore(from, w);
                break;
            case HandoverWordKind.Passed:
                OnProofAsked(from, w);
                break;
            case HandoverWordKind.Arrived or HandoverWordKind.Dropped:
                OnProof(from, w);
                break;
            case HandoverWordKind.Stopped when State == HandoverState.Draining && _taker == from:
                End("it was stopped: its old connections end");
                break;
            case HandoverWordKind.Declined when State == HandoverState.Draining && _taker == from:
                LoseTaker();
                break;
        }
    }

    private void OnView(HashSet<uint> members, IReadOnlyCollection<uint> leftInOrder)
    {
        _members = members;
        foreach (uint gone in _peers.Keys.Union(_relays.Keys).Where(n => !members.Contains(n)).ToList())
        {
            if (leftInOrder.Contains(gone))
            {
                if (_peers.Remove(gone, out var peer))
                {
                    _unattended[gone] = _now + peer.LeftMs;
                }
            }
            else
            {
                _peers.Remove(gone);
                DropRelay(gone, dead: true);
            }
        }

        foreach (uint back in _unattended.Keys.Where(members.Contains).ToList())
        {
            _unattended.Remove(back);
        }

        OnViewTaking();
        OnViewGiving();
    }

    private void OnTick()
    {
        foreach (uint over in _unattended.Where(u => _now >= u.Value).Select(static u => u.Key).ToList())
        {
            _unattended.Remove(over);
            DropRelay(over, dead: false);
        }

        OnTickTaking();
        foreach (uint node in _relayProof.Due(_relays.Keys, _now))
        {
            Do(new CountPassed(node, _relays[node]));
        }

        OnTickGiving();
    }
}
