namespace Buoy.Http.Http2;

/// <summary>
/// The state of one stream of an HTTP/2 connection (RFC 9113, 5). The class that serves a stream derives from it.
/// </summary>
public class Http2Stream
{
    /// <summary>
    /// A reset that comes at least this many ms after the request is a client giving up, and not a flood: the limit on
    /// streams bounds the rate of such resets.
    /// </summary>
    public const long RapidResetMs = 10;

    public int Id { get; set; }

    /// <summary>When the client opened it, in ms.</summary>
    public long OpenedAt { get; set; }

    /// <summary>The bytes of body that may be sent now. It is negative if the peer has shrunk its windows.</summary>
    public long SendWindow { get; set; }

    /// <summary>Bytes of a body that the peer may still send.</summary>
    public int ReceiveWindow { get; set; }

    /// <summary>
    /// The full size of <see cref="ReceiveWindow"/>. It grows while the server keeps up with a fast upload.
    /// </summary>
    public int Window { get; set; }

    /// <summary>The bytes that have been forwarded, but not yet returned to the peer in a WINDOW_UPDATE.</summary>
    public int Taken { get; set; }

    /// <summary>The bytes that have been received but not yet forwarded.</summary>
    public int Untaken { get; set; }

    /// <summary>Whether all received bytes had been forwarded at some moment since the last WINDOW_UPDATE.</summary>
    public bool HasCaughtUp { get; set; }

    /// <summary>The bytes that are still to come according to Content-Length, or -1 if the length is unknown.</summary>
    public long Promised { get; set; } = -1;

    /// <summary>The peer sent its last frame: half-closed (remote).</summary>
    public bool RemoteEnded { get; set; }

    /// <summary>This side has sent its last frame: half-closed (local).</summary>
    public bool LocalEnded { get; set; }

    /// <summary>Whether the request was HEAD, so that the response has no body.</summary>
    public bool IsHead { get; set; }

    /// <summary>Whether the request was CONNECT, so that a 2xx response turns the stream into a tunnel.</summary>
    public bool IsConnect { get; set; }

    /// <summary>
    /// Whether the request asks for another protocol. HTTP/1.1 does that with Upgrade, and HTTP/2 with CONNECT (RFC
    /// 8441).
    /// </summary>
    public bool IsUpgrade { get; set; }

    /// <summary>The protocol that we asked a server for.</summary>
    public byte[]? Upgrade { get; set; }

    /// <summary>
    /// The Sec-WebSocket-Accept value for the request's key on the HTTP/1.1 side, or null if there is no key.
    /// </summary>
    public byte[]? WebSocketAccept { get; set; }

    /// <summary>The request's scheme is https.</summary>
    public bool IsSecure { get; set; }

    /// <summary>Whether the headers of the final response have arrived, on a stream that this side opened.</summary>
    public bool HasResponse { get; set; }

    /// <summary>Whether both sides have ended the stream, or it was reset.</summary>
    public bool IsClosed { get; set; }

    /// <summary>Whether the stream has data to send and is waiting for space.</summary>
    public bool Waits { get; set; }

    /// <summary>Resets the object, so that it can be reused for another stream.</summary>
    protected void Forget()
    {
        Id = 0;
        Untaken = 0;
        Taken = 0;
        Window = 0;
        ReceiveWindow = 0;
        SendWindow = 0;
        HasCaughtUp = false;
        Promised = -1;
        WebSocketAccept = null;
        Upgrade = null;
        IsSecure = false;
        HasResponse = false;
        Waits = false;
        IsClosed = false;
        IsUpgrade = false;
        IsConnect = false;
        IsHead = false;
        LocalEnded = false;
        RemoteEnded = false;
    }
}
