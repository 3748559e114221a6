using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Engine.Trials;
using Buoy.Balancer.Links;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Tls;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>
/// Handles what comes before a client's first byte of data: the connection rules, a PROXY header, and the session
/// rules.
/// </summary>
internal sealed unsafe class SessionStart(
    ShardContext shard, Workspace work, ClientDestinations destinations, RuleStreams streams,
    SessionAccounting accounts, Deadlines deadlines,
    RuleStage stage, Wire wire, RunQueue runQueue, TcpRules rules)
{
    private readonly ShardContext _shard = shard;
    private readonly BalancerConfig _config = shard.Config;
    private readonly byte* _scratch = work.Scratch;
    private readonly int _scratchSize = work.ScratchSize;
    private readonly ClientDestinations _destinations = destinations;
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly Deadlines _deadlines = deadlines;
    private readonly RuleStage _stage = stage;
    private readonly Wire _wire = wire;
    private readonly RunQueue _runQueue = runQueue;
    private readonly TcpRules _rules = rules;

    /// <summary>Called when a client's connection has been accepted.</summary>
    public Outcome Begin(Stream* c)
    {
        _shard.Trace?.Accept(_shard, c);
        if (_shard.Gate.Blocks(c->Address))
        {
            return RefuseBlocked(c);
        }

        if (_streams.Begin(c) is { } st && _config.Proxies[c->Frontend].Rules is { } rules
            && !MayBegin(c, st, rules.Connection, Counter.DeniedConnections))
        {
            return Next.Close;
        }

        if (_streams.Of(c) is { } ruled)
        {
            // Only connection rules change these. A PROXY header changes the session's addresses.
            ruled.ConnectionSource = c->Address;
            ruled.ConnectionDestination = _destinations.Kept(c);
        }

        if (_config.Proxies[c->Frontend].Mode == ProxyMode.Http)
        {
            c->Flags |= StreamFlags.Http;
        }

        if (c->Client.Has(LinkFlags.Channeled))
        {
            // A transport's connection has already completed its handshake, so no PROXY header can come.
            if (_streams.Of(c) is { ExpectsProxy: true } or { ExpectsNetScaler: > 0 })
            {
                return Refuse(c, ConnectionError.ProxyError);
            }

            return OpenChannel(c);
        }

        if (_config.Binds[c->Bind] is { AcceptProxy: true } or { NetScalerMagic: not null }
            || _streams.Of(c) is { ExpectsProxy: true } or { ExpectsNetScaler: > 0 })
        {
            c->State = StreamState.Handshake;
            _deadlines.Arm(c);
            return Next.Wait;
        }

        if (_wire.Accept(&c->Client, _config.Binds[c->Bind], default))
        {
            return OpenChannel(c);
        }

        return BeginStream(c, 0);
    }

    /// <summary>Called when more of a client's handshake or PROXY header has arrived.</summary>
    public Outcome GoOn(Stream* c) => c->Client.Has(LinkFlags.Channeled) ? OpenChannel(c) : ReadHeader(c);

    /// <summary>
    /// Continues the handshake of the client's channel. The negotiated protocol is known when the stream begins
    /// (<see cref="Wire.ProtocolOf"/>).
    /// </summary>
    private Outcome OpenChannel(Stream* c)
    {
        nint result = _wire.Open(&c->Client);
        if (result == -EAGAIN)
        {
            if (c->State != StreamState.Handshake)
            {
                c->State = StreamState.Handshake;
                _deadlines.Arm(c);
            }

            return Next.Wait;
        }

        var channel = _shard.Channels[&c->Client];
        if (result < 0)
        {
            CountAtEntrance(c, Counter.TlsFailed);
            return Refuse(c, channel.Failure);
        }

        CountAtEntrance(c, Counter.TlsSessions);
        if (channel.Tls is { IsResumed: true })
        {
            CountAtEntrance(c, Counter.TlsResumed);
        }

        if (channel.Tls?.IsStapled is { } isStapled)
        {
            CountAtEntrance(c, isStapled ? Counter.OcspStapled : Counter.OcspFailed);
        }

        c->HandshakeMs += _shard.Now - c->Begin;
        c->StateSince = _shard.Now;
        c->Begin = _shard.Now;
        c->IdleFrom = _shard.Now;

        // The client's first bytes may already be buffered in the channel, and the socket will not signal those.
        c->Client.Flags |= LinkFlags.ReadReady;
        _runQueue.Add(&c->Client);
        return BeginStream(c, 0);
    }

    /// <summary>
    /// Starts the stream after the handshakes. In TCP mode, the scratch buffer holds the <paramref name="length"/>
    /// bytes that the client sent right after its header.
    /// </summary>
    private Outcome BeginStream(Stream* c, int length)
    {
        if (_streams.Of(c) is { } st && !BeginSession(c, st))
        {
            return Next.Close;
        }

        if (c->Has(StreamFlags.Http)
            && (_config.Binds[c->Bind].Protocol == "h2" || _wire.ProtocolOf(&c->Client) == "h2" || c->Client.Fd < 0))
        {
            return Next.Multiplex;
        }

        if (c->Has(StreamFlags.Http))
        {
            c->Client.Mode = InMode.Head;
            c->State = StreamState.Request;
            _deadlines.Arm(c);
            if (c->Client.Has(LinkFlags.InFresh))
            {
                _runQueue.Add(&c->Client);
            }

            return Next.Wait;
        }

        c->RequestAt = _shard.Now;
        c->Flags |= StreamFlags.InTransaction;
        _accounts.NumberRequest(c);
        _accounts.Reach(c, Logging.LogStep.Accept);
        if (length > 0)
        {
            CountIn(c, length);
        }

        return _rules.Begin(c, length);
    }

    /// <summary>
    /// Runs the session rules, after the PROXY header if one is expected. Returns false if they reject the session.
    /// </summary>
    private bool BeginSession(Stream* c, StreamRules st)
    {
        bool lives = _config.Proxies[c->Frontend].Rules is not { } rules
            || MayBegin(c, st, rules.Session, Counter.DeniedSessions);
        st.SessionSource = c->Address;
        st.SessionDestination = _destinations.Kept(c);
        if (lives)
        {
            st.SessionCounters.Count(StickTables.StickEvents.Session, _shard.Now);
        }

        return lives;
    }

    /// <summary>
    /// Runs the connection or session rules, before any data is inspected. Returns false if they reject the client.
    /// </summary>
    private bool MayBegin(Stream* c, StreamRules st, RuleList rules, Counter denied)
    {
        if (rules.Length == 0)
        {
            return true;
        }

        var run = _streams.FillScope(c, st);
        run.Begin(run.Scope.Request, st);
        var result = run.Run(rules);
        _stage.ApplySettings(c, run);
        if (result is not (RuleResult.Reject or RuleResult.SilentDrop or RuleResult.Error))
        {
            return true;
        }

        CountAtEntrance(c, result == RuleResult.Error ? Counter.InternalErrors : denied);
        if (denied == Counter.DeniedConnections)
        {
            // A denied connection never became a session.
            c->FrontendCounters[(int)Counter.SessionsTotal]--;
        }

        if (result == RuleResult.SilentDrop)
        {
            Sockets.DropSilently(c->Client.Fd);
        }
        else if (denied == Counter.DeniedConnections)
        {
            Sockets.ResetAtClose(c->Client.Fd);
        }

        return false;
    }

    /// <summary>Reads a client's PROXY or NetScaler header. The header must arrive in one piece.</summary>
    private Outcome ReadHeader(Stream* c)
    {
        if (!c->Client.Has(LinkFlags.ReadReady))
        {
            return Next.Wait;
        }

        nint r = _wire.Read(&c->Client, _scratch, Math.Min(_scratchSize, ProxyProtocol.MaxLength));
        if (r == -EAGAIN)
        {
            return Next.Wait;
        }

        uint magic = _config.Binds[c->Bind].NetScalerMagic ?? _streams.Of(c)?.ExpectsNetScaler ?? 0;
        if (r <= 0)
        {
            if (magic > 0)
            {
                return Refuse(c, r == 0 ? ConnectionError.NetScalerAbort : ConnectionError.NetScalerError);
            }

            return Refuse(c, r == 0 ? ConnectionError.ProxyAbort : ConnectionError.ProxyError);
        }

        var header = new ReadOnlySpan<byte>(_scratch, (int)r);
        var error = magic > 0
            ? NetScalerHeader.Read(header, magic, out int length, out var source, out var destination)
            : ProxyProtocol.Check(header, out length, out source, out destination);
        if (error != ConnectionError.None)
        {
            return Refuse(c, error);
        }

        if (Sockets.IsSet(source))
        {
            c->Address = source;
            _destinations.Keep(c, destination);
        }

        if (_shard.Gate.Blocks(c->Address))
        {
            return RefuseBlocked(c);
        }

        if (magic == 0 && _streams.Of(c) is { } st)
        {
            st.ReceivedProxy = true;
            st.ProxyValues = ProxyProtocol.Values(header[..length]).ToArray();
            st.ProxyAuthority = ProxyProtocol.Value(header[..length], ProxyProtocol.Authority);
            st.ProxyUniqueId = ProxyProtocol.Value(header[..length], ProxyProtocol.UniqueId);
        }

        // The bytes after the header are the client's own data.
        c->HandshakeMs = _shard.Now - c->Begin;
        c->StateSince = _shard.Now;
        c->Begin = _shard.Now;
        c->IdleFrom = _shard.Now;
        int rest = (int)r - length;
        if (_wire.Accept(&c->Client, _config.Binds[c->Bind], header[length..]))
        {
            return OpenChannel(c);
        }

        if (rest > 0 && c->Has(StreamFlags.Http))
        {
            _wire.SaveIn(&c->Client, _scratch + length, rest);
            c->Client.Flags |= LinkFlags.InFresh;
            CountIn(c, rest);
        }

        Buffer.MemoryCopy(_scratch + length, _scratch, _scratchSize, rest);
        return BeginStream(c, rest);
    }

    /// <summary>Called when the header has not arrived, or the handshake has not finished, in time.</summary>
    public Outcome TimedOut(Stream* c)
    {
        if (c->Client.Has(LinkFlags.Channeled))
        {
            CountAtEntrance(c, Counter.TlsFailed);
            return Refuse(c, ConnectionError.TlsTimeout);
        }

        bool net = _config.Binds[c->Bind].NetScalerMagic is not null || _streams.Of(c) is { ExpectsNetScaler: > 0 };
        return Refuse(c, net ? ConnectionError.NetScalerTimeout : ConnectionError.ProxyTimeout);
    }

    /// <summary>Like <c>tcp-request connection reject</c>, it logs nothing, so a flood fills no disk.</summary>
    private static Outcome RefuseBlocked(Stream* c)
    {
        CountAtEntrance(c, Counter.DeniedConnections);
        c->FrontendCounters[(int)Counter.SessionsTotal]--;
        Sockets.ResetAtClose(c->Client.Fd);
        return Next.Close;
    }

    private Outcome Refuse(Stream* c, ConnectionError error)
    {
        ClientCensus.Refuse(c, error);
        _accounts.Traffic?.OnRefused(c, error);
        _accounts.LogHandshake(c, error);
        return Next.Close;
    }
}
