using Buoy.Network.Guard;

namespace Buoy.Network.Tests.Guard;

/// <summary>What is taken away from the guard, to see that the simulator notices.</summary>
[Flags]
public enum Broken
{
    Nothing = 0,

    /// <summary>A renewal also works where the lease is over.</summary>
    BlindRenewal = 1,

    /// <summary>A lease is granted also when the ticket is over, and no clock is looked at.</summary>
    NoTicket = 2,

    /// <summary>Other members' probes are not heard.</summary>
    DeafToRivals = 4,

    /// <summary>The kernel's lease never ends.</summary>
    EndlessLease = 8,

    /// <summary>One probe instead of three.</summary>
    OneProbe = 16,

    /// <summary>Nobody is asked at all.</summary>
    NoProbe = 32,
}

/// <summary>
/// One segment in virtual time, ms: nodes whose kernel answers ARP while address and lease are there, whose daemon can
/// stand still at any time and also between two calls, and packets that are lost and late within bounds.
/// </summary>
internal class GuardSimulation(Broken broken, int maxDelay, Func<int, int> random)
{
    /// <summary>At most so many packets between two stations are lost in <see cref="LossWindowMs"/>.</summary>
    private const int Losses = 2;

    private const int LossWindowMs = 600;
    private readonly PriorityQueue<Action, (long At, long Order)> _queue = new();
    private readonly Dictionary<(int, int), List<long>> _lost = [];
    private readonly HashSet<MacAddress> _strangers = [];
    private long _order;

    public long Now { get; private set; }

    public List<Node> Nodes { get; } = [];

    public int LossPercent { get; init; }

    public GuardParameters Parameters { get; init; } =
        new() { Probes = broken.HasFlag(Broken.OneProbe) ? 1 : 3 };

    /// <summary>When the next thing happens.</summary>
    public long NextAt => _queue.TryPeek(out _, out var key) ? key.At : long.MaxValue;

    /// <summary>A node that was told of nobody yet.</summary>
    public Node Create(MacAddress? mac = null)
    {
        var node = new Node(this, Nodes.Count, mac ?? new MacAddress((ulong)(0x020000000000 + Nodes.Count)));
        Nodes.Add(node);
        return node;
    }

    public Node Add(bool inView = true)
    {
        var node = Create();
        foreach (var n in Nodes)
        {
            n.Feed(new MembersChanged(Nodes.Where(o => o != n)
                .ToDictionary(o => o.Mac, o => new GuardMember($"node{o.Number}", inView))));
        }

        return node;
    }

    /// <summary>A host that is no member and has the address as its own.</summary>
    public MacAddress AddStranger()
    {
        var mac = new MacAddress(0x0A0000000000);
        _strangers.Add(mac);
        return mac;
    }

    public void At(long at, Action action) => _queue.Enqueue(action, (Math.Max(at, Now), _order++));

    public void Run(long until)
    {
        while (_queue.TryPeek(out var action, out var key) && key.At <= until)
        {
            _queue.Dequeue();
            Now = key.At;
            action();
        }

        Now = until;
    }

    /// <summary>Milliseconds in which the kernels of two nodes spoke for the address.</summary>
    public long Dual()
    {
        long dual = 0;
        for (int i = 0; i < Nodes.Count; i++)
        {
            for (int j = i + 1; j < Nodes.Count; j++)
            {
                dual += Nodes[i].Spoken(Now).Sum(a => Nodes[j].Spoken(Now)
                    .Sum(b => Math.Max(0, Math.Min(a.To, b.To) - Math.Max(a.From, b.From))));
            }
        }

        return dual;
    }

    private void Broadcast(Node from, AddressPacketKind kind, MacAddress? only = null)
    {
        if (from.Dead)
        {
            return;
        }

        foreach (var to in Nodes.Where(n => n != from && (only is null || n.Mac == only)))
        {
            Carry(from.Number, to.Number, () => to.Receive(from, kind, from.Term));
        }

        foreach (var stranger in _strangers)
        {
            if (kind != AddressPacketKind.Claim)
            {
                Carry(from.Number, -1, () => Carry(-1, from.Number, () =>
                    from.Hear(new AddressPacket(AddressPacketKind.Claim, stranger))));
            }
        }
    }

    /// <summary>Whether packets of one station reach another.</summary>
    protected virtual bool Passes(int from, int to) => true;

    private void Carry(int a, int b, Action arrive)
    {
        if (!Passes(a, b))
        {
            return;
        }

        var pair = (Math.Min(a, b), Math.Max(a, b));
        var lost = _lost.TryGetValue(pair, out var l) ? l : _lost[pair] = [];
        lost.RemoveAll(t => t < Now - LossWindowMs);
        if (lost.Count < Losses && random(100) < LossPercent)
        {
            lost.Add(Now);
            return;
        }

        At(Now + random(maxDelay + 1), arrive);
    }

    /// <summary>A node: its kernel goes on while its daemon stands still.</summary>
    internal sealed class Node
    {
        private readonly GuardSimulation _world;
        private readonly AddressGuard _guard;
        private readonly LinkedList<object> _work = new();
        private readonly Queue<AddressPacket> _socket = new();
        private readonly List<(long From, long To)> _spoken = [];
        private readonly Dictionary<int, int> _freezeAt = [];
        private long _frozenUntil;
        private long _leaseUntil;
        private long _ticketUntil;
        private long _openUntil;
        private long _speaksSince = -1;
        private long _clockBehind;
        private bool _asleep;
        private ulong _term = 1;
        private bool _set;
        private bool _stepping;
        private int _calls;

        public Node(GuardSimulation world, int number, MacAddress mac)
        {
            (_world, Number, Mac) = (world, number, mac);
            _guard = new AddressGuard(world.Parameters, "192.0.2.1", mac);
        }

        public int Number { get; }

        public MacAddress Mac { get; }

        public ulong Term => _term;

        public void SetTerm(ulong term) => _term = term;

        public bool Dead { get; private set; }

        public GuardState State => _guard.State;

        /// <summary>Until when this node may speak, in its own clock.</summary>
        public Func<long> LeaseUntil { get; set; } = static () => long.MaxValue;

        /// <summary>Whether the cluster has the address on another node.</summary>
        public Func<bool> IsAnothers { get; set; } = static () => false;

        public List<string?> Answers { get; } = [];

        public List<GuardNotice> Notices { get; } = [];

        public long? HeldSince { get; private set; }

        public bool Speaks => _set && _world.Now < _leaseUntil && !Dead && !_asleep;

        public bool IsAsleep => _asleep;

        /// <summary>Its daemon does not turn.</summary>
        public bool StandsStill => Dead || _world.Now < _frozenUntil;

        /// <summary>This node's clock, which stands still while a paused machine sleeps.</summary>
        public long Clock => _world.Now - _clockBehind;

        /// <summary>Called when the guard gave up what it held.</summary>
        public Action<string>? Lost { get; set; }

        /// <summary>It is this node's, as its guard says.</summary>
        public bool IsOwn => !Dead && _guard.IsOwn;

        /// <summary>The kernel would grant a lease now.</summary>
        public bool HasTicket => _world.Now < _ticketUntil;

        /// <summary>This node may speak for the address, as its guard says.</summary>
        public bool IsHolder => _guard.IsOwner(Clock);

        /// <summary>Called when the address is off this node's interface.</summary>
        public Action? Released { get; set; }

        /// <summary>Called when a take has ended.</summary>
        public Action<string?>? Taken { get; set; }

        /// <summary>Called when the daemon of the station that answers is to be asked.</summary>
        public Action<MacAddress>? HolderAsked { get; set; }

        /// <summary>Called when this node announces the address.</summary>
        public Action? Announced { get; set; }

        /// <summary>Packets to the address come in.</summary>
        public bool IsOpen => !Dead && _world.Now < Math.Max(_leaseUntil, _openUntil);

        /// <summary>Does something on this node's loop, in its place.</summary>
        public void Post(Action work)
        {
            _work.AddLast(work);
            Wake(_world.Now);
        }

        /// <summary>Does these before anything else that waits on this node's loop.</summary>
        public void PostFirst(IReadOnlyList<Action> work)
        {
            for (int i = work.Count - 1; i >= 0; i--)
            {
                _work.AddFirst(work[i]);
            }

            Wake(_world.Now);
        }

        /// <summary>Hands over an event now; its effects come before anything else that waits.</summary>
        public void FeedNow(GuardEvent e) => Handle(e);

        /// <summary>The address is on the interface, without a lease.</summary>
        public void Prepare() => Change(() => _set = true);

        public void Take(bool released = false, ulong term = 1) => Feed(
            new AcquireRequested(_term = term, released || _world.Broken_.HasFlag(Broken.NoProbe)));

        /// <summary>The daemon stands still from now on.</summary>
        public void Freeze(long ms) => _frozenUntil = Math.Max(_frozenUntil, _world.Now + ms);

        /// <summary>The whole machine sleeps, kernel and all.</summary>
        /// <param name="clockGoesOn">A paused virtual machine's clock may stand still meanwhile.</param>
        public void Sleep(long ms, bool clockGoesOn)
        {
            if (_asleep)
            {
                return;
            }

            Freeze(ms);
            Change(() => _asleep = true);
            _world.At(_world.Now + ms, () =>
            {
                long behind = clockGoesOn ? 0 : ms;
                _clockBehind += behind;
                Change(() =>
                {
                    _asleep = false;
                    _leaseUntil += behind;
                    _ticketUntil += behind;
                    _openUntil += behind;
                });
            });
        }

        /// <summary>It stands still right before its n-th call from now on.</summary>
        public void FreezeBeforeCall(int n, int ms) => _freezeAt[_calls + n] = ms;

        /// <summary>Kernel and all.</summary>
        public void Crash()
        {
            Change(() => Dead = true);
            _frozenUntil = long.MaxValue;
        }

        public IEnumerable<(long From, long To)> Spoken(long now) => _speaksSince < 0 ? _spoken
            : _spoken.Append((_speaksSince, Math.Min(now, _leaseUntil)));

        public void Feed(GuardEvent e)
        {
            _work.AddLast(e);
            Wake(_world.Now);
        }

        public void Receive(Node from, AddressPacketKind kind, ulong term = 1)
        {
            if (_asleep)
            {
                return;
            }

            Hear(new AddressPacket(kind, from.Mac, term));
            if (kind != AddressPacketKind.Claim && Speaks)
            {
                _world.Carry(Number, from.Number, () => from.Hear(new AddressPacket(AddressPacketKind.Claim, Mac)));
            }
        }

        public void Hear(AddressPacket s)
        {
            if (s.Kind != AddressPacketKind.Claim && _world.Broken_.HasFlag(Broken.DeafToRivals))
            {
                return;
            }

            _socket.Enqueue(s);
            Wake(_world.Now);
        }

        private void Wake(long at)
        {
            if (!_stepping)
            {
                _stepping = true;
                _world.At(at, Step);
            }
        }

        /// <summary>One call or one event, then the next after a moment.</summary>
        private void Step()
        {
            if (_world.Now < _frozenUntil)
            {
                if (_frozenUntil < long.MaxValue)
                {
                    _world.At(_frozenUntil, Step);
                }

                return;
            }

            if (_work.First is { Value: GuardEffect } && _freezeAt.Remove(_calls++, out int ms))
            {
                Freeze(ms);
                _world.At(_frozenUntil, Step);
                return;
            }

            if (_work.First is { } first)
            {
                _work.RemoveFirst();
                if (first.Value is GuardEffect effect)
                {
                    Carry(effect);
                }
                else if (first.Value is Action work)
                {
                    work();
                }
                else
                {
                    Handle((GuardEvent)first.Value);
                }
            }
            else if (_socket.TryDequeue(out var s))
            {
                Handle(new AddressPacketReceived(s));
            }
            else if (_guard.NextAt <= Clock)
            {
                Handle(new GuardTick());
            }

            if (_work.Count > 0 || _socket.Count > 0)
            {
                _world.At(_world.Now + (_world.Random(8) == 0 ? 1 : 0), Step);
                return;
            }

            _stepping = false;
            if (_guard.NextAt is { } next)
            {
                _world.At(next + _clockBehind, () => Wake(_world.Now));
            }
        }

        private void Handle(GuardEvent e)
        {
            if (e is HandedOver h)
            {
                _term = h.Term;
            }

            (_guard.PermittedUntil, _guard.RunsElsewhere) = (LeaseUntil(), State == GuardState.Probing && IsAnothers());
            var effects = _guard.Handle(e, Clock);
            for (int i = effects.Count - 1; i >= 0; i--)
            {
                _work.AddFirst(effects[i]);
            }
        }

        /// <summary>After the effects at hand, and what is in the socket by now.</summary>
        private void Result(GuardEvent e)
        {
            var last = _work.First;
            while (last?.Next is { Value: GuardEffect } next && last.Value is GuardEffect)
            {
                last = next;
            }

            if (last?.Value is GuardEffect)
            {
                _work.AddAfter(last, e);
            }
            else
            {
                _work.AddFirst(e);
            }
        }

        private void Carry(GuardEffect effect)
        {
            switch (effect)
            {
                case SendProbe p:
                    _world.Broadcast(this, p.Claiming ? AddressPacketKind.Probe : AddressPacketKind.Watch, p.To);
                    break;
                case PlaceTicket t:
                    _ticketUntil = _world.Now + t.Ms;
                    if (t.Confirm)
                    {
                        Result(new TicketPlaced(null));
                        while (_socket.TryDequeue(out var s))
                        {
                            Result(new AddressPacketReceived(s));
                        }
                    }

                    break;
                case Activate x:
                    bool valid = _world.Now < _ticketUntil || _world.Broken_.HasFlag(Broken.NoTicket);
                    if (valid)
                    {
                        Grant(x.Until);
                    }

                    Result(new Activated(valid ? ActivationResult.Done : ActivationResult.TooLate));
                    break;
                case RenewLease x:
                    bool alive = _world.Now < _leaseUntil || _world.Broken_.HasFlag(Broken.BlindRenewal);
                    if (alive)
                    {
                        Grant(x.Until);
                    }

                    Result(new LeaseRenewed(alive));
                    break;
                case DropLease d:
                    Change(() => _leaseUntil = _ticketUntil = 0);
                    _openUntil = d.OpenMs > 0 ? _world.Now + d.OpenMs : 0;
                    break;
                case RemoveAddress:
                    Change(() => _set = false);
                    Released?.Invoke();
                    break;
                case BeginAnnouncing:
                    foreach (int ms in (int[])[0, 50, 100, 200, 500, 1000])
                    {
                        _world.At(_world.Now + ms, () =>
                        {
                            if (_world.Now >= _frozenUntil && _guard.IsOwner(Clock))
                            {
                                _world.Broadcast(this, AddressPacketKind.Claim);
                                Announced?.Invoke();
                            }
                        });
                    }

                    break;
                case QueryOwner a:
                    HolderAsked?.Invoke(a.Mac);
                    break;
                case Defend:
                    _world.Broadcast(this, AddressPacketKind.Claim);
                    break;
                case AcquireCompleted a:
                    Answers.Add(a.Refused);
                    Taken?.Invoke(a.Refused);
                    break;
                case AddressLost l:
                    Lost?.Invoke(l.Reason);
                    break;
                case GuardReport r:
                    Notices.Add(r.Notice);
                    break;
            }
        }

        private void Grant(long until) => Change(() =>
        {
            _set = true;
            _ticketUntil = 0;
            _leaseUntil = _world.Broken_.HasFlag(Broken.EndlessLease) ? long.MaxValue
                : Math.Min(_world.Now + _world.Parameters.LeaseMs,
                    until == long.MaxValue ? until : until + _clockBehind);
            HeldSince ??= _world.Now;
        });

        /// <summary>Changes the kernel's state and keeps account of when it spoke.</summary>
        private void Change(Action change)
        {
            if (_speaksSince >= 0)
            {
                _spoken.Add((_speaksSince, Math.Min(_world.Now, _leaseUntil)));
                _speaksSince = -1;
            }

            change();
            if (Speaks)
            {
                _speaksSince = _world.Now;
            }
        }
    }

    protected Broken Broken_ => broken;

    protected int Random(int below) => random(below);
}
