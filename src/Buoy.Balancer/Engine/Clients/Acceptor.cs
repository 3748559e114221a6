using System.Runtime.InteropServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;
using Buoy.Splice;
using static Buoy.Balancer.Engine.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// A listening socket of a shard, with what its clients have in common: those point to it as long as they live.
/// </summary>
internal unsafe struct Listener
{
    public Link Link;
    public Entrance Entrance;

    /// <summary>Connections it takes in a turn, 0 = one.</summary>
    public int Batch;

    /// <summary>All shards have it: it is closed by the data plane, not by the shard.</summary>
    public bool IsShared;

    public bool IsSocketPair;

    /// <summary>Accepting is held back (maxconn, descriptors).</summary>
    public bool IsPaused;

    /// <summary>Its frontend is disabled.</summary>
    public bool IsDisabled;

    public readonly bool MayAccept => !IsPaused && !IsDisabled;
}

/// <summary>Step 1: a listener accepts in batches, keeps limits, pauses.</summary>
internal sealed unsafe class Acceptor<TPoller>(
    ShardContext shard, ClientDestinations destinations, ServerSockets sockets, Wire<TPoller> wire, TimerWheel wheel,
    RunQueue runQueue)
    : IDisposable
    where TPoller : struct, IPoller
{
    /// <summary>Most connections that a listener takes in one turn.</summary>
    private const int AcceptBatch = 64;

    /// <summary>
    /// Turns in a row that took all they might before a listener may take twice as many. To ask for one more than there
    /// is costs as much as a tenth of a connection: the kernel has made the socket by then.
    /// </summary>
    private const int AcceptPatience = 16;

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
    private readonly Wire<TPoller> _wire = wire;
    private readonly TimerWheel _wheel = wheel;
    private readonly RunQueue _runQueue = runQueue;
    private readonly ClientCensus _census = new(shard.Plane.State.Tallies);
    private readonly List<nint> _listeners = [];
    private readonly Dictionary<int, nint> _unwatched = [];

    /// <summary>All that ever listened.</summary>
    private readonly List<nint> _made = [];

    /// <summary>
    /// Of the listener that is being accepted from: how many it took in this turn, may take, and has room for.
    /// </summary>
    private int _taken;
    private int _most;
    private int _room;

    /// <summary>A listener this shard accepts on. Before <see cref="Watch"/> only.</summary>
    public void Add(int fd, BindConfig bind, bool shared) => _listeners.Add((nint)Make(fd, bind, shared));

    private Listener* Make(int fd, BindConfig bind, bool shared)
    {
        var l = (Listener*)NativeMemory.Alloc((nuint)sizeof(Listener));
        *l = new Listener
        {
            Link = new Link { Kind = LinkKind.Listener, Fd = fd, TimerSlot = -1, Pipe = -1 },
            Entrance = new Entrance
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

    /// <summary>What the clients of a transport's bind have in common. It has no socket.</summary>
    private Listener* ListenerOf(BindConfig bind) => (Listener*)(_unwatched.TryGetValue(bind.Index, out nint known)
        ? known : _unwatched[bind.Index] = (nint)Make(-1, bind, shared: false));

    public bool HasRoom(BindConfig bind) => Room(ListenerOf(bind)) > 0;

    /// <summary>A transport's client, counted.</summary>
    public Stream* Take(BindConfig bind, in SocketAddressBytes address) => Take(ListenerOf(bind), -1, address);

    /// <summary>The shard begins to accept. A negative errno where the kernel refuses.</summary>
    public int Watch()
    {
        foreach (nint p in _listeners)
        {
            int result = _wire.WatchReadable(&((Listener*)p)->Link, ((Listener*)p)->IsShared);
            if (result < 0)
            {
                return result;
            }
        }

        return 0;
    }

    /// <summary>A listener has connections. False where it may take none now.</summary>
    public bool Begin(Listener* l, bool all = false)
    {
        if (!l->Link.Has(LinkFlags.ReadReady) || !l->MayAccept)
        {
            return false;
        }

        (_taken, _most, _room) = (0, all ? AcceptBatch : Math.Max(1, l->Batch), Room(l));
        return true;
    }

    /// <summary>The next client of a listener; null where that is all for this turn.</summary>
    public Stream* Next(Listener* l)
    {
        for (; _taken < _most; _taken++)
        {
            if (_room-- <= 0)
            {
                bool isFull = _plane.MaxConn > 0 && _plane.ActiveConnections >= _plane.MaxConn;
                l->Entrance.FrontendCounters[(int)Counter.MaxConnReached] += isFull ? 1 : 0;
                Pause(l);
                Volatile.Write(ref _plane.PausedOf(_id), 1);
                if (_plane.AcceptRate > 0 || _config.Proxies[l->Entrance.Frontend].SessionRate > 0
                    || _config.Global.Tuning.TlsRate > 0)
                {
                    // Nobody leaving is what it waits for: the next second is.
                    _wheel.FileNoLaterThan(&l->Link, _shard.Now + 1000 - (_shard.Now % 1000));
                }

                return null;
            }

            SocketAddressBytes address;
            uint length = (uint)sizeof(SocketAddressBytes);
            int fd = l->IsSocketPair ? Linux.PassedConnections.Accept(l->Link.Fd, &address, &length)
                : accept4(l->Link.Fd, &address, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
            if (fd >= 0)
            {
                var c = Take(l, fd, address);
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
                    _wire.Unwatch(&l->Link);
                    goto default;
                case EMFILE or ENFILE or ENOBUFS or ENOMEM:
                    _sockets.LogExhausted(l->Entrance.Frontend, _shard.Errno);
                    Pause(l);
                    _wheel.FileNoLaterThan(&l->Link, _shard.Now + ExhaustedPause);
                    return null;
                default:
                    // EAGAIN; anything else means that the listener is shut down (disabled frontend).
                    l->Link.Flags &= ~LinkFlags.ReadReady;
                    l->Batch = _taken;
                    l->Link.FullReads = 0;
                    return null;
            }
        }

        if (++l->Link.FullReads == AcceptPatience)
        {
            l->Batch = Math.Min(AcceptBatch, 2 * _most);
            l->Link.FullReads = 0;
        }

        return null;
    }

    /// <summary>Connections that the process's, the frontend's and the bind's maxconn still allow.</summary>
    private int Room(Listener* l)
    {
        long room = int.MaxValue;
        int all = Volatile.Read(ref _plane.MaxConn);
        if (all > 0)
        {
            room = all - _plane.ActiveConnections;
        }

        if (_plane.AcceptRate > 0)
        {
            room = Math.Min(room, _plane.RateRoom(_shard.Now));
        }

        if (_config.Proxies[l->Entrance.Frontend].SessionRate is > 0 and var rate)
        {
            room = Math.Min(room, _plane.SessionRates[l->Entrance.Frontend].Room(_shard.Now, rate));
        }

        if (_config.Binds[l->Entrance.Bind].Tls is { IsOn: true })
        {
            room = Math.Min(room, TlsRoom());
        }

        int frontend = Volatile.Read(ref _plane.FrontendMaxConn[l->Entrance.Frontend]);
        if (frontend > 0)
        {
            room = Math.Min(
                room, frontend - _counters.Sum(_counters.Frontend(l->Entrance.Frontend), Counter.SessionsCurrent));
        }

        if (_config.Binds[l->Entrance.Bind].MaxConn is > 0 and int bind)
        {
            room = Math.Min(room, bind - _counters.Sum(_counters.Bind(l->Entrance.Bind), Counter.SessionsCurrent));
        }

        return (int)room;
    }

    /// <summary>Connections with TLS that maxsslconn and maxsslrate still allow.</summary>
    private long TlsRoom()
    {
        var limits = _config.Global.Tuning;
        long room = limits.TlsRate > 0 ? _plane.TlsRate.Room(_shard.Now, limits.TlsRate) : int.MaxValue;
        return limits.TlsConnections == 0 ? room : Math.Min(room, limits.TlsConnections
            - _config.Binds.Where(static b => b.Tls is { IsOn: true })
                .Sum(b => _counters.Sum(_counters.Bind(b.Index), Counter.SessionsCurrent)));
    }

    /// <summary>A client's connection, registered and counted; null where the kernel refuses.</summary>
    private Stream* Take(Listener* l, int fd, in SocketAddressBytes address)
    {
        var c = (Stream*)_clients.Take(LinkKind.Client);
        c->Client.Fd = fd;
        c->Address = address;
        c->Entrance = &l->Entrance;
        c->Client.LastActivity = c->IdleFrom = c->Begin = c->StateSince = _shard.Now;
        if (fd >= 0 && !_wire.Watch(&c->Client))
        {
            _ = close(fd);
            _clients.Return(&c->Client);
            return null;
        }

        if (_plane.AcceptRate > 0)
        {
            _plane.CountRate();
        }

        if (_config.Proxies[c->Frontend].SessionRate > 0)
        {
            _plane.SessionRates[c->Frontend].Count();
        }

        if (_config.Global.Tuning.TlsRate > 0 && _config.Binds[c->Bind].Tls is { IsOn: true })
        {
            _plane.TlsRate.Count();
        }

        _census.Accept(c);
        return Count(c);
    }

    /// <summary>A client whose connection has no socket here; null: nobody listens where it has connected.</summary>
    public Stream* Adopt(System.Net.IPEndPoint client, System.Net.IPEndPoint front)
    {
        // As the kernel chooses: the address itself before a wildcard.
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
        c->Entrance = &((Listener*)found)->Entrance;
        c->Client.LastActivity = _shard.Now;
        return Count(c);

        System.Net.IPEndPoint? At(nint listener) => _config.Binds[((Listener*)listener)->Entrance.Bind].EndPoint;
    }

    private Stream* Count(Stream* c)
    {
        Volatile.Write(ref _plane.Active(_id), _plane.Active(_id) + 1);
        Enter(c->FrontendCounters);
        Enter(c->BindCounters);
        c->FrontendCounters[(int)Counter.ConnectionsTotal]++;
        c->BindCounters[(int)Counter.ConnectionsTotal]++;
        _destinations.Reset(c);
        return c;
    }

    private void Pause(Listener* l)
    {
        l->IsPaused = true;

        // Who takes nothing is not watched: it would be told of what waits again and again.
        _wire.Unwatch(&l->Link);
    }

    private void Listen(Listener* l)
    {
        if (l->MayAccept)
        {
            _ = _wire.WatchReadable(&l->Link, l->IsShared);
            l->Link.Flags |= LinkFlags.ReadReady;
            _runQueue.Add(&l->Link);
        }
    }

    /// <summary>A listener's pause is over.</summary>
    public void Unpause(Listener* l)
    {
        l->IsPaused = false;
        Listen(l);
    }

    /// <summary>Room came free, or there is more of it.</summary>
    public void Resume()
    {
        Volatile.Write(ref _plane.PausedOf(_id), 0);
        foreach (nint p in _listeners)
        {
            var l = (Listener*)p;
            if (l->IsPaused && l->Link.TimerSlot < 0)
            {
                Unpause(l);
            }
        }
    }

    /// <summary>A client left: listeners that wait for room, here or on other shards, look again.</summary>
    public void Leave(Stream* c)
    {
        c->FrontendCounters[(int)Counter.SessionsCurrent]--;
        c->BindCounters[(int)Counter.SessionsCurrent]--;
        Volatile.Write(ref _plane.Active(_id), _plane.Active(_id) - 1);
        for (int i = 0; i < _plane.Mailboxes.Length; i++)
        {
            if (Volatile.Read(ref _plane.PausedOf(i)) == 0)
            {
                continue;
            }

            if (i == _id)
            {
                Resume();
            }
            else
            {
                _plane.Mailboxes[i].Post(new Command(CommandKind.Resume));
            }
        }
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
                // Linux ends listening at shutdown and takes it up again at listen, the address stays bound.
                l->IsDisabled = true;
                _wire.Unwatch(&l->Link);
                if (own)
                {
                    ListenerFactory.Pause(l->Link.Fd);
                }
            }
        }
    }

    /// <summary>
    /// Listeners that may take what the kernel has already accepted for us, so that closing resets nobody.
    /// </summary>
    public List<nint> Drain()
    {
        foreach (nint p in _listeners)
        {
            ((Listener*)p)->Link.Flags |= LinkFlags.ReadReady;
        }

        return _listeners;
    }

    /// <summary>Those that the shards share are closed by the data plane.</summary>
    /// <param name="watched">The shard runs.</param>
    public void Close(bool watched)
    {
        foreach (nint p in _listeners)
        {
            var l = (Listener*)p;
            if (watched)
            {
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
