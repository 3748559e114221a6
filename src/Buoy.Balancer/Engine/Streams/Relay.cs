using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Balancer.Filters;
using Buoy.Http;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Streams;

/// <summary>The state of one direction after its bytes were forwarded.</summary>
internal enum RelayResult : byte
{
    /// <summary>The source has no more for now, or its message is complete.</summary>
    All,

    /// <summary>The receiver takes nothing, so the source is not read.</summary>
    Blocked,

    /// <summary>The source has closed, and all its bytes were sent.</summary>
    Ended,

    /// <summary>The body's framing is broken.</summary>
    BadBody,

    /// <summary>The receiver's connection failed.</summary>
    Gone,
}

/// <summary>
/// Forwards bytes between two joined links, by copying or with splice(2) through a pipe, for TCP, tunnels and HTTP
/// bodies alike. A direction never reads while its receiver has bytes unsent, so memory is bounded by one read per
/// direction.
/// </summary>
internal sealed unsafe class Relay(
    ShardContext shard, Workspace work, RuleStreams streams, Wire wire, RunQueue runQueue, TimerWheel wheel)
{
    /// <summary>
    /// The number of full reads after which a direction uses splice(2). They need not be consecutive, as long as every
    /// iteration of the event loop has one: a sender whose window is a buffer and a half never fills three in a row.
    /// </summary>
    public const int SpliceAfter = 3;

    /// <summary>A body with more than this to come is spliced at once.</summary>
    public const int SpliceFrom = 65536;

    /// <summary>
    /// Bytes of a request that are held at most, in case its HTTP/2 server refuses it: the headers and a stream's usual
    /// first window, which is all that such a server lets us send.
    /// </summary>
    private const int MaxHeld = 96 * 1024;

    /// <summary>Below this a splice costs more than a copy.</summary>
    private const int SpliceMinimum = 8192;

    private readonly ShardContext _shard = shard;
    private readonly Workspace _work = work;
    private readonly byte* _scratch = work.Scratch;
    private readonly byte* _headOut = work.HeadOut;
    private readonly int _scratchSize = work.ScratchSize;
    private readonly RuleStreams _streams = streams;
    private readonly Wire _wire = wire;
    private readonly RunQueue _runQueue = runQueue;
    private readonly ChannelTable _channels = shard.Channels;
    private readonly FramedBodies _framed = new(shard.Channels, work);

    /// <inheritdoc cref="HedgedConnects.IsFree"/>
    private readonly bool[] _free =
        [.. shard.Config.Proxies.Select(
            p => shard.Plane.State.Latency is not null && HedgedConnects.IsFree(p))];

    /// <summary>Returns the new count towards <see cref="SpliceAfter"/> after a read.</summary>
    /// <param name="first">True for the first read in this iteration of the event loop.</param>
    public static int FullReadsAfter(int count, bool full, bool first)
    {
        if (full)
        {
            return count + 1;
        }

        if (first)
        {
            return 0;
        }

        return count;
    }

    /// <summary>Forwards a link's bytes to its peer until the link has no more or the peer accepts no more.</summary>
    /// <param name="src">The link that is read.</param>
    /// <param name="c">The stream.</param>
    public RelayResult Move(Link* src, Stream* c)
    {
        var dst = src->Peer;
        for (int reads = 0; ;)
        {
            if (dst->OutLength > 0 || src->PipeBytes > 0)
            {
                var sent = SendResult.Sent;
                if (dst->OutLength != 0)
                {
                    sent = src->Has(LinkFlags.Filtered) ? FlushFiltered(c, src) : _wire.Flush(dst);
                }

                if (sent == SendResult.Sent && src->PipeBytes > 0)
                {
                    sent = _wire.EmptyPipe(src, dst);
                }

                if (sent != SendResult.Sent)
                {
                    return sent == SendResult.Gone ? RelayResult.Gone : RelayResult.Blocked;
                }

                // The source was not read meanwhile, so its idle time counts from here.
                src->LastActivity = _shard.Now;
            }

            if (src->Mode == InMode.Body && c->BodyOf(src).Done)
            {
                // The receiver's timer starts here, also if the end came without bytes.
                src->Mode = InMode.Done;
                dst->LastActivity = _shard.Now;
            }

            if (src->Mode is not (InMode.Raw or InMode.Body))
            {
                return RelayResult.All;
            }

            if (src->Has(LinkFlags.InEnd))
            {
                if (dst->Parcel == 0)
                {
                    return RelayResult.Ended;
                }

                if (!_wire.Deliver(dst, last: src->Mode == InMode.Raw))
                {
                    return RelayResult.Gone;
                }

                continue;
            }

            if (!src->Has(LinkFlags.ReadReady))
            {
                return RelayResult.All;
            }

            if (++reads > Wire.FairReads)
            {
                _runQueue.Add(src);
                return RelayResult.All;
            }

            if (ShouldSplice(src, c))
            {
                Splice(src, c);
                continue;
            }

            var moved = Copy(src, dst, c, first: reads == 1);
            if (moved != RelayResult.All)
            {
                return moved;
            }
        }
    }

    /// <summary>Marks the side that has timed out as half-closed, and returns its link.</summary>
    public static Link* EndTimedOutSide(Stream* c, bool server)
    {
        var side = server ? c->ServerLink : &c->Client;
        side->Flags |= LinkFlags.InEnd;
        c->NoteEnd(server ? 's' : 'c', 'D');
        if (server)
        {
            CountServerAbort(c);
        }
        else
        {
            CountClientAbort(c);
        }

        return side;
    }

    private bool ShouldSplice(Link* src, Stream* c)
    {
        if (src->Has(LinkFlags.Filtered | LinkFlags.Unwanted))
        {
            return false;
        }

        bool wanted = src->Mode == InMode.Raw || c->BodyOf(src).Kind == BodyKind.Close
            ? src->FullReads >= SpliceAfter
            : c->BodyOf(src).Kind == BodyKind.Length && c->BodyOf(src).Left > SpliceFrom;

        // What a pipe holds cannot be handed over with the sockets.
        return wanted && !(c->Has(StreamFlags.MayLeave) && c->Unprotected != Buoy.Splice.UnprotectedReason.Successor
            && _shard.Now >= SpliceSources.DueOf(c)) && _wire.TakePipe(src);
    }

    /// <summary>Moves bytes from the socket into a pipe. The loop in <see cref="Move"/> handles the result.</summary>
    private void Splice(Link* src, Stream* c)
    {
        nint want = PipePool.PipeSize;
        if (src->Mode == InMode.Body && c->BodyOf(src).Kind == BodyKind.Length)
        {
            want = (nint)Math.Min(want, c->BodyOf(src).Left);
        }

        nint r = _wire.FillPipe(src, want);
        if (r <= 0)
        {
            Wire.NoteEnd(src, r);
            return;
        }

        if (src->Mode == InMode.Body)
        {
            c->BodyOf(src).Skip(r);
        }

        if (r < SpliceMinimum)
        {
            src->FullReads = 0;
        }

        CountReceived(src, c, r);
        CountSpliced(src, c, r);
    }

    /// <summary>Copies bytes from one socket to the other through the scratch buffer.</summary>
    private RelayResult Copy(Link* src, Link* dst, Stream* c, bool first)
    {
        nint want = _scratchSize;
        if (src->Mode == InMode.Body && c->BodyOf(src).Kind == BodyKind.Length)
        {
            want = (nint)Math.Min(want, c->BodyOf(src).Left);
        }

        want = _wire.Bounded(dst, want);
        nint r = _wire.Read(src, _scratch, want);
        if (r <= 0 && r != IMessageChannel.EndOfBody)
        {
            Wire.NoteEnd(src, r);
            return RelayResult.All;
        }

        r = Math.Max(r, 0);
        src->FullReads = FullReadsAfter(src->FullReads, full: r == want, first);
        CountReceived(src, c, r);
        int n = (int)r;
        if (src->Mode == InMode.Raw && (c->Hold != null || c->BytesIn == r) && !c->Has(StreamFlags.Http))
        {
            KeepHello(src, c, n);
        }

        if (src->Mode != InMode.Body)
        {
            return Send(c, src, _scratch, 0, n) ? RelayResult.All : RelayResult.Gone;
        }

        if (_channels.FramingOf(src) == Framing.Ended)
        {
            c->BodyOf(src).End();
        }

        int have = n;
        n = _work.TakeBody(ref c->BodyOf(src), 0, ref have);
        if (n < 0)
        {
            return RelayResult.BadBody;
        }

        if (n < have)
        {
            _wire.KeepBeyond(src, _scratch + n, have - n);
        }

        if (src->Has(LinkFlags.Unwanted))
        {
            CountOut(c, -r);
            _ = c->BodyOf(src).TakeFraming();
            return RelayResult.All;
        }

        if (src == &c->Client && c->Hold != null)
        {
            HoldMore(c, n);
        }

        return SendPart(c, src, _scratch, 0, n) ? RelayResult.All : RelayResult.Gone;
    }

    /// <summary>
    /// Discards the rest of a request that already has its response. Returns null once the next request may be read.
    /// </summary>
    public Outcome? DiscardRequest(Stream* c)
    {
        for (int reads = 0; !c->RequestBody.Done; reads++)
        {
            if (reads == Wire.FairReads)
            {
                _runQueue.Add(&c->Client);
                return Next.Wait;
            }

            int have = (int)_wire.Read(&c->Client, _scratch, _scratchSize);
            int used = have > 0 ? _work.TakeBody(ref c->RequestBody, 0, ref have) : -1;
            if (used < 0)
            {
                return have == -EAGAIN ? Next.Wait : Next.Close;
            }

            if (used < have)
            {
                _wire.KeepBeyond(&c->Client, _scratch + used, have - used);
            }
        }

        c->Client.Flags &= ~LinkFlags.Unwanted;
        return null;
    }

    /// <summary>A request that may be sent again is held whole, or not at all.</summary>
    private void HoldMore(Stream* c, int length)
    {
        if (c->HoldLength + length > MaxHeld || c->Client.Has(LinkFlags.Filtered))
        {
            _wire.ReleaseHold(c);
        }
        else
        {
            _wire.HoldMore(c, _scratch, length);
        }
    }

    /// <summary>
    /// Keeps a client's first bytes until its server responds, if they are just a TLS ClientHello. They can then be
    /// sent to another server if this one closes without sending anything
    /// (<see cref="HedgedConnects.Repeats"/>).
    /// </summary>
    private void KeepHello(Link* src, Stream* c, int length)
    {
        if (c->Hold != null)
        {
            _wire.ReleaseHold(c);
        }
        else if (src == &c->Client && _free[c->Backend] && HedgedConnects.IsHello(_scratch, length))
        {
            _wire.Hold(c, _scratch, length);
            wheel.FileNoLaterThan(&c->Client, _shard.Now + Deadlines.HelloMs);
        }
    }

    /// <summary>
    /// Sends a part of a link's message to its peer, through its filters and framed as the peer needs it. Returns false
    /// if the peer's connection failed.
    /// </summary>
    /// <param name="c">The stream.</param>
    /// <param name="src">The link from which the message comes.</param>
    /// <param name="data">In the scratch buffer: the headers, if this is the first part, and bytes of the body.</param>
    /// <param name="headLength">The length of the headers.</param>
    /// <param name="bodyLength">The length of the body bytes that follow the headers.</param>
    public bool SendPart(Stream* c, Link* src, byte* data, int headLength, int bodyLength)
    {
        bool last = c->BodyOf(src).Done, framed = src->Has(LinkFlags.Stream);
        ReadOnlySpan<byte> trailers = default;
        if (framed && last)
        {
            trailers = _channels.StreamOf(src).Trailers;
            CountTrailers(src, c, trailers);
        }

        if (src->Has(LinkFlags.Filtered))
        {
            var output = Filter(c, src, new(data + headLength, bodyLength), trailers);
            if (FiltersOf(c, src).Encoder is not null)
            {
                return SendEncoded(c, src, data, headLength, output);
            }
        }

        int length = headLength + bodyLength;
        if (framed)
        {
            data = _framed.Frame(src, src->Peer, data, headLength, ref length, last);
        }

        return Send(c, src, data, headLength, length);
    }

    private BodyFilters FiltersOf(Stream* c, Link* src) => _streams.Of(c)!.FiltersOf(response: src != &c->Client);

    private ReadOnlySpan<byte> Filter(Stream* c, Link* src, ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> trailers)
    {
        // Filters and the cache keep trailers in the text form that they have in the last chunk.
        var lines = new HeaderWriter(_headOut);
        lines.Fields(new FieldReader(trailers, packed: true));
        var filters = FiltersOf(c, src);
        var body = c->BodyOf(src);
        var output = filters.Take(bytes, body.Done, body.Kind == BodyKind.Chunked, new(_headOut, lines.Length));
        if (src == &c->Client)
        {
            _streams.Of(c)!.RequestBytesSaved += bytes.Length - output.Length;
        }
        else if (filters.Encoder is { } compressor)
        {
            // The count of a response's bytes leaves the framing of its chunks out.
            _streams.Of(c)!.ResponseBytesSaved = compressor.Taken - compressor.Given;
        }

        if (body.Done && filters.DropsTrailers && src->Has(LinkFlags.Stream))
        {
            _channels.StreamOf(src).DropTrailers();
        }

        if (body.Done && src != &c->Client && filters.Encoder is { } encoder && _streams.Of(c)!.Compressed)
        {
            CountFilter(c, encoder);
        }

        return output;
    }

    /// <summary>
    /// Filters, in the scratch buffer, the part of a request's body that waits for a server together with the headers.
    /// Returns its new length.
    /// </summary>
    public int FilterFirst(Stream* c, int at, int length)
    {
        var trailers = c->Client.Has(LinkFlags.Stream) ? _channels.StreamOf(&c->Client).Trailers : default;
        var output = Filter(c, &c->Client, new(_scratch + at, length), trailers);
        output.CopyTo(new(_scratch + at, _work.ScratchCapacity - at));
        FiltersOf(c, &c->Client).Spend(output.Length, _shard.Now);
        return output.Length;
    }

    /// <summary>
    /// Sends to the link's peer. With a bandwidth limit, the bytes after the headers wait in the peer's buffer until
    /// the limit allows them.
    /// </summary>
    private bool Send(Stream* c, Link* src, byte* data, int headLength, int length)
    {
        if (!src->Has(LinkFlags.Filtered) || length == 0 || FiltersOf(c, src) is not { IsPaced: true } filters)
        {
            return _wire.Send(src->Peer, data, length);
        }

        int held = src->Peer->OutLength;
        if (!_wire.Deliver(src->Peer))
        {
            return false;
        }

        filters.Granted += src->Peer->OutLength - held + headLength;
        _wire.Append(src->Peer, data, length);
        return FlushFiltered(c, src) != SendResult.Gone;
    }

    private SendResult FlushFiltered(Stream* c, Link* src)
    {
        var filters = FiltersOf(c, src);
        var delivery = SendResult.Sent;
        var dst = src->Peer;
        while (delivery == SendResult.Sent && dst->OutLength > 0)
        {
            int held = dst->OutLength;
            if (!filters.Grant(held, _shard.Now))
            {
                // The delay is ours, so it does not count against the receiver's time-out.
                dst->LastActivity = filters.RetryAt;
                wheel.FileNoLaterThan(&c->Client, filters.RetryAt);
                return SendResult.Later;
            }

            delivery = _wire.Flush(dst, keep: held - filters.Granted);
            filters.Granted -= held - dst->OutLength;
        }

        return delivery;
    }

    /// <summary>Returns a link of the stream whose bandwidth-limit delay has expired, or null.</summary>
    public Link* TakeDelayed(Stream* c)
    {
        if (c->State != StreamState.Joined || _streams.Of(c) is not { } st)
        {
            return null;
        }

        Link* src = null;
        if (st.RequestFilters?.RetryAt <= _shard.Now)
        {
            src = &c->Client;
        }
        else if (st.ResponseFilters?.RetryAt <= _shard.Now)
        {
            src = c->ServerLink;
        }

        if (src != null)
        {
            FiltersOf(c, src).RetryAt = Deadlines.Never;
        }

        return src;
    }

    private bool SendEncoded(Stream* c, Link* src, byte* head, int headLength, ReadOnlySpan<byte> chunks)
    {
        fixed (byte* p = chunks)
        {
            if (headLength == 0 || headLength + chunks.Length > _scratchSize)
            {
                return Send(c, src, head, headLength, headLength) && Send(c, src, p, 0, chunks.Length);
            }

            // The rewritten headers are in the scratch buffer, so the header output buffer is free to use.
            Buffer.MemoryCopy(head, _headOut, _scratchSize, headLength);
            Buffer.MemoryCopy(p, _headOut + headLength, _scratchSize, chunks.Length);
            return Send(c, src, _headOut, headLength, headLength + chunks.Length);
        }
    }
}
