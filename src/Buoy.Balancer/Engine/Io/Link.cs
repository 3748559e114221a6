using System.Runtime.CompilerServices;

namespace Buoy.Balancer.Engine;

/// <summary>What a registered object is.</summary>
internal enum LinkKind : byte
{
    /// <summary>In the slab's free list.</summary>
    Free,

    /// <summary>A client's connection; it is the first part of its <see cref="Stream"/>.</summary>
    Client,

    /// <summary>A connection to a server; with a peer, or idle in the pool.</summary>
    Server,

    /// <summary>The first part of a <see cref="Listener"/>.</summary>
    Listener,
    Mailbox,

    /// <summary>A socket of an <see cref="ITransport"/>.</summary>
    Transport,
}

/// <summary>How bytes received on a connection are taken.</summary>
internal enum InMode : byte
{
    /// <summary>TCP, or HTTP after an upgrade: all bytes go to the peer.</summary>
    Raw,

    /// <summary>A message head is awaited.</summary>
    Head,

    /// <summary>A message body of <see cref="Stream.BodyOf"/> goes to the peer.</summary>
    Body,

    /// <summary>The message is complete; what follows stays in the kernel for now.</summary>
    Done,

    /// <summary>Read and thrown away until the end, so that a close does not reset what we sent.</summary>
    Drain,

    /// <summary>The body is collected for a local answer.</summary>
    Collect,

    /// <summary>
    /// Server, TCP: what it sends is looked at by tcp-response content rules before any of it goes on.
    /// </summary>
    Inspect,

    /// <summary>Server: a SOCKS4 proxy on the way to it is asked.</summary>
    Socks,
}

[Flags]
internal enum LinkFlags : uint
{
    None = 0,

    /// <summary>An edge said readable, and EAGAIN was not met since.</summary>
    ReadReady = 1,
    WriteReady = 2,

    /// <summary>The peer announced its end: a short read does not mean "no more".</summary>
    ReadHangUp = 4,

    /// <summary>The end was read.</summary>
    InEnd = 8,

    /// <summary>shutdown(WR) was done, or writing failed for good.</summary>
    OutEnd = 0x10,

    /// <summary>Closed; freed at the end of the batch, since events of it may still be in the batch.</summary>
    Dead = 0x20,
    InRunQueue = 0x40,

    /// <summary>EPOLLERR was seen.</summary>
    Error = 0x80,

    /// <summary>Bytes in <see cref="Link.In"/> were not looked at yet (pipelining).</summary>
    InFresh = 0x100,

    /// <summary>Client: the connection is to end after this response. Server: it must not be used again.</summary>
    CloseAfter = 0x200,

    /// <summary>
    /// Its bytes go through a channel (<see cref="IChannel"/>), not to and from its socket as they are.
    /// </summary>
    Channeled = 0x100000,

    /// <summary>
    /// It is a stream of a connection that carries many: its descriptor is the connection's, which closes it.
    /// </summary>
    Stream = 0x200000,

    /// <summary>It speaks HTTP/2: it carries the streams of others and has none itself.</summary>
    Carrier = 0x400000,

    /// <summary>A stream whose body has no length. An HTTP/1.1 receiver gets it in chunks.</summary>
    Unsized = 0x1000000,

    /// <summary>A client's: what its rules wait for may have happened.</summary>
    Woken = 0x2000000,

    /// <summary>It belongs to a <see cref="SideLink"/>, and to no stream.</summary>
    Side = 0x4000000,

    /// <summary>A server's: its channel is an <see cref="IGatewayChannel"/>.</summary>
    Gateway = 0x8000000,

    // The others are a server's.

    /// <summary>The connection is established.</summary>
    Connected = 0x400,

    /// <summary>This connection, or that of this stream, was idle in the pool.</summary>
    Reused = 0x800,

    /// <summary>Waits in the pool.</summary>
    Idle = 0x1000,

    /// <summary>The body it sends goes through filters.</summary>
    Filtered = 0x2000,

    /// <summary>
    /// The client gets no body with this answer. What the server sends of one is read and thrown away. On a client's
    /// link: likewise the rest of a request that has its response.
    /// </summary>
    Unwanted = 0x4000,

    /// <summary>
    /// Its last answer was a long one. Of the next only the head is read, so that all of the body can be spliced.
    /// </summary>
    Bulky = 0x8000,

    /// <summary>Something was sent on it.</summary>
    Spoke = 0x10000,

    /// <summary>Small messages do not wait for acknowledgements (TCP_NODELAY).</summary>
    Hurries = 0x20000,

    /// <summary>It was dead before a byte of the request went out.</summary>
    Unheard = 0x40000,

    /// <summary>Of a TCP stream. It is never kept and has no memory for what that takes.</summary>
    Plain = 0x80000,

    /// <summary>It may carry a login, so it is kept for as long as its client stays.</summary>
    Authenticated = 0x800000,

    /// <summary>It was upgraded, or has accepted a CONNECT, and speaks no HTTP any more.</summary>
    Tunnel = 0x10000000,

    /// <summary>
    /// The server may not have read all of the last request's body, even if its kernel has acknowledged it. Many
    /// servers drop what they have buffered when a reset comes without a FIN before it.
    /// </summary>
    MayHaveUnreadBody = 0x20000000,

    /// <summary>Its response has announced that the server closes it.</summary>
    SaidClose = 0x40000000,
}

/// <summary>
/// One socket with its readiness and the bytes that wait on either side of it: a client's, a server's, a listener. Its
/// address never changes; it is the poller's key. Of streams and requests it knows nothing. A connection that only
/// passes bytes to a server ends before <see cref="TimerNext"/> (<see cref="LinkSlab"/>): thousands of idle connections
/// are what memory goes to.
/// </summary>
internal unsafe struct Link
{
    public LinkKind Kind;
    public InMode Mode;
    private byte _fullReads;

    /// <summary>Its owner's: the state of a client's stream.</summary>
    public byte OwnerState;
    public int Fd;

    /// <summary>Position in the slab.</summary>
    public int Index;

    /// <summary>Grows with each use, so that late answers to an earlier user are noticed.</summary>
    public int Generation;
    public LinkFlags Flags;

    /// <summary>Its owner's: the flags of a client's stream.</summary>
    public uint OwnerFlags;

    /// <summary>The other side: null for a client without server, an idle server, a listener.</summary>
    public Link* Peer;

    /// <summary>Last byte received or sent, ms.</summary>
    public long LastActivity;

    /// <summary>Block with bytes that could not be sent on this connection yet, null = none.</summary>
    public byte* Out;

    /// <summary>
    /// Block with bytes received and kept: an incomplete head, a pipelined request, a body for a local answer.
    /// </summary>
    public byte* In;

    /// <summary>List of idle servers, queue of a backend, or those that are free.</summary>
    public Link* ListNext;

    /// <summary>Pipe with bytes from this connection to its peer, -1 = none.</summary>
    public int Pipe;
    public int PipeBytes;

    /// <summary>
    /// The server it goes to, by its index in the configuration; a client's: where its stream goes. -1 = none yet.
    /// </summary>
    public int Server;
    private ushort _parcel;

    /// <summary>Its slot in the wheel, -1 = not filed.</summary>
    public short TimerSlot;

    // From here on: not for servers of TCP streams.
    public Link* TimerNext;
    public Link* TimerPrevious;
    public Link* ListPrevious;

    /// <summary>
    /// A server's: how often the connection was used again. A client's: the number of its stream's request.
    /// </summary>
    public int Uses;

    /// <summary>
    /// Idle server that is one client's own (http-reuse never): that client's index plus one, else 0. A client's: its
    /// stream's backend.
    /// </summary>
    public int Owner;

    /// <summary>Bytes of a server's connection that is never kept.</summary>
    public static int PlainSize
    {
        get
        {
            Link l;
            return (int)((byte*)&l.TimerNext - (byte*)&l);
        }
    }

    /// <summary>
    /// Reads in a row that filled the buffer: three switch to splice. Listener: turns that took all they might.
    /// </summary>
    public int FullReads
    {
        readonly get => _fullReads;
        set => _fullReads = (byte)Math.Min(value, byte.MaxValue);
    }

    /// <summary>Its message in the outbox of this turn, counted from 1; 0 = none. Nothing is pending then.</summary>
    public int Parcel
    {
        readonly get => _parcel;
        set => _parcel = (ushort)value;
    }

    public readonly int OutLength => BufferPool.Length(Out);

    public readonly int InLength => BufferPool.Length(In);

    /// <summary>Of a client. Only HTTP/3 has streams without a descriptor.</summary>
    public readonly int HttpMajor
    {
        get
        {
            if (!Has(LinkFlags.Stream))
            {
                return 1;
            }

            if (Fd < 0)
            {
                return 3;
            }

            return 2;
        }
    }

    public readonly bool Has(LinkFlags flags) => (Flags & flags) != 0;

    public void Set(LinkFlags flags, bool on) => Flags = on ? Flags | flags : Flags & ~flags;
}

/// <summary>sockaddr_in or sockaddr_in6.</summary>
[InlineArray(28)]
internal struct SocketAddressBytes
{
    private byte _first;
}
