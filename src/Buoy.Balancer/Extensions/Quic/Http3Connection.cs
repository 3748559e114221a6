using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.State;
using Buoy.Http.Http2;
using Buoy.Http.Http3;
using Buoy.Tls;
using static Buoy.Linux.Ngtcp2;
using Stream = Buoy.Balancer.Engine.Stream;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// HTTP/3 on a QUIC connection. The engine sees the connection only after the handshake, when the client's address is
/// validated. This object is then the channel of a multiplexed connection, and each request is a stream on it.
/// </summary>
internal sealed unsafe class Http3Connection(QuicShard shard, QuicListener listener, long number)
    : QuicConnection(shard, listener, number), IChannel
{
    /// <summary>How long each <see cref="ShutdownPhase"/> lasts if the client sends nothing.</summary>
    private const long StepTime = 1000 * QuicShard.Millisecond, DeliveryTime = 4 * StepTime;

    /// <summary>
    /// How long to wait for a client that does not acknowledge the end of a response, if 'timeout client' is not set.
    /// </summary>
    private const int LingerMs = 30_000;

    /// <summary>The bytes that a connection may buffer even when the process has reached its memory limit.</summary>
    private const int MinWindow = 4096;

    private const int MaxFreeStreams = 1024;

    private readonly ControlStreams _clientControlStreams = new();
    private readonly QuicStream _control = new() { Id = -1 };
    private readonly List<Http3Stream> _waiting = [];
    private FrameFloodBudget _floodBudget = new(shard.Tools.Limits, shard.Host.Shard.Now);
    private ShutdownPhase _shutdownPhase;
    private bool _isAdmitted, _isShutdownUrgent;
    private long _stepEnds, _nextRequest, _requests, _progressAt;
    private int _turn;

    /// <summary>The phases of a graceful shutdown, which fails no request (RFC 9114, 5.2).</summary>
    private enum ShutdownPhase
    {
        None,

        /// <summary>
        /// A first GOAWAY has asked the client to open no more requests. Requests that still arrive are served.
        /// </summary>
        Announced,

        /// <summary>
        /// A second GOAWAY has named the last request. The connection closes when all responses have been delivered.
        /// </summary>
        Final,
    }

    /// <summary>Requests that ngtcp2 has not closed.</summary>
    public Dictionary<long, Http3Stream> Streams { get; } = [];

    /// <summary>
    /// The engine's stream for the connection. Null until the session rules have accepted the connection, and after the
    /// engine has closed it.
    /// </summary>
    public Stream* MuxStream { get; private set; }

    /// <summary>The number of requests that the engine is working on.</summary>
    public int Live { get; private set; }

    public int Glitches { get; private set; }

    public bool IsIdle => MuxStream != null && Live == 0 && Streams.Count == 0;

    public bool HasAddressMoved => Shard.Host.Shard.Leaving.HasMoved(Local.Unmapped().ToEndPoint().Address);

    public bool IsOver => Native == 0 && Live == 0;

    public bool IsLeaving => _shutdownPhase != ShutdownPhase.None;

    /// <summary>The number of response bytes that the connection can still buffer.</summary>
    public long Room
    {
        get
        {
            var settings = Shard.Service.Settings;
            long window = Listener.Bind.Quic!.SendWindow ?? settings.SendWindow;
            long free = settings.SendMemory == 0 ? window
                : (settings.SendMemory / Shard.Service.Shards.Length) - Shard.Blocks.InUse;
            return Math.Max(Math.Min(window - Buffered, free), MinWindow - Buffered);
        }
    }

    private MultiplexedStreams Engine => Shard.Host.Streams;

    private long NowMs => Shard.Host.Shard.Now;

    protected override void OnEstablished()
    {
        Admit();
        if (!_isAdmitted)
        {
            Refuse();
        }
    }

    private void Admit()
    {
        // The flag is also set before the call, because the session rules may close the connection during the call.
        _isAdmitted = true;
        _isAdmitted = Shard.Host.Admit(Listener.Bind, ProvedPath, this, NowMs - BegunAt);
    }

    private void Refuse() => End(new CloseReason { Code = StatelessPackets.ConnectionRefused });

    /// <summary>Starts HTTP/3. Called when the session rules have accepted the connection.</summary>
    public void Carry(Stream* carrier)
    {
        MuxStream = carrier;
        Engine.BeginMultiplexing(carrier);
        carrier->FrontendCounters[(int)Counter.Http3Connections]++;
        carrier->FrontendCounters[(int)Counter.Http3ConnectionsOpen]++;
        long id;
        if (Native == 0 || ngtcp2_conn_open_uni_stream(Native, &id, 0) != 0)
        {
            Close(Http3Error.StreamCreation);
            return;
        }

        _control.Id = id;
        Span<byte> opening = stackalloc byte[16];
        Append(_control, opening[..ControlStreams.WriteOpening(opening, Shard.Tools.Limits.Head)]);
        Engine.Rest(carrier);
        foreach (var early in Streams.Values)
        {
            Offer(early);
        }

        if (Shard.Host.Shard.Draining || HasAddressMoved)
        {
            BeginLeaving(hurries: false);
        }
    }

    private static bool IsRequest(long id) => (id & 3) == 0;

    public override bool OnData(long id, ReadOnlySpan<byte> bytes, bool last)
    {
        int idle = 0;
        if (!IsRequest(id))
        {
            Grant(id, bytes.Length);
            return Check(_clientControlStreams.Read(id, bytes, last, ref idle)) && Spend(idle);
        }

        if (!Streams.TryGetValue(id, out var stream))
        {
            stream = Add(id);
        }

        var error = stream.Take(bytes, last, ref idle);
        if (error != Http3Error.None && !RequestReader.IsOfStream(error))
        {
            return Check(error);
        }

        Offer(stream);
        return (error == Http3Error.None || CountGlitch()) && Spend(idle);
    }

    private Http3Stream Add(long id)
    {
        var stream = Shard.FreeStreams.TryPop(out var free) ? free : new Http3Stream(Shard.Tools);
        Streams[id] = stream;
        stream.Begin(this, id);
        stream.OpenedAt = NowMs;
        if (_shutdownPhase == ShutdownPhase.Final && id >= _nextRequest)
        {
            stream.Cancel(Http3Error.RequestRejected);
        }
        else
        {
            _nextRequest = Math.Max(_nextRequest, id + 4);
            _requests++;
            _progressAt = NowMs;
        }

        return stream;
    }

    /// <summary>
    /// Passes a request to the engine once its headers have arrived, and wakes the engine for later data.
    /// </summary>
    private void Offer(Http3Stream stream)
    {
        if (stream.AwaitsEngine && MuxStream != null)
        {
            stream.Link = &Engine.Open(MuxStream, stream)->Client;
            MuxStream->FrontendCounters[(int)Counter.Http3Streams]++;
            if (Live++ == 0)
            {
                KeepAlive(true);
            }

            var maxRequests = Shard.Service.Settings.TotalStreams;
            if (maxRequests > 0 && _requests >= maxRequests)
            {
                BeginLeaving(hurries: false);
            }
        }

        Wake(stream, stream.Readiness);
    }

    private void Wake(Http3Stream stream, LinkFlags flags)
    {
        if (stream.Link != null)
        {
            Engine.Wake(stream.Link, flags);
        }
    }

    /// <summary>Gives the client flow control credit for that many more bytes on the connection.</summary>
    /// <param name="id">The stream that also gets the credit, or -1 if the stream needs no more.</param>
    public void Grant(long id, long bytes)
    {
        if (Native != 0 && bytes > 0)
        {
            if (id >= 0)
            {
                _ = ngtcp2_conn_extend_max_stream_offset(Native, id, bytes);
            }

            ngtcp2_conn_extend_max_offset(Native, bytes);
            Shard.Touch(this);
        }
    }

    private bool Check(Http3Error error)
    {
        if (error != Http3Error.None)
        {
            _ = CountGlitch();
            ApplicationError = (long)error;
        }

        if (error == Http3Error.ExcessiveLoad)
        {
            return EndFlood();
        }

        return error == Http3Error.None;
    }

    /// <summary>Returns false when the number of glitches reaches the threshold.</summary>
    private bool CountGlitch()
    {
        Shard.Count(QuicCount.ProtocolErrors);
        if (MuxStream != null)
        {
            Engine.CountGlitches(MuxStream, 1);
        }

        return ++Glitches != Shard.Service.Settings.MaxGlitches || Overload();
    }

    /// <summary>
    /// Charges useless frames and resets to the same flood budget that HTTP/2 uses. Returns false if it is exhausted.
    /// </summary>
    private bool Spend(int frames)
    {
        while (frames > 0 && _floodBudget.Take(Shard.Tools.Limits, NowMs))
        {
            frames--;
        }

        return frames == 0 || EndFlood();
    }

    private bool EndFlood()
    {
        if (MuxStream != null)
        {
            Shard.Host.Shard.ReportGuard(Guard.Http3Frames, &MuxStream->Client);
        }

        return Overload();
    }

    private bool Overload()
    {
        ApplicationError = (long)Http3Error.ExcessiveLoad;
        return false;
    }

    public override bool OnReset(long id, long code)
    {
        int idle = 0;
        if (!IsRequest(id))
        {
            return Check(_clientControlStreams.Read(id, [], last: true, ref idle)) && Spend(1);
        }

        if (!Streams.TryGetValue(id, out var stream))
        {
            _ = ngtcp2_conn_shutdown_stream(Native, 0, id, (long)Http3Error.RequestIncomplete);
            return Spend(1);
        }

        stream.TakeReset(code);
        Wake(stream, stream.Readiness);
        return true;
    }

    public override bool OnStreamClosed(long id, long? code)
    {
        if (!IsRequest(id))
        {
            return id != _control.Id || Check(Http3Error.ClosedCriticalStream);
        }

        if (Streams.Remove(id, out var stream))
        {
            Retire(stream, code);
        }
        else
        {
            ngtcp2_conn_extend_max_streams_bidi(Native, 1);
        }

        return code is null || NowMs - stream?.OpenedAt >= Http2Stream.RapidResetMs || Spend(1);
    }

    private void Retire(Http3Stream stream, long? code)
    {
        Release(stream);
        stream.TakeClose(code);
        if (stream.Link == null)
        {
            Recycle(stream);
        }
        else
        {
            Wake(stream, stream.Readiness);
        }
    }

    /// <summary>
    /// Called when both ngtcp2 and the engine are done with the stream. Only then may the client open another, so that
    /// resets cannot raise the number of requests in progress.
    /// </summary>
    private void Recycle(Http3Stream stream)
    {
        stream.Clear();
        if (Native != 0)
        {
            ngtcp2_conn_extend_max_streams_bidi(Native, 1);
        }

        if (!stream.IsQueued && Shard.FreeStreams.Count < MaxFreeStreams)
        {
            Shard.FreeStreams.Push(stream);
        }
    }

    /// <summary>Called when the engine has closed the stream's link.</summary>
    public void Leave(Http3Stream stream)
    {
        _ = _waiting.Remove(stream);
        if (stream.IsClosed)
        {
            Recycle(stream);
        }

        _progressAt = NowMs;
        Shard.Touch(this);
        if (--Live > 0 || MuxStream == null)
        {
            return;
        }

        if (Native == 0)
        {
            Engine.Wake(&MuxStream->Client, LinkFlags.None);
        }
        else
        {
            KeepAlive(false);
            Engine.Rest(MuxStream);
        }
    }

    private QuicStream? Find(long id)
    {
        if (Streams.TryGetValue(id, out var stream))
        {
            return stream;
        }

        if (id == _control.Id)
        {
            return _control;
        }

        return null;
    }

    public override void OnAcknowledged(long id, int bytes)
    {
        if (Find(id) is { } stream)
        {
            Acknowledge(stream, bytes);
            _floodBudget.Earn(Shard.Tools.Limits);
            _progressAt = NowMs;
        }
    }

    protected override bool HasStreamWaitingSince(long time)
    {
        foreach (var stream in Streams.Values)
        {
            if (stream.IsInFlight && stream.WaitsSince <= time)
            {
                return true;
            }
        }

        return false;
    }

    public override void OnCredit(long id)
    {
        if (Find(id) is { } stream)
        {
            Queue(stream);
        }
    }

    /// <summary>Registers the stream to be woken when it has buffer space again.</summary>
    public void AwaitRoom(Http3Stream stream)
    {
        if (!_waiting.Contains(stream))
        {
            _waiting.Add(stream);
        }
    }

    /// <summary>
    /// Wakes the streams that wait for buffer space. The first may take all of it, so the order rotates.
    /// </summary>
    protected override void AfterWrite()
    {
        if (_waiting.Count == 0)
        {
            return;
        }

        _turn = (_turn + 1) % _waiting.Count;
        for (int i = 0; i < _waiting.Count; i++)
        {
            // A stream that the client has stopped is woken too, and finds that out when it tries to send.
            var stream = _waiting[(_turn + i) % _waiting.Count];
            if (stream.IsShut || (Room > 0 && stream.Room > 0))
            {
                // The stream was waiting for its turn, not for a client that does not read, so it must not time out.
                stream.Link->LastActivity = Math.Max(stream.Link->LastActivity, _progressAt);
                Wake(stream, LinkFlags.WriteReady);
            }
        }

        _ = _waiting.RemoveAll(static s => s.Link->OutLength == 0);
    }

    /// <param name="hurries">If true, the client gets no more time once it has acknowledged the first GOAWAY.</param>
    public void BeginLeaving(bool hurries)
    {
        _isShutdownUrgent |= hurries;
        if (Native != 0 && _shutdownPhase == ShutdownPhase.None)
        {
            SendGoAway(ShutdownPhase.Announced, ControlStreams.AnyRequest);

            // Until GOAWAY has arrived the client may well send requests, and a bad path can lose it a few times.
            if (!hurries)
            {
                _stepEnds += DeliveryTime;
            }
        }
    }

    private void SendGoAway(ShutdownPhase step, long firstRefused)
    {
        _shutdownPhase = step;
        _stepEnds = QuicShard.Now + StepTime;
        Span<byte> frame = stackalloc byte[16];
        Append(_control, frame[..ControlStreams.WriteGoAway(frame, firstRefused)]);
    }

    protected override long BeforeWrite(long now)
    {
        if (_shutdownPhase == ShutdownPhase.Announced && _control.Output.Length == 0)
        {
            _stepEnds = Math.Min(_stepEnds, _isShutdownUrgent ? now : now + StepTime);
        }

        if (_shutdownPhase == ShutdownPhase.Announced && now >= _stepEnds)
        {
            SendGoAway(ShutdownPhase.Final, _nextRequest);
        }

        if (_shutdownPhase != ShutdownPhase.Final || Live > 0)
        {
            return _shutdownPhase == ShutdownPhase.Announced ? _stepEnds : long.MaxValue;
        }

        // A close would discard responses that are not acknowledged, and requests that a later one has overtaken.
        int timeoutMs = Shard.Host.Shard.Config.Proxies[Listener.Bind.Proxy].Timeouts.Client ?? LingerMs;
        long due;
        if (Buffered > _control.Output.Length || Streams.Values.Any(static s => s.IsFinished))
        {
            due = now + ((_progressAt + timeoutMs - NowMs) * QuicShard.Millisecond);
        }
        else if (Buffered > 0 || Streams.Count > 0 || _requests < _nextRequest / 4)
        {
            due = _stepEnds;
        }
        else
        {
            due = now;
        }

        if (due <= now)
        {
            Close(Http3Error.NoError);
        }

        return due;
    }

    /// <summary>Closes the connection at once, and aborts its requests.</summary>
    public void Close(Http3Error error) => End(new CloseReason { IsOfApplication = 1, Code = (long)error });

    protected override void OnEnded(int error)
    {
        _ = Shard.Connections.Remove(this);
        Release(_control);
        foreach (var stream in Streams.Values)
        {
            Retire(stream, (long)Http3Error.RequestCancelled);
        }

        Streams.Clear();
        if (MuxStream != null)
        {
            Engine.Wake(&MuxStream->Client, LinkFlags.None);
        }
        else if (!IsEstablished && error != 0 && Tls is { } tls)
        {
            FailHandshake(tls, error);
        }

        if (!_isAdmitted)
        {
            Handshake.Dispose();
        }
    }

    /// <summary>An address that may be forged gets neither a log line nor an entry in a stick table.</summary>
    private void FailHandshake(TlsConnection tls, int error)
    {
        Failure = error switch
        {
            HandshakeTimeout or IdleTimeout => ConnectionError.TlsTimeout,
            Draining => ConnectionError.TlsAbort,
            _ when tls.AuthorityError != 0 => ConnectionError.TlsAuthority,
            _ when tls.CertificateError != 0 => ConnectionError.TlsCertificate,
            _ => ConnectionError.TlsHandshake,
        };
        if (IsProved)
        {
            Admit();
        }
        else
        {
            Shard.Count(Listener.Bind, Counter.TlsFailed);
        }
    }

    // IChannel for the multiplexed connection. No bytes pass through it: they go through the requests' channels.

    public TlsConnection? Tls => Handshake.Tls;

    public ConnectionError Failure { get; private set; }

    string? IChannel.Protocol => "h3";

    bool IChannel.MaySplice => false;

    bool IChannel.HasMore => false;

    nint IChannel.Open() => IsEstablished ? 0 : -Linux.DataSyscalls.ECONNRESET;

    nint IChannel.Receive(byte* into, nint length) => 0;

    nint IChannel.Send(byte* data, nint length, bool more) => -Linux.DataSyscalls.EPIPE;

    void IChannel.End() => Close(Http3Error.NoError);

    void IChannel.Close()
    {
        if (MuxStream == null)
        {
            Refuse();
        }
        else
        {
            MuxStream->FrontendCounters[(int)Counter.Http3ConnectionsOpen]--;
        }

        MuxStream = null;
        Close(Http3Error.NoError);
        Handshake.Dispose();
    }
}
