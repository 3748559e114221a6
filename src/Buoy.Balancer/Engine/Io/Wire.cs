using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>What became of bytes that were to be sent.</summary>
internal enum SendResult : byte
{
    /// <summary>All of them are on their way.</summary>
    Sent,

    /// <summary>The rest waits for room.</summary>
    Later,

    /// <summary>The connection failed. What that means for its stream is the caller's matter.</summary>
    Gone,
}

/// <summary>
/// A shard's connections and their bytes: reads, sends now or at the end of the turn, keeps what does not fit, closes.
/// It alone talks to the poller, and knows nothing of streams: who sends is told what became of it, and nobody is ended
/// here.
/// </summary>
internal sealed unsafe partial class Wire<TPoller>(
    ShardContext shard, Workspace work, TimerWheel wheel, RunQueue runQueue) : IDisposable
    where TPoller : struct, IPoller
{
    /// <summary>Reads per connection and turn; who has more to read waits for the others (run queue).</summary>
    public const int FairReads = 16;

    private readonly ShardContext _shard = shard;
    private readonly TimerWheel _wheel = wheel;
    private readonly RunQueue _runQueue = runQueue;
    private readonly byte* _scratch = work.Scratch;
    private readonly int _scratchSize = work.ScratchSize;

    /// <summary>Connections to servers that may be kept.</summary>
    private readonly LinkSlab _servers = new(sizeof(Link));

    /// <summary>Connections to servers of TCP streams.</summary>
    private readonly LinkSlab _plain = new(Link.PlainSize);
    private readonly BufferPool _buffers = new();
    private readonly PipePool _pipes = new(shard);
    private TPoller _poller = new();
    private Link* _dead;

    /// <summary>Highest index of a server's connection that may be kept, plus one.</summary>
    public int Capacity => _servers.Capacity;

    /// <inheritdoc cref="BufferPool.LargeBytes"/>
    public long LargeBytes => _buffers.LargeBytes;

    /// <inheritdoc cref="IPoller.Open"/>
    public void Open() => _poller.Open();

    /// <inheritdoc cref="IPoller.Begin"/>
    public void Begin() => _poller.Begin();

    /// <summary>The shard ends, or never began.</summary>
    public void End() => _poller.Close();

    /// <inheritdoc cref="IPoller.Wait"/>
    public int Wait(Readiness* into, int max, int timeoutMs) => _poller.Wait(into, max, timeoutMs);

    /// <inheritdoc cref="IPoller.WatchReadable"/>
    public int WatchReadable(Link* c, WakeMode wakes = WakeMode.All) => _poller.WatchReadable(c->Fd, (nint)c, wakes);

    public void Unwatch(Link* c) => _poller.Unwatch(c->Fd);

    /// <summary>Registers a connection. False where the kernel refuses.</summary>
    public bool Watch(Link* c, bool connecting = false) => _poller.Watch(c->Fd, (nint)c, connecting) >= 0;

    /// <summary>Lets go of a connection so that another shard may have it; false where it must stay.</summary>
    public bool Release(Link* c) => !c->Has(LinkFlags.Channeled) && _poller.Release(c->Fd);

    /// <inheritdoc cref="IPoller.Settle"/>
    public bool Settle(Link* c) => !c->Has(LinkFlags.Channeled) && _poller.Settle(c->Fd);

    /// <param name="fd">Its descriptor.</param>
    /// <param name="server">Where it goes to.</param>
    /// <param name="kept">May it serve more than one stream?</param>
    public Link* TakeServer(int fd, int server, bool kept)
    {
        var s = (kept ? _servers : _plain).Take(LinkKind.Server);
        s->Fd = fd;
        s->Server = server;
        s->LastActivity = _shard.Now;
        return s;
    }

    // Bytes that come.

    /// <summary>
    /// Reads as <see cref="IPoller.Receive"/>, and notes on the connection what a short read or none says.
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

    /// <summary>Takes note of a read without bytes.</summary>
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
            // Reset: nothing comes any more, and nothing can be sent there; what is in hand still goes to the other
            // side.
            src->Flags |= LinkFlags.InEnd | LinkFlags.OutEnd | LinkFlags.Error;
        }
    }

    /// <summary>Before a close: bytes that nobody read would make the kernel reset the connection instead.</summary>
    public nint TakeUnread(Link* c)
    {
        nint taken = 0;
        for (int i = 0; i < FairReads && c->Fd >= 0 && Receive(c, _scratch, _scratchSize) is > 0 and var more; i++)
        {
            taken += more;
        }

        return taken;
    }

    /// <summary>Keeps received bytes for later.</summary>
    public void SaveIn(Link* c, byte* data, int length) => c->In = _buffers.Fill(c->In, data, length);

    /// <summary>Bytes behind a message: a client's next request, or a server's nonsense.</summary>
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

    /// <summary>Keeps what a stream has for its server until there is one.</summary>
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

    // Bytes that go.

    /// <summary>
    /// Sends now or at the end of the turn what can be sent, keeps the rest. False when the connection failed.
    /// </summary>
    public bool Send(Link* dst, byte* data, int length)
    {
        if (length == 0)
        {
            return true;
        }

        Hurry(dst);
        int sent = 0;
        if (dst->OutLength == 0)
        {
            // What a stream says waits for the end of the turn in its connection.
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
            // Also if it takes nothing: its time to take these bytes starts now.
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
    /// Sends a request on a kept connection. False where that turns out to be dead before a byte was sent: another one
    /// may have it.
    /// </summary>
    /// <param name="s">The connection.</param>
    /// <param name="request">The request.</param>
    /// <param name="length">Of that.</param>
    /// <param name="whole">
    /// It is here to the end, so that it can still be sent elsewhere when nobody listens any more.
    /// </param>
    public bool SendFirst(Link* s, byte* request, int length, bool whole)
    {
        Hurry(s);
        nint r = whole && !s->Has(LinkFlags.Stream) && PostRequest(s, request, length) ? length
            : Put(s, request, length);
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
    /// Before something is sent. The first message to a server waits for nothing; from the second on it would for the
    /// first one's acknowledgement. Clients have TCP_NODELAY from their listener.
    /// </summary>
    private static void Hurry(Link* dst)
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
    /// <param name="keep">So many at their end stay.</param>
    public SendResult Flush(Link* dst, int keep = 0)
    {
        while (dst->OutLength > keep)
        {
            Hurry(dst);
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

    /// <summary>A connection cannot be written to any more. What it sent before can still be read.</summary>
    private SendResult Break(Link* dst)
    {
        ReleaseOut(dst);
        DropParcel(dst);
        dst->Flags |= LinkFlags.OutEnd;
        return SendResult.Gone;
    }

    // Bytes that go from socket to socket by way of a pipe.

    /// <summary>
    /// A pipe for what a connection sends to its peer; false where there is none, or bytes must not go that way.
    /// </summary>
    public bool TakePipe(Link* src)
    {
        if (src->Pipe < 0 && _pipes.IsOn && MaySplice(src, src->Peer))
        {
            src->Pipe = _pipes.Rent(src);
        }

        return src->Pipe >= 0;
    }

    /// <summary>Socket to pipe; as <see cref="Receive"/>.</summary>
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

    /// <summary>Pipe to socket.</summary>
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

        Hurry(dst);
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

    // The end.

    /// <summary>Closes the socket and frees what it holds; the struct lives to the end of the turn.</summary>
    public void Close(Link* c)
    {
        if (c->Has(LinkFlags.Dead))
        {
            return;
        }

        if (c->Parcel != 0)
        {
            // Its last words, whether they arrive or not; the end travels with them.
            var parcel = _parcels + c->Parcel - 1;
            _ = Put(c, _outbox + parcel->Offset, parcel->Length, more: true);
        }

        CloseDescriptor(c);
        Bury(c);
    }

    /// <summary>The connection has no socket any more, and nothing that belonged to it; its owner stays.</summary>
    public void Forget(Link* c)
    {
        _wheel.Remove(c);
        DropBuffers(c);
        c->Fd = -1;
    }

    /// <summary>What is left of a connection whose descriptor is closed, or another shard's by now.</summary>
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

    /// <summary>The end of the turn: no event of the batch can name them any more.</summary>
    public void FreeDead()
    {
        _opened = 0;
        while (_dead != null)
        {
            var c = _dead;
            _dead = c->ListNext;
            _runQueue.Forget(c);
            if (c->Kind != LinkKind.Listener)
            {
                (c->Kind != LinkKind.Server ? _shard.Clients : c->Has(LinkFlags.Plain) ? _plain : _servers).Return(c);
            }
        }
    }

    /// <summary>The shard ends: so do all connections.</summary>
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
