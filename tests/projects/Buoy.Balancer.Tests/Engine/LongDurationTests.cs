using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;
using Stream = Buoy.Balancer.Engine.Stream;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>Milliseconds pass 31 bits after 24.8 days, and 32 bits after 49.7.</summary>
public sealed unsafe class LongDurationTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(26)]
    [InlineData(51)]
    [InlineData(800)]
    public void Connection_OfAnyAge_HasItsDeadlineAndDuration(int days)
    {
        using var h = new Harness([]);
        using var counters = new Counters(1, 2, 0, 1);
        using var servers = new ServerTable(0);
        var shard = new ShardContext(new Plane(new BalancerState(h.Config, counters, servers, 1), h.Logs, null), 0);
        using var work = new Workspace(h.Config.Global);
        var destinations = new ClientDestinations(shard);
        var streams = new RuleStreams(shard, work, destinations);
        var accounts = new SessionAccounting(shard, work, destinations, streams);
        ListenerContext entrance = default;
        var c = new Stream { ListenerContext = &entrance, Server = -1, Flags = StreamFlags.InTransaction };
        c.Begin = c.RequestAt = c.QueueAt = c.ConnectAt = shard.Now;
        accounts.EnterBackend(&c, 1);

        long age = days * TimeSpan.MillisecondsPerDay;
        c.IdleFrom = shard.Now += age;
        c.State = StreamState.Carrier;
        Assert.Equal(shard.Now + 60_000, new Deadlines(shard, streams, new TimerWheel(shard.Now)).Of(&c, out _));

        accounts.End(&c);
        Assert.Contains($" 0/0/{age} ", SessionLine.Format(h.Config, h.Logs.Next()));
        Assert.Equal(age, counters.Max(counters.Backend(1), Counter.TotalTimeMax));
    }
}
