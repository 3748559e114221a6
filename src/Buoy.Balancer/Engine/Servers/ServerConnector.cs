using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Balance;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Engine.Trials;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Tls;
using static Buoy.Balancer.Engine.Streams.StreamCounters;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>Takes a stream to a server: enters the backend, chooses the server, connects and retries.</summary>
internal sealed unsafe class ServerConnector(
    ShardContext shard, Workspace work, ClientDestinations destinations, RuleStreams streams,
    SessionAccounting accounts, StickPersistence sticks,
    ServerChooser chooser, ServerQueue queue, ServerSockets sockets, SniNames names, Deadlines deadlines,
    ForwardedHeaders heads,
    Wire wire,
    ConnectionPool pool, IMultiplexer carriers, HedgedConnects hedges, ShardServices services)
{
    /// <summary>
    /// The retry count of a stream that failed for lack of local resources, where retrying would not help.
    /// </summary>
    private const int NoMore = int.MaxValue - 1;

    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly BalancerConfig _config = shard.Config;
    private readonly Counters _counters = shard.Counters;
    private readonly int _id = shard.Id;
    private readonly byte* _headOut = work.HeadOut;
    private readonly ServerPreambles _preambles = new(shard, destinations, accounts, sockets, names, wire);
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly StickPersistence _sticks = sticks;
    private readonly ServerChooser _chooser = chooser;
    private readonly ServerQueue _queue = queue;
    private readonly ServerSockets _sockets = sockets;
    private readonly SniNames _names = names;
    private readonly Deadlines _deadlines = deadlines;
    private readonly ForwardedHeaders _heads = heads;
    private readonly Wire _wire = wire;
    private readonly ConnectionPool _pool = pool;
    private readonly HedgedConnects _hedges = hedges;
    private readonly IMultiplexer _multiplexer = carriers;

    // Step 5: choosing a server.

    /// <summary>
    /// Enters a backend with the stream's first bytes. If <paramref name="backend"/> is -1, the stream fails with 503.
    /// </summary>
    public Outcome Enter(Stream* c, int backend, byte* payload, int length)
    {
        if (backend < 0)
        {
            _wire.Hold(c, payload, length);
            return Outcome.Fail(503, 'S', 'C');
        }

        // A service of a listen section responds before the request has come to that section's backend side.
        bool isIntercepted = backend == c->Frontend && _streams.Of(c) is { Server: >= 0 and int service }
            && _config.Servers[service].IsLocal && _config.Proxies[backend].HasBackend;
        _accounts.EnterBackend(c, backend, counts: !isIntercepted);
        _shard.Trace?.Enter(_shard, backend, _streams.Of(c));
        _chooser.TakeCookieKey(c, new ReadOnlySpan<byte>(payload, length));
        if (_config.Proxies[backend].PersistRdpCookie is { } rdp && !c->Has(StreamFlags.Http))
        {
            _chooser.PersistByRdp(c, rdp, new ReadOnlySpan<byte>(payload, length));
        }

        if (_streams.Of(c) is { Server: >= 0 and int wanted })
        {
            // Treated like a server that persistence selects, which it overrides: the stream queues if that server is
            // full.
            c->Persist = wanted;
            if (c->RequestCookie is not (0 or (byte)'N'))
            {
                c->RequestCookie = (byte)'U';
            }
        }

        if (c->Persist >= 0 && _config.Servers[c->Persist].IsLocal)
        {
            return Assign(c, c->Persist, payload, length);
        }

        _sticks.Match(c);
        return Dispatch(c, payload, length);
    }

    /// <summary>Chooses a server, queues the stream, or fails with 503 if no server is available.</summary>
    public Outcome Dispatch(Stream* c, byte* payload, int length)
    {
        if (!_chooser.HasAny(c->Backend)
            && (c->Persist < 0 || (c->Avoid >= 0 && _config.Proxies[c->Backend].OnlyDispatches)))
        {
            var backend = _config.Proxies[c->Backend];
            if (backend.DispatchServer >= 0 && (backend.OnlyDispatches || backend.Servers.Count == 0))
            {
                return Assign(c, backend.DispatchServer, payload, length);
            }

            _shard.Trace?.FindNoServer(backend);
            c->BackendCounters[(int)Counter.ConnectErrors]++;
            if (!c->ListenerContext->IsForProbes)
            {
                c->BackendCounters[(int)Counter.FoundNoServer]++;
            }

            return Outcome.Fail(503, 'S', 'C');
        }

        int server = _chooser.Choose(c);
        bool sticks = server >= 0 && server == c->Persist;
        bool isBehind =
            sticks ? Volatile.Read(ref _plane.ServerQueue(server)) > 0 : _plane.Queues.IsAnyAwaited(c->Backend);
        if (server >= 0 && (isBehind || !_plane.TakePlace(server)))
        {
            // The free slot is meant for a queued stream, or another shard took it first.
            server = sticks ? ServerPicker.WaitFor(server) : ServerPicker.None;
        }

        if (server >= 0)
        {
            return Assign(c, server, payload, length, chosen: server != c->Persist, taken: true);
        }

        if (server == ServerChooser.Refused)
        {
            return Outcome.Fail(503, 'S', 'C');
        }

        _wire.Hold(c, payload, length);
        c->WaitsFor = server == ServerPicker.None ? -1 : ServerPicker.WaitFor(server);
        _queue.Join(c);
        _deadlines.Arm(c);
        return Next.Queued;
    }

    /// <param name="c">The stream.</param>
    /// <param name="server">Its server.</param>
    /// <param name="payload">The bytes to send first, or null to send the bytes that the stream holds.</param>
    /// <param name="length">The length of the payload.</param>
    /// <param name="chosen">
    /// True if the balancing algorithm chose the server, and not persistence, a rule or the queue.
    /// </param>
    /// <param name="taken">True if a connection slot at the server has already been taken for the stream.</param>
    public Outcome Assign(Stream* c, int server, byte* payload, int length, bool chosen = false, bool taken = false)
    {
        if (c->Avoid >= 0 && server != c->Avoid)
        {
            // A redispatch that hashes a key may choose the same server again, which is not counted.
            NoteRedispatch(c);
        }

        c->Server = server;
        var s = c->ServerCounters = _counters.Block(_id, _counters.Server(server));
        Arrive(c);
        if (chosen)
        {
            s[(int)Counter.Selected]++;
            c->BackendCounters[(int)Counter.Selected]++;
        }

        c->BackendCounters[(int)Counter.LastSession] = _shard.Now / 1000;
        if (!taken)
        {
            _plane.AddConnection(server);
        }

        c->Flags |= StreamFlags.HoldsServer;
        c->QueueAt = _shard.Now;
        if (c->Has(StreamFlags.Http))
        {
            if (length == 0)
            {
                payload = c->Hold;
                length = c->HoldLength;
            }

            if (_config.Servers[server].Redirect is not null && IsGetOrHead(payload, length))
            {
                if (payload != c->Hold)
                {
                    _wire.Hold(c, payload, length);
                }

                return Next.Redirect;
            }

            if (_config.Proxies[c->Backend].SendNameHeader is { } field)
            {
                length = _heads.AddServerName(c, field, payload, length);
                if (length < 0)
                {
                    return Outcome.Fail(500, 'I', 'C');
                }

                _wire.Hold(c, _headOut, length);
                payload = c->Hold;
            }
        }

        return SendRequest(c, payload, length);
    }

    /// <summary>Only GET and HEAD requests can be redirected. Other methods go to the server.</summary>
    private static bool IsGetOrHead(byte* request, int length)
    {
        var method = new StoredHeaders(new(request, length)).First;
        return method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8);
    }

    /// <summary>Counts that a stream was moved from its previous server to another one.</summary>
    private static void NoteRedispatch(Stream* c)
    {
        CountRedispatch(c, c->ServerCounters);
        if (c->RequestCookie == 'V')
        {
            // The server that the cookie names did not take it.
            c->RequestCookie = (byte)'D';
        }
    }

    // Step 6: connecting to the server.

    /// <summary>Sends the request over an idle connection to the server, or over a new one.</summary>
    private Outcome SendRequest(Stream* c, byte* payload, int length)
    {
        if (_shard.Trace?.Ends(_shard, c, new(payload, length)) == true)
        {
            return Outcome.Fail(503, 'S', 'C');
        }

        _names.Choose(c, payload, length);
        if (c->Has(StreamFlags.Http))
        {
            Link* idle;
            while ((idle = _pool.Take(c)) != null)
            {
                if (Reuse(c, idle, payload, length))
                {
                    return Next.Joined;
                }
            }
        }

        if (payload != c->Hold)
        {
            _wire.Hold(c, payload, length);
        }

        Link* borrowed = null;
        if (!c->Has(StreamFlags.Http) || !_pool.Ask(c, out borrowed))
        {
            return GoOnWith(c, borrowed);
        }

        // The stream has no server connection until another shard replies to the request for an idle one.
        c->State = StreamState.Connecting;
        c->StateSince = _shard.Now;
        _deadlines.Arm(c);
        return Next.Wait;
    }

    /// <summary>
    /// Continues with the connection borrowed from another shard, or opens a new one if there is none that works.
    /// </summary>
    public Outcome GoOnWith(Stream* c, Link* borrowed)
    {
        if (borrowed != null && Reuse(c, borrowed, c->Hold, c->HoldLength))
        {
            return Next.Joined;
        }

        return Connect(c);
    }

    /// <summary>
    /// Returns false if the idle connection turns out to be dead before a byte was sent. The caller then tries another.
    /// </summary>
    private bool Reuse(Stream* c, Link* s, byte* payload, int length)
    {
        int framedLength = length;
        byte* framed = AsSent(c, s, payload, ref framedLength);
        if (!_wire.SendFirst(s, framed, framedLength, whole: c->Client.Mode == InMode.Done && framed == payload))
        {
            _wire.Close(s);
            return false;
        }

        s->Uses++;
        c->AddedBytes = (int)(framedLength - c->BytesIn);
        Settle(c, _shard.Now);
        c->ServerCounters[(int)Counter.Reused]++;
        c->BackendCounters[(int)Counter.Reused]++;
        c->ServerLink = s;
        s->Peer = &c->Client;
        s->Mode = InMode.Head;
        s->FullReads = 0;
        c->State = StreamState.Joined;
        c->StateSince = c->ConnectAt = c->Client.LastActivity = s->LastActivity = _shard.Now;
        NoteConnected(c, s, reused: true, s->Has(LinkFlags.Stream));
        if (!MayReplay(c) && !s->Has(LinkFlags.Stream))
        {
            _wire.ReleaseHold(c);
        }
        else if (payload != c->Hold)
        {
            _wire.Hold(c, payload, length);
        }

        _deadlines.Arm(c);
        return true;
    }

    /// <summary>
    /// Returns the stream's pending bytes in the form in which they are sent on this server connection.
    /// </summary>
    private byte* AsSent(Stream* c, Link* s, byte* payload, ref int length)
    {
        if (c->Client.Has(LinkFlags.Stream))
        {
            return _heads.ForServer(c, s, payload, ref length);
        }

        return payload;
    }

    public Outcome Connect(Stream* c)
    {
        _hedges.End(c);
        c->StateSince = _shard.Now;
        if (_config.Servers[c->Server].IsLocal)
        {
            c->ServerLink = _wire.TakeServer(-1, c->Server, kept: true);
            c->ServerLink->Peer = &c->Client;
            c->ServerLink->Flags |= LinkFlags.Hurries;
            return Connected(c->ServerLink);
        }

        if (_plane.Shortage.IsFreeing(_shard.Now) || _plane.Splices?.IsAboutToKnow(c, _shard.Now) == true)
        {
            return ConnectSoon(c);
        }

        c->State = StreamState.Connecting;
        c->ServerCounters[(int)Counter.ConnectAttempts]++;
        c->BackendCounters[(int)Counter.ConnectAttempts]++;
        if (_shard.Servers[c->Server].Family == 0)
        {
            return ConnectFailed(c, timedOut: false, resources: false);
        }

        return Open(c, fromNode: false);
    }

    private Outcome ConnectSoon(Stream* c)
    {
        c->State = StreamState.SourceWait;
        _deadlines.Arm(c);
        return Next.Wait;
    }

    /// <summary>
    /// Called when a stream's timer fires before its deadline. Returns null if the stream keeps waiting.
    /// </summary>
    public Outcome? OnEarlyTimer(Stream* c)
    {
        if (c->State == StreamState.Connecting)
        {
            if (IsFromFloatingIp(c) && _plane.Splices!.Sources.IsIgnored(c, _shard.Now))
            {
                return ConnectFromNode(c);
            }

            _hedges.Check(c);
        }
        else if (Deadlines.AwaitsHello(c) && _shard.Now - c->StateSince >= Deadlines.HelloMs
            && Volatile.Read(ref _shard.Servers[c->Server].Eligible) != 1)
        {
            _ = GoesOnElsewhere(c);
        }

        return null;
    }

    private static bool IsFromFloatingIp(Stream* c) => c->Has(StreamFlags.MayLeave) && c->ServerLink != null;

    /// <summary>
    /// Connects from the node's own address, as without connection protection. This attempt gets the whole timeout and
    /// does not count as a retry.
    /// </summary>
    private Outcome ConnectFromNode(Stream* c)
    {
        _hedges.End(c);
        CloseServerLink(c);
        SpliceSources.Withdraw(c, Splice.UnprotectedReason.NoAnswer);
        c->StateSince = _shard.Now;
        return Open(c, fromNode: true);
    }

    private Outcome Open(Stream* c, bool fromNode)
    {
        int fd = _sockets.Open(c, out bool resources, fromNode);
        if (fd < 0 && resources && _plane.Shortage.IsFreeing(_shard.Now))
        {
            return ConnectSoon(c);
        }

        if (fd == ServerSockets.NoFreePort)
        {
            // Ports are counted for each destination, so another server may still be reached.
            return RetryOrFail(c, cause: 'R');
        }

        if (fd < 0)
        {
            if (resources)
            {
                c->Retries = NoMore;
            }

            return ConnectFailed(c, timedOut: false, resources);
        }

        var s = _wire.TakeServer(fd, c->Server, kept: c->Has(StreamFlags.Http));
        _sockets.SetEpoch(s, _sockets.LastEpoch);
        s->Peer = &c->Client;
        c->ServerLink = s;
        if (!_wire.Watch(s))
        {
            c->Retries = NoMore;
            return ConnectFailed(c, timedOut: false, resources: true);
        }

        _hedges.Begin(c);
        _deadlines.Arm(c);
        return Next.Wait;
    }

    /// <summary>
    /// Handles a failed connection attempt: retries on the same or another server, or fails with 503.
    /// </summary>
    public Outcome ConnectFailed(Stream* c, bool timedOut, bool resources)
    {
        if (!resources && IsFromFloatingIp(c))
        {
            return ConnectFromNode(c);
        }

        bool refused = !timedOut && !resources;
        if (c->ServerLink != null)
        {
            // A server that took the connection and fails at TLS is not hidden behind another one.
            var s = c->ServerLink;
            refused &= !s->Has(LinkFlags.Channeled);
            _accounts.NoteParting(c);
            c->ServerLink = null;
            _wire.Close(s);
        }

        _plane.State.Observer?.ConnectFailed(c->Server, timedOut);
        if (refused && _hedges.Replaces(c))
        {
            _deadlines.Arm(c);
            return Next.Wait;
        }

        if (timedOut)
        {
            return RetryOrFail(c, cause: 's');
        }

        return RetryOrFail(c, cause: resources ? 'R' : 'S');
    }

    /// <param name="cause">
    /// The log's termination code: a timeout (s), a refusal (S), or a lack of local resources (R).
    /// </param>
    private Outcome RetryOrFail(Stream* c, char cause)
    {
        Settle(c, _shard.Now);
        var proxy = _config.Proxies[c->Backend];
        c->Retries++;
        if (c->Retries > _streams.RetriesOf(c) || (proxy.RetryOn & RetryOn.ConnectFailure) == 0)
        {
            c->ServerCounters[(int)Counter.ConnectErrors]++;
            c->BackendCounters[(int)Counter.ConnectErrors]++;
            c->Retries = c->Retries > NoMore ? 0 : c->Retries - 1;
            return Outcome.Fail(503, cause, 'C');
        }

        if (_chooser.Redispatches(c, proxy))
        {
            return Next.Redispatch;
        }

        CountRetry(c);
        if (cause == 's')
        {
            return Connect(c);
        }

        c->State = StreamState.RetryWait;
        c->StateSince = _shard.Now;
        _deadlines.Arm(c);
        return Next.Wait;
    }

    /// <summary>
    /// Called when the server has sent nothing, and has closed or is out of service. Returns true if another server is
    /// tried (<see cref="HedgedConnects.Repeats"/>).
    /// </summary>
    public bool GoesOnElsewhere(Stream* c)
    {
        if (!_hedges.Repeats(c))
        {
            return false;
        }

        c->State = StreamState.Connecting;
        c->StateSince = _shard.Now;
        _deadlines.Arm(c);
        return true;
    }

    /// <summary>Detaches the stream from its server, and cancels any connection attempts in progress.</summary>
    public void Leave(Stream* c)
    {
        _hedges.End(c);
        Settle(c, _shard.Now);
    }

    /// <summary>
    /// Called when the server's socket is ready. If the connection has a channel, such as TLS, that is opened first.
    /// </summary>
    public Outcome Reached(Link* s)
    {
        var c = (Stream*)s->Peer;
        if (!s->Has(LinkFlags.Channeled))
        {
            if (c->Unprotected == Splice.UnprotectedReason.NoAnswer && !c->Has(StreamFlags.MayLeave))
            {
                _plane.Splices!.Sources.Recheck(c);
            }

            _hedges.OnResponse(c);
            Settle(c, _shard.Now);
            if (_names.HasFailed(c))
            {
                _streams.Count(c, Counter.InternalErrors);
                return Outcome.Fail(500, 'I', 'C');
            }

            var server = _config.Servers[c->Server];
            if (c->Has(StreamFlags.WebSocketRequest))
            {
                server = server.ForWebSockets;
            }

            if (!_wire.Connect(s, server, _names.Note(c, s), isRetry: c->Retries > 0))
            {
                return Connected(s);
            }

            if (!_preambles.SendProxyHeader(c, s))
            {
                return ConnectFailed(c, timedOut: false, resources: false);
            }
        }

        nint result = _wire.Open(s);
        if (result == -Linux.DataSyscalls.EAGAIN)
        {
            return Next.Wait;
        }

        if (result < 0)
        {
            CountTls(c, Counter.TlsFailed);
            var failure = _shard.Channels[s].Failure;
            bool asksName = _config.Servers[c->Server].Tls.TrafficName is not null;
            _streams.Of(c)?.ServerError =
                failure == ConnectionError.TlsOtherName && !asksName ? ConnectionError.TlsUnexpectedName : failure;
            if (asksName && failure == ConnectionError.TlsOtherName)
            {
                // The request asks for a name that this server does not have: that will not change.
                c->Retries = _streams.RetriesOf(c);
            }

            return ConnectFailed(c, timedOut: false, resources: false);
        }

        CountTls(c, Counter.TlsSessions);
        if (_shard.Channels.TlsOf(s) is { IsResumed: true })
        {
            CountTls(c, Counter.TlsResumed);
        }

        // The server's first bytes may already be buffered in the channel, and the socket will not signal them.
        s->Flags |= LinkFlags.ReadReady;
        return Connected(s);
    }

    private static void CountTls(Stream* c, Counter counter)
    {
        c->ServerCounters[(int)counter]++;
        c->BackendCounters[(int)counter]++;
    }

    /// <summary>
    /// Called once the connection is established. Sends the PROXY header, if any, and then the bytes that the stream
    /// holds.
    /// </summary>
    private Outcome Connected(Link* s)
    {
        var c = (Stream*)s->Peer;
        _plane.State.Observer?.Connected(c->Server);
        s->Flags |= LinkFlags.Connected | LinkFlags.WriteReady;
        s->Mode = c->Has(StreamFlags.Http) ? InMode.Head : InMode.Raw;
        c->State = StreamState.Joined;
        c->StateSince = c->ConnectAt = c->Client.LastActivity = s->LastActivity = _shard.Now;
        if (!c->Has(StreamFlags.Http))
        {
            c->ListenerContext->Tally->Connected++;
            _sticks.StoreTcp(c);
            _accounts.LogEarly(c);
        }

        bool http2 = c->Has(StreamFlags.Http)
            && (_config.Servers[c->Server].UsesHttp2(c->Has(StreamFlags.WebSocketRequest))
                || _wire.ProtocolOf(s) == "h2");
        NoteConnected(c, s, reused: false, http2);
        if (!s->Has(LinkFlags.Channeled) && !_preambles.SendProxyHeader(c, s))
        {
            return Next.ServerGone;
        }

        if (http2)
        {
            s = _multiplexer.Adopt(s, c, single: !_pool.Shares(c));
        }
        else if (_config.Servers[c->Server] is { Gateway: IGateway gateway } server)
        {
            // A PROXY header must be sent before the gateway's channel wraps the connection.
            if (!_wire.Deliver(s))
            {
                return Next.ServerGone;
            }

            var tls = s->Has(LinkFlags.Channeled) ? _shard.Channels[s] : null;
            var channel = gateway.Open(new GatewayLink(services, s, _wire.SocketOf(s), tls), server);
            _wire.Carry(s, channel);
            s->Flags |= LinkFlags.Gateway;
            channel.Begin(_streams.Of(c)!);
        }

        if (c->HoldLength > 0)
        {
            int length = c->HoldLength;
            bool sent = _wire.Send(s, AsSent(c, s, c->Hold, ref length), length);
            if (!MayReplay(c) && !_hedges.Keeps(c) && !http2)
            {
                _wire.ReleaseHold(c);
            }

            if (!sent)
            {
                return Next.ServerGone;
            }
        }

        if (!c->Has(StreamFlags.Http))
        {
            c->TrimExtras();
        }

        return Next.Connected;
    }

    /// <summary>Records for rules and the log that the connection is established.</summary>
    private void NoteConnected(Stream* c, Link* s, bool reused, bool http2)
    {
        c->Set(StreamFlags.Http2Server, http2);
        bool hasBody = c->Has(StreamFlags.Http) && c->RequestBody.Kind != BodyKind.None;
        s->Set(LinkFlags.MayHaveUnreadBody, hasBody && _config.Servers[c->Server].Gateway is null);
        _accounts.NoteServerEnds(c, s);
        if (_streams.Of(c) is { } st)
        {
            st.IsConnected = true;
            st.IsReused = reused;
            ResponseFilterStage.MarkLinks(c, st);
        }

        _accounts.Reach(c, Logging.LogStep.Connect);
    }

    /// <summary>
    /// Called when a SOCKS4 proxy has accepted the connection or has replied. Returns null once the server is reached.
    /// </summary>
    public Outcome? AskSocksProxy(Link* s) => _preambles.AskSocksProxy(s) switch
    {
        SocksProgress.Granted => (Outcome?)null,
        SocksProgress.Waiting => Next.Wait,
        SocksProgress.Gone => Next.ServerGone,
        _ => ConnectFailed((Stream*)s->Peer, timedOut: false, resources: false),
    };

    // Requests that are kept until the response has begun, and sent once more (retry-on).

    /// <summary>Whether the request is kept for another attempt. Only a completely received request can be.</summary>
    private bool MayReplay(Stream* c) =>
        c->Has(StreamFlags.Http) && (_config.Proxies[c->Backend].RetryOn & RetryOn.NeedsRequest) != 0
        && c->Client.Mode == InMode.Done && _streams.Of(c) is not { NoReplay: true };

    /// <summary>
    /// Retries a request that failed after the connection was established, on the same or another server, if the
    /// configuration and the retry count allow it. Returns false if there is no retry.
    /// </summary>
    public bool Replay(Stream* c, RetryOn failure, out Outcome next)
    {
        next = default;
        return MayReplay(c) && Retry(c, failure, out next);
    }

    /// <summary>Whether the stream's server has reported that it did not process the request.</summary>
    public bool IsRefused(Stream* c) =>
        c->ServerLink->Has(LinkFlags.Stream) && _shard.Channels.StreamOf(c->ServerLink).IsRefused;

    /// <summary>
    /// As <see cref="Replay"/>, for a request that an HTTP/2 server did not process. That is as harmless as a failed
    /// connect, so every request to such a server is held until its response begins.
    /// </summary>
    public bool ResendRefused(Stream* c, out Outcome next)
    {
        next = default;
        return IsRefused(c) && c->Client.Mode != InMode.Drain
            && (c->Has(StreamFlags.Repeatable) || _shard.Channels.StreamOf(c->ServerLink).IsUnread)
            && Retry(c, RetryOn.ConnectFailure, out next);
    }

    private bool Retry(Stream* c, RetryOn failure, out Outcome next)
    {
        next = default;
        var proxy = _config.Proxies[c->Backend];
        if ((proxy.RetryOn & failure) == 0 || c->HoldLength == 0 || c->Has(StreamFlags.Answered)
            || c->Retries >= _streams.RetriesOf(c) || c->Client.Has(LinkFlags.InEnd))
        {
            return false;
        }

        CloseServerLink(c);

        // This response is not sent to the client, so its bytes are not counted.
        CountOut(c, (nint)(-c->BytesOut));
        c->Retries++;
        c->Status = 0;
        if (_chooser.Redispatches(c, proxy))
        {
            next = Next.Redispatch;
            return true;
        }

        CountRetry(c);
        next = Connect(c);
        return true;
    }

    /// <summary>
    /// Sends the request over another connection, because the reused one was dead before a byte of the request was
    /// sent.
    /// </summary>
    public Outcome AskAnother(Stream* c)
    {
        CloseServerLink(c);
        return SendRequest(c, c->Hold, c->HoldLength);
    }

    /// <summary>Closes the stream's connection to its server. The stream itself continues.</summary>
    private void CloseServerLink(Stream* c)
    {
        var s = c->ServerLink;
        c->ServerLink = null;
        if (s != null)
        {
            s->Peer = null;
            _wire.Close(s);
        }
    }
}
