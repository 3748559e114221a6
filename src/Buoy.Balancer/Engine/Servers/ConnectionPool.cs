using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// Decides which server connections are kept after a response, and which streams reuse them. There is one list per
/// server, with the most recently used connection first.
/// <para>
/// Idle connections move to where they are needed (manual 3.2, "tune.idle-pool.shared"). A shard that has none for a
/// request asks, by mailbox, the shards whose counters show some. So each shard's pool stays private, and a shard that
/// finds a connection in its own pool pays nothing for the sharing. With epoll, a lender that waits for events is not
/// woken: the borrower takes the connection itself.
/// </para>
/// </summary>
internal sealed unsafe class ConnectionPool(
    ShardContext shard, ClientDestinations destinations, ServerSockets sockets, SniNames names,
    IMultiplexer carriers, Wire wire, TimerWheel wheel)
{
    /// <summary>How long, in ms, a peak of connections in use determines how many idle ones are kept.</summary>
    private const int PeakWindow = 5000;

    /// <summary>Half of the shortest idle time-out that servers commonly have.</summary>
    private const int FreshMs = 500;

    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly BalancerConfig _config = shard.Config;
    private readonly Counters _counters = shard.Counters;
    private readonly ServerTable _servers = shard.Servers;
    private readonly int _id = shard.Id;
    private readonly ClientDestinations _destinations = destinations;
    private readonly ServerSockets _sockets = sockets;
    private readonly SniNames _names = names;
    private readonly IMultiplexer _multiplexer = carriers;
    private readonly Wire _wire = wire;
    private readonly TimerWheel _wheel = wheel;
    private readonly Stack<BorrowRequest> _spareLoans = new();

    /// <summary>For each server, the first link of its list of idle connections.</summary>
    private readonly nint[] _idle = new nint[shard.Servers.Count];

    /// <summary>
    /// Most connections of this shard to each server at once, in the running window and the one before.
    /// </summary>
    private int[] _peak = new int[shard.Servers.Count];

    /// <inheritdoc cref="_peak"/>
    private int[] _peakBefore = new int[shard.Servers.Count];
    private long _peakFrom;

    /// <summary>
    /// For each idle connection that can serve only one client, by link index, that client's endpoints.
    /// </summary>
    private ClientEndpoints[] _belongings = [];

    /// <summary>A client's address, and where it went to.</summary>
    private struct ClientEndpoints
    {
        public SocketAddressBytes Source;
        public SocketAddressBytes Destination;
        public int Bind;
    }

    /// <summary>Whether the server connection of a stream that has its response is worth keeping.</summary>
    public bool MayKeep(Stream* c)
    {
        // First, because a local server's link has no socket and so no epoch.
        if (c->ServerLink->Has(LinkFlags.Gateway))
        {
            return false;
        }

        var server = _config.Servers[c->Server];
        if (_servers[c->Server].Eligible == 0 || c->ServerLink->Has(LinkFlags.Stream)
            || _sockets.IsRetired(c->ServerLink))
        {
            return false;
        }

        bool proxyHeaderIsPerRequest = server.ProxyValues.Length > 0
            || (server.SendProxy == 2 && (server.ProxyOptions & ProxyHeaderOptions.UniqueId) != 0);
        if (proxyHeaderIsPerRequest)
        {
            return false;
        }

        if (_sockets.IsClientsOwn(c->Server))
        {
            NoteBelonging(c->ServerLink, c);
        }

        if (c->Has(StreamFlags.Authenticates))
        {
            // The pool's limits would log the client out.
            return !c->Client.Has(LinkFlags.CloseAfter);
        }

        if (_shard.IsShortOfDescriptors)
        {
            return false;
        }

        if (server.PoolMaxConn >= 0 && c->ServerCounters[(int)Counter.IdleConnections]
            >= (server.PoolMaxConn + _plane.State.Shards - 1) / _plane.State.Shards)
        {
            return false;
        }

        return (server.MaxReuse < 0 || c->ServerLink->Uses < server.MaxReuse)
            && (IsPrivate(c) ? !c->Client.Has(LinkFlags.CloseAfter) : server.PoolPurgeDelay > 0 && IsNeeded(c));
    }

    /// <summary>
    /// A kept connection is worth its descriptors only while about as many are in use at once: without this bound every
    /// client that asks once would leave one behind (<c>http-reuse safe</c> opens a new one for each first request).
    /// <c>pool-low-conn</c> raises the bound, for connections that differ in their SNI.
    /// </summary>
    private bool IsNeeded(Stream* c)
    {
        if (_shard.Now - _peakFrom >= PeakWindow)
        {
            bool recent = _shard.Now - _peakFrom < 2 * PeakWindow;
            (_peak, _peakBefore) = (_peakBefore, _peak);
            Array.Clear(_peak);
            if (!recent)
            {
                Array.Clear(_peakBefore);
            }

            _peakFrom = _shard.Now;
        }

        // This one is still counted as in use.
        int used = (int)c->ServerCounters[(int)Counter.SessionsCurrent];
        _peak[c->Server] = Math.Max(_peak[c->Server], used);
        return used + c->ServerCounters[(int)Counter.IdleConnections]
            <= Math.Max(Math.Max(_peak[c->Server], _peakBefore[c->Server]), _config.Servers[c->Server].PoolLowConn);
    }

    /// <summary>May an HTTP/2 connection carry other streams beside this one?</summary>
    public bool Shares(Stream* c) => !c->Has(StreamFlags.Authenticates) && !_sockets.IsClientsOwn(c->Server);

    /// <summary>Whether the stream's connection must not be shared, although its own client may reuse it.</summary>
    private bool IsPrivate(Stream* c) =>
        c->Has(StreamFlags.Authenticates) || _config.Proxies[c->Backend].HttpReuse == HttpReuse.Never
        || (FollowsDestination(c) && !c->Client.Has(LinkFlags.Stream));

    /// <summary>The client needs a connection for each destination, however few of them are in use at once.</summary>
    private bool FollowsDestination(Stream* c) => _servers[c->Server].AnyAddress != 0;

    /// <summary>Records which client a server connection belongs to, before it is kept.</summary>
    private void NoteBelonging(Link* s, Stream* c)
    {
        if (_belongings.Length <= s->Index)
        {
            Array.Resize(ref _belongings, Math.Max((2 * s->Index) + 1, _wire.Capacity));
        }

        _belongings[s->Index] = BelongingOf(c);
    }

    private ClientEndpoints BelongingOf(Stream* c) =>
        new() { Source = c->Address, Destination = _destinations.Kept(c), Bind = c->Bind };

    /// <summary>May a kept connection serve this client?</summary>
    private bool Serves(Link* s, Stream* c)
    {
        if (!_names.Serves(s, c))
        {
            return false;
        }

        if (!_sockets.IsClientsOwn(c->Server))
        {
            return true;
        }

        var owner = _belongings[s->Index];
        var client = BelongingOf(c);
        return new ReadOnlySpan<byte>(&owner, sizeof(ClientEndpoints))
            .SequenceEqual(new ReadOnlySpan<byte>(&client, sizeof(ClientEndpoints)));
    }

    /// <summary>
    /// Returns an idle connection to the stream's server, or null if none fits. With <c>http-reuse safe</c>, a client's
    /// first request never gets one.
    /// </summary>
    public Link* Take(Stream* c)
    {
        bool webSocket = c->Has(StreamFlags.WebSocketRequest);
        if (_config.Servers[c->Server] is { Protocol: not null } or { Tls.IsOn: true } or { WebSockets: "h2" }
            && Shares(c) && !(webSocket && _config.Servers[c->Server].WebSocketsInHttp1))
        {
            var stream = _multiplexer.Take(c);
            if (stream != null)
            {
                return stream;
            }
        }

        var s = (Link*)_idle[c->Server];
        if (s == null)
        {
            return null;
        }

        var reuse = _config.Proxies[c->Backend].HttpReuse;
        int owner = IsPrivate(c) ? c->Client.Index + 1 : 0;
        while (s->Owner != owner || _sockets.IsRetired(s) || !Serves(s, c))
        {
            var unfit = s;
            s = s->ListNext;
            if (_sockets.IsRetired(unfit))
            {
                Close(unfit);
            }

            if (s == null)
            {
                return null;
            }
        }

        bool first = !c->Has(StreamFlags.NotFirst);
        if (first && (reuse == HttpReuse.Safe || (reuse == HttpReuse.Aggressive && !s->Has(LinkFlags.Reused))))
        {
            return null;
        }

        if (s->LastActivity <= StaleUntil(c))
        {
            // Closing it frees a place in the pool for the new connection. Otherwise each further POST would need its
            // own connection too.
            Close(s);
            return null;
        }

        Unlink(s, c->ServerCounters);
        s->Flags |= LinkFlags.Reused;
        return s;
    }

    /// <summary>
    /// Returns the time at or before which a connection's last use makes it too old for the request. The server's idle
    /// timeout could close it during a request that must not be repeated (<see cref="IdleClose"/>).
    /// </summary>
    private long StaleUntil(Stream* c)
    {
        if (c->Has(StreamFlags.Repeatable))
        {
            return long.MinValue;
        }

        // A new connection would lack the client's login, or could not have the same source port.
        bool isIrreplaceable = c->Has(StreamFlags.Authenticates) || _sockets.HasClientsSource(c->Server)
            || _config.Proxies[c->Backend].HttpReuse == HttpReuse.Never;
        return isIrreplaceable ? long.MinValue : _shard.Now - FreshMs;
    }

    /// <summary>Puts the server connection of a finished stream into the pool.</summary>
    public void Put(Link* s, Stream* c)
    {
        s->Owner = 0;
        if (IsPrivate(c))
        {
            // Only its client may have it again.
            s->Owner = c->Client.Index + 1;
            s->Set(LinkFlags.Authenticated, c->Has(StreamFlags.Authenticates));
            c->Flags |= StreamFlags.OwnsServers;
        }

        s->LastActivity = _shard.Now;
        Link(s, c->ServerCounters);
    }

    /// <summary>The connection is idle, but in no list: it only waits a moment for its server's close.</summary>
    public void AwaitClose(Link* s)
    {
        s->Flags = (s->Flags | LinkFlags.Idle) & ~LinkFlags.Authenticated;
        s->LastActivity = _shard.Now;
        _wheel.FileNoLaterThan(s, _shard.Now + Limit(s));
    }

    private void Link(Link* s, long* counters)
    {
        s->Flags = (s->Flags | LinkFlags.Idle) & ~(LinkFlags.InFresh | LinkFlags.Filtered | LinkFlags.Unwanted);
        s->Mode = InMode.Head;
        s->ListPrevious = null;
        s->ListNext = (Link*)_idle[s->Server];
        if (s->ListNext != null)
        {
            s->ListNext->ListPrevious = s;
        }

        _idle[s->Server] = (nint)s;
        counters[(int)Counter.IdleConnections]++;
        if (s->Has(LinkFlags.Reused))
        {
            counters[(int)Counter.ProvenConnections]++;
        }

        _wheel.FileNoLaterThan(s, _shard.Now + Limit(s));
    }

    private void Unlink(Link* s, long* counters)
    {
        if (s->ListPrevious != null)
        {
            s->ListPrevious->ListNext = s->ListNext;
        }
        else
        {
            _idle[s->Server] = (nint)s->ListNext;
        }

        if (s->ListNext != null)
        {
            s->ListNext->ListPrevious = s->ListPrevious;
        }

        s->ListPrevious = null;
        s->ListNext = null;
        s->Flags &= ~LinkFlags.Idle;
        counters[(int)Counter.IdleConnections]--;
        if (s->Has(LinkFlags.Reused))
        {
            counters[(int)Counter.ProvenConnections]--;
        }
    }

    /// <summary>An idle server connection is closed after that time, ms (pool-purge-delay).</summary>
    private int Limit(Link* s)
    {
        if (s->Has(LinkFlags.SaidClose))
        {
            return ServerClose.MaxWaitMs;
        }

        return _config.Servers[s->Server].PoolPurgeDelay;
    }

    private long* CountersOf(int server) => _counters.Block(_id, _counters.Server(server));

    /// <summary>Closes an idle connection that has an event, unless the event is stale.</summary>
    public void OnEvent(Link* s, uint events)
    {
        // "Readable" may be an event of this batch for bytes that were read before the connection became idle.
        byte any;
        if ((events & ~(Linux.DataSyscalls.EPOLLOUT | Linux.DataSyscalls.EPOLLIN)) != 0
            || ((events & Linux.DataSyscalls.EPOLLIN) != 0 && _wire.Receive(s, &any, 1) != -Linux.DataSyscalls.EAGAIN))
        {
            // A close_notify shows that the server is done, and its FIN may be on the way.
            s->Flags &= ~LinkFlags.MayHaveUnreadBody;
            Close(s);
        }
    }

    public void OnTimer(Link* s)
    {
        if (!s->Has(LinkFlags.Idle) || s->Has(LinkFlags.Authenticated))
        {
            return;
        }

        if (_shard.Now - s->LastActivity >= Limit(s))
        {
            Close(s);
        }
        else
        {
            _wheel.FileNoLaterThan(s, s->LastActivity + Limit(s));
        }
    }

    private void Close(Link* s)
    {
        if (!s->Has(LinkFlags.SaidClose))
        {
            Unlink(s, CountersOf(s->Server));
        }

        _wire.Close(s);
    }

    /// <summary>Closes the server connections that were private to a client that has left.</summary>
    public void CloseOwned(Stream* c)
    {
        _multiplexer.CloseOwned(c);
        foreach (nint first in _idle)
        {
            for (var s = (Link*)first; s != null;)
            {
                var next = s->ListNext;
                if (s->Owner == c->Client.Index + 1)
                {
                    Close(s);
                }

                s = next;
            }
        }
    }

    public void CloseOf(int server)
    {
        while (_idle[server] != 0)
        {
            Close((Link*)_idle[server]);
        }
    }

    /// <summary>Frees descriptors. A connection with a login stays, or its client would be logged out.</summary>
    public void CloseIdle()
    {
        _multiplexer.CloseIdleServers();
        foreach (nint first in _idle)
        {
            for (var s = (Link*)first; s != null;)
            {
                var next = s->ListNext;
                if (!s->Has(LinkFlags.Authenticated))
                {
                    Close(s);
                }

                s = next;
            }
        }
    }

    /// <summary>Closes the idle connections of servers that take no more streams.</summary>
    public void CloseUnused()
    {
        // Most servers of a large site have no idle connection, and the search skips those many at a time.
        for (int server = 0; _idle.AsSpan(server).IndexOfAnyExcept(0) is >= 0 and int skipped; server++)
        {
            server += skipped;
            if (Volatile.Read(ref _servers[server].Eligible) == 0)
            {
                CloseOf(server);
            }
        }
    }

    // Between shards.

    /// <summary>
    /// Asks another shard for a connection to the stream's server. Returns true if the response will come later.
    /// </summary>
    /// <param name="borrowed">If the result is false, the borrowed connection, or null if no shard has one.</param>
    public bool Ask(Stream* c, out Link* borrowed)
    {
        borrowed = null;
        var reuse = _config.Proxies[c->Backend].HttpReuse;
        bool first = !c->Has(StreamFlags.NotFirst);
        var server = _config.Servers[c->Server];
        if (!_plane.SharesIdle || IsPrivate(c) || (first && reuse == HttpReuse.Safe))
        {
            return false;
        }

        if (_sockets.IsClientsOwn(c->Server) || _names.HasKey(&c->Client) || server.Gateway is not null
            || server.Tls.IsOn)
        {
            // TLS is excluded because a TLS connection stays with the thread that made it.
            return false;
        }

        int lender = Lender(c->Server, _id, _id);
        if (lender < 0 || (server.PoolLowConn > 0
            && _counters.Sum(_counters.Server(c->Server), Counter.IdleConnections) < server.PoolLowConn))
        {
            return false;
        }

        var loan = _spareLoans.TryPop(out var spare) ? spare : new BorrowRequest { Borrower = _id };
        loan.Stream = c->Client.Index;
        loan.Generation = c->Client.Generation;
        loan.Server = c->Server;
        loan.Fd = -1;
        loan.Proven = first && reuse == HttpReuse.Aggressive;
        loan.StaleUntil = StaleUntil(c);
        if (_plane.Mailboxes[lender].TryLend(loan))
        {
            borrowed = Borrowed(loan);
            Recycle(loan);
            return false;
        }

        _plane.Mailboxes[lender].Post(new Command(CommandKind.Lend, Payload: loan));
        return true;
    }

    public void Recycle(BorrowRequest loan) => _spareLoans.Push(loan);

    /// <summary>
    /// Returns the next shard after <paramref name="behind"/>, and before the borrower, that has an idle connection to
    /// the server. Returns -1 if there is none.
    /// </summary>
    private int Lender(int server, int behind, int borrower)
    {
        int shards = _plane.Mailboxes.Length;
        for (int i = (behind + 1) % shards; i != borrower; i = (i + 1) % shards)
        {
            SharedAccessCounter.Count(SharedAccess.ThreadRead);
            if (Volatile.Read(ref _counters.Block(i, _counters.Server(server))[(int)Counter.IdleConnections]) > 0)
            {
                return i;
            }
        }

        return -1;
    }

    /// <summary>
    /// Handles another shard's request, by lending a connection or forwarding the request to the next possible lender.
    /// </summary>
    public void Lend(BorrowRequest loan)
    {
        int next = Fill(loan) ? -1 : Lender(loan.Server, _id, loan.Borrower);
        if (next >= 0)
        {
            _plane.Mailboxes[next].Post(new Command(CommandKind.Lend, Payload: loan));
        }
        else
        {
            _plane.Mailboxes[loan.Borrower].Post(new Command(CommandKind.Lent, Payload: loan));
        }
    }

    /// <summary>Gives up a connection that fits. It may run on the borrower's thread, while this shard waits.</summary>
    public bool Fill(BorrowRequest loan)
    {
        for (var s = (Link*)_idle[loan.Server]; s != null; s = s->ListNext)
        {
            bool fits = s->Owner == 0 && !_names.HasKey(s) && !_sockets.IsRetired(s)
                && (!loan.Proven || s->Has(LinkFlags.Reused));
            if (!fits || s->Has(LinkFlags.Channeled) || !BorrowRequest.IsQuiet(s->Fd))
            {
                continue;
            }

            _wire.Unwatch(s);
            Unlink(s, CountersOf(loan.Server));
            loan.Fd = s->Fd;
            loan.Uses = s->Uses;
            loan.Epoch = _sockets.EpochOf(s);
            loan.HasNoDelay = s->Has(LinkFlags.Hurries);
            loan.IdleSince = s->LastActivity;
            _wire.Bury(s);
            return true;
        }

        return false;
    }

    /// <summary>
    /// Creates the link for a connection that this shard has borrowed. Returns null if no shard had one that suits the
    /// request.
    /// </summary>
    public Link* Borrowed(BorrowRequest loan)
    {
        if (loan.Fd < 0)
        {
            return null;
        }

        var s = _wire.TakeServer(loan.Fd, loan.Server, kept: true);
        s->Uses = loan.Uses;
        s->LastActivity = loan.IdleSince;
        _names.Forget(s);
        _sockets.SetEpoch(s, loan.Epoch);
        s->Flags = LinkFlags.Connected | LinkFlags.WriteReady | LinkFlags.Reused | LinkFlags.Spoke;
        s->Set(LinkFlags.Hurries, loan.HasNoDelay);

        // A stale one is closed as in Take, or it would keep a worker of the server from the new connection.
        if (loan.IdleSince > loan.StaleUntil && _wire.Watch(s))
        {
            return s;
        }

        _wire.Close(s);
        return null;
    }

    /// <summary>
    /// Puts a borrowed connection into the pool, because its stream left or timed out while the connection was in
    /// transit.
    /// </summary>
    public void KeepBorrowed(Link* s)
    {
        if (Volatile.Read(ref _servers[s->Server].Eligible) != 0 && !_shard.IsShortOfDescriptors)
        {
            s->Owner = 0;
            Link(s, CountersOf(s->Server));
        }
        else
        {
            _wire.Close(s);
        }
    }
}
