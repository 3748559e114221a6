namespace Buoy.Http.Http2;

/// <summary>
/// One stream of an HTTP/2 connection (RFC 9113, 5) while it is not closed; whoever serves it derives from it.
/// </summary>
public class Http2Stream
{
    /// <summary>
    /// A reset after so many ms is a client that gave up, and no flood: the limit on streams bounds their rate.
    /// </summary>
    public const long RapidResetMs = 10;

    public int Id { get; set; }

    /// <summary>When the client opened it, in ms.</summary>
    public long OpenedAt { get; set; }

    /// <summary>Bytes of a body that its peer takes now. Negative where the peer made its windows smaller.</summary>
    public long SendWindow { get; set; }

    /// <summary>Bytes of a body that the peer may still send.</summary>
    public int ReceiveWindow { get; set; }

    /// <summary>Largest <see cref="ReceiveWindow"/>; grows for who keeps it full.</summary>
    public int Window { get; set; }

    /// <summary>Bytes that were taken and are not yet told to the peer.</summary>
    public int Taken { get; set; }

    /// <summary>Bytes that came and were not taken.</summary>
    public int Untaken { get; set; }

    /// <summary>Since the last WINDOW_UPDATE there was a moment at which the server had taken all that came.</summary>
    public bool HasCaughtUp { get; set; }

    /// <summary>Bytes that Content-Length still promises, -1 = it says nothing.</summary>
    public long Promised { get; set; } = -1;

    /// <summary>The peer sent its last frame: half-closed (remote).</summary>
    public bool RemoteEnded { get; set; }

    /// <summary>We sent ours: half-closed (local).</summary>
    public bool LocalEnded { get; set; }

    /// <summary>The request was HEAD: its answer has no body.</summary>
    public bool IsHead { get; set; }

    /// <summary>The request was CONNECT: what follows an answer of 2xx are bytes.</summary>
    public bool IsConnect { get; set; }

    /// <summary>It asked for another protocol: HTTP/1.1 has an upgrade for that, HTTP/2 a CONNECT (RFC 8441).</summary>
    public bool IsUpgrade { get; set; }

    /// <summary>The protocol that we asked a server for.</summary>
    public byte[]? Upgrade { get; set; }

    /// <summary>Sec-WebSocket-Accept for the key of its request's HTTP/1.1 side; null = there is none.</summary>
    public byte[]? WebSocketAccept { get; set; }

    /// <summary>The request's scheme is https.</summary>
    public bool IsSecure { get; set; }

    /// <summary>We opened it, and its answer's head came.</summary>
    public bool HasResponse { get; set; }

    /// <summary>Neither side has more to say.</summary>
    public bool IsClosed { get; set; }

    /// <summary>It wanted to send and there was no room.</summary>
    public bool Waits { get; set; }

    /// <summary>Ready for another.</summary>
    protected void Forget()
    {
        Id = 0;
        SendWindow = ReceiveWindow = Window = Taken = Untaken = 0;
        HasCaughtUp = false;
        Promised = -1;
        Upgrade = WebSocketAccept = null;
        RemoteEnded = LocalEnded = IsHead = IsConnect = IsUpgrade = IsClosed = Waits = HasResponse = IsSecure = false;
    }
}
