using Buoy.Network.Guard;

namespace Buoy.Network.Tests.Guard;

/// <summary>
/// Clients of an address that moves, in virtual time: they begin connections all the time, speak on old ones, and know
/// the holder as neighbours do, from announcements. Nodes hear each other's words in one order; a node that is silent
/// for a token's time is out of the view.
/// </summary>
internal class HandoverSimulation(Broken broken, int maxDelay, Func<int, int> random)
    : GuardSimulation(broken, maxDelay, random)
{
    /// <summary>A node that is silent for longer is out of the view.</summary>
    public int TokenMs { get; init; } = 400;

    private const ushort Port = 443;

    /// <summary>Ports of the clients, and how many connections are open together.</summary>
    private const int Clients = 400, Together = 30, Lasting = 10;
    private readonly List<Host> _hosts = [];
    private readonly Dictionary<FlowKey, Host> _owners = [];

    /// <summary>Which connection of its port a flow is: what an older one still had to say is not said.</summary>
    private readonly Dictionary<FlowKey, int> _serials = [];
    private long _ordered;
    private Host? _known;
    private ushort _next = 1;

    /// <summary>Between the beginnings of connections, and at most between the words on one.</summary>
    public int BeginMs { get; init; } = 7;

    /// <inheritdoc cref="BeginMs"/>
    public int SpeakMs { get; init; } = 30;

    /// <summary>How long old connections are served at most.</summary>
    public int DrainMs { get; init; } = 60_000;

    /// <summary>What no client may ever see: a closed port, or the end of a connection whose server lives.</summary>
    public List<string> Faults { get; } = [];

    /// <summary>What hosts did, for messages.</summary>
    public List<string> Trace { get; } = [];

    /// <summary>Packets that nobody answered.</summary>
    public int Lost { get; private set; }

    public int Begun { get; private set; }

    public IReadOnlyList<Host> Hosts => _hosts;

    /// <summary>Adds a host; the first one holds the address and serves it.</summary>
    public Host AddHost() => AddHost(Add(), (uint)_hosts.Count + 1);

    /// <summary>A host on a node that is there.</summary>
    protected Host AddHost(Node node, uint id)
    {
        var host = new Host(this, node, id);
        _hosts.Add(host);
        return host;
    }

    /// <summary>The first host serves, and clients come.</summary>
    public void Begin()
    {
        TellView();
        _hosts[0].Listens = true;
        _hosts[0].Start();
        BeginClients();
    }

    /// <summary>Clients come from now on.</summary>
    public void BeginClients()
    {
        At(Now + 400, Clientele);
        for (ushort i = 1; i <= Lasting; i++)
        {
            var flow = new FlowKey(2, i, Port);
            _serials[flow] = 0;
            At(Now + 400 + (i * 20), () => Send(flow, first: true));
        }
    }

    /// <summary>
    /// The cluster stops everything on one node and starts it on another, address first. Results and orders travel as
    /// the words do: what was said before the stop was done is heard before the start.
    /// </summary>
    /// <param name="startMs">How long the service takes to listen.</param>
    public void Move(Host from, Host to, int startMs) => from.Stop(() => Order(
        host => host.Start(_ => At(Now + startMs, host.Serve)), host => host == to));

    /// <summary>Kernel and all.</summary>
    public void Crash(Host host)
    {
        host.Node.Crash();
        host.Flows.Clear();
        At(Now + TokenMs, TellView);
    }

    /// <summary>Only its daemon stands still.</summary>
    public void Freeze(Host host, int ms)
    {
        host.Node.Freeze(ms);
        if (ms > TokenMs)
        {
            host.Away = true;
            At(Now + TokenMs, TellView);
            At(Now + ms + 20, () =>
            {
                host.Away = false;
                TellView();
            });
        }
    }

    private void TellView()
    {
        uint[] members = [.. _hosts.Where(h => !h.Node.Dead && !h.Away).Select(h => h.Id)];
        Order(host => host.Feed(new HandoverView(host.Away ? [host.Id] : members, [])), _ => true);
    }

    private void Say(Host from, HandoverWord word)
    {
        if (!from.Away)
        {
            Order(host => host.Feed(new HandoverTold(from.Id, word)), static host => !host.Away || host.Node.Dead);
        }
    }

    /// <summary>All hear it, each in the same order, when their daemon turns.</summary>
    private void Order(Action<Host> tell, Func<Host, bool> whom)
    {
        _ordered = Math.Max(_ordered, Now + 1 + Random(8));
        long at = _ordered;
        At(at, () =>
        {
            foreach (var host in _hosts.Where(whom))
            {
                host.Node.Post(() => tell(host));
            }
        });
    }

    private void Clientele()
    {
        Begun++;
        // A port is used again after a while, sooner than some old connection would end.
        _next = (ushort)(_next % Clients + 1);
        var flow = new FlowKey(1, _next, Port);
        if (_owners.Remove(flow, out var old))
        {
            old.Flows.Remove(flow);
        }

        _serials[flow] = Begun;
        Send(flow, first: true);
        At(Now + BeginMs, Clientele);
    }

    private void Speak(FlowKey flow, int serial)
    {
        if (_serials[flow] != serial || !_owners.TryGetValue(flow, out var owner))
        {
            return;
        }

        if (serial == 0 || Begun - serial < Together)
        {
            Send(flow, first: false);
        }
        else
        {
            // The client has closed it.
            owner.Flows.Remove(flow);
            _owners.Remove(flow);
        }
    }

    private void Send(FlowKey flow, bool first)
    {
        if (_known is null || _known.Node.Dead || !_known.Node.IsOpen)
        {
            // As neighbours do: whoever speaks for the address now.
            _known = _hosts.Find(h => h.Node.Speaks);
        }

        var answered = _known?.Receive(flow, first, 0);
        if (answered is null)
        {
            Lost++;
            return;
        }

        _owners[flow] = answered;
        int serial = _serials[flow];
        At(Now + 1 + Random(SpeakMs), () => Speak(flow, serial));
    }

    /// <summary>A node with the handover beside its guard, and a kernel with sockets and relays.</summary>
    internal sealed class Host
    {
        private readonly HandoverSimulation _world;
        private readonly AddressHandover _core;
        private readonly Dictionary<LinkAddress, Relay> _relays = [];
        private Action? _stopped;
        private Action<string?>? _started;
        private long? _wake;
        private bool _held = true;

        private sealed record Relay(HashSet<FlowKey> Old, HashSet<FlowKey> New, bool IsLatest)
        {
            public bool Late { get; set; }
        }

        public Host(HandoverSimulation world, Node node, uint id)
        {
            (_world, Node, Id) = (world, node, id);
            _core = new AddressHandover(new HandoverParameters(), id);
            node.Taken = refused => node.Post(() => Feed(new TakeEnded(refused)));
            node.Announced = () => world.At(world.Now + world.Random(4), () => world._known = this);
        }

        public Node Node { get; }

        public uint Id { get; }

        /// <summary>Times its ticket was over when it could take the address, which nobody held meanwhile.</summary>
        public int LateTakes { get; private set; }

        public bool Away { get; set; }

        /// <summary>Tells the members a word; null: the simulation does.</summary>
        public Action<HandoverWord>? Says { get; set; }

        /// <summary>The address could not be taken, though its start had been answered.</summary>
        public Action<string>? Failed { get; set; }

        /// <summary>The holder has just told that it gave the address up.</summary>
        public Func<bool> WasReleased { get; set; } = static () => false;

        /// <summary>Something is being started here; null: as long as nothing listens.</summary>
        public Func<bool>? IsBusy { get; set; }

        public HashSet<FlowKey> Flows { get; } = [];

        public bool Listens { get; set; }

        public HandoverState State => _core.State;

        public bool Serves => _core.Serves;

        public bool IsComing => _core.IsComing;

        public void Stop(Action stopped) => Stop(moves: true, stopped);

        /// <param name="moves">It will be started on another host.</param>
        public void Stop(bool moves, Action stopped) => Node.Post(() =>
        {
            _stopped = stopped;
            Feed(new HandoverStop(moves && Node.IsOwn, Listens ? [Port] : [], _world.DrainMs));
        });

        /// <param name="started">Gets null, or why it was refused.</param>
        public void Start(Action<string?>? started = null) => Node.Post(() =>
        {
            _started = started;
            Feed(new HandoverStart(CanBeSilent: true, Node.IsOwn));
        });

        /// <summary>The service listens from now on.</summary>
        public void Serve()
        {
            if (!Node.Dead)
            {
                Listens = true;
                Node.Post(() => Feed(Ports()));
            }
        }

        /// <summary>The service ends, with its connections.</summary>
        public void EndConnections()
        {
            Listens = false;
            Flows.Clear();
        }

        public void Feed(HandoverEvent e)
        {
            Node.PostFirst([.. _core.Handle(e, _world.Now).Select(effect => (Action)(() => Carry(effect)))]);
            if (_core.NextAt is { } next && next != _wake)
            {
                _wake = next;
                _world.At(next, () =>
                {
                    if (_wake == next)
                    {
                        Node.Post(() =>
                        {
                            _wake = null;
                            Feed(new HandoverTick());
                        });
                    }
                });
            }
        }

        /// <summary>A client's packet comes in; who answers it, null: nobody.</summary>
        public Host? Receive(FlowKey flow, bool first, int hops)
        {
            if (Node.Dead || hops > 3)
            {
                return null;
            }

            foreach (var relay in _relays.Values)
            {
                if (first)
                {
                    relay.New.Add(flow);
                    if (!_world.Broken_.HasFlag(Broken.DeafToBeginnings))
                    {
                        relay.Old.Remove(flow);
                    }
                }

            }

            // What is listed for one station goes before what is nobody's else for another.
            var way = _relays.Where(r => r.Value.Old.Contains(flow)).OrderByDescending(static r => r.Value.IsLatest)
                .Concat(_relays.Where(r => r.Value.Late && !r.Value.New.Contains(flow))).Select(static r => r.Key)
                .ToList();
            if (way.Count > 0)
            {
                return _world._hosts.Find(h => h.Node.Mac == way[0])!.Receive(flow, first, hops + 1);
            }

            if (!Node.IsOpen)
            {
                return null;
            }

            if (first && hops > 0)
            {
                // The former holder would serve it, but it would never be rid of its clients.
                _world.Faults.Add(
                    $"{_world.Now}: {flow.ClientPort} begins at {Id} ({State}), where it was passed on to");
            }

            if (!Flows.Contains(flow) && !(first && Listens))
            {
                if (_world.Faults.Count == 0
                    && (first || _world._owners.GetValueOrDefault(flow) is { Node.Dead: false }))
                {
                    _world.Faults.Add(
                        $"{_world.Now}: {(first ? "closed port" : "reset")} at {Id} ({State}), {flow.ClientPort}"
                        + $"\n{string.Join('\n', _world.Trace.TakeLast(60))}");
                }

                return null;
            }

            Flows.Add(flow);
            return this;
        }

        private PortsSeen Ports() => new(
            Listens || _world.Broken_.HasFlag(Broken.BlindToPorts) ? [Port] : [], IsBusy?.Invoke() ?? !Listens);

        private void Carry(HandoverEffect effect)
        {
            _world.Trace.Add(
                $"{_world.Now} {Id} {State}: {(effect is SayWord w ? $"{w.Word.Kind} {w.Word.Last}" : effect)}");
            switch (effect)
            {
                case SayWord s:
                    (Says ?? (word => _world.Say(this, word)))(s.Word with { Station = Node.Mac });
                    break;
                case AnswerOperation a:
                    var (stopped, started) = (_stopped, _started);
                    (_stopped, _started) = (null, null);
                    stopped?.Invoke();
                    started?.Invoke(a.Refused);
                    break;
                case PrepareAddress:
                    Node.Prepare();
                    break;
                case LookAtPorts:
                    Feed(Ports());
                    break;
                case ListFlows:
                    Feed(new FlowsSeen([.. Flows], Flows.Count, _held));
                    break;
                case TakeFreely t:
                    Node.FeedNow(new TakeAsked(Node.Term, (t.MayBeReleased && WasReleased())
                        || _world.Broken_.HasFlag(Broken.NoProbe)));
                    break;
                case WithdrawTake:
                    Node.FeedNow(new TakeWithdrawn());
                    break;
                case ExpectHandover x:
                    Node.FeedNow(new HandoverExpected(x.Ms));
                    break;
                case TakeOver t:
                    LateTakes += Node.HasTicket ? 0 : 1;
                    Node.FeedNow(new HandedOver(Node.Term, t.From));
                    break;
                case BeginDrain d when _world.Broken_.HasFlag(Broken.EarlyWord):
                    _world.At(_world.Now + 50, () => Node.Feed(new DrainAsked(d.Ms)));
                    break;
                case BeginDrain d:
                    _held = Node.Speaks;
                    Node.FeedNow(new DrainAsked(d.Ms));
                    break;
                case EndService:
                    EndConnections();
                    Node.FeedNow(new ReleaseAsked());
                    break;
                case BeginRelay b when !_world.Broken_.HasFlag(Broken.NoRelay):
                    _relays[b.To] = new Relay([.. b.Flows], [.. Flows], b.Late)
                    {
                        Late = b.Late && !_world.Broken_.HasFlag(Broken.NoLateRelay),
                    };
                    break;
                case AddToRelay a when _relays.TryGetValue(a.To, out var relay):
                    relay.Old.UnionWith(a.Flows);
                    break;
                case SettleRelay s when _relays.TryGetValue(s.To, out var relay):
                    relay.Late = false;
                    break;
                case HandoverFailed f:
                    Failed?.Invoke(f.Reason);
                    break;
                case EndRelay e:
                    _relays.Remove(e.To);
                    break;
            }
        }
    }
}
