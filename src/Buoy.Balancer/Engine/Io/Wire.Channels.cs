using Buoy.Balancer.Configuration;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Io;

internal enum SocketRead : byte
{
    /// <summary>The socket was not read, filled the whole buffer, or has an end of file to report.</summary>
    MayHaveMore,

    /// <summary>The socket had no more bytes, but an end of file may follow them.</summary>
    Short,
    WouldBlock,
}

/// <content>
/// Sends and receives either directly on a plain socket or through a link's channel. A link's buffered output
/// (<see cref="Link.Out"/>, the outbox) has not been through its channel yet.
/// </content>
internal sealed unsafe partial class Wire
{
    /// <summary>The most handshake steps in one event loop iteration.</summary>
    private const int MaxOpened = 8;
    private readonly ChannelTable _channels = shard.Channels;
    private int _opened;

    /// <summary>The result of the last socket read during the latest <see cref="Receive"/> from a channel.</summary>
    private SocketRead _lastRead;

    private sealed class UnderlyingSocket(Wire wire, int fd) : IUnderlyingSocket
    {
        public void Reuse(int descriptor) => fd = descriptor;

        public nint Receive(byte* into, nint length)
        {
            nint read = wire._poller.Receive(fd, into, length);
            if (read == -EAGAIN)
            {
                wire._lastRead = SocketRead.WouldBlock;
            }
            else
            {
                wire._lastRead = read > 0 && read < length ? SocketRead.Short : SocketRead.MayHaveMore;
            }

            return read;
        }

        public nint Send(byte* data, nint length, bool more) => wire._poller.Send(fd, data, length, more);

        public void End() => _ = shutdown(fd, SHUT_WR);
    }

    /// <summary>
    /// Gives a new client connection a channel, if its bind needs one, and returns true in that case. The channel takes
    /// the first bytes, and must then be opened (<see cref="Open(Link*)"/>).
    /// </summary>
    public bool Accept(Link* c, BindConfig bind, ReadOnlySpan<byte> first) =>
        _shard.Plane.Channels is { } channels && Attach(c, channels.Accept(bind, ReusedSocket(c), first));

    private UnderlyingSocket ReusedSocket(Link* c)
    {
        var socket = (UnderlyingSocket)(_channels.SocketOf(c) ??= SocketOf(c));
        socket.Reuse(c->Fd);
        return socket;
    }

    /// <summary>
    /// Gives a new server connection a channel, if its server needs one, and returns true in that case.
    /// </summary>
    public bool Connect(Link* s, ServerConfig server, string? name, bool isRetry) =>
        _shard.Plane.Channels is { } channels
        && Attach(s, channels.Connect(server, ReusedSocket(s), name, isRetry));

    public IUnderlyingSocket SocketOf(Link* link) => new UnderlyingSocket(this, link->Fd);

    /// <summary>
    /// Sends a few bytes directly on the socket, bypassing a channel that is not open yet. Returns false if not all
    /// were sent.
    /// </summary>
    public bool SendBelow(Link* s, byte* data, int length) => _poller.Send(s->Fd, data, length) == length;

    /// <summary>Attaches a channel to a link, for example to one that has no socket of its own.</summary>
    public void Carry(Link* c, IChannel channel) => _ = Attach(c, channel);

    private bool Attach(Link* link, IChannel? channel)
    {
        if (channel is null)
        {
            return false;
        }

        _channels.Add(link, channel);
        return true;
    }

    /// <summary>
    /// Calls <see cref="IChannel.Open"/>. A handshake takes a good part of a millisecond, so a client that comes late
    /// in an event loop iteration waits for the next iteration. A server does not, or a rush of new clients would use
    /// up its <c>timeout connect</c>.
    /// </summary>
    public nint Open(Link* link)
    {
        if (_opened++ >= MaxOpened && link->Kind != LinkKind.Server)
        {
            link->Flags |= LinkFlags.ReadReady;
            _runQueue.Add(link);
            return -EAGAIN;
        }

        nint result = _channels[link].Open();

        // If the peer's close was reported together with the last bytes, the poller does not report it again.
        if (result == -EAGAIN && link->Has(LinkFlags.ReadHangUp))
        {
            return _channels[link].Open();
        }

        return result;
    }

    /// <inheritdoc cref="IChannel.Protocol"/>
    public string? ProtocolOf(Link* link) => link->Has(LinkFlags.Channeled) ? _channels[link].Protocol : null;

    /// <summary>
    /// Whether the link may wait for an event after a short read. Events are edge-triggered, so only a read of the
    /// socket in this very call shows that it is empty. A stream has no socket, and its connection wakes it.
    /// </summary>
    private bool IsEmpty(Link* c) => !c->Has(LinkFlags.ReadHangUp) && (!c->Has(LinkFlags.Channeled)
        || ((_lastRead != SocketRead.MayHaveMore || c->Has(LinkFlags.Stream)) && !_channels[c].HasMore));

    /// <summary>
    /// Limits a read to what the receiver can take. Bytes that an HTTP/2 stream cannot send yet would only be buffered
    /// here. The limit is a little higher, so that the stream has pending output and its becoming writable is noticed.
    /// </summary>
    public nint Bounded(Link* to, nint want)
    {
        if (to->Has(LinkFlags.Stream))
        {
            return Math.Min(want, _channels.StreamOf(to).Room + SpillLimit);
        }

        return want;
    }

    private const int SpillLimit = 4096;

    /// <inheritdoc cref="Poller.Receive"/>
    public nint Receive(Link* c, byte* into, nint want)
    {
        if (c->Has(LinkFlags.Channeled))
        {
            return ReceiveFromChannel(c, into, want);
        }

        return _poller.Receive(c->Fd, into, want);
    }

    private nint ReceiveFromChannel(Link* c, byte* into, nint want)
    {
        while (true)
        {
            _lastRead = SocketRead.MayHaveMore;
            nint read = _channels[c].Receive(into, want);

            // Read again if the peer has hung up and a short read gave only part of a TLS record, because the poller
            // does not report the hang-up a second time.
            if (read != -EAGAIN || _lastRead != SocketRead.Short || !c->Has(LinkFlags.ReadHangUp))
            {
                return read;
            }
        }
    }

    /// <inheritdoc cref="Poller.Send"/>
    private nint Put(Link* to, byte* data, nint length, bool more = false)
    {
        if (to->Has(LinkFlags.Channeled))
        {
            return _channels[to].Send(data, length, more);
        }

        return _poller.Send(to->Fd, data, length, more);
    }

    /// <summary>Shuts down the sending side of a link.</summary>
    public void EndSending(Link* dst)
    {
        if (dst->Has(LinkFlags.Channeled))
        {
            _channels[dst].End();
        }
        else
        {
            _ = shutdown(dst->Fd, SHUT_WR);
        }

        dst->Flags |= LinkFlags.OutEnd;
    }

    /// <summary>May the kernel move bytes from one to the other?</summary>
    private bool MaySplice(Link* src, Link* dst) =>
        ((src->Flags | dst->Flags) & LinkFlags.Channeled) == 0
        || ((!src->Has(LinkFlags.Channeled) || _channels[src].MaySplice)
            && (!dst->Has(LinkFlags.Channeled) || _channels[dst].MaySplice));

    private void CloseDescriptor(Link* link)
    {
        bool isReset = ServerClose.Prepare(link);
        if (link->Has(LinkFlags.Channeled))
        {
            if (_channels[link].IsFlooded)
            {
                _shard.ReportGuard(State.Guard.TlsRecords, link);
            }

            _channels.Close(link);
            ServerClose.SendCloseNotify(link, isReset);
        }

        if (link->Fd >= 0 && !link->Has(LinkFlags.Stream))
        {
            _poller.CloseDescriptor(link->Fd);
        }
    }
}
