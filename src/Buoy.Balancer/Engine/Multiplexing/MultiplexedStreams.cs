using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Streams;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <summary>The engine services that every protocol with many requests on one client connection needs.</summary>
internal sealed unsafe class MultiplexedStreams(
    ShardContext shard, Workspace work, ClientDestinations destinations, RuleStreams rules, Deadlines deadlines,
    RunQueue runQueue)
{
    /// <summary>The maximum length of a message's headers, in bytes.</summary>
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

    /// <summary>Creates the stream for a new request on a multiplexed connection.</summary>
    public Stream* Open(Stream* carrier, IMessageChannel channel)
    {
        var c = (Stream*)shard.Clients.Take(LinkKind.Client);
        c->Client.Fd = carrier->Client.Fd;
        c->Address = carrier->Address;
        c->ListenerContext = carrier->ListenerContext;

        // NotFirst is set because such a client retries by itself, as on a keep-alive connection.
        c->Flags = StreamFlags.Http | StreamFlags.NotFirst;
        c->StateSince = shard.Now;
        c->Begin = shard.Now;
        c->Client.LastActivity = shard.Now;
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

    /// <summary>Called when no request is left. Starts the connection's own idle timeout.</summary>
    public void Rest(Stream* carrier)
    {
        carrier->IdleFrom = shard.Now;
        deadlines.Arm(carrier);
    }

    /// <summary>Sets readiness flags on a link, and queues it to run.</summary>
    public void Wake(Link* link, LinkFlags flags)
    {
        link->Flags |= flags;
        runQueue.Add(link);
    }

    public void CountGlitches(Stream* carrier, int added) =>
        rules.Of(carrier)?.SessionCounters.CountGlitches(added, shard.Now);
}
