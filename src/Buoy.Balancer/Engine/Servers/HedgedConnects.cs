using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Balance;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.State;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// Connects to other servers in parallel when the chosen one does not respond. A machine that has vanished sends
/// nothing, so its clients would wait for the whole <c>timeout connect</c>. If the balancing is free to choose, and a
/// connect has no response after a few round trips (<see cref="ServerLatency"/>), a second one (a hedge) goes to the
/// next server. The server that responds first gets the stream, which counts as a redispatch. A hedge only saves time:
/// a slow connect is not a failure.
/// <code>
///   the stream's attempt ── succeeds ──► Connected; the other attempts are closed
///        │ no response, or refused
///        └► another attempt ── succeeds ──► becomes the stream's attempt; the former one is "late"
///                                             └─ succeeds or times out ─► closed (server is distant, or dead)
/// </code>
/// The attempts other than <see cref="Stream.ServerLink"/> are chained at the client's <see cref="Link.ListNext"/>,
/// newest first. Each holds a connection slot at its server, even a late one.
/// </summary>
internal sealed unsafe class HedgedConnects(
    ShardContext shard, ServerChooser chooser, ServerSockets sockets, SniNames names, Wire wire,
    TimerWheel wheel, RuleStreams streams)
{
    /// <summary>The kernel sends a late server one more SYN, and gives up two seconds after that.</summary>
    private const int LateRepeats = 1;

    /// <summary>If the other servers are full, the hedge is tried again after this many ms.</summary>
    private const int FullMs = 30;

    /// <summary>The stream flags that depend on the source address of an attempt.</summary>
    private const StreamFlags Protection = StreamFlags.MayLeave | StreamFlags.Reason;

    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly BalancerConfig _config = shard.Config;
    private readonly ServerLatency? _reach = shard.Plane.State.Latency;
    private readonly ServerChooser _chooser = chooser;
    private readonly ServerSockets _sockets = sockets;
    private readonly SniNames _names = names;
    private readonly Wire _wire = wire;
    private readonly TimerWheel _wheel = wheel;
    private readonly RuleStreams _streams = streams;
    private readonly HedgeServerLoad _others = new(shard);

    /// <summary>
    /// For each server, whether a late attempt is still open. One is enough to learn the server's state.
    /// </summary>
    private readonly bool[] _late = new bool[shard.Servers.Count];

    /// <summary>For each proxy, whether any of its servers may be chosen (<see cref="IsFree"/>).</summary>
    private readonly bool[] _free = [.. shard.Config.Proxies.Select(IsFree)];

    /// <summary>
    /// Whether any server will do, an attempt may be repeated, and the request does not contain the server's name. With
    /// <c>balance first</c> the server matters, because people use that to keep all clients on one database.
    /// </summary>
    public static bool IsFree(ProxyConfig proxy) => proxy is { HasBackend: true, SendNameHeader: null, Retries: > 0 }
        && proxy.Balance is { TakesTurns: true, Algorithm: not "first" }
        && (proxy.RetryOn & RetryOn.ConnectFailure) != 0;

    /// <summary>
    /// A view of the servers' load in which those that are useless for a hedge look full, so that a picker skips them.
    /// </summary>
    private sealed class HedgeServerLoad(ShardContext shard) : IServerLoad
    {
        private Stream* _for;

        /// <summary>Whether a server that could take the stream has no free connection slot.</summary>
        public bool AreFull { get; private set; }

        public void Begin(Stream* c)
        {
            _for = c;
            AreFull = false;
        }

        public int Connections(int server) =>
            Math.Max(shard.Plane.Connections(server), IsOut(server) ? 1 : 0);

        public long LastChange(int server) => shard.Plane.LastChange(server);

        public int NextTurn(int backend, int length, int loop) => shard.Plane.NextTurn(backend, length, loop);

        public ref uint Turn(int backend) => ref shard.Plane.Turn(backend);

        public int Limit(int server)
        {
            if (IsOut(server))
            {
                return 1;
            }

            int limit = shard.Plane.Limit(server);
            AreFull |= limit > 0 && shard.Plane.Connections(server) >= limit;
            return limit;
        }

        private bool IsOut(int server)
        {
            if (server == _for->Server || server == _for->Avoid
                || shard.Config.Servers[server] is { Socks4: not null } or { Redirect: not null }
                || shard.Plane.State.Latency!.IsUnresponsive(server, shard.Now))
            {
                return true;
            }

            for (var s = _for->Client.ListNext; s != null; s = s->ListNext)
            {
                if (s->Server == server)
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <summary>Called when a stream has begun to connect to its server.</summary>
    public void Begin(Stream* c)
    {
        if (MayMove(c))
        {
            _wheel.FileNoLaterThan(&c->Client, _shard.Now + _reach!.HedgeDelay(c->Server, _shard.Now));
        }
    }

    /// <summary>
    /// Whether the stream may move to another server. Neither persistence nor a rule may have chosen this one, and the
    /// connect must be direct, because the silence of a SOCKS proxy proves nothing about the server behind it.
    /// </summary>
    private bool MayMove(Stream* c)
    {
        if (_reach is null || !_free[c->Backend] || c->Persist >= 0)
        {
            return false;
        }

        bool prefersLast = c->LastServer > 0 && _config.Proxies[c->Backend].PreferLastServer;
        return _streams.RetriesOf(c) > 0 && _config.Servers[c->Server].Socks4 is null && !prefersLast;
    }

    /// <summary>Starts an attempt to another server if a connecting stream has waited long enough.</summary>
    public void Check(Stream* c)
    {
        if (c->ServerLink == null || !MayMove(c))
        {
            return;
        }

        var last = c->Client.ListNext != null ? c->Client.ListNext : c->ServerLink;
        long due = last->LastActivity + _reach!.HedgeDelay(last->Server, _shard.Now);
        if (_shard.Now < due)
        {
            _wheel.FileNoLaterThan(&c->Client, due);
            return;
        }

        if (!Sockets.IsConnecting(last->Fd))
        {
            // The server has responded. Under load its event may not have been handled yet.
            return;
        }

        if (!_reach.IsUnresponsive(last->Server, _shard.Now))
        {
            _reach.Missed(last->Server, _shard.Now);
        }

        // A second attempt is optional, so it takes no descriptor that another client needs.
        if (_shard.IsShortOfDescriptors || (!AskAnother(c) && _others.AreFull))
        {
            _wheel.FileNoLaterThan(&c->Client, _shard.Now + FullMs);
        }
    }

    /// <summary>
    /// Begins to connect to the next usable server. Returns false if there is none, or it has no free slot.
    /// </summary>
    private bool AskAnother(Stream* c)
    {
        // The queued streams came later than this one, so it takes a connection slot ahead of them.
        int server;
        while ((server = Next(c)) >= 0 && _plane.TakePlace(server))
        {
            if (Connect(c, server))
            {
                _wheel.FileNoLaterThan(&c->Client, _shard.Now + _reach!.HedgeDelay(server, _shard.Now));
                return true;
            }

            _reach!.Missed(server, _shard.Now);
            GiveBack(server);
        }

        return false;
    }

    private int Next(Stream* c)
    {
        _others.Begin(c);
        return _chooser.Another(c, _others);
    }

    private bool Connect(Stream* c, int server)
    {
        // Open the socket as if the stream had that server, and then restore the stream's own.
        int own = c->Server;
        var flags = c->Flags;
        c->Server = server;
        int fd = _sockets.Open(c, out _);
        var leaves = c->Flags & Protection;
        c->Server = own;
        c->Flags = flags;
        if (fd < 0)
        {
            return false;
        }

        var s = _wire.TakeServer(fd, server, kept: c->Has(StreamFlags.Http));
        _sockets.SetEpoch(s, _sockets.LastEpoch);
        s->Peer = &c->Client;
        s->OwnerFlags = (uint)leaves;
        if (!_wire.Watch(s))
        {
            _wire.Close(s);
            return false;
        }

        s->ListNext = c->Client.ListNext;
        c->Client.ListNext = s;
        _plane.State.Counters.Block(_shard.Id, _plane.State.Counters.Server(server))[(int)Counter.ConnectAttempts]++;
        c->BackendCounters[(int)Counter.ConnectAttempts]++;
        return true;
    }

    /// <summary>
    /// Handles an event of an attempt other than its stream's current one. Returns true if it has connected first, and
    /// so has become the stream's server connection.
    /// </summary>
    public bool Takes(Link* s, uint events)
    {
        bool failed = (events & (EPOLLERR | EPOLLHUP)) != 0;
        if (!failed && (events & EPOLLOUT) == 0)
        {
            return false;
        }

        if (failed)
        {
            _reach!.Missed(s->Server, _shard.Now);
        }

        var c = (Stream*)s->Peer;
        if (c == null)
        {
            if (!failed)
            {
                _reach!.OnConnected(s->Server, _shard.Now - s->LastActivity);
            }

            if (s->OwnerFlags != 0)
            {
                Report(s, failed);
            }

            _late[s->Server] = false;
            Drop(s);
            return false;
        }

        Unchain(c, s);
        if (failed || Volatile.Read(ref _shard.Servers[s->Server].Eligible) != 1)
        {
            Drop(s);
            Check(c);
            return false;
        }

        var former = c->ServerLink;

        // The server may ignore only the floating IP. It would then lose every race, and be blamed for that.
        bool wasFloating = c->Has(StreamFlags.MayLeave);
        if (wasFloating)
        {
            _ = _plane.Splices!.Sources.Doubt(c);
        }

        Replace(c, s);
        if (wasFloating || !KeepForObserver(former))
        {
            Leave(former);
        }

        return true;
    }

    /// <summary>
    /// <c>observe</c> must see what it would have seen without a hedge, so the attempt goes on until
    /// <c>timeout connect</c>. Its <see cref="Link.OwnerFlags"/> mark it.
    /// </summary>
    private bool KeepForObserver(Link* s)
    {
        var server = _config.Servers[s->Server];
        int timeout = _config.Proxies[server.Proxy].Timeouts.Connect ?? 0;
        if (server.Observe == ObserveMode.None
            || setsockopt(s->Fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout, sizeof(int)) != 0)
        {
            return false;
        }

        s->Peer = null;
        s->OwnerFlags = 1;
        return true;
    }

    private void Report(Link* s, bool failed)
    {
        if (failed)
        {
            bool timedOut = TcpSequenceState.Option(s->Fd, SOL_SOCKET, SO_ERROR) == ETIMEDOUT;
            _plane.State.Observer?.ConnectFailed(s->Server, timedOut);
        }
        else
        {
            _plane.State.Observer?.Connected(s->Server);
        }
    }

    /// <summary>
    /// Called when the stream's own attempt was refused and has been closed. Returns true if the stream has moved to an
    /// attempt at another server. With option redispatch no new attempt is started here, because the stream is then
    /// redispatched the way HAProxy does it.
    /// </summary>
    public bool Replaces(Stream* c)
    {
        if (!MayMove(c))
        {
            return false;
        }

        int server = c->Server;
        _reach!.Missed(server, _shard.Now);
        if (c->Client.ListNext == null && (_config.Proxies[c->Backend].Redispatch != 0 || !AskAnother(c)))
        {
            return false;
        }

        var s = c->Client.ListNext;
        Unchain(c, s);
        Replace(c, s);
        GiveBack(server);
        return true;
    }

    /// <summary>
    /// Whether the data is a TLS ClientHello and nothing more. A server may have acted on early data after it (RFC
    /// 8446, 8).
    /// </summary>
    public static bool IsHello(byte* data, int length)
    {
        const byte Handshake = 22, ClientHello = 1, RecordHeader = 5;
        return length > RecordHeader && data[0] == Handshake && data[1] == 3 && data[RecordHeader] == ClientHello
            && length <= RecordHeader + ((data[3] << 8) | data[4]);
    }

    /// <summary>
    /// Whether the data held for the server must be kept, because it may have to be sent to another server.
    /// </summary>
    public bool Keeps(Stream* c) => _reach is not null && !c->Has(StreamFlags.Http) && _free[c->Backend]
        && IsHello(c->Hold, c->HoldLength);

    /// <summary>
    /// Called when the server accepted the connection and closed it without sending anything, because its process is
    /// stopping or has died. A TLS ClientHello has had no effect yet, so another server can get it. Returns true if the
    /// stream waits for that server, and its former connection is closed.
    /// </summary>
    public bool Repeats(Stream* c)
    {
        var s = c->ServerLink;
        if (c->HoldLength == 0 || c->BytesOut > 0 || c->Has(StreamFlags.Http | StreamFlags.Logged) || s == null)
        {
            return false;
        }

        bool isClientOpen = c->Client.Mode == InMode.Raw && !c->Client.Has(LinkFlags.InEnd | LinkFlags.Error);
        if (!isClientOpen || c->Retries >= _streams.RetriesOf(c) || !MayMove(c))
        {
            return false;
        }

        int server = c->Server;
        if (!AskAnother(c))
        {
            return false;
        }

        c->Retries++;
        c->ServerLink = null;
        s->Peer = null;
        _wire.Close(s);
        var next = c->Client.ListNext;
        Unchain(c, next);
        Move(c, next);
        GiveBack(server);
        return true;
    }

    /// <summary>Called when the stream's own attempt has connected.</summary>
    public void OnResponse(Stream* c)
    {
        _reach?.OnConnected(c->Server, _shard.Now - c->ServerLink->LastActivity);
        End(c);
    }

    /// <summary>Abandons the stream's other attempts, because it has stopped connecting or starts again.</summary>
    public void End(Stream* c)
    {
        while (c->Client.ListNext != null)
        {
            var s = c->Client.ListNext;
            Unchain(c, s);
            Leave(s);
        }
    }

    /// <summary>
    /// Moves the stream to another attempt without using up a retry. While all servers restart, the retries must last
    /// as long as they would without a hedge.
    /// </summary>
    private void Replace(Stream* c, Link* s)
    {
        c->Hedged++;
        _reach!.CountReplacement();
        Move(c, s);
    }

    private void Move(Stream* c, Link* s)
    {
        StreamCounters.CountRedispatch(c, c->ServerCounters);
        StreamCounters.Depart(c);
        c->Server = s->Server;
        c->ServerLink = s;
        c->ServerCounters = _plane.State.Counters.Block(_shard.Id, _plane.State.Counters.Server(s->Server));
        c->Flags = (c->Flags & ~Protection) | (StreamFlags)s->OwnerFlags;
        s->OwnerFlags = 0;
        StreamCounters.Arrive(c);
        _names.Choose(c, c->Hold, c->HoldLength);
        c->ServerCounters[(int)Counter.Selected]++;
        c->BackendCounters[(int)Counter.Selected]++;
    }

    private static void Unchain(Stream* c, Link* s)
    {
        var at = &c->Client;
        while (at->ListNext != s)
        {
            at = at->ListNext;
        }

        at->ListNext = s->ListNext;
        s->ListNext = null;
    }

    /// <summary>
    /// Abandons an attempt that its stream no longer needs. It is closed, or stays open as a late attempt.
    /// </summary>
    private void Leave(Link* s)
    {
        s->Peer = null;
        s->OwnerFlags = 0;
        int repeats = LateRepeats;
        if (!_late[s->Server] && _reach!.IsUnresponsive(s->Server, _shard.Now)
            && setsockopt(s->Fd, IPPROTO_TCP, TCP_SYNCNT, &repeats, sizeof(int)) == 0)
        {
            _late[s->Server] = true;
            return;
        }

        Drop(s);
    }

    private void Drop(Link* s)
    {
        // The server may have accepted the connection meanwhile. A normal close without data would look like a real
        // client's connection, so reset it.
        Sockets.ResetAtClose(s->Fd);
        s->Peer = null;
        _wire.Close(s);
        GiveBack(s->Server);
    }

    private void GiveBack(int server)
    {
        _plane.RemoveConnection(server);
        int backend = _config.Servers[server].Proxy;
        if (Volatile.Read(ref _plane.Waiting[backend]) > 0)
        {
            _plane.Mailboxes[_shard.Id].Post(new Command(CommandKind.Serve, backend));
        }
    }
}
