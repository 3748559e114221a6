using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Http.Http2;
using Buoy.Linux.Sockets;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <summary>
/// Serves a shard's HTTP/2 connections, both from clients and to servers. Such a connection is to its streams what the
/// poller is to other links: it signals when they may read and write. The streams run from the run queue like all
/// others, and their output is sent together at the end of the event loop iteration.
/// </summary>
internal sealed unsafe class Http2Streams(
    ShardContext shard, Workspace work, MultiplexedStreams carried, Deadlines deadlines,
    Http2Pool pool, Wire wire, TimerWheel wheel, RunQueue runQueue) : IHttp2Streams, IMultiplexer
{
    /// <summary>A connection with more unsent bytes than this is not read from.</summary>
    private const int MaxUnsent = 262144;

    /// <summary>
    /// A server counts as unresponsive after this many ms without data, since clients may give up before its timeout.
    /// </summary>
    private const int MaxQuiet = 1000;

    /// <summary>More undelivered bytes than this are no control frames, but the end of an upload.</summary>
    private const int MaxControlBytes = 256;

    /// <summary>A connection with the end of an upload is closed once its server has been quiet for so long.</summary>
    private const int UploadQuietMs = 1000;

    private readonly ShardContext _shard = shard;
    private readonly Workspace _work = work;
    private readonly byte* _scratch = work.Scratch;
    private readonly MultiplexedStreams _carried = carried;
    private readonly Deadlines _deadlines = deadlines;
    private readonly Wire _wire = wire;
    private readonly TimerWheel _wheel = wheel;
    private readonly RunQueue _runQueue = runQueue;
    private readonly Stack<Http2Session> _touched = new();
    private readonly Stack<Http2Channel> _free = new();

    /// <summary>The sessions by link index: first those of clients, then those of servers.</summary>
    private readonly Http2Session?[][] _sessions = [[], []];
    private readonly Http2Pool _pool = pool;
    private Http2Scratch? _tools;

    /// <summary>
    /// Created for the first HTTP/2 connection, so that a shard without one does not spend the memory.
    /// </summary>
    public Http2Scratch Tools => _tools ??= new Http2Scratch(LimitsOf(_shard.Config.Global, _work.HeadLimit));

    private static Http2Limits LimitsOf(GlobalConfig global, int head)
    {
        var usual = Http2Limits.For(head);
        return usual with
        {
            WebSockets = !global.Tuning.HidesWebSockets,
            HasSha1 = Linux.PlatformCryptography.Problem is null,
            Streams = global.Tuning.Http2Streams is int streams and > 0 ? streams : usual.Streams,
            StreamWindow = global.Tuning.Http2Window is int window and > 0 ? window : usual.StreamWindow,
        };
    }

    /// <summary>
    /// Switches a client connection to HTTP/2. Its first <paramref name="have"/> bytes are in the scratch buffer.
    /// </summary>
    public void Begin(Stream* c, int have)
    {
        _ = Begin(&c->Client, client: false);

        // The bytes already read will be counted for the streams that they belong to.
        CountIn(c, -(nint)c->BytesIn);
        _carried.BeginMultiplexing(c);
        c->FrontendCounters[(int)Counter.Http2Connections]++;
        c->FrontendCounters[(int)Counter.Http2ConnectionsOpen]++;
        if (have > 0)
        {
            _wire.SaveIn(&c->Client, _scratch, have);
            c->Client.Flags |= LinkFlags.InFresh;
        }

        if (_shard.Leaving.OnMultiplexed(c) || _shard.Draining)
        {
            BeginLeaving(c);
        }

        _deadlines.Arm(c);
    }

    private Http2Session Begin(Link* carrier, bool client, bool single = false)
    {
        ref var sessions = ref _sessions[client ? 1 : 0];
        if (sessions.Length <= carrier->Index)
        {
            Array.Resize(ref sessions, Math.Max(carrier->Index + 1, 2 * sessions.Length));
        }

        ulong seed = ((ulong)_shard.Now << 32) ^ ((ulong)carrier->Generation * 0x9E3779B97F4A7C15);
        var session = new Http2Session(
            carrier, new Http2Connection(Tools, NewChannel, seed, _shard.Now, client), this)
        {
            IsSingle = single, Tls = _shard.Channels.TlsOf(carrier),
        };
        sessions[carrier->Index] = session;
        carrier->Flags |= LinkFlags.Carrier;
        session.Touch();
        return session;
    }

    // Servers.

    /// <summary>
    /// Switches a newly established server connection to HTTP/2. Returns the link of its first stream.
    /// </summary>
    /// <param name="s">The connection.</param>
    /// <param name="c">The stream.</param>
    /// <param name="single">Whether the connection is for this stream only.</param>
    public Link* Adopt(Link* s, Stream* c, bool single)
    {
        s->Peer = null;
        s->Mode = InMode.Raw;
        var session = Begin(s, client: true, single);
        if (!single)
        {
            _pool.Add(session, c);
        }

        var first = Open(session, c);
        first->Peer = &c->Client;
        c->ServerLink = first;
        return first;
    }

    /// <summary>
    /// Opens a stream on an existing connection to the chosen server. Returns null if no connection can take one.
    /// </summary>
    public Link* Take(Stream* c)
    {
        if (!_pool.IsUnused && _pool.Take(c) is { } session)
        {
            return Open(session, c);
        }

        return null;
    }

    private Link* Open(Http2Session session, Stream* c)
    {
        var s = _wire.TakeServer(session.MuxLink->Fd, session.MuxLink->Server, kept: true);
        s->Flags = LinkFlags.Stream | LinkFlags.Connected | LinkFlags.WriteReady | LinkFlags.Hurries;
        s->Set(LinkFlags.Reused, session is { Live: 0, Connection.Opened: > 0 });
        s->Mode = InMode.Head;
        var channel = NewChannel();
        _wire.Carry(s, channel);
        channel.Begin(s, session);

        if (c->Client.Has(LinkFlags.Stream))
        {
            // A client with multiplexed streams has named the scheme itself.
            channel.IsSecure = _shard.Channels.StreamOf(&c->Client).IsSecure;
        }
        else
        {
            channel.IsSecure = session.Tls is not null || _shard.Channels.TlsOf(&c->Client) is not null;
        }

        channel.IsUpgrade = c->Has(StreamFlags.UpgradeRequest) && c->RequestBody.Kind == BodyKind.None;
        if (!session.OwesResponse)
        {
            session.QuietSince = _shard.Now;
        }

        session.OwesResponse = true;
        if (session.Live == 0)
        {
            session.SentSinceIdle = 0;
        }

        session.Live++;
        return s;
    }

    /// <summary>
    /// Called when a server connection's timer fires. Closes the connection if it has had no stream for long enough.
    /// </summary>
    public void ExpireServer(Link* s)
    {
        var session = Of(s);
        int limit = session.IsFinishingUpload ? UploadQuietMs : _shard.Config.Servers[s->Server].PoolPurgeDelay;
        long due = s->LastActivity + limit;
        if (session.Live > 0)
        {
            return;
        }

        if (due > _shard.Now)
        {
            _wheel.FileNoLaterThan(s, due);
            return;
        }

        CloseIdle(session);
    }

    /// <inheritdoc/>
    public void CloseIdleServers()
    {
        foreach (var session in _sessions[1])
        {
            if (session is { Live: 0, IsOver: false })
            {
                CloseIdle(session);
            }
        }
    }

    /// <summary>Closes the server connections that were reserved for a client that has left.</summary>
    public void CloseOwned(Stream* c)
    {
        for (int server = 0; !_pool.IsUnused && server < _shard.Servers.Count; server++)
        {
            if (_pool.TakeReserved(server, c) is { } session)
            {
                CloseIdle(session);
            }
        }
    }

    private void CloseIdle(Http2Session session)
    {
        if (AwaitsUpload(session))
        {
            return;
        }

        session.Connection.Close(ErrorCode.NoError);
        _runQueue.Add(session.MuxLink);
        session.Touch();
    }

    /// <summary>
    /// After an early response, a stream can be over while the end of its request body is still in transit. The
    /// server's next WINDOW_UPDATE would hit a closed socket, whose reset discards those bytes. Returns true if the
    /// close is postponed for that reason.
    /// </summary>
    private bool AwaitsUpload(Http2Session session)
    {
        var carrier = session.MuxLink;
        long undelivered = (long)session.Connection.Output.Length + carrier->OutLength
            + TcpSequenceState.Unacknowledged(carrier->Fd);
        if (session.IsOver || session.HasEnded || undelivered <= MaxControlBytes)
        {
            return false;
        }

        if (!session.IsFinishingUpload)
        {
            _pool.Remove(session);
            session.IsFinishingUpload = true;
            carrier->LastActivity = _shard.Now;
        }

        var backend = _shard.Config.Proxies[_shard.Config.Servers[carrier->Server].Proxy];
        if (_shard.Now - carrier->LastActivity >= backend.Timeouts.Server)
        {
            return false;
        }

        _wheel.FileNoLaterThan(carrier, _shard.Now + UploadQuietMs);
        return true;
    }

    // Clients and servers.

    private Http2Channel NewChannel() => _free.TryPop(out var free) ? free : new Http2Channel(Tools.Spare);

    private Http2Session Of(Link* c) => _sessions[c->Kind == LinkKind.Client ? 0 : 1][c->Index]!;

    /// <summary>Takes what a connection sent, and hands it to its streams.</summary>
    public void Read(Link* c)
    {
        var session = Of(c);
        WakeWaiting(session);
        for (int reads = 0; !session.HasEnded && !session.Connection.IsOver; reads++)
        {
            if (c->OutLength > MaxUnsent)
            {
                return;
            }

            if (reads == Wire.FairReads)
            {
                _runQueue.Add(c);
                return;
            }

            int have = c->InLength;
            if (have > 0)
            {
                Buffer.MemoryCopy(c->In, _scratch, _work.ScratchSize, have);
            }

            if (!c->Has(LinkFlags.InFresh))
            {
                if (!c->Has(LinkFlags.ReadReady))
                {
                    return;
                }

                nint r = _wire.Read(c, _scratch + have, _work.ScratchSize - have);
                if (r <= 0)
                {
                    if (r != -EAGAIN)
                    {
                        End(session, reset: r < 0);
                    }

                    return;
                }

                have += (int)r;
            }

            c->Flags &= ~LinkFlags.InFresh;
            Take(session, have);
        }
    }

    /// <summary>Processes the frames of a connection that are in the scratch buffer.</summary>
    private void Take(Http2Session session, int have)
    {
        var c = session.MuxLink;
        var connection = session.Connection;
        var input = new ReadOnlySpan<byte>(_scratch, have);
        session.QuietSince = _shard.Now;
        session.OwesResponse = false;
        session.IsUnresponsive = false;
        while (true)
        {
            var met = connection.Next(ref input, _shard.Now);
            var channel = (Http2Channel?)met.Stream;
            switch (met.Kind)
            {
                case Http2EventKind.None:
                    CountGlitches(session);
                    Count(c, ref connection.Counts);
                    session.Touch();
                    if (input.IsEmpty)
                    {
                        _wire.ReleaseIn(c);
                    }
                    else
                    {
                        _wire.SaveIn(c, _scratch + have - input.Length, input.Length);
                    }

                    return;
                case Http2EventKind.Failed:
                    if (met.Code == ErrorCode.EnhanceYourCalm)
                    {
                        _shard.ReportGuard(connection.IsFlooded ? Guard.Http2Frames : Guard.Http2Headers, c);
                    }

                    CountGlitches(session);
                    Count(c, ref connection.Counts);
                    _wire.ReleaseIn(c);
                    End(session, reset: true);
                    return;
                case Http2EventKind.Request:
                    Open(session, channel!);
                    Wake(channel!, channel!.Take(met));
                    break;
                case Http2EventKind.Answer or Http2EventKind.Data or Http2EventKind.Trailers when channel!.Link != null:
                    Wake(channel, channel.Take(met));
                    break;
                case Http2EventKind.Leaving:
                    RefuseFrom(session, connection.LastServed);
                    break;
                case Http2EventKind.Refused:
                    // The refused stream is counted and logged as a bad request.
                    channel = NewChannel();
                    Open(session, channel);
                    Wake(channel, channel.TakeMalformed());
                    break;
                case Http2EventKind.BadAnswer when channel!.Link != null:
                    Wake(channel, channel.TakeMalformed());
                    break;
                case Http2EventKind.Reset when channel!.Link != null:
                    Wake(channel, channel.Reset(met.Code));
                    break;
                case Http2EventKind.Room when channel is null:
                    WakeWaiting(session);
                    foreach (var unsettled in session.TakeUnsettled())
                    {
                        if (unsettled.Link != null && unsettled.Session == session)
                        {
                            Wake(unsettled, LinkFlags.WriteReady);
                        }
                    }

                    break;
                case Http2EventKind.Room when channel.Waits:
                    Wake(channel, LinkFlags.WriteReady);
                    break;
            }
        }
    }

    private void Open(Http2Session session, Http2Channel channel)
    {
        var c = _carried.Open((Stream*)session.MuxLink, channel);
        channel.Begin(&c->Client, session);
        session.Live++;
        c->FrontendCounters[(int)Counter.Http2Streams]++;
        c->FrontendCounters[(int)Counter.Http2StreamsOpen]++;
    }

    /// <inheritdoc/>
    public void Wake(Http2Channel channel, LinkFlags flags)
    {
        channel.Link->Flags |= flags;
        _runQueue.Add(channel.Link);
    }

    /// <summary>
    /// Handles a server's GOAWAY. The server will not process the streams above the last one that it names (RFC 9113,
    /// 6.8).
    /// </summary>
    private void RefuseFrom(Http2Session session, int last)
    {
        RefuseUnsent(session);
        foreach (var stream in session.Connection.Streams)
        {
            if (session.Connection.IsClient && stream.Id > last && stream is Http2Channel { HasResponse: false } channel
                && channel.Link != null)
            {
                Wake(channel, channel.Reset(ErrorCode.RefusedStream));
            }
        }
    }

    /// <summary>Requests that wait for a server's settings will never go out on this connection.</summary>
    private void RefuseUnsent(Http2Session session)
    {
        foreach (var unsent in session.TakeUnsettled())
        {
            if (unsent.Link != null && unsent.Session == session)
            {
                Wake(unsent, unsent.Reset(ErrorCode.RefusedStream));
            }
        }
    }

    /// <summary>
    /// Wakes the streams that wait to send, if there is space again. They take turns in being woken first.
    /// </summary>
    private void WakeWaiting(Http2Session session)
    {
        var streams = session.Connection.Streams;
        if (!session.MayHaveWaiting || session.Room == 0)
        {
            return;
        }

        int first = session.NextTurn();
        session.MayHaveWaiting = false;
        for (int i = 0; i < streams.Count; i++)
        {
            var channel = (Http2Channel)streams[(first + i) % streams.Count];
            session.MayHaveWaiting |= channel.Waits;
            if (channel.Waits && channel.Link != null && session.Connection.SpaceFor(channel) > 0)
            {
                Wake(channel, LinkFlags.WriteReady);
            }
        }
    }

    private void CountGlitches(Http2Session session)
    {
        int added = session.Connection.Counts.StreamErrors + session.Connection.Counts.ConnectionErrors;
        if (added == 0)
        {
            return;
        }

        bool ofClient = session.MuxLink->Kind == LinkKind.Client;
        if (ofClient)
        {
            _carried.CountGlitches((Stream*)session.MuxLink, added);
        }
        else
        {
            session.Connection.Counts = default;
        }

        session.Glitches += added;
        int max = ofClient ? _shard.Config.Global.ClientGlitches : _shard.Config.Global.ServerGlitches;
        if (max > 0 && session.Glitches >= max && !session.Connection.IsOver)
        {
            session.Connection.Close(ErrorCode.EnhanceYourCalm);
            End(session, reset: true);
        }
    }

    /// <summary>Adds a connection's frame counts to the statistics, which cover only client connections.</summary>
    private static void Count(Link* c, ref Http2Counts counts)
    {
        if (c->Kind != LinkKind.Client)
        {
            return;
        }

        long* frontend = ((Stream*)c)->FrontendCounters;
        frontend[(int)Counter.Http2Headers] += counts.Headers;
        frontend[(int)Counter.Http2Data] += counts.Data;
        frontend[(int)Counter.Http2Settings] += counts.Settings;
        frontend[(int)Counter.Http2Resets] += counts.Resets;
        frontend[(int)Counter.Http2GoAways] += counts.GoAways;
        frontend[(int)Counter.Http2ConnectionErrors] += counts.ConnectionErrors;
        frontend[(int)Counter.Http2StreamErrors] += counts.StreamErrors;
        counts = default;
    }

    // The output of streams.

    /// <inheritdoc/>
    public void Touch(Http2Session session) => _touched.Push(session);

    /// <summary>Whether streams have produced output since <see cref="SendAll"/>.</summary>
    public bool HasMore => _touched.Count > 0;

    /// <summary>
    /// Sends the connections' output at the end of the event loop iteration. Returns the next connection that turns out
    /// to have failed, and must be called until it returns null.
    /// </summary>
    public Link* SendAll()
    {
        while (_touched.TryPop(out var session))
        {
            session.IsTouched = false;
            var c = session.MuxLink;
            var output = session.Connection.Output;
            if (output.Length == 0 || Of(c) != session)
            {
                output.Clear();
                continue;
            }

            bool sent = !c->Has(LinkFlags.OutEnd);
            if (sent)
            {
                session.SentSinceIdle += output.Length;
            }

            try
            {
                fixed (byte* p = output.Bytes)
                {
                    sent = sent && _wire.Send(c, p, output.Length);
                }
            }
            catch (Exception e)
            {
                _shard.Plane.State.ReportInternalError($"Internal error, its connection is closed: {e}");
                sent = false;
            }

            output.Clear();
            if (!sent)
            {
                return c;
            }

            WakeWaiting(session);
        }

        return null;
    }

    // Closing.

    /// <inheritdoc/>
    public void Leave(Http2Session session, Http2Channel channel, bool gaveUp)
    {
        _free.Push(channel);
        var carrier = session.MuxLink;
        if (carrier->Kind == LinkKind.Free)
        {
            // The shard is stopping, and has closed the connection before its streams.
            return;
        }

        bool client = carrier->Kind == LinkKind.Client;
        if (client)
        {
            ((Stream*)carrier)->FrontendCounters[(int)Counter.Http2StreamsOpen]--;
        }
        else if (gaveUp)
        {
            int? timeout = _shard.Config.Proxies[_shard.Config.Servers[carrier->Server].Proxy].Timeouts.Server;
            session.IsUnresponsive |= _shard.Now - session.QuietSince >= Math.Min(MaxQuiet, timeout / 2 ?? MaxQuiet);
        }

        if (session.Live > 0)
        {
            return;
        }

        if (!client && !session.IsOver && (_shard.IsShortOfDescriptors || !_pool.Keep(session)))
        {
            if (AwaitsUpload(session))
            {
                return;
            }

            session.Connection.Close(ErrorCode.NoError);
        }

        if (session.IsOver)
        {
            _runQueue.Add(carrier);
        }
        else if (client)
        {
            _carried.Rest((Stream*)carrier);
        }
        else
        {
            carrier->LastActivity = _shard.Now;
            _wheel.FileNoLaterThan(carrier, _shard.Now + _shard.Config.Servers[carrier->Server].PoolPurgeDelay);
        }
    }

    /// <summary>Called when nothing more will be received on a connection.</summary>
    /// <param name="session">Its session.</param>
    /// <param name="reset">Whether nothing can be sent on it either, so that its streams are reset.</param>
    private void End(Http2Session session, bool reset)
    {
        session.HasEnded = true;
        session.Touch();
        RefuseUnsent(session);
        foreach (var stream in session.Connection.Streams)
        {
            var channel = (Http2Channel)stream;
            if (channel.Link == null)
            {
                continue;
            }

            if (reset || channel.IsStuck)
            {
                Wake(channel, channel.Reset(null));
            }
            else
            {
                Wake(channel, LinkFlags.ReadReady | LinkFlags.ReadHangUp);
            }
        }
    }

    /// <summary>A connection cannot be written to any more.</summary>
    public void Fail(Link* c)
    {
        var session = Of(c);
        session.Connection.Close(ErrorCode.NoError);
        End(session, reset: true);
    }

    /// <summary>
    /// Closes a client's connection with ENHANCE_YOUR_CALM, because a rule on one of its requests demands that.
    /// </summary>
    public void Expel(Stream* c)
    {
        var session = Of(_shard.Channels.StreamOf(&c->Client).MuxLink);
        session.Connection.Close(ErrorCode.EnhanceYourCalm);
        End(session, reset: true);
    }

    /// <summary>A client was idle for too long.</summary>
    public void Expire(Stream* c)
    {
        Of(&c->Client).Connection.Close(ErrorCode.NoError);
        Of(&c->Client).Touch();
    }

    /// <summary>
    /// For a soft stop, sends a GOAWAY that asks the client to open no more streams. The client is served until it has
    /// read that.
    /// </summary>
    public void BeginLeaving(Stream* c)
    {
        Of(&c->Client).Connection.BeginLeaving();
        Of(&c->Client).Touch();
        c->Client.Flags |= LinkFlags.CloseAfter;

        // A request may be on its way, however long the connection has been idle.
        c->IdleFrom = c->IdleFrom > 0 ? _shard.Now : 0;
        _deadlines.Arm(c);
    }

    /// <summary>No stream is left, and none can come.</summary>
    public bool IsOver(Link* c) => Of(c).IsOver;

    /// <summary>Removes the session of a connection that is over and about to be closed.</summary>
    public void Forget(Link* c)
    {
        if (c->Kind == LinkKind.Client)
        {
            ((Stream*)c)->FrontendCounters[(int)Counter.Http2ConnectionsOpen]--;
        }
        else
        {
            _pool.Remove(Of(c));
        }

        c->Flags &= ~LinkFlags.Carrier;
        _sessions[c->Kind == LinkKind.Client ? 0 : 1][c->Index] = null;
    }
}
