using Buoy.Splice;
using static Buoy.Balancer.Engine.StreamCounters;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Streams that only pass bytes leave the shard: the kernel passes them on (<see cref="SpliceDesk"/>). Here stays what
/// is counted, limited and logged of them, until the node's daemon tells that they are over.
/// </summary>
internal sealed unsafe class SplicedStreams<TPoller>(
    ShardContext shard, RuleStreams streams, Deadlines deadlines, SessionList sessions, Wire<TPoller> wire,
    ClientDestinations destinations)
    where TPoller : struct, IPoller
{
    private readonly ShardContext _shard = shard;
    private readonly RuleStreams _streams = streams;
    private readonly Deadlines _deadlines = deadlines;
    private readonly SessionList _sessions = sessions;
    private readonly Wire<TPoller> _wire = wire;
    private readonly ClientDestinations _destinations = destinations;

    /// <summary>Hands a joined stream over, if it is at rest here. False: not now.</summary>
    public bool Leave(Stream* c)
    {
        var s = c->ServerLink;
        if (s->Has(LinkFlags.Channeled))
        {
            // TLS to the server lives in this process.
            c->Flags &= ~StreamFlags.MayLeave;
            return false;
        }

        if (!IsReady(c) || !Rests(&c->Client) || !Rests(s) || !(_wire.Settle(&c->Client) & _wire.Settle(s))
            || !_wire.Release(&c->Client))
        {
            return false;
        }

        if (!_wire.Release(s))
        {
            _ = _wire.Watch(&c->Client);
            return false;
        }

        if (!_shard.Plane.Splices!.Offer(_sessions.NameOf(c), &c->Client, s, _deadlines.SilenceOf(c, out _)))
        {
            _ = _wire.Watch(&c->Client);
            _ = _wire.Watch(s);
            return false;
        }

        _destinations.Remember(c);
        _ = close(c->Client.Fd);
        _ = close(s->Fd);
        c->ServerLink = s->Peer = null;
        _wire.Bury(s);
        _wire.Forget(&c->Client);
        c->State = StreamState.Spliced;
        return true;
    }

    /// <summary>Ends one there; what became of it is told as of any other.</summary>
    public void Close(Stream* c) => _shard.Plane.Splices!.Close(_sessions.NameOf(c));

    /// <summary>
    /// The daemon tells what became of a stream. It is null where that left meanwhile; the outcome is null where it
    /// simply ended.
    /// </summary>
    public Stream* Told(SpliceMessage m, out Outcome? next)
    {
        next = null;
        var c = _sessions.Find((long)m.Tag);
        if (c == null || c->State != StreamState.Spliced)
        {
            if (m.Word == SpliceWord.Returned)
            {
                _ = close(m.ClientFd);
                _ = close(m.ServerFd);
            }

            return null;
        }

        c->Client.LastActivity = _shard.Now;
        CountIn(c, (nint)m.End.FromClient);
        CountOut(c, (nint)m.End.FromServer);
        if (m.Word == SpliceWord.Returned)
        {
            next = TakeBack(c, m);
            return c;
        }

        switch (m.End.Cause)
        {
            case SpliceCause.ResetByClient:
                Blame(&c->Client, c);
                break;
            case SpliceCause.ResetByServer:
                Blame(null, c);
                break;
        }

        return c;
    }

    /// <summary>It could not go on without its sockets.</summary>
    private Outcome TakeBack(Stream* c, SpliceMessage m)
    {
        var s = _wire.TakeServer(m.ServerFd, c->Server, kept: false);
        s->Flags |= LinkFlags.Connected | LinkFlags.WriteReady;
        s->Mode = InMode.Raw;
        s->Peer = &c->Client;
        c->ServerLink = s;
        c->Client.Fd = m.ClientFd;
        c->Client.Flags = (c->Client.Flags & ~LinkFlags.ReadReady) | LinkFlags.WriteReady;
        c->Flags &= ~StreamFlags.MayLeave;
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

        _deadlines.Arm(c);
        return Next.Wait;
    }

    /// <summary>Worth it, and nothing looks at its bytes any more.</summary>
    private bool IsReady(Stream* c) => _shard.Now - c->StateSince >= SpliceDesk.WorthMs
        && _streams.Of(c)?.Filter is null;

    /// <summary>Nothing of it is on its way here but what a buffer holds.</summary>
    private static bool Rests(Link* l) => l->Mode == InMode.Raw && l->Parcel == 0 && l->PipeBytes == 0
        && l->InLength == 0
        && !l->Has(LinkFlags.InEnd | LinkFlags.OutEnd | LinkFlags.Error | LinkFlags.ReadHangUp | LinkFlags.Filtered);
}
