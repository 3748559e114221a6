namespace Buoy.Balancer.Engine;

/// <summary>What every protocol with many requests on a client's connection asks of the engine.</summary>
internal sealed unsafe class MultiplexedStreams(
    ShardContext shard, Workspace work, ClientDestinations destinations, RuleStreams rules, Deadlines deadlines,
    RunQueue runQueue)
{
    /// <summary>Bytes of the longest headers.</summary>
    public int HeadLimit => work.HeadLimit;

    /// <summary>The connection has no requests of its own from here on.</summary>
    public void BeginMultiplexing(Stream* c)
    {
        c->Flags &= ~(StreamFlags.InTransaction | StreamFlags.NotFirst);
        c->State = StreamState.Carrier;
        c->Client.Flags |= LinkFlags.Carrier;
        c->Client.Mode = InMode.Raw;
        c->IdleFrom = shard.Now;
    }

    /// <summary>A request begins.</summary>
    public Stream* Open(Stream* carrier, IMessageChannel channel)
    {
        var c = (Stream*)shard.Clients.Take(LinkKind.Client);
        c->Client.Fd = carrier->Client.Fd;
        c->Address = carrier->Address;
        c->ListenerContext = carrier->ListenerContext;

        // Such a client tries again by itself, as on a connection that was kept.
        c->Flags = StreamFlags.Http | StreamFlags.NotFirst;
        c->Client.LastActivity = c->Begin = c->StateSince = shard.Now;
        c->IdleFrom = carrier->IdleFrom > 0 ? carrier->IdleFrom : shard.Now;
        c->Client.Flags = LinkFlags.Stream | LinkFlags.WriteReady;
        c->Client.Mode = InMode.Head;
        c->State = StreamState.Request;
        destinations.Reset(c, destinations.Kept(carrier));
        rules.Begin(c, carrier);
        shard.Channels.Add(&c->Client, channel);
        carrier->IdleFrom = 0;
        carrier->Flags |= StreamFlags.NotFirst;
        return c;
    }

    /// <summary>No request is left, so the connection's own time-out runs.</summary>
    public void Rest(Stream* carrier)
    {
        carrier->IdleFrom = shard.Now;
        deadlines.Arm(carrier);
    }

    /// <summary>The link can do what the flags say, and gets a turn.</summary>
    public void Wake(Link* link, LinkFlags flags)
    {
        link->Flags |= flags;
        runQueue.Add(link);
    }

    public void CountGlitches(Stream* carrier, int added) =>
        rules.Of(carrier)?.SessionCounters.CountGlitches(added, shard.Now);
}
