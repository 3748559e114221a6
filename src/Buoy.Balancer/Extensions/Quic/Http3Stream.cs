using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Rules;
using Buoy.Http;
using Buoy.Http.Http2;
using Buoy.Http.Http3;
using static Buoy.Linux.DataSyscalls;
using static Buoy.Linux.Ngtcp2;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// A request and its response, as the channel of a link. It outlives the link until the response is acknowledged.
/// </summary>
internal sealed unsafe class Http3Stream(Http2Scratch tools) : QuicStream, IMessageChannel
{
    /// <summary>
    /// Enough for two batches of packets. More would only wait here, and take buffer space from other streams.
    /// </summary>
    private const int MaxUnsent = 128 << 10;

    private readonly RequestReader _request = new(tools);
    private Http3Connection _connection = null!;
    private MessageWriter _writer;

    /// <summary>The errno that reads return, or 0 if there is no error.</summary>
    private int _error;

    /// <summary>
    /// The number of request body bytes for which the client has not yet been given new flow control credit.
    /// </summary>
    private long _untaken;

    /// <summary>Whether the engine is done with the request, or will never get it.</summary>
    private bool _isAbandoned;

    private bool _hasLastByte;
    private ErrorCode? _serverReason;

    /// <summary>
    /// The engine's link. Null until the headers have arrived, and after the engine has closed the link.
    /// </summary>
    public Link* Link { get; set; }

    public long OpenedAt { get; set; }

    /// <summary>Whether ngtcp2 has closed the stream and no longer knows its ID.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>
    /// Whether the request is ready to be passed to the engine. A bad request is passed too, so that it is counted and
    /// logged.
    /// </summary>
    public bool AwaitsEngine => Link == null && !_isAbandoned && (_request.HasHeaders || _error != 0);

    /// <summary>The flags with which the link is woken after data or a reset from the client.</summary>
    public LinkFlags Readiness
    {
        get
        {
            if (_error == ECONNRESET)
            {
                return LinkFlags.ReadReady | LinkFlags.ReadHangUp | LinkFlags.Error;
            }

            if (_error == EPROTO || (_request.HasEnded && _request.IsConnect))
            {
                return LinkFlags.ReadReady | LinkFlags.ReadHangUp;
            }

            return LinkFlags.ReadReady;
        }
    }

    public Link* MuxLink => &_connection.MuxStream->Client;

    public StreamPosition Position =>
        new((int)Id, _connection.Live, _connection.Shard.Service.Settings.Streams, _connection.Glitches);

    /// <summary>
    /// The number of response bytes that the stream can still buffer. It stays within the client's flow control credit,
    /// because a paused stream would otherwise fill the connection's buffer.
    /// </summary>
    public int Room
    {
        get
        {
            if (IsShut)
            {
                return 0;
            }

            return (int)Math.Max(0, Math.Min(_connection.Room,
                Math.Min(MaxUnsent, ngtcp2_conn_get_max_stream_data_left(_connection.Native, Id)) - Output.Unsent));
        }
    }

    public Framing Framing { get; private set; }

    public ReadOnlySpan<byte> Trailers => _request.Trailers.Bytes;

    public bool IsSecure => _request.IsSecure;

    public bool IsRefused => false;

    /// <summary>
    /// Whether the response is complete while the client is still sending its request. Chromium reads no response
    /// before its upload is done, and waits for ever after STOP_SENDING. So the rest of the upload is discarded, even
    /// if the server has asked to stop, and only a client that sends nothing more gets that frame.
    /// </summary>
    public bool IsUploading => IsFinished && !_hasLastByte && !_request.IsConnect && _error is 0 or EMSGSIZE;

    public byte[]? WebSocketAccept => null;

    public uint? ResetCode { get; private set; }

    public bool MaySplice => false;

    public string? Protocol => "h3";

    public Buoy.Tls.TlsConnection? Tls => _connection.Tls;

    public ConnectionError Failure => ConnectionError.None;

    public bool HasMore => false;

    private bool MaySend => _error is 0 or EMSGSIZE && (!IsShut || IsFinished);

    public void Begin(Http3Connection connection, long id)
    {
        _connection = connection;
        Id = id;
        _error = 0;
        _serverReason = null;
        ResetCode = null;
        Framing = default;
        _isAbandoned = false;
        _hasLastByte = false;
        IsClosed = false;
        IsFinished = false;
        IsShut = false;
    }

    /// <summary>
    /// Processes bytes from the client. The client gets new credit for body bytes only when the server has taken them.
    /// </summary>
    public Http3Error Take(ReadOnlySpan<byte> bytes, bool last, ref int idle)
    {
        _hasLastByte = last;
        if (IsUploading && Link != null)
        {
            Link->LastActivity = _connection.Shard.Host.Shard.Now;
        }

        if (_isAbandoned || _error != 0)
        {
            _connection.Grant(_isAbandoned || last ? -1 : Id, bytes.Length);
            return Http3Error.None;
        }

        long before = _request.BodyLength;
        var error = _request.Read(bytes, last, ref idle);
        long body = _request.BodyLength - before;
        _untaken += body;
        _connection.Grant(last ? -1 : Id, bytes.Length - body);
        if (_request.IsTooLong)
        {
            _error = EMSGSIZE;
        }
        else if (error == Http3Error.None)
        {
            _error = 0;
        }
        else
        {
            _error = Link == null ? EPROTO : ECONNRESET;
        }

        if (RequestReader.IsOfStream(error))
        {
            Reset(error);
        }

        return error;
    }

    /// <summary>
    /// Called when the client has reset its side of the stream, which is also its response to our STOP_SENDING.
    /// </summary>
    public void TakeReset(long code)
    {
        Break(code);
        if (Link == null && !_isAbandoned)
        {
            Cancel(Http3Error.RequestIncomplete);
        }
    }

    /// <param name="code">The error code, or null if both sides have finished the stream normally.</param>
    public void TakeClose(long? code)
    {
        IsClosed = true;
        if (code is { } reason)
        {
            Break(reason);
        }
    }

    private void Break(long code)
    {
        _error = _error == EPROTO ? EPROTO : ECONNRESET;
        ResetCode ??= (uint)((Http3Error)code == Http3Error.Internal ? ErrorCode.InternalError : ErrorCode.Cancel);
    }

    /// <summary>Resets the stream, and discards any data that still arrives.</summary>
    public void Cancel(Http3Error error)
    {
        _isAbandoned = true;
        Reset(error);
    }

    private void Reset(Http3Error error)
    {
        IsShut = true;
        IsFinished = false;
        if (!IsClosed)
        {
            _ = ngtcp2_conn_shutdown_stream(_connection.Native, 0, Id, (long)error);
        }
    }

    public nint Open() => 0;

    public nint Receive(byte* into, nint length)
    {
        if (_error != 0)
        {
            return IsUploading ? -EAGAIN : -_error;
        }

        if (Framing == Framing.Fields)
        {
            bool isEmpty = _request is { HasEnded: true, BodyLength: 0, Trailers.Length: 0 } or { IsConnect: true };
            Framing = isEmpty ? Framing.Empty : Framing.Open;
        }

        var message = _request.Message;
        int given = (int)Math.Min(length, message.Length);
        message.Bytes[..given].CopyTo(new(into, given));
        message.Skip(given);
        long taken = Math.Max(0, _untaken - message.Length);
        _untaken -= taken;
        _connection.Grant(_request.HasEnded ? -1 : Id, taken);
        bool last = _request.HasEnded && Framing == Framing.Open && message.Length == 0;
        if (last)
        {
            Framing = Framing.Ended;
        }

        if (given > 0)
        {
            return given;
        }

        if (last)
        {
            return IMessageChannel.EndOfBody;
        }

        return _request.HasEnded && _request.IsConnect ? 0 : -EAGAIN;
    }

    public nint Send(byte* data, nint length, bool more)
    {
        int taken = MaySend ? _writer.Take(new Frames(this), new(data, (int)length), int.MaxValue, tools.Scratch) : -1;
        if (taken >= 0 && taken < length)
        {
            _connection.AwaitRoom(this);
        }

        if (taken < 0)
        {
            return -EPIPE;
        }

        if (taken == 0 && length > 0)
        {
            return -EAGAIN;
        }

        return taken;
    }

    public void BeginPlainBody() => _writer.IsPlain = true;

    public void DropTrailers() => _request.Trailers.Clear();

    public void TakeReasonOf(IMessageChannel other) => _serverReason = (ErrorCode?)other.ResetCode;

    public void EndAfter(int bytes, ReadOnlySpan<byte> trailers)
    {
        if (MaySend)
        {
            _writer.EndAfter(new Frames(this), bytes, trailers, tools.Scratch);
        }
    }

    public void End()
    {
        if (MaySend)
        {
            _writer.End(new Frames(this), tools.Scratch);
        }
    }

    public void Close()
    {
        if (!IsFinished)
        {
            // As in HTTP/2, a rejection makes the client try again. RFC 9114, A.4, has the other codes.
            bool rejects = !_writer.IsBegun && _error == 0
                && (_serverReason == ErrorCode.RefusedStream || ((Engine.Stream*)Link)->MayBeRepeated);
            var error = _serverReason switch
            {
                _ when rejects => Http3Error.RequestRejected,
                ErrorCode.InternalError => Http3Error.Internal,
                ErrorCode.ConnectError => Http3Error.Connect,
                ErrorCode.EnhanceYourCalm => Http3Error.ExcessiveLoad,
                ErrorCode.Http11Required => Http3Error.VersionFallback,
                _ => Http3Error.RequestCancelled,
            };
            Reset(error);
        }
        else if (!_hasLastByte && !IsClosed)
        {
            _ = ngtcp2_conn_shutdown_stream_read(_connection.Native, 0, Id, (long)Http3Error.NoError);
        }

        _isAbandoned = true;
        Link = null;
        Clear();
        _connection.Leave(this);
    }

    /// <summary>Drops what is left of the request.</summary>
    public void Clear()
    {
        _connection.Grant(-1, _untaken);
        _untaken = 0;
        _request.Clear();
        _writer.Clear();
    }

    private void SendFrame(int type, ReadOnlySpan<byte> payload, bool ended)
    {
        if (!payload.IsEmpty)
        {
            Span<byte> header = stackalloc byte[Http3Frames.MaxHeader];
            _connection.Append(this, header[..Http3Frames.WriteHeader(header, type, payload.Length)]);
            _connection.Append(this, payload);
        }

        IsFinished = ended;
        _connection.Queue(this);
    }

    private readonly struct Frames(Http3Stream stream) : IFrameWriter
    {
        public bool IsHead => stream._request.IsHead;

        public bool IsConnect => stream._request.IsConnect;

        public bool IsUpgrade => false;

        public int Space => stream.Room;

        public int BeginBlock(Span<byte> into) => Qpack.WritePrefix(into);

        public static int WriteStatus(Span<byte> into, ReadOnlySpan<byte> digits) =>
            Qpack.Write(into, ":status"u8, digits);

        public static int WriteField(Span<byte> into, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
            Qpack.Write(into, name, value);

        public void SendBlock(ReadOnlySpan<byte> block, bool ended) =>
            stream.SendFrame(Http3Frames.Headers, block, ended);

        public void SendData(ReadOnlySpan<byte> data, bool ended) => stream.SendFrame(Http3Frames.Data, data, ended);
    }
}
