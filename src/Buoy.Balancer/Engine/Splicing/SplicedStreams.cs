using System.Runtime.InteropServices;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Streams;
using Buoy.Linux.Sockets;
using Buoy.Splice;
using static Buoy.Balancer.Engine.Streams.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Splicing;

/// <summary>
/// Offloads a stream to the kernel if the stream does nothing but forward bytes (<see cref="SpliceDaemonClient"/>). The
/// shard (the worker thread) keeps counting and limiting such streams, and logs each when the node's daemon reports
/// that it has closed.
/// </summary>
internal sealed unsafe class SplicedStreams(
    ShardContext shard, RuleStreams streams, Deadlines deadlines, Wire wire, SessionAccounting accounts,
    AdoptedStreams adopted)
{
    /// <summary>The most pending bytes per direction that fit into one message to the daemon.</summary>
    private const int MaxPending = 80_000;
    private readonly ShardContext _shard = shard;
    private readonly RuleStreams _streams = streams;
    private readonly Deadlines _deadlines = deadlines;
    private readonly Wire _wire = wire;
    private readonly AdoptedStreams _adopted = adopted;

    /// <summary>
    /// The address that each stream's client connected to, by stream index. It is cached for <see cref="Census"/>.
    /// </summary>
    private (int Generation, WireAddress Front)[] _fronts = [];

    /// <summary>Hands a connected stream to the kernel. Returns false if that is not possible at the moment.</summary>
    public bool Leave(Stream* c)
    {
        var s = c->ServerLink;
        c->Unprotected = Obstacle(c, s);
        if (c->Unprotected is UnprotectedReason.Terminated or UnprotectedReason.Closing)
        {
            c->Flags &= ~StreamFlags.MayLeave;
        }

        if (c->Unprotected != UnprotectedReason.Young || _shard.Now < SpliceSources.DueOf(c))
        {
            return false;
        }

        // A TLS ClientHello is kept until the server has responded, so that it can be sent to another server.
        bool holdsHello = c->HoldLength > 0 && c->BytesOut == 0;
        if (holdsHello || !IsQuiescent(&c->Client) || !IsQuiescent(s))
        {
            return false;
        }

        _wire.Unwatch(&c->Client);
        _wire.Unwatch(s);
        if (!_shard.Plane.Splices!.Offer(OfferOf(c, s)))
        {
            _ = _wire.Watch(&c->Client);
            _ = _wire.Watch(s);
            return false;
        }

        accounts.KeepDestination(c);
        _ = close(c->Client.Fd);
        _ = close(s->Fd);
        c->ServerLink = s->Peer = null;
        _wire.Bury(s);
        _wire.Forget(&c->Client);
        c->State = StreamState.Spliced;
        return true;
    }

    /// <summary>Asks the daemon to close a spliced stream. The daemon then reports its end like any other.</summary>
    public void Close(Stream* c) =>
        _shard.Plane.Splices!.Send(new SpliceMessage(SpliceMessageKind.Close, _adopted.TagOf(c)));

    /// <inheritdoc cref="AdoptedStreams.Forget"/>
    public void Forget() => _adopted.Forget();

    /// <summary>Counts the streams that would be lost with this node, by frontend address and reason.</summary>
    public Dictionary<(WireAddress, UnprotectedReason), int> Census()
    {
        var counts = new Dictionary<(WireAddress, UnprotectedReason), int>();
        for (int i = 0; i < _shard.Clients.Capacity; i++)
        {
            var c = (Stream*)_shard.Clients[i];
            if (c->Client.Kind != LinkKind.Client || c->Client.Has(LinkFlags.Dead | LinkFlags.InEnd)
                || c->State == StreamState.Spliced || c->Unprotected == UnprotectedReason.None)
            {
                continue;
            }

            if (_fronts.Length <= i)
            {
                Array.Resize(ref _fronts, _shard.Clients.Capacity);
            }

            if (_fronts[i].Generation != c->Client.Generation)
            {
                _fronts[i] = (c->Client.Generation, SpliceSources.FrontOf(c));
            }

            CollectionsMarshal.GetValueRefOrAddDefault(counts, (_fronts[i].Front, c->Unprotected), out _)++;
        }

        return counts;
    }

    /// <summary>
    /// Handles the daemon's report about a stream. Returns the stream, or null if there is none to continue with.
    /// <paramref name="next"/> is null if the stream simply ended.
    /// </summary>
    public Stream* OnMessage(SpliceMessage m, out Outcome? next)
    {
        next = null;
        if (m.Kind == SpliceMessageKind.Adopt)
        {
            _adopted.Adopt(m);
            return null;
        }

        var c = _adopted.Take(m.Tag);
        if (c == null || c->State != StreamState.Spliced)
        {
            if (m.Kind == SpliceMessageKind.Returned)
            {
                _ = close(m.ClientFd);
                _ = close(m.ServerFd);
            }

            return null;
        }

        c->Client.LastActivity = _shard.Now;
        CountIn(c, (nint)Math.Max(0, (long)m.End.FromClient - c->BytesIn));
        CountOut(c, (nint)Math.Max(0, (long)m.End.FromServer - c->BytesOut));
        switch (m.End.Cause)
        {
            case SpliceCause.ResetByClient:
                Blame(&c->Client, c);
                break;
            case SpliceCause.ResetByServer:
                Blame(null, c);
                break;
            case SpliceCause.Moved:
                c->Flags |= StreamFlags.Logged;
                break;
        }

        next = m is { Kind: SpliceMessageKind.Returned, ClientFd: >= 0 } ? TakeBack(c, m) : null;
        return c;
    }

    /// <summary>Resumes a stream whose sockets the daemon has returned, because it could not be spliced.</summary>
    private Outcome TakeBack(Stream* c, SpliceMessage m)
    {
        var s = _wire.TakeServer(m.ServerFd, c->Server, kept: false);
        s->Flags |= LinkFlags.Connected | LinkFlags.WriteReady;
        s->Mode = InMode.Raw;
        s->Peer = &c->Client;
        c->ServerLink = s;
        c->Client.Fd = m.ClientFd;
        c->Client.Flags = (c->Client.Flags & ~LinkFlags.ReadReady) | LinkFlags.WriteReady;
        c->Unprotected = m.Reason;
        c->Set(StreamFlags.MayLeave, m.Reason == UnprotectedReason.Young);
        c->State = StreamState.Joined;
        bool lives = _wire.Watch(&c->Client) && _wire.Watch(s);
        fixed (byte* forServer = m.ForServer, forClient = m.ForClient)
        {
            lives = lives && (m.ForServer.Length == 0 || _wire.Send(s, forServer, m.ForServer.Length))
                && (m.ForClient.Length == 0 || _wire.Send(&c->Client, forClient, m.ForClient.Length));
        }

        if (!lives)
        {
            return Outcome.Fail(0, 'R', 'D');
        }

        if (c->EndCause is (byte)'K' or (byte)'D')
        {
            // The stream was to be closed, but came back before the daemon received that request.
            return Outcome.Fail(0, (char)c->EndCause, '-');
        }

        _deadlines.Arm(c);
        return Next.Wait;
    }

    /// <summary>
    /// Returns what prevents the handover, or <see cref="UnprotectedReason.Young"/> if it is only a matter of time.
    /// </summary>
    private UnprotectedReason Obstacle(Stream* c, Link* s)
    {
        const LinkFlags ends = LinkFlags.InEnd | LinkFlags.OutEnd | LinkFlags.Error | LinkFlags.ReadHangUp;
        var both = c->Client.Flags | s->Flags;
        if ((both & (LinkFlags.Channeled | LinkFlags.Filtered)) != 0)
        {
            return UnprotectedReason.Terminated;
        }

        if ((both & ends) != 0)
        {
            return UnprotectedReason.Closing;
        }

        if (c->BytesIn + c->BytesOut == 0)
        {
            return UnprotectedReason.Silent;
        }

        if (_shard.Plane.Splices!.Sources.IsPaused)
        {
            return UnprotectedReason.Successor;
        }

        return UnprotectedReason.Young;
    }

    private SpliceMessage OfferOf(Stream* c, Link* s)
    {
        var (client, server) = _deadlines.SettingsOf(c);
        long begun = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (_shard.Now - c->Begin);
        ulong key = AdoptedStreams.KeyOf(_shard.Config, _shard.Config.Servers[c->Server]);
        var ends = TcpSequenceState.EndsOf(s->Fd);
        return new SpliceMessage(SpliceMessageKind.Offer, _adopted.TagOf(c))
        {
            ClientFd = c->Client.Fd, ServerFd = s->Fd, Ports = (ends?.Local.Port ?? 0, 0),
            Path = ends is { } e ? Flow.Between(e.Local.Address, e.Remote) : default,
            ForServer = Pending(s), ForClient = Pending(&c->Client),
            Settings = new SpliceSettings(client, server, key, begun),
            End = new SpliceEnd((ulong)c->BytesIn, (ulong)c->BytesOut, default),
        };
    }

    private static byte[] Pending(Link* l)
    {
        if (l->Out == null)
        {
            return [];
        }

        return new ReadOnlySpan<byte>(BufferPool.Start(l->Out), l->OutLength).ToArray();
    }

    /// <summary>
    /// Whether the link has no data in flight in this process, except in an output buffer that fits into the offer.
    /// </summary>
    private static bool IsQuiescent(Link* l) =>
        l->Mode == InMode.Raw && l->Parcel == 0 && l->PipeBytes == 0 && l->InLength == 0 && l->OutLength <= MaxPending;
}
