using System.Runtime.InteropServices;
using Buoy.Linux.Sockets;
using Buoy.Tls.Quic;
using static Buoy.Linux.Ngtcp2;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// A QUIC connection in ngtcp2, which turns datagrams into stream data and back. Code that runs in one of ngtcp2's
/// callbacks must neither close the connection nor write packets.
/// </summary>
/// <param name="number">Identifies the connection within the process.</param>
internal abstract unsafe class QuicConnection(QuicShard shard, QuicListener listener, long number)
{
    /// <summary>The largest packet that ngtcp2 sends, after path MTU discovery.</summary>
    private const int MaxSent = 1452;

    /// <summary>The packet size that every path must support for QUIC (RFC 9000, 14).</summary>
    private const int SafeLength = 1200;

    /// <summary>See <see cref="DetectBlackHole"/>.</summary>
    private const int StallMs = 1000, StallCheckMs = 250;

    /// <summary>
    /// The largest datagram that clients may send. It is small enough for a tunnel, through which a draining node's
    /// packets may be forwarded. A client would not notice in time that its path MTU has become smaller.
    /// </summary>
    private const int MaxReceived = 1350;

    private const int HandshakeMs = 10_000, KeepAliveMs = 10_000;

    private readonly List<ConnectionId> _ids = [];
    private readonly Queue<QuicStream> _ready = new();
    private GCHandle _self;
    private QuicStream? _writing;
    private DatagramAddress _proved, _provedBefore, _reported;
    private ConnectionId _reportedId;
    private bool _hasToken;
    private int _maxPacket = MaxSent;
    private long _stallCheckAt;

    public QuicShard Shard => shard;

    public QuicListener Listener => listener;

    public long Number => number;

    /// <summary>The handle of ngtcp2's connection object, or 0 after the connection has closed.</summary>
    public nint Native { get; private set; }

    public QuicHandshake Handshake { get; private set; } = null!;

    public DatagramAddress Local { get; private set; }

    /// <summary>The client's current address.</summary>
    public DatagramAddress Remote => AddressAt(ngtcp2_conn_get_path(Native)->Remote);

    /// <summary>The connection ID, among those that we issued, that the client uses.</summary>
    public ConnectionId UsedId { get; private set; }

    /// <summary>When the connection began, in milliseconds on the shard's clock.</summary>
    public long BegunAt { get; } = shard.Host.Shard.Now;

    public bool IsEstablished { get; private set; }

    /// <summary>The number of unacknowledged bytes in all streams.</summary>
    public long Buffered { get; private set; }

    /// <summary>When the shard's timer for this connection expires, or <c>long.MaxValue</c> if none is set.</summary>
    public long Due { get; set; } = long.MaxValue;

    public bool IsTouched { get; set; }

    /// <summary>
    /// The error code with which the connection is closed after a callback has failed. 0 means an internal error.
    /// </summary>
    protected long ApplicationError { get; set; }

    /// <summary>Whether the client's address is validated, and so cannot be spoofed.</summary>
    protected bool IsProved => _hasToken || Handshake.ProvesAddress;

    /// <param name="original">
    /// The client's original connection ID from a valid Retry token, or null if there was no Retry.
    /// </param>
    public void Start(in IncomingDatagram first, Header* header, ConnectionId? original)
    {
        var path = first.Path;
        var bind = listener.Bind;
        var config = shard.Host.Shard.Config;
        Local = path.Local;
        _proved = path.Remote;
        _hasToken = original is not null;
        UsedId = shard.NewId();
        Settings settings;
        ngtcp2_settings_default_versioned(SettingsVersion, &settings);
        settings.Now = QuicShard.Now;
        settings.Congestion = (int)bind.Quic!.Congestion;
        settings.HandshakeTimeout =
            QuicShard.Millisecond * (config.Proxies[bind.Proxy].Timeouts.ClientHandshake ?? HandshakeMs);
        var parameters = ParametersOf(shard.Service.Settings, config.Global.BufferSize);
        parameters.OriginalId = (original ?? first.Id).ToNative();
        shard.Service.Tokens.WriteResetToken(Local, UsedId, new(parameters.ResetToken, QuicTokens.Length));
        if (_hasToken)
        {
            const int OfRetry = 1;
            settings.Token = header->Token;
            settings.TokenLength = header->TokenLength;
            settings.TokenKind = OfRetry;
            parameters.RetryId = header->Destination;
            parameters.HasRetryId = 1;
        }

        var id = UsedId.ToNative();
        var route = RouteOf(&path);
        nint made;
        _self = GCHandle.Alloc(this);
        if (ngtcp2_conn_server_new_versioned(
            &made, &header->Source, &id, &route, header->Version, CallbacksVersion, QuicCallbacks.Table,
            SettingsVersion, &settings, ParametersVersion, &parameters, 0, GCHandle.ToIntPtr(_self)) != 0)
        {
            _self.Free();
            throw new InsufficientMemoryException("ngtcp2 could not make a connection");
        }

        Native = made;
        Handshake =
            new QuicHandshake(made, bind.Tls!.Entrance!, shard.TlsBuffers, config.Global.Tuning.CapturedHello > 0);
        AddId(UsedId);
        AddId(first.Id);
        shard.AddHalfOpen(1);
    }

    public static Parameters ParametersOf(QuicSettings settings, long buffer)
    {
        Parameters p;
        ngtcp2_transport_params_default_versioned(ParametersVersion, &p);
        long window = settings.ReceiveWindow > 0 ? settings.ReceiveWindow : settings.Streams * buffer;
        p.Window = Math.Clamp(window, buffer, 1 << 30);
        p.StreamWindow = Math.Max(1, ((p.Window * settings.StreamPercent / 100) + buffer - 1) / buffer) * buffer;
        p.Streams = settings.Streams;
        p.OneWayStreams = Http.Http3.ControlStreams.MaxStreams;
        p.OneWayWindow = buffer;
        p.IdleTimeout = settings.IdleMs * QuicShard.Millisecond;
        p.MaxDatagram = MaxReceived;
        p.ActiveIds = 4;
        p.HasOriginalId = 1;
        p.HasResetToken = 1;
        return p;
    }

    private static Route RouteOf(DatagramPath* path) => new()
    {
        Local = &path->Local, LocalLength = path->Local.Length,
        Remote = &path->Remote, RemoteLength = path->Remote.Length,
    };

    /// <summary>
    /// Copies only the address's own length, because ngtcp2 leaves the bytes after an IPv4 address undefined.
    /// </summary>
    private static DatagramAddress AddressAt(DatagramAddress* native)
    {
        DatagramAddress copy = default;
        Buffer.MemoryCopy(native, &copy, sizeof(DatagramAddress), native->Length);
        return copy;
    }

    public void AddId(in ConnectionId id)
    {
        shard.ById.Add(id, this);
        _ids.Add(id);
    }

    public void RemoveId(in ConnectionId id)
    {
        if (_ids.Remove(id))
        {
            _ = shard.ById.Remove(id);
        }
    }

    /// <summary>Processes a datagram. Returns 0, or the ngtcp2 error that has closed the connection.</summary>
    public int Read(in IncomingDatagram arrival)
    {
        var path = arrival.Path;
        if (path.Local != Local)
        {
            // A server does not migrate, and the reset tokens are valid for only one local address.
            shard.Count(QuicCount.Dropped);
            return 0;
        }

        var route = RouteOf(&path);
        int error;
        QuicCallbacks.HasDecrypted = false;
        fixed (byte* p = arrival.Bytes)
        {
            error =
                ngtcp2_conn_read_pkt_versioned(Native, &route, InfoVersion, 0, p, arrival.Bytes.Length, QuicShard.Now);
        }

        if (error != 0)
        {
            Abort(error);
            return error;
        }

        shard.Touch(this);
        if (!IsEstablished && Handshake.IsDone)
        {
            // The half-open count drops last. Otherwise a stopping process would seem to have no connection for a
            // moment.
            IsEstablished = true;
            OnEstablished();
            shard.AddHalfOpen(-1);
        }

        if (IsEstablished && Native != 0 && QuicCallbacks.HasDecrypted)
        {
            FollowClient(arrival);
        }

        return 0;
    }

    /// <summary>Called when path validation has succeeded: the client has responded from that address.</summary>
    public void OnPathProved(Route* route)
    {
        var address = AddressAt(route->Remote);
        if (address != _proved)
        {
            _provedBefore = _proved;
            _proved = address;
        }
    }

    private void FollowClient(in IncomingDatagram arrival)
    {
        var remote = Remote;

        // A packet that probes another path uses a different connection ID, which is ignored here.
        if (arrival.Kind == PacketKind.Short && arrival.Path.Remote == remote)
        {
            UsedId = arrival.Id;
        }

        bool isValidated = remote == _proved || remote == _provedBefore;
        if (!isValidated)
        {
            remote = _proved;
        }

        if (remote == _reported && UsedId == _reportedId)
        {
            return;
        }

        if (remote != _reported && _reported != default)
        {
            shard.Count(QuicCount.Migrations);
        }

        _reported = remote;
        _reportedId = UsedId;
        if (shard.Host.Shard.Plane.State.Quic.Observer is { } observer)
        {
            Span<byte> token = stackalloc byte[QuicTokens.Length];
            shard.Service.Tokens.WriteResetToken(Local, UsedId, token);
            observer.OnPath(number, Local.Unmapped().ToEndPoint(), remote.Unmapped().ToEndPoint(), token);
        }
    }

    /// <summary>
    /// Turns keep-alive packets on or off, so that a client that waits for a slow server does not hit QUIC's idle
    /// timeout.
    /// </summary>
    protected void KeepAlive(bool on)
    {
        int idle = shard.Service.Settings.IdleMs;
        long every = (idle > 0 ? Math.Clamp(idle / 3, 1, KeepAliveMs) : KeepAliveMs) * QuicShard.Millisecond;
        ngtcp2_conn_set_keep_alive_timeout(Native, on ? every : -1);
    }

    /// <summary>Adds bytes to a stream. They are sent at the end of the event loop's iteration.</summary>
    public void Append(QuicStream stream, ReadOnlySpan<byte> bytes)
    {
        stream.Output.Append(bytes, shard.Blocks);
        Buffered += bytes.Length;
        Queue(stream);
    }

    /// <summary>Queues the stream for sending, if it has anything to send.</summary>
    public void Queue(QuicStream stream)
    {
        if (stream is { IsQueued: false, IsShut: false } && (stream.Output.Unsent > 0 || stream.IsFinished))
        {
            stream.IsQueued = true;
            _ready.Enqueue(stream);
            shard.Touch(this);
        }
    }

    protected void Acknowledge(QuicStream stream, int bytes)
    {
        stream.Output.Acknowledge(bytes, shard.Blocks);
        stream.WaitsSince = shard.Host.Shard.Now;
        Buffered -= bytes;
    }

    /// <summary>Frees the stream's output. Called when ngtcp2 no longer points into it.</summary>
    protected void Release(QuicStream stream)
    {
        Buffered -= stream.Output.Length;
        stream.Output.Clear(shard.Blocks);
        stream.IsShut = true;
    }

    /// <summary>Runs the timers that are due, and sends what congestion control and pacing allow.</summary>
    public void Write()
    {
        long now = QuicShard.Now;
        long due = Native == 0 ? 0 : BeforeWrite(now);
        if (Native == 0)
        {
            return;
        }

        DetectBlackHole(shard.Host.Shard.Now);
        int error = ngtcp2_conn_get_expiry(Native) <= (ulong)now ? ngtcp2_conn_handle_expiry(Native, now) : 0;
        int result = error != 0 ? error : WritePackets(now);
        if (result < 0)
        {
            Abort(result);
            return;
        }

        // Before the first round trip is measured ngtcp2 assumes 333 ms, and would hold the first response back.
        if (IsEstablished && shard.Service.Settings.Paces)
        {
            ngtcp2_conn_update_pkt_tx_time(Native, now);
        }

        shard.WakeNoLaterThan(this, result > 0 ? now : (long)Math.Min((ulong)due, ngtcp2_conn_get_expiry(Native)));
        AfterWrite();
    }

    /// <summary>
    /// Falls back to the safe packet size when a stream stalls. ngtcp2 never lowers the MTU that it has discovered. If
    /// the path MTU shrinks, it would retransmit its large packets for ever, while small ones keep the connection alive
    /// (RFC 8899, 4.3). An outage looks the same, and the fallback then only costs a fifth more packets.
    /// </summary>
    private void DetectBlackHole(long nowMs)
    {
        if (Buffered == 0 || nowMs < _stallCheckAt || _maxPacket == SafeLength)
        {
            return;
        }

        PathInfo path;
        ngtcp2_conn_get_conn_info_versioned(Native, InfoVersion, &path);
        _stallCheckAt = nowMs + StallCheckMs;
        if (HasStreamWaitingSince(nowMs - StallMs - (3 * path.SmoothedRtt / QuicShard.Millisecond)))
        {
            _maxPacket = SafeLength;
        }
    }

    /// <summary>
    /// Sends packets, batching those of equal size into one system call. Returns a negative error, 1 if there may be
    /// more to send, or 0.
    /// </summary>
    private int WritePackets(long now)
    {
        DatagramPath path = default, batchPath = default;
        var route = RouteOf(&path);
        int max = (int)Math.Min(ngtcp2_conn_get_send_quantum(Native), DatagramIo.MaxBytes - MaxSent);
        int start = 0, end = 0, segment = 0, length = 0;
        for (int count = 0; end < max && count < DatagramIo.MaxSegments; count++)
        {
            length = WritePacket(&route, shard.Packets + end, now);
            if (length <= 0)
            {
                break;
            }

            // Only the last packet of a batch may be shorter than the others.
            if (end == start || length > segment || (end - start) % segment != 0 || path != batchPath
                || !shard.Service.Settings.Segments)
            {
                Flush();
                start = end;
                segment = length;
                batchPath = path;
            }

            end += length;
        }

        Flush();
        if (end > 0 && _writing is { } unfinished)
        {
            // Streams take turns, a batch each.
            _ready.Enqueue(unfinished);
            _writing = null;
        }

        return Math.Min(length, 1);

        void Flush()
        {
            if (end > start)
            {
                shard.Send(listener, batchPath, new(shard.Packets + start, end - start), segment);
            }
        }
    }

    /// <summary>Fills one datagram from the queued streams. Returns its length, or a negative error.</summary>
    private int WritePacket(Route* route, byte* into, long now)
    {
        const uint MayAddMore = 1, Last = 2;
        const int MaxParts = 4;
        var parts = stackalloc Vector[MaxParts];
        while (true)
        {
            while (_writing is not { IsShut: false } && (_writing is not null || _ready.Count > 0))
            {
                _writing?.IsQueued = false;
                _ = _ready.TryDequeue(out _writing);
            }

            var stream = _writing;
            bool isAll = false;
            int count = stream?.Output.Peek(new(parts, MaxParts), out isAll) ?? 0;
            uint flags = 0;
            if (stream is not null)
            {
                flags = isAll && stream.IsFinished ? MayAddMore | Last : MayAddMore;
            }

            nint taken = -1;
            int length = (int)ngtcp2_conn_writev_stream_versioned(
                Native, route, InfoVersion, 0, into, _maxPacket, &taken, flags, stream?.Id ?? -1, parts, count, now);
            if (stream is null)
            {
                return length;
            }

            bool isRefused = length is StreamShut or StreamNotFound;
            if (!stream.IsInFlight)
            {
                stream.WaitsSince = shard.Host.Shard.Now;
            }

            stream.Output.MarkSent((int)Math.Max(0, taken));
            if (isRefused || length == StreamBlocked || (taken >= 0 && stream.Output.Unsent == 0))
            {
                stream.IsShut = isRefused || (length != StreamBlocked && stream.IsFinished);
                stream.IsQueued = false;
                _writing = null;
            }

            if (!isRefused && length is not (WriteMore or StreamBlocked))
            {
                return length;
            }
        }
    }

    /// <summary>Closes the connection after an ngtcp2 error.</summary>
    public void Abort(int error)
    {
        const int FirstAlert = 0x100, BadParameters = 8;
        End(error switch
        {
            Closing or Draining or NeedsRetry or Dropped or HandshakeTimeout or IdleTimeout => null,
            _ when Handshake.Alert != 0 =>
                new() { Code = Handshake.HasBadParameters ? BadParameters : FirstAlert + Handshake.Alert },
            _ when ApplicationError != 0 => new() { IsOfApplication = 1, Code = ApplicationError },
            _ => new CloseReason { Code = ngtcp2_err_infer_quic_transport_error_code(error) },
        }, error);
    }

    /// <summary>
    /// Sends CONNECTION_CLOSE once, and frees the connection. If that packet is lost, the client's next packet gets a
    /// stateless reset.
    /// </summary>
    /// <param name="reason">The error to send, or null to close without sending anything.</param>
    protected void End(CloseReason? reason, int error = 0)
    {
        if (Native == 0)
        {
            return;
        }

        DatagramPath path = default;
        var route = RouteOf(&path);
        if (reason is { } closeReason)
        {
            int length = (int)ngtcp2_conn_write_connection_close_versioned(
                Native, &route, InfoVersion, 0, shard.Packets, MaxSent, &closeReason, QuicShard.Now);
            if (length > 0)
            {
                shard.Send(listener, path, new(shard.Packets, length), length);
            }
        }

        ngtcp2_conn_del(Native);
        Native = 0;
        _self.Free();
        _ids.ForEach(id => shard.ById.Remove(id));
        shard.CancelTimer(this);
        shard.AddHalfOpen(IsEstablished ? 0 : -1);
        OnEnded(error);
        if (_reported != default)
        {
            shard.Host.Shard.Plane.State.Quic.Observer?.OnClosed(number);
        }
    }

    /// <summary>The most recently validated path. At first that is the path of the handshake.</summary>
    protected DatagramPath ProvedPath => new() { Local = Local, Remote = _proved };

    protected abstract void OnEstablished();

    /// <summary>
    /// Called before packets are written, and may close the connection. Returns the latest time for the next call.
    /// </summary>
    protected abstract long BeforeWrite(long now);

    protected abstract void AfterWrite();

    /// <summary>Returns true if a stream has had bytes in flight since that time without any acknowledgement.</summary>
    protected abstract bool HasStreamWaitingSince(long time);

    protected abstract void OnEnded(int error);

    // Called from ngtcp2's callbacks. Returning false closes the connection with ApplicationError.

    public abstract bool OnData(long id, ReadOnlySpan<byte> bytes, bool last);

    public abstract bool OnReset(long id, long code);

    /// <param name="code">The error code, or null if both sides have finished the stream normally.</param>
    public abstract bool OnStreamClosed(long id, long? code);

    public abstract void OnAcknowledged(long id, int bytes);

    /// <summary>Called when the client has given a stream more flow control credit.</summary>
    public abstract void OnCredit(long id);
}
