using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Rules;
using Buoy.Http;
using Buoy.Http.Http2;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <summary>
/// One stream of an HTTP/2 connection, as the channel of a link. Headers and the unframed body are read and sent as its
/// bytes. The end of the message, the trailers and the reason for a reset are kept separately.
/// </summary>
internal sealed unsafe class Http2Channel(SpareBuffers spare) : Http2Stream, IMessageChannel
{
    private readonly ByteQueue _received = new(spare);
    private readonly ByteQueue _trailers = new(spare);
    private MessageWriter _writer;

    /// <summary>Whether the peer's message has arrived completely, though it may not have been read yet.</summary>
    private bool _ended;

    /// <summary>The errno that reads return once no data is left, or 0 for none.</summary>
    private int _error;

    /// <summary>The reason for its reset, and for that of the stream on the other side.</summary>
    private ErrorCode? _reason, _otherReason;

    /// <summary>The connection that this stream belongs to.</summary>
    public Http2Session Session { get; private set; } = null!;

    /// <summary>The stream's link, or null once it is closed.</summary>
    public Link* Link { get; private set; }

    public bool MaySplice => false;

    public string? Protocol => "h2";

    public Buoy.Tls.TlsConnection? Tls => Session.Tls;

    public ConnectionError Failure => ConnectionError.None;

    public bool HasMore => false;

    public nint Open() => 0;

    /// <summary>The number of message bytes that can be sent at the moment.</summary>
    public int Room => Math.Min(Session.Room, Session.Connection.SpaceFor(this));

    /// <summary>The framing of the peer's message, as far as it has been read.</summary>
    public Framing Framing { get; private set; }

    /// <summary>The trailers, as packed fields.</summary>
    public ReadOnlySpan<byte> Trailers => _trailers.Bytes;

    /// <summary>The server has not processed the request, so it may be sent again (RFC 9113, 8.7).</summary>
    public bool IsRefused => _reason == ErrorCode.RefusedStream && !HasResponse;

    /// <summary>Whether the request was never sent, or the server's GOAWAY has excluded it.</summary>
    public bool IsUnread => Id == 0 || Id > Session.Connection.LastServed;

    /// <summary>The client has its whole response and still uploads, and no server has asked it to stop.</summary>
    public bool IsUploading
    {
        get
        {
            bool wasStopped = _error != 0 || _otherReason is not null;
            return LocalEnded && !_ended && !IsConnect && !wasStopped && !Session.HasEnded;
        }
    }

    /// <summary>
    /// Whether the stream waits for a WINDOW_UPDATE from a client that has closed, and so will never send one.
    /// </summary>
    public bool IsStuck =>
        Waits && Session.HasEnded && !Session.Connection.IsClient && Session.Connection.SpaceFor(this) <= 0;

    public void Begin(Link* link, Http2Session session)
    {
        Link = link;
        Session = session;
    }

    /// <summary>
    /// Takes headers, a part of the body, or trailers. Returns the readiness flags to set on the link.
    /// </summary>
    public LinkFlags Take(in Http2Event met)
    {
        if (met.Kind == Http2EventKind.Request && met.Bytes.IsEmpty)
        {
            _error = EMSGSIZE;
        }

        if (_error != 0)
        {
            // A body without its headers must never be read in their place.
            return LinkFlags.ReadReady;
        }

        (met.Kind == Http2EventKind.Trailers ? _trailers : _received).Append(met.Bytes);
        _ended = met.Ended;
        if (met.Ended && LocalEnded && !Session.Connection.IsClient)
        {
            // After it has given up an upload, libcurl 7.88 sees the end of the stream only with our next frame.
            Session.Connection.UpdateWindow();
        }

        if (met.Kind is Http2EventKind.Request or Http2EventKind.Answer)
        {
            Framing = met.Ended || IsConnect ? Framing.Empty : Framing.Open;
        }

        // The end of a tunnel is read as an end of file, like that of a socket.
        if (met.Ended && IsConnect)
        {
            return LinkFlags.ReadReady | LinkFlags.ReadHangUp;
        }

        return LinkFlags.ReadReady;
    }

    /// <summary>Called when the peer has sent a malformed message.</summary>
    public LinkFlags TakeMalformed()
    {
        _error = EPROTO;
        return LinkFlags.ReadReady | LinkFlags.ReadHangUp;
    }

    /// <summary>
    /// Called when the stream is reset, so that nothing more can be received or sent. What a server sent before can
    /// still be read, and a complete response stays complete (RFC 9113, 8.1). What a client sent is dropped, because it
    /// has cancelled its request.
    /// </summary>
    /// <param name="code">The peer's error code, or null if the connection was lost.</param>
    public LinkFlags Reset(ErrorCode? code)
    {
        if (_error is 0 or EMSGSIZE)
        {
            _error = ECONNRESET;
            _reason = code;
        }

        if (!Session.Connection.IsClient)
        {
            _received.Clear();
            _ended = false;
        }

        return LinkFlags.ReadReady | LinkFlags.ReadHangUp | (_ended ? LinkFlags.None : LinkFlags.Error);
    }

    public void TakeReasonOf(IMessageChannel other) => _otherReason = (ErrorCode?)other.ResetCode;

    public uint? ResetCode => (uint?)_reason;

    public Link* MuxLink => Session.MuxLink;

    public StreamPosition Position => new(Id, Session.Live, Session.Connection.MaxStreams, Session.Glitches);

    public void DropTrailers() => _trailers.Clear();

    public nint Receive(byte* into, nint length)
    {
        int given = (int)Math.Min(length, _received.Length);
        _received.Bytes[..given].CopyTo(new Span<byte>(into, given));
        _received.Skip(given);
        bool last = _ended && Framing == Framing.Open && _received.Length == 0;
        if (last)
        {
            Framing = Framing.Ended;
        }

        if (given == 0)
        {
            if (last)
            {
                return IMessageChannel.EndOfBody;
            }

            if (_ended && IsConnect)
            {
                return 0;
            }

            if (_error != 0)
            {
                return -_error;
            }

            return Session.HasEnded ? 0 : -EAGAIN;
        }

        // Headers do not count against the flow-control window.
        int taken = Untaken - Math.Min(Untaken, _received.Length);
        if (taken > 0)
        {
            Session.Connection.Take(this, taken);
            Session.Touch();
        }

        return given;
    }

    private Http2Frames Frames => new(Session.Connection, this);

    private bool MaySend => _error is 0 or EMSGSIZE && !Session.Connection.IsOver;

    /// <summary>The next headers are followed by a plain body, which <see cref="EndAfter"/> ends.</summary>
    public void BeginPlainBody() => _writer.IsPlain = true;

    /// <summary>Ends the message, with these trailers, once this many more bytes have been sent.</summary>
    public void EndAfter(int bytes, ReadOnlySpan<byte> trailers)
    {
        if (MaySend)
        {
            _writer.EndAfter(Frames, bytes, trailers, Session.Scratch);
            Session.Touch();
        }
    }

    public nint Send(byte* data, nint length, bool more)
    {
        if (!MaySend)
        {
            return -EPIPE;
        }

        int taken = _writer.Take(Frames, new ReadOnlySpan<byte>(data, (int)length), Session.Room, Session.Scratch);
        Session.Touch();
        if (Session.Connection.IsClient && Id == 0)
        {
            if (taken < 0)
            {
                // The request is a WebSocket that the server cannot take. Another connection would not help, so this
                // counts as a bad response.
                Session.Wake(this, TakeMalformed());
                return length;
            }

            Session.AwaitSettings(this);
        }

        Waits = taken < length;
        Session.MayHaveWaiting |= Waits;
        if (taken < 0 || IsStuck)
        {
            return -EPIPE;
        }

        if (taken == 0 && length > 0)
        {
            return -EAGAIN;
        }

        return taken;
    }

    public void End()
    {
        if (MaySend)
        {
            _writer.End(Frames, Session.Scratch);
            Session.Touch();
        }
    }

    public void Close()
    {
        // REFUSED_STREAM makes a client try again. For a message that was cut short, neither it nor NO_ERROR is true.
        bool refuses = !Session.Connection.IsClient && !_writer.IsBegun
            && (_otherReason == ErrorCode.RefusedStream || ((Stream*)Link)->MayBeRepeated);
        var resetCode = ErrorCode.Cancel;
        if (refuses)
        {
            resetCode = ErrorCode.RefusedStream;
        }
        else if (_otherReason is { } code and not (ErrorCode.NoError or ErrorCode.RefusedStream))
        {
            resetCode = code;
        }

        Session.Connection.Leave(this, resetCode);
        _received.Clear();
        _trailers.Clear();
        _writer.Clear();
        bool gaveUp = !_ended && _error == 0;
        _ended = false;
        _error = 0;
        _reason = null;
        _otherReason = null;
        Framing = default;
        Link = null;
        Forget();
        Session.Leave(this, gaveUp);
    }
}
