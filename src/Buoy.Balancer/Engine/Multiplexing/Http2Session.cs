using System.Runtime.InteropServices;
using Buoy.Balancer.Engine.Io;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <summary>
/// An HTTP/2 connection, and the state that its streams share. It lives until its last stream is over, even after its
/// socket has reached the end of file.
/// </summary>
/// <param name="carrier">The connection's link.</param>
/// <param name="connection">The connection's protocol state.</param>
/// <param name="streams">The shard's handler of HTTP/2 streams.</param>
internal sealed unsafe class Http2Session(Link* carrier, Http2Connection connection, IHttp2Streams streams)
{
    /// <summary>
    /// The most bytes that may be buffered for a peer. More than one event loop iteration can send would only take up
    /// memory. A frame is written whole, so the limit may be exceeded by one frame. With the headers of frames and TLS
    /// records, it still fits one system call and one GSO packet.
    /// </summary>
    private const int SendBuffer = 63 << 10;

    private readonly int _tlsGeneration;
    private int _turn;
    private List<Http2Channel>? _unsettled;

    public Link* MuxLink { get; } = carrier;

    public Http2Connection Connection { get; } = connection;

    /// <summary>
    /// The connection's TLS. It is null for a plaintext connection, and once the TLS object was closed and reused for
    /// another client.
    /// </summary>
    public Buoy.Tls.TlsConnection? Tls
    {
        get => field?.Generation == _tlsGeneration ? field : null;
        init
        {
            field = value;
            _tlsGeneration = value?.Generation ?? 0;
        }
    }

    /// <summary>Streams whose links are not closed.</summary>
    public int Live { get; set; }

    /// <summary>The peer's protocol errors so far.</summary>
    public int Glitches { get; set; }

    /// <summary>The peer sends nothing more.</summary>
    public bool HasEnded { get; set; }

    /// <summary>For a server connection: whether a stream was opened since the server's last bytes arrived.</summary>
    public bool OwesResponse { get; set; }

    /// <summary>
    /// When the first stream since the peer's last bytes was opened or, if there is none, when those bytes arrived.
    /// </summary>
    public long QuietSince { get; set; }

    /// <summary>For a server connection: the bytes sent since it last had no stream.</summary>
    public long SentSinceIdle { get; set; }

    /// <summary>
    /// Whether a stream gave up waiting on this silent connection. It gets no new streams until bytes arrive.
    /// </summary>
    public bool IsUnresponsive { get; set; }

    /// <summary>It was opened for a client's first request, although an idle one would have served a later one.
    /// </summary>
    public bool IsSurplus { get; set; }

    /// <summary>
    /// For a server connection: whether it has left the pool, and stays open only until the server has the end of an
    /// upload.
    /// </summary>
    public bool IsFinishingUpload { get; set; }

    /// <summary>It is for one stream only: it may carry a login, or was made with its client's address.</summary>
    public bool IsSingle { get; init; }

    /// <summary>For a server connection: the index of the client connection that it was last reserved for.</summary>
    public int Client { get; set; }

    /// <summary>There is something to send at the end of the event loop iteration.</summary>
    public bool IsTouched { get; set; }

    /// <summary>False if no stream waits to send, so that the streams need not be scanned.</summary>
    public bool MayHaveWaiting { get; set; }

    /// <summary>No stream is left, and none can come.</summary>
    public bool IsOver => Live == 0 && (HasEnded || Connection.IsOver || Connection.HasLeft);

    /// <summary>Bytes of bodies that may be written now.</summary>
    public int Room
    {
        get
        {
            if (HasUnsentRecords)
            {
                return 0;
            }

            return Math.Max(0, SendBuffer - MuxLink->OutLength - Connection.Output.Length);
        }
    }

    /// <summary>
    /// Whether TLS records are waiting to be sent. TLS then holds up to a send buffer of its own, and more frames would
    /// only wait behind that.
    /// </summary>
    private bool HasUnsentRecords => MuxLink->OutLength > 0 && MuxLink->Has(LinkFlags.Channeled);

    public byte[] Scratch => streams.Tools.Scratch;

    /// <summary>Returns a counter that rotates which waiting stream may send first.</summary>
    public int NextTurn() => _turn = (_turn + 1) & int.MaxValue;

    /// <summary>Marks the session as having output to send at the end of the event loop iteration.</summary>
    public void Touch()
    {
        if (!IsTouched)
        {
            IsTouched = true;
            streams.Touch(this);
        }
    }

    /// <summary>Queues a request until the server's SETTINGS arrive, which decide whether it can be sent.</summary>
    public void AwaitSettings(Http2Channel channel) => (_unsettled ??= []).Add(channel);

    /// <summary>
    /// Takes the requests that wait for the server's SETTINGS. It is called for each WINDOW_UPDATE of the connection,
    /// so it must not allocate.
    /// </summary>
    public ReadOnlySpan<Http2Channel> TakeUnsettled()
    {
        var waiting = CollectionsMarshal.AsSpan(_unsettled);
        _unsettled = null;
        return waiting;
    }

    /// <inheritdoc cref="IHttp2Streams.Wake"/>
    public void Wake(Http2Channel channel, LinkFlags flags) => streams.Wake(channel, flags);

    /// <summary>Called when a stream's link is closed.</summary>
    public void Leave(Http2Channel channel, bool gaveUp)
    {
        Live--;
        Touch();
        streams.Leave(this, channel, gaveUp);
    }
}

/// <summary>The calls that an <see cref="Http2Session"/> makes to its shard.</summary>
internal interface IHttp2Streams
{
    Http2Scratch Tools { get; }

    void Touch(Http2Session session);

    /// <param name="gaveUp">The peer had neither ended nor reset the stream.</param>
    void Leave(Http2Session session, Http2Channel channel, bool gaveUp);

    /// <summary>Sets readiness flags on a stream's link, and queues the link to run.</summary>
    void Wake(Http2Channel channel, LinkFlags flags);
}
