using System.Runtime.InteropServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Trials;
using Buoy.Balancer.State;
using Buoy.Linux.Sockets;
using Buoy.Splice;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>
/// A listening socket of a shard, with the context that its clients share. The clients point to it as long as they
/// live.
/// </summary>
internal unsafe struct Listener
{
    public Link Link;
    public ListenerContext Entrance;

    /// <summary>How many connections it accepts in one event loop iteration. 0 counts as one.</summary>
    public int Batch;

    /// <summary>
    /// Whether all shards accept from this socket. It is then closed by the data plane, not by the shard.
    /// </summary>
    public bool IsShared;

    public bool IsSocketPair;

    /// <summary>Whether accepting is paused because descriptors are short.</summary>
    public bool IsPaused;

    /// <summary>Its clients wait at a limit, and <see cref="Admissions"/> says when one may be accepted.</summary>
    public bool IsWaiting;

    /// <summary>Its frontend is disabled.</summary>
    public bool IsDisabled;

    public readonly bool MayAccept => !IsPaused && !IsDisabled;
}

/// <summary>
/// Step 1: accepts clients from a shard's listeners in batches, enforces limits, and pauses listeners.
/// </summary>
internal sealed unsafe class Acceptor(
    ShardContext shard, ClientDestinations destinations, ServerSockets sockets, Wire wire, TimerWheel wheel,
    RunQueue runQueue)
    : IDisposable
{
    /// <summary>Most connections that a listener takes in one event loop iteration.</summary>
    private const int AcceptBatch = Admissions.MaxClaim;

    /// <summary>
    /// A listener doubles its batch after this many full batches in a row. An accept that finds no connection costs a
    /// tenth of a connection, because the kernel has already created the socket by then.
    /// </summary>
    private const int FullTurnsToGrow = 16;

    /// <summary>How long accepting pauses when descriptors are exhausted, ms.</summary>
    private const int ExhaustedPause = 100;

    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly BalancerConfig _config = shard.Config;
    private readonly Counters _counters = shard.Counters;
    private readonly int _id = shard.Id;
    private readonly LinkSlab _clients = shard.Clients;
    private readonly ClientDestinations _destinations = destinations;
    private readonly ServerSockets _sockets = sockets;
    private readonly Wire _wire = wire;
    private readonly TimerWheel _wheel = wheel;
    private readonly RunQueue _runQueue = runQueue;
    private readonly ClientCensus _census = new(shard.Plane.State.Tallies);
    private readonly ClientSpread _spread = new(shard.Plane, shard.Id);
    private readonly List<nint> _listeners = [];
    private readonly Dictionary<int, nint> _unwatched = [];
    private readonly Admissions _admissions = shard.Plane.Admissions;

    /// <summary>The backlog of each listener that has ever reached a limit.</summary>
    private readonly Dictionary<nint, Backlog> _backlogs = [];

    /// <summary>Every listener that was ever created, including the closed ones.</summary>
    private readonly List<nint> _made = [];

    /// <summary>
    /// For the listener being accepted from: how many clients it has accepted in this event loop iteration. The next
    /// two fields hold how many it may accept, and how many connection slots it has claimed.
    /// </summary>
    private int _taken;
    private int _batchLimit;
    private int _places;
    private bool _isDraining;

    /// <summary>Adds a listener for this shard. It must be called before <see cref="Watch()"/>.</summary>
    public void Add(int fd, BindConfig bind, bool shared) => _listeners.Add((nint)Make(fd, bind, shared));

    private Listener* Make(int fd, BindConfig bind, bool shared)
    {
        var l = (Listener*)NativeMemory.Alloc((nuint)sizeof(Listener));
        *l = new Listener
        {
            Link = new Link { Kind = LinkKind.Listener, Fd = fd, TimerSlot = -1, Pipe = -1 },
            Entrance = new ListenerContext
            {
                Frontend = bind.Proxy, Bind = bind.Index,
                FrontendCounters = _counters.Block(_id, _counters.Frontend(bind.Proxy)),
                BindCounters = _counters.Block(_id, _counters.Bind(bind.Index)), Tally = _census.Uncounted,
            },
            IsShared = shared, IsSocketPair = bind.IsSocketPair,
        };
        _made.Add((nint)l);
        return l;
    }

    /// <summary>Returns a listener without a socket, for clients that a transport or another shard accepted.</summary>
    private Listener* ListenerOf(BindConfig bind)
    {
        if (!_unwatched.TryGetValue(bind.Index, out nint listener))
        {
            listener = (nint)Make(-1, bind, shared: false);
            _unwatched[bind.Index] = listener;
        }

        return (Listener*)listener;
    }

    public bool HasCapacity(BindConfig bind) => _admissions.HasCapacity(bind.Index, _shard.Now);

    /// <summary>Creates and counts the stream for a transport's client. Returns null if a limit is reached.</summary>
    /// <param name="hasFailed">
    /// Whether the connection has already failed. It is then only logged, and needs no connection slot.
    /// </param>
    public Stream* Take(BindConfig bind, in SocketAddressBytes address, bool hasFailed)
    {
        bool hasPlace = hasFailed || _admissions.Claim(_id, bind.Index, 1, _shard.Now) > 0;
        var c = hasPlace ? Admit(ListenerOf(bind), -1, address) : null;
        Release();
        return c;
    }

    /// <summary>Starts to poll all listeners. Returns 0, or a negative errno if the kernel refuses.</summary>
    public int Watch()
    {
        foreach (nint p in _listeners)
        {
            int result = Watch((Listener*)p);
            if (result < 0)
            {
                return result;
            }
        }

        return 0;
    }

    private int Watch(Listener* l) => _wire.WatchReadable(&l->Link, l->IsShared ? WakeMode.One : WakeMode.All);

    /// <summary>
    /// Called when a listener has connections. Returns false if it may not accept any at the moment. After true, the
    /// caller must call <see cref="Release"/>.
    /// </summary>
    public bool Begin(Listener* l)
    {
        if (!l->Link.Has(LinkFlags.ReadReady) || !l->MayAccept)
        {
            return false;
        }

        _taken = 0;
        _batchLimit = Math.Max(1, l->Batch);
        _places = l->IsWaiting ? 0 : _admissions.Claim(_id, l->Entrance.Bind, _batchLimit, _shard.Now);
        if (_places <= 0)
        {
            _places = Wait(l);
        }

        return _places > 0;
    }

    /// <summary>Gives up the connection slots that were claimed but not filled.</summary>
    public void Release() => _admissions.Release(_id, _shard.Now);

    /// <summary>
    /// Queues the listener's clients for admission. Returns the number of connection slots that they have been granted.
    /// </summary>
    private int Wait(Listener* l)
    {
        ref var backlog = ref CollectionsMarshal.GetValueRefOrAddDefault(_backlogs, (nint)l, out _);
        backlog ??= new Backlog(_id, l->Entrance.Bind);

        // A socket that all shards share keeps its clients' order by itself.
        int length = l->IsShared ? 1 : (int)(TcpSequenceState.Waiting(l->Link.Fd) ?? 1);
        bool waits = _admissions.Wait(backlog, length, AcceptBatch, _shard.Now, out int places);
        if (waits != l->IsWaiting)
        {
            // The poller would report the waiting clients again and again. While they wait, only new arrivals matter.
            l->IsWaiting = waits;
            _wire.Unwatch(&l->Link);
            if (!waits)
            {
                _ = Watch(l);
            }
            else if (!l->IsShared)
            {
                _ = _wire.WatchReadable(&l->Link, WakeMode.OnArrival);
            }

            bool isFull = waits && _plane.MaxConn > 0 && _plane.ActiveConnections + places >= _plane.MaxConn;
            if (isFull)
            {
                l->Entrance.FrontendCounters[(int)Counter.MaxConnReached]++;
            }
        }

        bool hasRate = _plane.AcceptRate > 0 || _config.Proxies[l->Entrance.Frontend].SessionRate > 0
            || _plane.TlsAcceptRate > 0;
        if (waits && hasRate)
        {
            // A rate limit ends with the next second, not when a client leaves, so a timer is needed.
            _wheel.FileNoLaterThan(&l->Link, _shard.Now + 1000 - (_shard.Now % 1000));
        }

        return places;
    }

    /// <summary>Withdraws a waiting listener's clients from the queue, and stops polling it.</summary>
    private void StopWaiting(Listener* l)
    {
        if (l->IsWaiting)
        {
            l->IsWaiting = false;
            _admissions.Withdraw(_backlogs[(nint)l], _shard.Now);
            _wire.Unwatch(&l->Link);
        }
    }

    /// <summary>
    /// Accepts the listener's next client. Returns null if there are no more for this event loop iteration.
    /// </summary>
    public Stream* Next(Listener* l)
    {
        for (; _taken < _places; _taken++)
        {
            // A shard that is about to close its listeners must take their clients.
            if (_plane.Shortage.IsFreeing(_shard.Now) && !_isDraining)
            {
                Pause(l, TimerWheel.Tick);
                return null;
            }

            SocketAddressBytes address;
            uint length = (uint)sizeof(SocketAddressBytes);
            int fd = l->IsSocketPair
                ? PassedConnections.Accept(l->Link.Fd, &address, &length)
                : accept4(l->Link.Fd, &address, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
            if (fd >= 0)
            {
                _shard.NoteDescriptor(fd);
                var c = Admit(l, fd, address);
                _admissions.Keep(_id, l->Entrance.Bind, _places - _taken - 1);
                if (c == null)
                {
                    continue;
                }

                _taken++;
                return c;
            }

            switch (_shard.Errno)
            {
                case EINTR or ECONNABORTED:
                    continue;
                case EPIPE:
                    // A socket pair whose other end is closed stays readable for ever.
                    StopWaiting(l);
                    _wire.Unwatch(&l->Link);
                    goto default;
                case EMFILE or ENFILE or ENOBUFS or ENOMEM:
                    _sockets.LogExhausted(l->Entrance.Frontend, _shard.Errno);
                    Pause(l, ExhaustedPause);
                    return null;
                default:
                    // EAGAIN; anything else means that the listener is shut down (disabled frontend).
                    if (l->IsWaiting)
                    {
                        StopWaiting(l);
                        _ = Watch(l);
                    }

                    l->Link.Flags &= ~LinkFlags.ReadReady;
                    l->Batch = _taken;
                    l->Link.FullReads = 0;
                    return null;
            }
        }

        if (_places == _batchLimit && ++l->Link.FullReads == FullTurnsToGrow)
        {
            l->Batch = Math.Min(AcceptBatch, 2 * _batchLimit);
            l->Link.FullReads = 0;
        }

        return null;
    }

    /// <summary>
    /// Counts a new client against the limits. Returns null if another shard will serve it, or the kernel refuses to
    /// poll it.
    /// </summary>
    private Stream* Admit(Listener* l, int fd, in SocketAddressBytes address)
    {
        var bind = _config.Binds[l->Entrance.Bind];
        if (_plane.AcceptRate > 0)
        {
            _plane.CountRate();
        }

        if (_config.Proxies[bind.Proxy].SessionRate > 0)
        {
            _plane.SessionRates[bind.Proxy].Count();
        }

        if (_plane.TlsAcceptRate > 0 && bind.Tls is { IsOn: true })
        {
            _plane.TlsRate.Count();
        }

        bool mayMove = fd >= 0 && !_isDraining;
        int owner = mayMove ? _spread.Choose(_shard.Now) : _id;
        CountClient(owner, &l->Entrance, 1);
        if (owner == _id)
        {
            return Take(l, fd, address);
        }

        var client = new AcceptedClient(fd, bind.Index, address);
        _plane.Mailboxes[owner].Post(new Command(CommandKind.TakeClient, Payload: client));
        return null;
    }

    private void CountClient(int owner, ListenerContext* entrance, int change)
    {
        Interlocked.Add(ref _plane.Active(owner), change);
        _plane.Clients.Add(entrance->Frontend, entrance->Bind, change);
    }

    /// <summary>
    /// Takes a client that another shard has accepted. Returns null if the kernel refuses to poll it.
    /// </summary>
    public Stream* Take(AcceptedClient client) =>
        Take(ListenerOf(_config.Binds[client.Bind]), client.Fd, client.Address);

    /// <summary>
    /// Creates, registers and counts a client's stream. Returns null if the kernel refuses to poll it.
    /// </summary>
    private Stream* Take(Listener* l, int fd, in SocketAddressBytes address)
    {
        var c = (Stream*)_clients.Take(LinkKind.Client);
        c->Client.Fd = fd;
        c->Address = address;
        c->ListenerContext = &l->Entrance;
        c->StateSince = _shard.Now;
        c->Begin = _shard.Now;
        c->IdleFrom = _shard.Now;
        c->Client.LastActivity = _shard.Now;
        if (fd >= 0 && !_wire.Watch(&c->Client))
        {
            _ = close(fd);
            _clients.Return(&c->Client);
            FreePlace(&l->Entrance);
            return null;
        }

        _census.Accept(c);
        return Count(c);
    }

    /// <summary>
    /// Creates the stream for a client whose connection has no socket here. Returns null if no listener matches the
    /// address that it connected to.
    /// </summary>
    public Stream* Adopt(System.Net.IPEndPoint client, System.Net.IPEndPoint front)
    {
        // Like the kernel, prefer a listener on the exact address to a wildcard.
        nint found = _made.Where(p => At(p) is { } at
                && new SpliceEntry(WireAddress.Of(at.Address), at.Port).Accepts(Endpoint.Of(front)))
            .OrderBy(p => !front.Equals(At(p))).FirstOrDefault();
        if (found == 0)
        {
            return null;
        }

        var c = (Stream*)_clients.Take(LinkKind.Client);
        c->Client.Fd = -1;
        _ = Sockets.Write(client.Address, client.Port, &c->Address);
        c->ListenerContext = &((Listener*)found)->Entrance;
        c->Client.LastActivity = _shard.Now;
        CountClient(_id, c->ListenerContext, 1);
        return Count(c);

        System.Net.IPEndPoint? At(nint listener) => _config.Binds[((Listener*)listener)->Entrance.Bind].EndPoint;
    }

    private Stream* Count(Stream* c)
    {
        Enter(c->FrontendCounters);
        Enter(c->BindCounters);
        c->FrontendCounters[(int)Counter.ConnectionsTotal]++;
        c->BindCounters[(int)Counter.ConnectionsTotal]++;
        _destinations.Reset(c);
        return c;
    }

    private void Pause(Listener* l, int milliseconds)
    {
        StopWaiting(l);
        l->IsPaused = true;

        // A paused listener is not polled, because the poller would report its waiting clients again and again.
        _wire.Unwatch(&l->Link);
        _wheel.FileNoLaterThan(&l->Link, _shard.Now + milliseconds);
    }

    private void Listen(Listener* l)
    {
        if (l->MayAccept)
        {
            _ = Watch(l);
            l->Link.Flags |= LinkFlags.ReadReady;
            _runQueue.Add(&l->Link);
        }
    }

    /// <summary>
    /// Called when a listener's pause is over, or the second in which it reached a rate limit has ended.
    /// </summary>
    public void OnTimer(Listener* l)
    {
        if (l->IsPaused)
        {
            l->IsPaused = false;
            Listen(l);
        }
        else if (l->IsWaiting)
        {
            _runQueue.Add(&l->Link);
        }
    }

    /// <summary>Called when connection slots were reserved, or a limit has changed.</summary>
    public void Resume()
    {
        foreach (var (listener, _) in _backlogs)
        {
            if (((Listener*)listener)->IsWaiting)
            {
                _runQueue.Add(&((Listener*)listener)->Link);
            }
        }
    }

    /// <summary>
    /// Called when a client has left. Its connection slot goes to the client that has waited longest, on any shard.
    /// </summary>
    public void Leave(Stream* c)
    {
        c->FrontendCounters[(int)Counter.SessionsCurrent]--;
        c->BindCounters[(int)Counter.SessionsCurrent]--;
        FreePlace(c->ListenerContext);
    }

    private void FreePlace(ListenerContext* entrance)
    {
        CountClient(_id, entrance, -1);
        _admissions.Offer(_shard.Now);
    }

    /// <summary>The runtime API turns a frontend on or off.</summary>
    public void Set(int proxy, bool enabled)
    {
        foreach (nint p in _listeners)
        {
            var l = (Listener*)p;
            if (l->Entrance.Frontend != proxy || enabled == !l->IsDisabled)
            {
                continue;
            }

            var bind = _config.Binds[l->Entrance.Bind];
            bool own = !l->IsShared && bind.EndPoint is not null;
            if (enabled)
            {
                l->IsDisabled = false;
                if (own)
                {
                    _ = listen(l->Link.Fd, ListenerFactory.Backlog(_config, bind));
                }

                Listen(l);
            }
            else
            {
                // On Linux, shutdown(2) stops listening and listen(2) resumes it. The address stays bound in between.
                l->IsDisabled = true;
                StopWaiting(l);
                _wire.Unwatch(&l->Link);
                if (own)
                {
                    ListenerFactory.Pause(l->Link.Fd);
                }
            }
        }
    }

    /// <summary>
    /// Prepares and returns the listeners for accepting the connections that the kernel has already completed, so that
    /// closing them resets no client.
    /// </summary>
    public List<nint> Drain()
    {
        _isDraining = true;
        foreach (nint p in _listeners)
        {
            // All shards do this at once, and large claims would take connection slots away from each other.
            ((Listener*)p)->Batch = 1;
            ((Listener*)p)->IsPaused = false;
            ((Listener*)p)->Link.Flags |= LinkFlags.ReadReady;
        }

        return _listeners;
    }

    /// <summary>Closes the listeners. The sockets that all shards share are closed by the data plane.</summary>
    /// <param name="watched">Whether the shard is running, and so polls the listeners.</param>
    public void Close(bool watched)
    {
        foreach (nint p in _listeners)
        {
            var l = (Listener*)p;
            if (watched)
            {
                StopWaiting(l);

                // Closing is not enough: the socket may live on in the next balancer.
                _wire.Unwatch(&l->Link);
            }

            if (l->IsShared)
            {
                _wire.Bury(&l->Link);
            }
            else
            {
                _wire.Close(&l->Link);
            }
        }

        _listeners.Clear();
    }

    public void Dispose()
    {
        _census.Dispose();
        foreach (nint l in _made)
        {
            NativeMemory.Free((void*)l);
        }
    }
}
