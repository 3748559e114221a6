using System.Runtime.CompilerServices;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Multiplexing;

namespace Buoy.Balancer.Engine.Io;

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

/// <summary>How the bytes received on a connection are handled.</summary>
internal enum InMode : byte
{
    /// <summary>TCP, or HTTP after an upgrade: all bytes go to the peer.</summary>
    Raw,

    /// <summary>The headers of a message are expected.</summary>
    Head,

    /// <summary>A message body of <see cref="Stream.BodyOf"/> goes to the peer.</summary>
    Body,

    /// <summary>The message is complete; what follows stays in the kernel for now.</summary>
    Done,

    /// <summary>
    /// Bytes are read and discarded until the end of file, so that closing causes no reset, which could destroy the
    /// data already sent.
    /// </summary>
    Drain,

    /// <summary>The body is collected for a request that the balancer answers itself.</summary>
    Collect,

    /// <summary>
    /// For a server in TCP mode: <c>tcp-response content</c> rules inspect its data before any is forwarded.
    /// </summary>
    Inspect,

    /// <summary>For a server: the handshake with a SOCKS4 proxy in front of it is in progress.</summary>
    Socks,
}

[Flags]
internal enum LinkFlags : uint
{
    None = 0,

    /// <summary>The poller has reported the socket readable, and no read has returned EAGAIN since.</summary>
    ReadReady = 1,
    WriteReady = 2,

    /// <summary>The poller has reported the peer's close, so reading must continue after a short read.</summary>
    ReadHangUp = 4,

    /// <summary>The end of file was read.</summary>
    InEnd = 8,

    /// <summary>shutdown(WR) was done, or writing failed for good.</summary>
    OutEnd = 0x10,

    /// <summary>Closed; freed at the end of the batch, since events of it may still be in the batch.</summary>
    Dead = 0x20,
    InRunQueue = 0x40,

    /// <summary>EPOLLERR was seen.</summary>
    Error = 0x80,

    /// <summary>The bytes in <see cref="Link.In"/> have not been parsed yet (pipelining).</summary>
    InFresh = 0x100,

    /// <summary>For a client, the connection closes after this response. For a server, it must not be reused.</summary>
    CloseAfter = 0x200,

    /// <summary>
    /// Its bytes go through a channel (<see cref="IChannel"/>), not to and from its socket as they are.
    /// </summary>
    Channeled = 0x100000,

    /// <summary>
    /// The link is one stream of a multiplexed connection. Its descriptor belongs to that connection, which closes it.
    /// </summary>
    Stream = 0x200000,

    /// <summary>
    /// The link is a multiplexed (HTTP/2) connection. Its streams are other links, and it has no request of its own.
    /// </summary>
    Carrier = 0x400000,

    /// <summary>A stream whose body has no length. An HTTP/1.1 receiver gets it in chunks.</summary>
    Unsized = 0x1000000,

    /// <summary>For a client: the event that its rules wait for may have happened.</summary>
    Woken = 0x2000000,

    /// <summary>It belongs to a <see cref="SideLink"/>, and to no stream.</summary>
    Side = 0x4000000,

    /// <summary>For a server: its channel is an <see cref="IGatewayChannel"/>.</summary>
    Gateway = 0x8000000,

    // The remaining flags are for server links.

    /// <summary>The connection is established.</summary>
    Connected = 0x400,

    /// <summary>This connection, or that of this stream, was idle in the pool.</summary>
    Reused = 0x800,

    /// <summary>Waits in the pool.</summary>
    Idle = 0x1000,

    /// <summary>The body it sends goes through filters.</summary>
    Filtered = 0x2000,

    /// <summary>
    /// The client gets no body with this response, so any body that the server sends is read and discarded. On a
    /// client's link, the same applies to the rest of a request that already has its response.
    /// </summary>
    Unwanted = 0x4000,

    /// <summary>
    /// The last response was long. Of the next one only the headers are read, so that the whole body can be spliced.
    /// </summary>
    Bulky = 0x8000,

    /// <summary>Something was sent on it.</summary>
    Spoke = 0x10000,

    /// <summary>TCP_NODELAY is set, so small messages do not wait for acknowledgements.</summary>
    Hurries = 0x20000,

    /// <summary>The connection turned out to be dead before any byte of the request was sent.</summary>
    Unheard = 0x40000,

    /// <summary>
    /// The link belongs to a TCP stream. It is never reused, and its struct lacks the fields that reuse needs.
    /// </summary>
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
/// One socket (of a client, a server or a listener), with its readiness and its buffered input and output. Its address
/// never changes, and is the poller's key. It knows nothing of streams and requests. For a server connection that only
/// relays bytes, the struct is cut off before <see cref="TimerNext"/> (<see cref="LinkSlab"/>), because most memory
/// goes to thousands of idle connections.
/// </summary>
internal unsafe struct Link
{
    public LinkKind Kind;
    public InMode Mode;
    private byte _fullReads;

    /// <summary>Reserved for the link's owner. For a client it holds the stream's state.</summary>
    public byte OwnerState;
    public int Fd;

    /// <summary>Position in the slab.</summary>
    public int Index;

    /// <summary>
    /// Incremented each time the slot is reused, so that late messages for an earlier connection are recognised.
    /// </summary>
    public int Generation;
    public LinkFlags Flags;

    /// <summary>Reserved for the link's owner. For a client it holds the stream's flags.</summary>
    public uint OwnerFlags;

    /// <summary>The other side: null for a client without server, an idle server, a listener.</summary>
    public Link* Peer;

    /// <summary>When the last byte was received or sent, in ms.</summary>
    public long LastActivity;

    /// <summary>The buffer with the bytes that could not be sent yet, or null if there are none.</summary>
    public byte* Out;

    /// <summary>
    /// The buffer with received bytes that are kept: incomplete headers, a pipelined request, or the body of a request
    /// that the balancer answers itself.
    /// </summary>
    public byte* In;

    /// <summary>The next link in a list of idle server connections, a backend's queue, or the free list.</summary>
    public Link* ListNext;

    /// <summary>Pipe with bytes from this connection to its peer, -1 = none.</summary>
    public int Pipe;
    public int PipeBytes;

    /// <summary>
    /// The server's index in the configuration, or -1 if there is none yet. For a client it is the server of its
    /// stream.
    /// </summary>
    public int Server;
    private ushort _parcel;

    /// <summary>The link's slot in the timer wheel, or -1 if no timer is set.</summary>
    public short TimerSlot;

    // The fields below do not exist for the server connections of TCP streams.
    public Link* TimerNext;
    public Link* TimerPrevious;
    public Link* ListPrevious;

    /// <summary>
    /// For a server, how often the connection was reused. For a client, the number of its stream's request.
    /// </summary>
    public int Uses;

    /// <summary>
    /// For an idle server connection that is private to one client (http-reuse never), that client's index plus one,
    /// else 0. For a client, its stream's backend.
    /// </summary>
    public int Owner;

    /// <summary>The size of the struct for a server connection that is never reused.</summary>
    public static int PlainSize
    {
        get
        {
            Link l;
            return (int)((byte*)&l.TimerNext - (byte*)&l);
        }
    }

    /// <summary>
    /// The number of reads in a row that filled the buffer. Three switch to splicing. For a listener, it is the number
    /// of full accept batches in a row.
    /// </summary>
    public int FullReads
    {
        readonly get => _fullReads;
        set => _fullReads = (byte)Math.Min(value, byte.MaxValue);
    }

    /// <summary>
    /// The position of the link's message in this event loop iteration's outbox, counted from 1, or 0 for none. While
    /// it has one, <see cref="Out"/> is empty.
    /// </summary>
    public int Parcel
    {
        readonly get => _parcel;
        set => _parcel = (ushort)value;
    }

    public readonly int OutLength => BufferPool.Length(Out);

    public readonly int InLength => BufferPool.Length(In);

    /// <summary>A client's major HTTP version. Only HTTP/3 has streams without a descriptor.</summary>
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
