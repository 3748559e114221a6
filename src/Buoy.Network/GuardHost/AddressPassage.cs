using System.Net;
using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>What an <see cref="AddressPassage"/> is given.</summary>
public sealed record PassageOptions
{
    /// <summary>Names the rules in the kernel.</summary>
    public required string Resource { get; init; }

    /// <summary>Id of this node.</summary>
    public required uint Node { get; init; }

    public HandoverParameters Parameters { get; init; } = new();

    /// <summary>Null: no connection can be passed on, and no address be silent.</summary>
    public NftSession? Session { get; init; }

    public required NetworkStack Stack { get; init; }

    public required SocketTable Sockets { get; init; }

    /// <summary>Null: all connections have sockets.</summary>
    public ISplicedDrain? Spliced { get; init; }

    /// <summary>Tells all members, in the total order.</summary>
    public required Action<byte[]> Say { get; init; }

    /// <summary>Something is being started on this node.</summary>
    public required Func<bool> Busy { get; init; }

    /// <summary>Takes the address with its guard; the flag: its holder may have told that it gave it up.</summary>
    public required Action<bool, Action<string?>> Take { get; init; }

    /// <summary>This node's right to the address.</summary>
    public required Func<ulong> Term { get; init; }

    /// <summary>
    /// The address and all that served it here are to go; how many connections it still has. The call back comes when
    /// the programs have ended: until then their last words to clients must find a way out.
    /// </summary>
    public required Action<int, Action> End { get; init; }

    /// <summary>It was started, but could not be taken.</summary>
    public required Action<string> Failed { get; init; }

    /// <summary>A line for the log.</summary>
    public required Action<string> Log { get; init; }
}

/// <summary>
/// Carries out one <see cref="AddressHandover"/>: words, ports, connections, the rules that pass them on. Everything
/// happens on the loop. What it says of sockets it reads from the kernel at that moment.
/// </summary>
public sealed class AddressPassage : IDisposable
{
    private readonly EventLoop _loop;
    private readonly PassageOptions _options;
    private readonly AddressHandover _core;
    private readonly EventQueue<HandoverEvent> _events;
    private readonly Dictionary<LinkAddress, KernelRelay> _relays = [];
    private readonly List<Action> _settled = [];
    private readonly List<int> _formerBalancers = [];
    private readonly ClientLedger _ledger = new();
    private readonly IdleConnections _idle;
    private EventLoop.LoopTimer? _ledgerTimer;
    private int _members = 1;

    /// <summary>Whose packets to the address are counted.</summary>
    private LinkAddress? _counted;
    private AddressGuardHost? _guard;
    private LinkInfo? _link;
    private IPAddress? _kept;
    private Action<string?>? _answer;
    private EventLoop.LoopTimer? _timer;
    private int _drains;
    private long _splicedBefore;
    private bool _held;
    private bool _formerListens;

    /// <summary>A passage of an address that nothing is known of yet.</summary>
    public AddressPassage(EventLoop loop, PassageOptions options)
    {
        _loop = loop;
        _options = options;
        _core = new AddressHandover(options.Parameters, options.Node);
        _idle = new IdleConnections(loop, options.Sockets);
        _events = new EventQueue<HandoverEvent>(e =>
        {
            foreach (var effect in _core.Handle(e, EventLoop.Now))
            {
                Carry(effect);
            }
        });
    }

    /// <summary>What is done here.</summary>
    public AddressHandover Core => _core;

    /// <summary>Starts it: <paramref name="done"/> gets null, or why not. It may be silent by then.</summary>
    public void Start(AddressGuardHost guard, LinkInfo link, Action<string?> done)
    {
        (_guard, _link, _answer) = (guard, link, done);
        Feed(new HandoverStart(guard.CanBeSilent, guard.IsOwn));
    }

    /// <summary>Stops it: when this returns the cluster may count it as stopped.</summary>
    /// <param name="moves">It will be started elsewhere.</param>
    /// <param name="drainMs">How long old connections may go on; 0: not at all.</param>
    /// <param name="idleMs">After so long those are closed that carry nothing at the moment.</param>
    public void Stop(bool moves, long drainMs, long idleMs = long.MaxValue)
    {
        bool can = moves && drainMs > 0 && _guard is { IsOwn: true, CanBeSilent: true };
        _answer = null;
        Feed(new HandoverStop(can, can ? _options.Sockets.OpenPorts(_guard!.Address.Address) : [], drainMs, idleMs));
    }

    /// <summary>Connections of the address's holder that this node knows.</summary>
    public int KnownClients => _ledger.Known;

    /// <summary>A member's word.</summary>
    public void Told(uint from, HandoverWord word)
    {
        if (word.Kind is HandoverWordKind.Clients or HandoverWordKind.ClientsLeft)
        {
            _ledger.Hear(from, word);
        }
        else
        {
            Feed(new HandoverTold(from, word));
        }
    }

    /// <summary>Other nodes are in the view.</summary>
    /// <param name="left">Of those that are not, which left in order: their old connections go on without them.</param>
    public void SetMembers(IReadOnlyCollection<uint> members, IReadOnlyCollection<uint> left)
    {
        _members = members.Count;
        _ledger.Restart();
        Feed(new HandoverView(members, left));
    }

    /// <summary>What is served here ends after so long.</summary>
    public void Limit(long ms) => Feed(new LimitChanged(ms));

    /// <summary>What is served here is closed as soon as it carries nothing.</summary>
    public void EndIdle() => Feed(new IdleUnwanted());

    /// <summary>
    /// A program was started: perhaps the address can come now. True: it does, and <paramref name="done"/> is called
    /// when it is here, or when there is no more to wait for.
    /// </summary>
    /// <param name="started">Its resource.</param>
    public bool WhenHere(string started, Action done)
    {
        if (started != _options.Resource)
        {
            _formerListens = false;
        }

        if (_core.State == HandoverState.Awaiting)
        {
            Look(busy: true);
        }

        if (!_core.IsComing || _core.State == HandoverState.Awaiting)
        {
            return false;
        }

        _settled.Add(done);
        return true;
    }

    /// <summary>
    /// True: it still speaks for a successor that is not ready; <paramref name="done"/> is called when it does not any
    /// more.
    /// </summary>
    public bool WhenHandedOver(Action done)
    {
        if (_core.State != HandoverState.Offering)
        {
            return false;
        }

        _settled.Add(done);
        return true;
    }

    /// <summary>
    /// The interface of the address has changed: its link address, or it is up again without its routes.
    /// </summary>
    public void SetLink(LinkInfo link)
    {
        bool other = _link is not null && !link.Mac.AsSpan().SequenceEqual(_link.Mac);
        _link = link;
        if (other)
        {
            foreach (var relay in _relays.Values)
            {
                Try("old connections", () => relay.Restore(link, _options.Sockets.Flows(_guard!.Address.Address).All));
            }

            Feed(new HandoverStationChanged());
        }

        KeepRoute();
    }

    private void KeepRoute()
    {
        if (_kept is { } address && _core.Serves && _link is { IsUp: true } link)
        {
            Try("connections", () => _options.Stack.KeepLocal(address, link.Index));
        }
    }

    /// <summary>
    /// Somebody removed rules or routes from the kernel: what this passage needs of them is put back.
    /// </summary>
    /// <param name="guarded">
    /// The address has a guard, which keeps it silent; else old connections are being ended.
    /// </param>
    public void LookAtKernel(bool guarded)
    {
        if (_guard is null || _link is null)
        {
            return;
        }

        // First what answers a client's next packet with a reset.
        foreach (var relay in _relays.Values)
        {
            Try("old connections", () =>
            {
                if (!relay.IsThere)
                {
                    relay.Restore(_link, _options.Sockets.Flows(_guard.Address.Address).All);
                    _options.Log(
                        "the nf_tables rules that pass old connections on were removed: they are in place again");
                }
            });
        }

        if (guarded)
        {
            KeepRoute();
        }
        else
        {
            // Nothing keeps the route silent any more.
            ForgetKept();
        }
    }

    /// <summary>Ends it without touching address, connections or rules.</summary>
    public void Dispose()
    {
        _events.End();
        _timer?.Cancel();
        _ledgerTimer?.Cancel();
    }

    private void Feed(HandoverEvent e)
    {
        if (!_events.Feed(e))
        {
            return;
        }

        if (!_core.IsComing && _core.State != HandoverState.Offering && _settled.Count > 0)
        {
            Action[] settled = [.. _settled];
            _settled.Clear();
            Array.ForEach(settled, a => _loop.Post(a));
        }

        _timer?.Cancel();
        _timer = _events.Ended || _core.NextAt is not { } at ? null
            : _loop.Schedule(at - EventLoop.Now, () => Feed(new HandoverTick()));
    }

    private void Carry(HandoverEffect effect)
    {
        switch (effect)
        {
            case SayWord s:
                Say(s.Word);
                break;
            case AnswerOperation a:
                var answer = _answer;
                _answer = null;
                answer?.Invoke(a.Refused);
                break;
            case PrepareAddress:
                Try("address", _guard!.Prepare);
                break;
            case UnprepareAddress:
                Try("address", _guard!.Unprepare);
                break;
            case LookAtPorts:
                Look(_options.Busy());
                break;
            case ListFlows:
                List();
                break;
            case TakeFreely t:
                _options.Take(t.MayBeReleased, refused => Taken(refused, handedOver: false));
                break;
            case WithdrawTake:
                _guard!.Tell(new TakeWithdrawn());
                break;
            case ExpectHandover x:
                _guard!.Tell(new HandoverExpected(x.Ms));
                break;
            case TakeOver t:
                _guard!.TakeOver(_options.Term(), t.From, refused => Taken(refused, handedOver: true));
                break;
            case BeginDrain d:
                Drain(d.Ms);
                break;
            case CloseIdle:
                Try("idle connections", () => _idle.Close(_guard!.Address.Address));
                _options.Spliced?.Close(_guard!.Address.Address, onlyIdle: true);
                break;
            case EndService e:
                if (_guard is not null)
                {
                    _options.Spliced?.Close(_guard.Address.Address, onlyIdle: false);
                }

                int drain = _drains;
                _options.End(e.Alive, () =>
                {
                    if (drain == _drains)
                    {
                        ForgetKept();
                    }
                });
                break;
            case HandoverFailed f:
                _options.Failed(f.Reason);
                break;
            case HandoverNote n:
                _options.Log(n.Text);
                break;
            default:
                CarryRelay(effect);
                break;
        }
    }

    private void CarryRelay(HandoverEffect effect)
    {
        if (_options.Session is not { } session || _guard is null || _link is null)
        {
            return;
        }

        Try("old connections", () =>
        {
            switch (effect)
            {
                case BeginRelay b:
                    var address = _guard.Address.Address;
                    _relays[b.To] = new KernelRelay(
                        session, _options.Resource, address, _link, b.To, b.Flows,
                        b.Late ? _options.Sockets.Flows(address).All : null, LongestRelayMs);
                    break;
                case AddToRelay a when _relays.TryGetValue(a.To, out var relay):
                    relay.Add(a.Flows);
                    break;
                case MoveRelay m when _relays.Remove(m.From, out var former):
                    _relays[m.To] = new KernelRelay(session, _options.Resource, _guard.Address.Address, _link, m.To,
                        former.Flows, null, LongestRelayMs);
                    former.Lift();
                    break;
                case CountPassed p when _relays.TryGetValue(p.To, out var relay):
                    _events.Feed(new PassedCounted(p.Node, (int)Math.Min(int.MaxValue, relay.Passed)));
                    break;
                case CountArrived a:
                    long? arrived = _counted == a.From ? session.Arrived(_options.Resource, _guard.Address.Address)
                        : null;

                    // The BPF program takes its packets before nf_tables counts them.
                    long spliced = _options.Spliced?.Of(_guard.Address.Address).Packets ?? 0;
                    arrived += Math.Max(0, spliced - _splicedBefore);
                    if (arrived is null)
                    {
                        (_counted, _splicedBefore) = (a.From, spliced);
                        session.CountArriving(_options.Resource, _guard.Address.Address, a.From);
                    }

                    _events.Feed(new ArrivedCounted(arrived));
                    break;
                case SettleRelay s when _relays.TryGetValue(s.To, out var relay):
                    relay.Settle();
                    break;
                case EndRelay e when _relays.Remove(e.To, out var relay):
                    relay.Lift();
                    if (e.Dead)
                    {
                        relay.TellClients();
                    }

                    break;
            }
        });
    }

    /// <summary>The former holder says when it is done; this only bounds what a lost one leaves behind.</summary>
    private const long LongestRelayMs = 24 * 3_600_000L;

    private void Look(bool busy) => Try("open ports", () =>
    {
        _formerBalancers.RemoveAll(pid => _options.Sockets.ListenersOf(pid).Count == 0);
        var ports = _options.Sockets.OpenPorts(_guard!.Address.Address);
        bool closed = _core.Peers.Values.SelectMany(static p => p.Ports).Any(p => !ports.Contains(p));
        _formerListens &= !closed;
        Feed(new PortsSeen(_formerListens || _formerBalancers.Count > 0 ? [] : ports, busy));
    });

    /// <summary>
    /// What listens here now is of a daemon before this one and has been told to stop it: it does not count.
    /// </summary>
    /// <param name="balancers">
    /// Its processes. While one listens the kernel gives it a share of new connections, and resets those that it has
    /// not accepted when it stops.
    /// </param>
    public void ForgetListeners(IEnumerable<int> balancers)
    {
        _formerListens = true;
        _formerBalancers.AddRange(balancers);
    }

    private void List()
    {
        var flows = new SocketFlows([], 0, []);
        Try("connections", () => flows = _options.Sockets.Flows(_guard!.Address.Address));
        var spliced = _options.Spliced?.Of(_guard!.Address.Address).Flows ?? [];
        Feed(new FlowsSeen([.. flows.All, .. spliced], flows.Alive + spliced.Count, _held) { Clients = flows.Clients });
    }

    private void Taken(string? refused, bool handedOver)
    {
        if (refused is null)
        {
            TellClients(_ledger.Take(handedOver));
            TellMembers();
            // Also of a daemon before this one.
            _kept = _guard?.Address.Address;
            ForgetKept();
        }

        Feed(new TakeEnded(refused));
    }

    /// <summary>
    /// Clients of a holder that is lost, most of whom only listen: each is made to say something, and is answered that
    /// there is no such connection. Neighbours have heard the first announcements by then; for those who have not there
    /// is a second time.
    /// </summary>
    private void TellClients(IReadOnlyList<FlowKey> lost)
    {
        if (lost.Count > 0)
        {
            _options.Log($"{lost.Count} clients of the former holder are told that their connections are over");
            _ = _loop.Schedule(100, () => TellClients(lost, 0));
            _ = _loop.Schedule(1100, () => TellClients(lost, 0));
        }
    }

    private void TellClients(IReadOnlyList<FlowKey> lost, int from)
    {
        // Some milliseconds of work in each turn of the loop.
        const int atOnce = 1000;
        if (_events.Ended || _guard is not { IsHolder: true })
        {
            return;
        }

        Try("clients of the former holder",
            () => KernelRelay.TellClients(_guard.Address.Address, lost.Skip(from).Take(atOnce)));
        if (from + atOnce < lost.Count)
        {
            _loop.Post(() => TellClients(lost, from + atOnce));
        }
    }

    /// <summary>The others know this node's clients, should it be lost.</summary>
    private void TellMembers()
    {
        _ledgerTimer?.Cancel();
        _ledgerTimer = _loop.Schedule(ClientLedger.LookMs, () =>
        {
            if (_guard is not { IsOwn: true })
            {
                return;
            }

            if (_members > 1 && _guard.IsHolder)
            {
                Try("clients", () =>
                {
                    foreach (var word in _ledger.Look(_options.Sockets.Open(_guard.Address.Address)))
                    {
                        Say(word);
                    }
                });
            }

            TellMembers();
        });
    }

    private void Say(HandoverWord word) => _options.Say(HandoverCodec.Encode(
        _options.Resource, word with { Station = _link is null ? default : LinkAddress.From(_link.Mac) },
        _guard?.Address.Address.GetAddressBytes().Length != 16));

    /// <summary>
    /// First the address stays this node's without being on the interface, then it falls silent and goes.
    /// </summary>
    private void Drain(long ms)
    {
        _drains++;
        _held = _guard!.IsHolder;
        Try("connections", () =>
        {
            _options.Stack.KeepLocal(_guard!.Address.Address, _link!.Index);
            _kept = _guard.Address.Address;
        });
        _guard!.Tell(new DrainAsked(ms));
    }

    private void ForgetKept()
    {
        if (_kept is { } address)
        {
            _kept = null;
            Try("connections", () => _options.Stack.EndLocal(address));
        }
    }

    private void Try(string what, Action action)
    {
        try
        {
            action();
        }
        catch (LinuxException e)
        {
            _options.Log($"{what}: {e.Message}");
        }
    }
}
