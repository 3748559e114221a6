using Buoy.Http.Http2;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// One stream of an HTTP/2 connection as the channel of a link: what its peer sends comes out as HTTP/1.1, and what is
/// sent to it in HTTP/1.1 becomes frames of the connection.
/// </summary>
internal sealed unsafe class Http2Channel : Http2Stream, IChannel
{
    private readonly MessageReader _came = new();
    private MessageWriter _writer;

    /// <summary>
    /// The peer ended the stream before its time, or had to: nothing more comes, and nobody listens.
    /// </summary>
    private bool _reset;

    /// <summary>It was no request.</summary>
    private bool _refused;

    /// <summary>The connection that it is of.</summary>
    public Http2Session Session { get; private set; } = null!;

    /// <summary>Null once it is closed.</summary>
    public Link* Link { get; private set; }

    public bool MaySplice => false;

    public string? Protocol => "h2";

    public Buoy.Tls.TlsConnection? Tls => Session.Tls;

    public ConnectionError Failure => ConnectionError.None;

    public bool HasMore => false;

    public nint Open() => 0;

    /// <summary>Bytes of a message that can go now.</summary>
    public int Room => Math.Min(Session.Room, Session.Connection.RoomFor(this));

    public void Begin(Link* link, Http2Session session)
    {
        Link = link;
        Session = session;
    }

    /// <summary>A message's head; empty: it is none.</summary>
    public void TakeHead(ReadOnlySpan<byte> head)
    {
        _refused = head.IsEmpty;
        _came.TakeHead(head, plain: IsConnect || Promised >= 0 || (IsHead && HasAnswer));
    }

    /// <summary>A part of the body came, or its end.</summary>
    public void Take(ReadOnlySpan<byte> data, bool ended, ReadOnlySpan<byte> trailers = default) =>
        _came.Take(data, ended, trailers);

    /// <summary>The server's answer is none, which is told as something that is none in any version.</summary>
    public void TakeJunk()
    {
        _reset = true;
        _came.Append("no answer\n"u8);
    }

    public void Reset()
    {
        _reset = true;
        _came.Drop();
    }

    public nint Receive(byte* into, nint length)
    {
        _came.Gather();
        if (_came.Length == 0)
        {
            return _refused ? -EPROTO : _reset ? -ECONNRESET
                : Session.HasEnded || (RemoteEnded && IsConnect) ? 0 : -EAGAIN;
        }

        int given = (int)Math.Min(length, _came.Length);
        _came.Bytes[..given].CopyTo(new Span<byte>(into, given));
        _came.Skip(given);

        // What stands between chunks was never the peer's.
        int taken = Untaken - Math.Min(Untaken, _came.Length);
        if (taken > 0)
        {
            Session.Connection.Take(this, taken);
            Session.Touch();
        }

        return given;
    }

    public nint Send(byte* data, nint length, bool more)
    {
        if (_reset || _refused || Session.Connection.IsOver)
        {
            return -EPIPE;
        }

        int taken = _writer.Take(
            Session.Connection, this, new ReadOnlySpan<byte>(data, (int)length), Session.Room, Session.Scratch);
        Session.Touch();
        if (Session.Connection.IsClient && Id == 0)
        {
            if (taken < 0)
            {
                // A WebSocket that the server cannot have: this is no answer in any version, and is told as such.
                _came.Append("no WebSockets here\n"u8);
                Session.Wake(this);
                return length;
            }

            Session.AwaitSettings(this);
        }

        Waits = taken < length;
        return taken < 0 ? -EPIPE : taken == 0 && length > 0 ? -EAGAIN : taken;
    }

    public void End()
    {
        if (!_reset && !_refused && _writer.End(Session.Connection, this))
        {
            Session.Touch();
        }
    }

    public void Close()
    {
        if (!_refused)
        {
            // A client without an answer may try again; a server has only to stop.
            Session.Connection.Leave(
                this, Session.Connection.IsClient ? ErrorCode.Cancel
                    : _writer.IsBegun ? ErrorCode.InternalError : ErrorCode.RefusedStream);
        }

        _came.Drop();
        _writer = default;
        _reset = _refused = false;
        Link = null;
        Forget();
        Session.Leave(this);
    }
}
