using Buoy.Balancer.Engine.Messages;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Io;

/// <summary>What became of bytes that were to be sent.</summary>
internal enum SendResult : byte
{
    /// <summary>All of them are on their way.</summary>
    Sent,

    /// <summary>The rest is buffered until the socket is writable.</summary>
    Later,

    /// <summary>The connection failed. What that means for its stream is the caller's matter.</summary>
    Gone,
}

/// <summary>
/// The I/O of a shard's connections. It reads, sends at once or at the end of the event loop iteration, buffers what
/// does not fit, and closes. Only this class talks to the poller. It knows nothing of streams: it reports the result of
/// a send to the caller, and never ends a stream itself.
/// </summary>
internal sealed unsafe partial class Wire(
    ShardContext shard, Workspace work, TimerWheel wheel, RunQueue runQueue) : IDisposable
{
    /// <summary>
    /// The most reads per connection in one event loop iteration. A connection with more data waits in the run queue.
    /// </summary>
    public const int FairReads = 16;

    private readonly ShardContext _shard = shard;
    private readonly TimerWheel _wheel = wheel;
    private readonly RunQueue _runQueue = runQueue;
    private readonly byte* _scratch = work.Scratch;
    private readonly int _scratchSize = work.ScratchSize;

    /// <summary>The server connections that may be reused.</summary>
    private readonly LinkSlab _servers = new(sizeof(Link));

    /// <summary>Connections to servers of TCP streams.</summary>
    private readonly LinkSlab _plain = new(Link.PlainSize);
    private readonly BufferPool _buffers = new();
    private readonly PipePool _pipes = new(shard);
    private Poller _poller;
    private Link* _dead;

    /// <summary>The highest index of a reusable server connection, plus one.</summary>
    public int Capacity => _servers.Capacity;

    /// <inheritdoc cref="BufferPool.LargeBytes"/>
    public long LargeBytes => _buffers.LargeBytes;

    /// <inheritdoc cref="Poller.Open"/>
    public void Open() => _poller.Open();

    /// <inheritdoc cref="Poller.Begin"/>
    public void Begin() => _poller.Begin();

    /// <summary>Closes the poller when the shard stops, or if it never started.</summary>
    public void End() => _poller.Close();

    /// <inheritdoc cref="Poller.Wait"/>
    public int Wait(Readiness* into, int max, int timeoutMs) => _poller.Wait(into, max, timeoutMs);

    /// <inheritdoc cref="Poller.WatchReadable"/>
    public int WatchReadable(Link* c, WakeMode wakes = WakeMode.All) => _poller.WatchReadable(c->Fd, (nint)c, wakes);

    public void Unwatch(Link* c) => _poller.Unwatch(c->Fd);

    /// <summary>Registers a connection with the poller. Returns false if the kernel refuses.</summary>
    public bool Watch(Link* c) => _poller.Watch(c->Fd, (nint)c) >= 0;

    /// <param name="fd">Its descriptor.</param>
    /// <param name="server">The index of the server that it connects to.</param>
    /// <param name="kept">May it serve more than one stream?</param>
    public Link* TakeServer(int fd, int server, bool kept)
    {
        var s = (kept ? _servers : _plain).Take(LinkKind.Server);
        s->Fd = fd;
        s->Server = server;
        s->LastActivity = _shard.Now;
        return s;
    }

    // Receiving.

    /// <summary>
    /// Reads like <see cref="Poller.Receive"/>, and clears <see cref="LinkFlags.ReadReady"/> if the read shows that
    /// the connection is drained.
    /// </summary>
    public nint Read(Link* c, byte* into, nint want)
    {
        nint r = Receive(c, into, want);
        if (r > 0)
        {
            c->LastActivity = _shard.Now;
            if (r < want && IsEmpty(c))
            {
                c->Flags &= ~LinkFlags.ReadReady;
            }
        }
        else if (r == -EAGAIN)
        {
            c->Flags &= ~LinkFlags.ReadReady;
        }

        return r;
    }

    /// <summary>Updates a link's flags after a read that returned no bytes.</summary>
    public static void NoteEnd(Link* src, nint result)
    {
        if (result == -EAGAIN)
        {
            src->Flags &= ~LinkFlags.ReadReady;
        }
        else if (result == 0)
        {
            src->Flags |= LinkFlags.InEnd;
        }
        else if (result != -EINTR)
        {
            // After a reset, nothing more can be received or sent on this link. Bytes already received still go to the
            // other side.
            src->Flags |= LinkFlags.InEnd | LinkFlags.OutEnd | LinkFlags.Error;
        }
    }

    /// <summary>
    /// Discards unread input before a close, because it would make the kernel send a reset. Returns the number of bytes
    /// discarded.
    /// </summary>
    public nint TakeUnread(Link* c)
    {
        nint taken = 0;
        for (int i = 0; i < FairReads && c->Fd >= 0; i++)
        {
            nint more = Receive(c, _scratch, _scratchSize);
            if (more <= 0)
            {
                break;
            }

            taken += more;
        }

        return taken;
    }

    /// <summary>Keeps received bytes for later.</summary>
    public void SaveIn(Link* c, byte* data, int length) => c->In = _buffers.Fill(c->In, data, length);

    /// <summary>
    /// Handles bytes after the end of a message. A client's are kept as its next request. A server's are garbage, so
    /// its connection is not reused.
    /// </summary>
    public void KeepBeyond(Link* src, byte* data, int length)
    {
        if (src->Kind == LinkKind.Client)
        {
            SaveIn(src, data, length);
            src->Flags |= LinkFlags.InFresh;
        }
        else
        {
            src->Flags |= LinkFlags.CloseAfter;
        }
    }

    /// <summary>Buffers a stream's data until it has a server connection.</summary>
    public void Hold(Stream* c, byte* payload, int length)
    {
        if (length > 0)
        {
            c->Hold = _buffers.Fill(c->Hold, payload, length);
        }
    }

    /// <summary>Adds to what a stream holds.</summary>
    public void HoldMore(Stream* c, byte* data, int length) => c->Hold = _buffers.Append(c->Hold, data, length);

    public void ReleaseOut(Link* c)
    {
        if (c->Out != null)
        {
            _buffers.Return(c->Out);
            c->Out = null;
        }
    }

    public void ReleaseIn(Link* c)
    {
        if (c->In != null)
        {
            _buffers.Return(c->In);
            c->In = null;
        }
    }

    public void ReleaseHold(Stream* c)
    {
        if (c->Hold != null)
        {
            _buffers.Return(c->Hold);
            c->Hold = null;
        }
    }

    // Sending.

    /// <summary>
    /// Sends what it can, at once or at the end of the event loop iteration, and buffers the rest. Returns false if the
    /// connection failed.
    /// </summary>
    public bool Send(Link* dst, byte* data, int length)
    {
        if (length == 0)
        {
            return true;
        }

        EnsureNoDelay(dst);
        int sent = 0;
        if (dst->OutLength == 0)
        {
            // A multiplexed stream needs no outbox, because its connection already collects output until the end of the
            // event loop iteration.
            if (!dst->Has(LinkFlags.Stream) && Post(dst, data, length))
            {
                return true;
            }

            if (!Deliver(dst))
            {
                return false;
            }
        }

        if (dst->OutLength == 0)
        {
            // The timeout for taking these bytes starts here, even if the socket accepts none of them.
            dst->LastActivity = _shard.Now;
            nint r = Put(dst, data, length);
            if (r == length)
            {
                return true;
            }

            if (r > 0)
            {
                sent = (int)r;
            }
            else if (r is not (-EAGAIN or -EINTR))
            {
                Break(dst);
                return false;
            }

            dst->Flags &= ~LinkFlags.WriteReady;
        }

        Append(dst, data + sent, length - sent);
        return true;
    }

    /// <summary>
    /// Sends a request on a reused connection. Returns false if the connection turns out to be dead before any byte was
    /// sent, so that another one can send the request.
    /// </summary>
    /// <param name="s">The connection.</param>
    /// <param name="request">The request.</param>
    /// <param name="length">The length of the request.</param>
    /// <param name="whole">
    /// Whether the request is complete, so that it can still be sent elsewhere if the connection later turns out to be
    /// dead.
    /// </param>
    public bool SendFirst(Link* s, byte* request, int length, bool whole)
    {
        EnsureNoDelay(s);
        bool isQueued = whole && !s->Has(LinkFlags.Stream) && PostRequest(s, request, length);
        nint r = isQueued ? length : Put(s, request, length);
        if (r < 0 && r is not (-EAGAIN or -EINTR))
        {
            return false;
        }

        int sent = (int)Math.Max(0, r);
        if (sent < length)
        {
            Append(s, request + sent, length - sent);
        }

        return true;
    }

    /// <summary>
    /// Sets TCP_NODELAY before the second send to a server. The first message is never delayed, but later ones would
    /// wait for its acknowledgement. Clients inherit TCP_NODELAY from their listener.
    /// </summary>
    private static void EnsureNoDelay(Link* dst)
    {
        if (dst->Kind != LinkKind.Server || dst->Has(LinkFlags.Hurries))
        {
            return;
        }

        if (!dst->Has(LinkFlags.Spoke))
        {
            dst->Flags |= LinkFlags.Spoke;
            return;
        }

        dst->Flags |= LinkFlags.Hurries;
        int one = 1;
        _ = setsockopt(dst->Fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(int));
    }

    public void Append(Link* dst, byte* data, int length) => dst->Out = _buffers.Append(dst->Out, data, length);

    /// <summary>Sends pending bytes.</summary>
    /// <param name="keep">How many bytes at the end to leave unsent.</param>
    public SendResult Flush(Link* dst, int keep = 0)
    {
        while (dst->OutLength > keep)
        {
            EnsureNoDelay(dst);
            nint r = Put(dst, BufferPool.Start(dst->Out), dst->OutLength - keep);
            if (r > 0)
            {
                dst->LastActivity = _shard.Now;
                BufferPool.Skip(dst->Out, (int)r);
            }
            else if (r == -EAGAIN)
            {
                dst->Flags &= ~LinkFlags.WriteReady;
                return SendResult.Later;
            }
            else if (r != -EINTR)
            {
                return Break(dst);
            }
        }

        if (keep == 0)
        {
            ReleaseOut(dst);
        }

        return SendResult.Sent;
    }

    /// <summary>Marks a connection as no longer writable. What it sent before can still be read.</summary>
    private SendResult Break(Link* dst)
    {
        ReleaseOut(dst);
        DropParcel(dst);
        dst->Flags |= LinkFlags.OutEnd;
        return SendResult.Gone;
    }

    // Splicing from socket to socket through a pipe.

    /// <summary>
    /// Gets a pipe for the bytes that a connection sends to its peer. Returns false if there is none, or the bytes must
    /// not be spliced.
    /// </summary>
    public bool TakePipe(Link* src)
    {
        if (src->Pipe < 0 && _pipes.IsOn && MaySplice(src, src->Peer))
        {
            src->Pipe = _pipes.Rent(src);
        }

        return src->Pipe >= 0;
    }

    /// <summary>Splices from the socket into its pipe. It returns the same results as <see cref="Receive"/>.</summary>
    public nint FillPipe(Link* src, nint want)
    {
        nint r = _poller.Splice(src->Fd, _pipes.WriteEnd(src->Pipe), want);
        if (r > 0)
        {
            src->PipeBytes = (int)r;
            src->LastActivity = _shard.Now;
        }

        return r;
    }

    /// <summary>Splices from the source's pipe into the destination's socket.</summary>
    public SendResult EmptyPipe(Link* src, Link* dst)
    {
        if (dst->Parcel != 0)
        {
            if (!Deliver(dst, last: src->PipeBytes > 0))
            {
                return SendResult.Gone;
            }

            if (dst->OutLength > 0)
            {
                return SendResult.Later;
            }
        }

        EnsureNoDelay(dst);
        while (src->PipeBytes > 0)
        {
            nint r = _poller.Splice(_pipes.ReadEnd(src->Pipe), dst->Fd, src->PipeBytes);
            if (r > 0)
            {
                src->PipeBytes -= (int)r;
                dst->LastActivity = _shard.Now;
            }
            else if (r == -EAGAIN)
            {
                dst->Flags &= ~LinkFlags.WriteReady;
                return SendResult.Later;
            }
            else if (r != -EINTR)
            {
                return Break(dst);
            }
        }

        return SendResult.Sent;
    }

    /// <summary>Gives a connection's pipe back, where it has one.</summary>
    public void ReturnPipe(Link* src)
    {
        if (src->Pipe < 0)
        {
            return;
        }

        if (src->PipeBytes > 0)
        {
            _pipes.Discard(src->Pipe);
        }
        else
        {
            _pipes.Return(src->Pipe);
        }

        src->Pipe = -1;
        src->PipeBytes = 0;
    }

    public void ClosePipes() => _pipes.CloseAll(_buffers, _scratch, _scratchSize);

    // Closing.

    /// <summary>
    /// Closes the socket and frees what it holds; the struct lives to the end of the event loop iteration.
    /// </summary>
    public void Close(Link* c)
    {
        if (c->Has(LinkFlags.Dead))
        {
            return;
        }

        if (c->Parcel != 0)
        {
            // Try to send the last queued message, and ignore a failure. The FIN goes out together with it.
            var parcel = _parcels + c->Parcel - 1;
            _ = Put(c, _outbox + parcel->Offset, parcel->Length, more: true);
        }

        CloseDescriptor(c);
        Bury(c);
    }

    /// <summary>
    /// Detaches a link from its socket, and drops its timer and buffers. The link and its owner stay.
    /// </summary>
    public void Forget(Link* c)
    {
        _wheel.Remove(c);
        DropBuffers(c);
        c->Fd = -1;
    }

    /// <summary>
    /// Marks a link as dead, to be freed at the end of the event loop iteration. Its descriptor is already closed, or
    /// belongs to another shard.
    /// </summary>
    public void Bury(Link* c)
    {
        _wheel.Remove(c);
        DropBuffers(c);
        DropParcel(c);
        c->Flags |= LinkFlags.Dead;
        c->ListNext = _dead;
        _dead = c;
    }

    private void DropBuffers(Link* c)
    {
        ReleaseOut(c);
        ReleaseIn(c);
        if (c->Kind == LinkKind.Client)
        {
            ReleaseHold((Stream*)c);
        }

        ReturnPipe(c);
    }

    /// <summary>
    /// Frees the dead links at the end of the event loop iteration, when no event of the batch can refer to them any
    /// more.
    /// </summary>
    public void FreeDead()
    {
        _opened = 0;
        while (_dead != null)
        {
            var c = _dead;
            _dead = c->ListNext;
            _runQueue.Forget(c);
            if (c->Kind == LinkKind.Server)
            {
                var slab = c->Has(LinkFlags.Plain) ? _plain : _servers;
                slab.Return(c);
            }
            else if (c->Kind != LinkKind.Listener)
            {
                _shard.Clients.Return(c);
            }
        }
    }

    /// <summary>Closes all connections when the shard stops.</summary>
    public void CloseAll()
    {
        CloseAll(_shard.Clients);
        CloseAll(_servers);
        CloseAll(_plain);
    }

    private void CloseAll(LinkSlab slab)
    {
        for (int i = 0; i < slab.Capacity; i++)
        {
            var c = slab[i];
            if (c->Kind is LinkKind.Client or LinkKind.Server && !c->Has(LinkFlags.Dead))
            {
                CloseDescriptor(c);
                DropBuffers(c);
                slab.Return(c);
            }
        }
    }

    public void Dispose()
    {
        _pipes.Dispose();
        _buffers.Dispose();
        _servers.Dispose();
        _plain.Dispose();
        DisposeOutbox();
    }
}
