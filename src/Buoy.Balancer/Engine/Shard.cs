using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Engine.Trials;
using Buoy.Balancer.Engine.Udp;
using Buoy.Balancer.State;
using Buoy.Linux.Processes;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// One thread of the data plane, with everything that it owns. One iteration of its loop does this: (1) wait for
/// events, (2) read the clock, (3) handle the events, (4) continue the connections that used up their share of an
/// earlier iteration, (5) fire the due timers, (6) send the queued output, (7) free the closed connections. They are
/// not freed earlier, because the batch may still hold events for them.
/// </summary>
internal sealed unsafe class Shard : IShard
{
    private const int MaxEvents = 256;

    /// <summary>Libraries of extensions expect the usual stack of a C program. Unused pages cost nothing.</summary>
    private int StackBytes => _config.Extensions.Count > 0 ? 8 << 20 : 512 << 10;

    private readonly ShardContext _shard;
    private readonly BalancerConfig _config;
    private readonly Mailbox _mail = new();
    private readonly RunQueue _runQueue = new();
    private readonly TimerWheel _wheel;
    private readonly Workspace _work;
    private readonly PersistenceCookies _cookies;
    private readonly StickPersistence _sticks;
    private readonly ServerChooser _chooser;
    private readonly StreamWakeups _wakeups;
    private readonly SideLinks _sides;
    private readonly SessionList _sessions;
    private readonly BlockedClients _blocked;
    private readonly SplicedStreams _spliced;
    private readonly Wire _wire;
    private readonly ConnectionPool _pool;
    private readonly Acceptor _acceptor;
    private readonly IMultiplexer _multiplexer;
    private readonly StreamFlow _flow;
    private readonly TransportHost _host;
    private IShardTransport? _transport;

    /// <summary>For each proxy, the version of its server list from which this shard's tables were built.</summary>
    private readonly int[] _listed;

    /// <summary>The shard's thread holds it except while it waits for events. See <see cref="TryLend"/>.</summary>
    private readonly Lock _turn = new();
    private Thread? _thread;
    private UdpSection[] _udp = [];
    private volatile Action? _pulse;
    private volatile bool _isWaiting;
    private bool _stop;

    public Shard(Plane plane, int id)
    {
        _shard = new ShardContext(plane, id);
        _config = _shard.Config;
        _listed = [.. _config.Proxies.Select(p => p.Servers.Version)];
        _wheel = new TimerWheel(_shard.Now);
        _work = new Workspace(_config.Global);

        // Each part depends only on the parts created before it.
        var destinations = new ClientDestinations(_shard);
        var streams = new RuleStreams(_shard, _work, destinations);
        var accounts = new SessionAccounting(_shard, _work, destinations, streams);
        _cookies = new PersistenceCookies(_shard, _work, streams);
        _sticks = new StickPersistence(_shard, streams);
        _chooser = new ServerChooser(_shard, _work, streams);
        var queue = new ServerQueue(_shard, streams);
        var names = new SniNames(_shard, _work, accounts, streams);
        var sockets = new ServerSockets(_shard, destinations, streams, names);
        var deadlines = new Deadlines(_shard, streams, _wheel);
        var pages = new LocalPages(_shard);
        var filters = new ResponseFilterStage(_shard, streams);
        var stage = new RuleStage(_shard, _work, destinations, _sticks, _chooser, pages);
        var heads = new ForwardedHeaders(_shard, _work, destinations, streams, accounts, _cookies);
        _wakeups = new StreamWakeups(_shard, streams, _runQueue);
        streams.Run?.Wakeups = _wakeups;
        _sessions = new SessionList(_shard, deadlines, destinations);
        _blocked = new BlockedClients(_shard, streams);
        _wire = new Wire(_shard, _work, _wheel, _runQueue);
        streams.Run?.CacheBuffer.Unsent = () => _wire.LargeBytes;
        _sides = new SideLinks(_shard, streams, _wheel, _runQueue, _work, _wire, _chooser, queue);
        var carried = new MultiplexedStreams(_shard, _work, destinations, streams, deadlines, _runQueue);
        _multiplexer = new Http2Streams(
            _shard, _work, carried, deadlines, new Http2Pool(_shard, names, sockets), _wire, _wheel, _runQueue);
        if (plane.Transport is not null)
        {
            _multiplexer = new CompositeMultiplexer(_multiplexer);
        }

        _pool = new ConnectionPool(_shard, destinations, sockets, names, _multiplexer, _wire, _wheel);
        _acceptor = new Acceptor(_shard, destinations, sockets, _wire, _wheel, _runQueue);
        var relay = new Relay(_shard, _work, streams, _wire, _runQueue, _wheel);
        var hedges = new HedgedConnects(_shard, _chooser, sockets, names, _wire, _wheel, streams);
        var path = new ServerConnector(
            _shard, _work, destinations, streams, accounts, _sticks, _chooser, queue, sockets, names, deadlines, heads,
            _wire, _pool, _multiplexer, hedges, _sides);
        var http = new Http1(
            _shard, _work, streams, accounts, _cookies, _chooser, deadlines, heads, _wire, relay);
        var httpRules = new HttpRules(
            _shard, _work, streams, accounts, _sticks, _cookies, deadlines, filters, stage, _wire, _runQueue);
        var tcpRules = new TcpRules(
            _shard, _work, streams, accounts, _sticks, deadlines, stage, _wire, _runQueue);
        var replies = new Replies(_shard, _work, streams, accounts, queue, filters, stage, heads, _wire);
        var local = new LocalResponder(_shard, _work, streams, accounts, deadlines, stage, filters, _wire);
        var spliced = new SplicedStreams(_shard, streams, deadlines, _wire, accounts,
            new AdoptedStreams(_shard, _acceptor, accounts, _sessions, destinations));
        _spliced = spliced;
        var sampler = new RequestSampler(_shard, _work, destinations, streams);
        var pauses = new PauseResponder(_shard, _work, accounts, pages, replies, _wire);
        var exchange = new HttpExchange(
            _shard, _work, streams, accounts, _sticks, pages, sampler, _wire, path, http, httpRules, pauses);
        var start = new SessionStart(
            _shard, _work, destinations, streams, accounts, deadlines, stage, _wire, _runQueue, tcpRules);
        _flow = new StreamFlow(
            _shard, _work, streams, accounts, _chooser, queue, deadlines, filters, _wire, _runQueue, _pool, hedges,
            relay, path, http, _multiplexer, tcpRules, exchange, start, replies, local, spliced, _acceptor);
        _host = new ShardTransportHost(_shard, carried, destinations, _wire, _acceptor, _flow);
    }

    /// <inheritdoc/>
    public void AddListener(int fd, BindConfig bind, bool shared) => _acceptor.Add(fd, bind, shared);

    /// <inheritdoc/>
    public void Open() => _wire.Open();

    public void Start() => _thread = Threads.Start($"shard {_shard.Id}", Run, StackBytes);

    /// <inheritdoc/>
    public void Post(in Command command) => _mail.Post(command);

    /// <inheritdoc/>
    public bool TryLend(BorrowRequest loan)
    {
        if (!_turn.TryEnter())
        {
            return false;
        }

        try
        {
            // The link stays dead until the next event loop iteration ends, so an event that the wait has fetched for
            // it is skipped.
            return _pool.Fill(loan);
        }
        finally
        {
            _turn.Exit();
        }
    }

    /// <inheritdoc/>
    public void Pulse(Action answered, bool wakes)
    {
        if (_isWaiting && !wakes)
        {
            answered();
            return;
        }

        _pulse = answered;
        Post(new Command(CommandKind.Ping));
    }

    /// <summary>Ends the thread, closes every connection and frees all memory.</summary>
    public void Dispose()
    {
        Post(new Command(CommandKind.Stop));
        if (_thread is null)
        {
            _acceptor.Close(watched: false);
            _wire.End();
        }

        _thread?.Join();
        _mail.Dispose();
        _wire.Dispose();
        _shard.Clients.Dispose();
        _acceptor.Dispose();
        _work.Dispose();
    }

    /// <inheritdoc/>
    public void DropMail()
    {
        while (_mail.TryTake(out var m))
        {
            if (m.Payload is BorrowRequest { Fd: >= 0 } loan)
            {
                _ = close(loan.Fd);
            }
            else if (m.Payload is AcceptedClient client)
            {
                _ = close(client.Fd);
            }
        }
    }

    private void Run()
    {
        // The lock stays held after the thread has exited, since there is no connection left to lend then.
        _turn.Enter();
        _shard.Begin();
        Expressions.Patterns.PatternCache.Use(_config.Global.Tuning.PatternCache);
        _wire.Begin();
        var mailbox = _shard.Clients.Take(LinkKind.Mailbox);
        mailbox->Fd = _mail.Descriptor;
        Require(_wire.WatchReadable(mailbox));
        OnServersChanged(AllProxies);
        Require(_acceptor.Watch());
        _udp = _shard.Plane.Udp.Start(_sides);
        foreach (var extension in _config.Extensions)
        {
            (extension as IShardExtension)?.Start(_sides);
        }

        if (_multiplexer is CompositeMultiplexer composite)
        {
            _transport = _shard.Plane.Transport!.Start(_host);
            composite.Transport = _transport;
        }

        var events = stackalloc Readiness[MaxEvents];
        while (!_stop)
        {
            uint longest = Math.Min((uint)FlushLogs(), (uint)(_transport?.WaitMs ?? -1));
            _isWaiting = true;
            int n = Wait(events, _runQueue.IsEmpty ? (int)Math.Min((uint)_wheel.NextWait(_shard.Now), longest) : 0);
            _isWaiting = false;
            _shard.Now = MonotonicMs();
            for (int i = 0; i < n; i++)
            {
                Serve((Link*)events[i].Key, Cause.Event, events[i].Events);
                AckHeartbeat();
            }

            foreach (nint p in _runQueue.TakeAll())
            {
                ((Link*)p)->Flags &= ~LinkFlags.InRunQueue;
                Serve((Link*)p, Cause.Share);
                AckHeartbeat();
            }

            Link* due;
            while ((due = _wheel.Expire(_shard.Now)) != null)
            {
                Serve(due, Cause.Timer);
            }

            do
            {
                Link* gone;
                while ((gone = _multiplexer.SendAll()) != null)
                {
                    Serve(gone, Cause.Gone);
                }

                while ((gone = _wire.DeliverAll()) != null)
                {
                    Serve(gone, Cause.Gone);
                }
            }
            while (_multiplexer.HasMore);

            _wire.FreeDead();
        }

        _acceptor.Close(watched: true);
        _wire.CloseAll();
        _transport?.Dispose();
        _wire.End();
    }

    private int Wait(Readiness* events, int timeoutMs)
    {
        if (!_shard.Plane.SharesIdle)
        {
            return _wire.Wait(events, MaxEvents, timeoutMs);
        }

        _turn.Exit();
        int count = _wire.Wait(events, MaxEvents, timeoutMs);
        _turn.Enter();
        return count;
    }

    private int FlushLogs()
    {
        try
        {
            return _shard.Logs.Flush(_shard.Now);
        }
        catch (Exception e)
        {
            _shard.Plane.State.ReportInternalError($"Internal error while sending log lines: {e}");
            return -1;
        }
    }

    /// <summary>
    /// Call this only from loops that end by themselves, because a shard that spins must not look alive.
    /// </summary>
    private void AckHeartbeat()
    {
        if (_pulse is { } answered)
        {
            _pulse = null;
            answered();
        }
    }

    private enum Cause
    {
        Event,
        Share,
        Timer,

        /// <summary>Output that was queued for the link could not be sent.</summary>
        Gone,
    }

    /// <summary>
    /// Handles one event of a link. An exception here is a bug in Buoy, but must not affect the other connections. So
    /// this connection is closed, the error is reported, and the shard continues.
    /// </summary>
    private void Serve(Link* c, Cause cause, uint events = 0)
    {
        if (c->Has(LinkFlags.Dead))
        {
            return;
        }

        try
        {
            switch (cause)
            {
                case var _ when c->Has(LinkFlags.Side):
                    Note(c, events);
                    _sides.Serve(c, failed: cause == Cause.Gone);
                    break;
                case Cause.Event:
                    Note(c, events);
                    Work(c, events);
                    break;
                case Cause.Share:
                    Work(c, c->Has(LinkFlags.Stream | LinkFlags.Gateway) ? EventsOf(c) : EPOLLIN);
                    break;
                case Cause.Gone:
                    _flow.OnGone(c);
                    break;
                default:
                    OnTimer(c);
                    break;
            }
        }
        catch (Exception e)
        {
            Contain(c, e);
        }
    }

    private void Contain(Link* c, Exception e)
    {
        _shard.Plane.State.ReportInternalError($"Internal error, its connection is closed: {e}");
        if (c->Has(LinkFlags.Dead))
        {
            return;
        }

        if (c->Has(LinkFlags.Side))
        {
            _sides.Abandon(c);
        }
        else if (c->Kind is LinkKind.Client or LinkKind.Server)
        {
            _flow.Abandon(c);
        }
        else
        {
            _runQueue.Add(c); // Listeners and the mailbox may have more work waiting.
        }
    }

    private static void Note(Link* c, uint events)
    {
        if ((events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0)
        {
            c->Flags |= LinkFlags.ReadReady;
            if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0)
            {
                c->Flags |= LinkFlags.ReadHangUp;
                if ((events & EPOLLERR) != 0)
                {
                    c->Flags |= LinkFlags.Error;
                }
            }
        }

        if ((events & EPOLLOUT) != 0)
        {
            c->Flags |= LinkFlags.WriteReady;
        }
    }

    /// <summary>Returns the events that the poller would report for a stream that has no socket of its own.</summary>
    private static uint EventsOf(Link* c)
    {
        uint writable = c->Has(LinkFlags.WriteReady) ? EPOLLOUT : 0;
        uint failed = c->Has(LinkFlags.Error) ? EPOLLERR | EPOLLHUP : 0;
        return EPOLLIN | writable | failed;
    }

    private void Work(Link* c, uint events)
    {
        switch (c->Kind)
        {
            case LinkKind.Client:
                _flow.OnClient((Stream*)c, events);
                break;
            case LinkKind.Server:
                _flow.OnServer(c, events);
                break;
            case LinkKind.Transport:
                _transport!.OnReadable(c->Fd);
                break;
            case LinkKind.Listener:
                _ = Accept((Listener*)c);
                break;
            case LinkKind.Mailbox:
                ReadMail();
                break;
            case LinkKind.Free:
            default:
                break;
        }
    }

    private void OnTimer(Link* c)
    {
        switch (c->Kind)
        {
            case LinkKind.Client:
                _flow.OnTimer((Stream*)c);
                break;
            case LinkKind.Server when c->Has(LinkFlags.Carrier):
                _multiplexer.ExpireServer(c);
                break;
            case LinkKind.Server:
                _pool.OnTimer(c);
                break;
            case LinkKind.Listener:
                _acceptor.OnTimer((Listener*)c);
                break;
            case LinkKind.Mailbox:
            case LinkKind.Free:
            default:
                break;
        }
    }

    /// <summary>
    /// Accepts one batch of clients. Returns false if the listener may not accept at the moment, or no client is
    /// waiting.
    /// </summary>
    private bool Accept(Listener* l)
    {
        if (!_acceptor.Begin(l))
        {
            return false;
        }

        try
        {
            Stream* c;
            while ((c = _acceptor.Next(l)) != null)
            {
                _flow.Begin(c);
            }
        }
        finally
        {
            _acceptor.Release();
        }

        return true;
    }

    private void ReadMail()
    {
        // A takeover brings a command for each connection, and clients must be served in between.
        _mail.Open();
        for (int left = 512; left > 0 && _mail.TryTake(out var m); left--)
        {
            if (left == 1)
            {
                _mail.Wake();
            }

            switch (m.Kind)
            {
                case CommandKind.ServersChanged:
                    OnServersChanged((int[])m.Payload!);
                    _flow.ServeQueues((int[])m.Payload!);
                    break;
                case CommandKind.ShutdownSessions:
                    _flow.KillAll(m.A, m.Flag ? 'K' : 'D');
                    UdpSection.EndFlowsTo(_udp, m.A, m.Flag);
                    break;
                case CommandKind.CloseBlocked:
                    CloseBlocked();
                    break;
                case CommandKind.StopListening:
                    StopListening();
                    ((Action?)m.Payload)?.Invoke();
                    break;
                case CommandKind.DrainAddresses:
                    DrainAddresses((System.Net.IPAddress[])m.Payload!, closesIdle: m.Flag);
                    break;
                case CommandKind.FindKeptClients:
                    ((Action<bool>)m.Payload!)(_shard.Leaving.MayAnySendRequest());
                    break;
                case CommandKind.SetFrontend:
                    _acceptor.Set(m.A, m.Flag);
                    _transport?.SetFrontend(m.A, m.Flag);
                    UdpSection.Enable(_udp, m.A, m.Flag);
                    break;
                case CommandKind.Ping:
                    ((Action?)m.Payload)?.Invoke();
                    break;
                case CommandKind.Resume:
                    _acceptor.Resume();
                    _flow.ServeQueues(AllProxies);
                    break;
                case CommandKind.Admit:
                    _acceptor.Resume();
                    break;
                case CommandKind.TakeClient:
                    var client = _acceptor.Take((AcceptedClient)m.Payload!);
                    if (client != null)
                    {
                        _flow.Begin(client);
                    }

                    break;
                case CommandKind.FreeDescriptors:
                    _shard.ShortUntil = MonotonicMs() + DescriptorShortage.Lasts;
                    _wire.ClosePipes();
                    _pool.CloseIdle();
                    _shard.Plane.Shortage.Acknowledge();
                    break;
                case CommandKind.Serve:
                    _shard.Plane.CountEnding(m.A, m.Flag ? 1 : 0);
                    _flow.ServeQueue(m.A, m.Set, m.Flag);
                    _shard.Plane.CountEnding(m.A, m.Flag ? -1 : 0);
                    break;
                case CommandKind.Reply:
                    _flow.OnLocalReply(m.A, m.B, (LocalReply)m.Payload!);
                    break;
                case CommandKind.Sessions:
                    _sessions.AddTo(((SessionQuery)m.Payload!).Found);
                    ((SessionQuery)m.Payload!).Answered(true);
                    break;
                case CommandKind.Wake:
                    _wakeups.Wake(m.A, m.B);
                    break;
                case CommandKind.KillSession:
                    var query = (SessionQuery)m.Payload!;
                    var named = _sessions.Find(query.Id);
                    if (named != null)
                    {
                        _flow.Kill(named, 'K');
                    }

                    query.Answered(named != null);
                    break;
                case CommandKind.Lend:
                    _pool.Lend((BorrowRequest)m.Payload!);
                    break;
                case CommandKind.Lent:
                    _flow.OnLent((BorrowRequest)m.Payload!);
                    _pool.Recycle((BorrowRequest)m.Payload!);
                    break;
                case CommandKind.Spliced:
                    _flow.OnSpliced((Buoy.Splice.SpliceMessage)m.Payload!);
                    break;
                case CommandKind.SpliceLost:
                    _flow.EndSpliced();
                    break;
                case CommandKind.SpliceCensus:
                    ((SpliceTally)m.Payload!).Add(_spliced.Census());
                    break;
                case CommandKind.Stop:
                    _stop = true;
                    break;
                default:
                    throw new InvalidOperationException($"unknown command {m.Kind}");
            }
        }
    }

    /// <summary>
    /// Accepts the connections that the kernel has already completed, so that closing the listeners resets no client.
    /// Then it dismisses the keep-alive clients.
    /// </summary>
    private void StopListening()
    {
        foreach (nint p in _acceptor.Drain())
        {
            while (Accept((Listener*)p))
            {
            }
        }

        _acceptor.Close(watched: true);
        _transport?.StopListening();
        _shard.Draining = true;
        _flow.DismissKeptClients();
        Array.ForEach(_udp, static section => section.Stop());
    }

    private void CloseBlocked()
    {
        UdpSection.EndBlockedFlows(_udp);
        for (int i = 0; i < _shard.Clients.Capacity; i++)
        {
            var c = _blocked.At(i);
            if (c != null)
            {
                _flow.Expel(c);
            }
        }
    }

    private void DrainAddresses(System.Net.IPAddress[] moved, bool closesIdle)
    {
        _shard.Leaving.Follow(moved, _multiplexer);
        _transport?.DrainAddresses();
        if (closesIdle && !_shard.Draining)
        {
            _flow.DismissKeptClients();
        }
    }

    private int[] AllProxies => [.. Enumerable.Range(0, _config.Proxies.Count)];

    private void OnServersChanged(int[] backends)
    {
        foreach (int index in backends)
        {
            var backend = _config.Proxies[index];
            if (_listed[backend.Index] != backend.Servers.Version)
            {
                _listed[backend.Index] = backend.Servers.Version;
                _cookies.Renew(backend);
                _sticks.Renew(backend);
            }
        }

        _chooser.Renew();
        _pool.CloseUnused();
    }

    private static void Require(int result)
    {
        if (result < 0)
        {
            throw new Linux.LinuxException("epoll_ctl", -result);
        }
    }
}
