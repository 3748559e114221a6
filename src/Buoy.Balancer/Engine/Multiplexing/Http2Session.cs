using System.Runtime.InteropServices;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Engine;

/// <summary>
/// A connection that speaks HTTP/2, and what its streams share. It lives until the last of them is over, also where its
/// socket has nothing more to give.
/// </summary>
/// <param name="carrier">The connection's link.</param>
/// <param name="connection">Its protocol.</param>
/// <param name="streams">Who serves it.</param>
internal sealed unsafe class Http2Session(Link* carrier, Http2Connection connection, IHttp2Streams streams)
{
    /// <summary>
    /// Bytes that may wait for a peer: more than a turn's worth would only lie here. A frame is written whole, so there
    /// may be one more. With the headers of frames and TLS records it still fits one call and one GSO packet.
    /// </summary>
    private const int SendBuffer = 63 << 10;

    private readonly int _tlsGeneration;
    private int _turn;
    private List<Http2Channel>? _unsettled;

    public Link* MuxLink { get; } = carrier;

    public Http2Connection Connection { get; } = connection;

    /// <summary>The connection's TLS; null = it is a clear one, or closed and reused for another client.</summary>
    public Buoy.Tls.TlsConnection? Tls
    {
        get => field?.Generation == _tlsGeneration ? field : null;
        init => (field, _tlsGeneration) = (value, value?.Generation ?? 0);
    }

    /// <summary>Streams whose links are not closed.</summary>
    public int Live { get; set; }

    /// <summary>The peer's protocol errors so far.</summary>
    public int Glitches { get; set; }

    /// <summary>The peer sends nothing more.</summary>
    public bool HasEnded { get; set; }

    /// <summary>A server's: a stream was opened since its last bytes arrived.</summary>
    public bool OwesResponse { get; set; }

    /// <summary>When the first such stream was opened, or else when those bytes arrived.</summary>
    public long QuietSince { get; set; }

    /// <summary>A server's: bytes that were sent since it last had no stream.</summary>
    public long SentSinceIdle { get; set; }

    /// <summary>A stream gave up on the quiet connection. It gets no new one until bytes arrive.</summary>
    public bool IsUnresponsive { get; set; }

    /// <summary>It was opened for a client's first request, although an idle one would have served a later one.
    /// </summary>
    public bool IsSurplus { get; set; }

    /// <summary>A server's: it has left the pool, and stays open until the server has the end of an upload.</summary>
    public bool IsFinishingUpload { get; set; }

    /// <summary>It is for one stream only: it may carry a login, or was made with its client's address.</summary>
    public bool IsSingle { get; init; }

    /// <summary>A server's: the index of the client connection that it was last reserved for.</summary>
    public int Client { get; set; }

    /// <summary>There is something to send at the end of the turn.</summary>
    public bool IsTouched { get; set; }

    /// <summary>False where no stream waits for room, so that none has to be looked at.</summary>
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

    /// <summary>TLS holds up to a send buffer of its own then, and more frames would only wait behind that.</summary>
    private bool HasUnsentRecords => MuxLink->OutLength > 0 && MuxLink->Has(LinkFlags.Channeled);

    public byte[] Scratch => streams.Tools.Scratch;

    /// <summary>Who is first when there is room: another one each time.</summary>
    public int NextTurn() => _turn = (_turn + 1) & int.MaxValue;

    /// <summary>Something was written that is to be sent.</summary>
    public void Touch()
    {
        if (!IsTouched)
        {
            IsTouched = true;
            streams.Touch(this);
        }
    }

    /// <summary>A request waits for the server's settings: only they say whether it can be sent.</summary>
    public void AwaitSettings(Http2Channel channel) => (_unsettled ??= []).Add(channel);

    /// <summary>Those that wait for them. Each WINDOW_UPDATE of the connection asks, so it must not allocate.</summary>
    public ReadOnlySpan<Http2Channel> TakeUnsettled()
    {
        var waiting = CollectionsMarshal.AsSpan(_unsettled);
        _unsettled = null;
        return waiting;
    }

    /// <inheritdoc cref="IHttp2Streams.Wake"/>
    public void Wake(Http2Channel channel, LinkFlags flags) => streams.Wake(channel, flags);

    /// <summary>A stream's link is closed.</summary>
    public void Leave(Http2Channel channel, bool gaveUp)
    {
        Live--;
        Touch();
        streams.Leave(this, channel, gaveUp);
    }
}

/// <summary>What sessions ask of those who serve them.</summary>
internal interface IHttp2Streams
{
    Http2Scratch Tools { get; }

    void Touch(Http2Session session);

    /// <param name="gaveUp">The peer had neither ended nor reset the stream.</param>
    void Leave(Http2Session session, Http2Channel channel, bool gaveUp);

    /// <summary>A stream's link can do what the flags say, and has its turn.</summary>
    void Wake(Http2Channel channel, LinkFlags flags);
}
