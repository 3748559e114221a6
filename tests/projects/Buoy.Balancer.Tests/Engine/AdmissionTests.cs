using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>Clients at a limit on connections, with a listening socket for each of many shards.</summary>
public sealed class AdmissionTests
{
    [Theory]
    [InlineData("process")]
    [InlineData("frontend")]
    [InlineData("bind")]
    public void Clients_AtALimit_AreServedInTheOrderOfTheirArrival(string limit)
    {
        const int Places = 2, Clients = 24;
        using var echo = Backend.Echo();
        using var h = new Harness([echo.Port], shards: 8,
            global: new GlobalConfig { MaxConn = limit == "process" ? Places : null },
            frontend: p => p with { MaxConn = limit == "frontend" ? Places : 0 },
            listener: b => b with { MaxConn = limit == "bind" ? Places : null });
        var clients = new List<Socket>();
        for (int i = 0; i < Clients; i++)
        {
            clients.Add(h.Connect());
            clients[i].Send("x"u8);

            // The first answer may come in the turn in which its shard hears of the client.
            h.Ping();
            h.Ping();
        }

        for (int i = 0; i < Clients; i++)
        {
            Assert.Equal("x", Harness.ReadUntil(clients[i], "x"));
            Assert.InRange(h.Frontend(Counter.ConnectionsTotal), i + 1, i + Places);
            clients[i].Dispose();
        }
    }

    [Fact]
    public void ShutdownSessions_WithAQueueOnAnotherShard_EndsOnlyTheServersStreams()
    {
        using var echo = Backend.Echo();
        using var h = new Harness([echo.Port], shards: 16, server: s => s with { MaxConn = 1 });
        var holder = h.Connect();
        holder.Send("x"u8);
        Assert.Equal("x", Harness.ReadUntil(holder, "x"));
        for (int i = 0; i < 30; i++)
        {
            var next = h.Connect();
            next.Send("x"u8);
            Assert.True(SpinWait.SpinUntil(() => h.Backend(Counter.QueueCurrent) == 1, 30_000));
            h.Plane.ShutdownSessions(0, asked: true);
            Assert.Equal("x", Harness.ReadUntil(next, "x"));
            holder.Dispose();
            holder = next;
        }

        holder.Dispose();
    }

    [Fact]
    public async Task LongConnections_OnManyShards_AreSpreadEvenly()
    {
        const int Shards = 8;
        using var echo = Backend.Echo();
        using var h = new Harness([echo.Port], shards: Shards);
        var clients = new List<Socket>();
        for (int i = 0; i < 2 * Shards; i++)
        {
            clients.Add(h.Connect());
            clients[i].Send("x"u8);
            Assert.Equal("x", Harness.ReadUntil(clients[i], "x"));
        }

        var listing = new TaskCompletionSource<IReadOnlyList<SessionInfo>>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        h.Plane.Sessions(listing.SetResult);
        var sessions = await listing.Task;
        var counts = sessions.CountBy(static s => SessionList.ShardOf(s.Id)).Select(static count => count.Value);
        Assert.Equal(Enumerable.Repeat(2, Shards), counts);
        Assert.Equal(clients.Select(static c => $"{c.LocalEndPoint}").Order(),
            sessions.Select(static s => $"{s.Source}").Order());
        Assert.Equal(clients.Count, h.Plane.ActiveConnections);
        clients.ForEach(static c => c.Dispose());
        Assert.True(SpinWait.SpinUntil(() => h.Plane.ActiveConnections == 0, 30_000));
    }

    [Fact]
    public void Claim_OfTheLastPlaces_LeavesNoneForAnotherShard()
    {
        using var h = new Harness([], shards: 2, frontend: p => p with { MaxConn = 3 });
        using var counters = new Counters(2, 2, 0, 1);
        using var servers = new ServerTable(0);
        using var plane = new Plane(new BalancerState(h.Config, counters, servers, 2), h.Logs, null);
        Assert.Equal(2, plane.Admissions.Claim(shard: 0, bind: 0, max: 2, now: 0));
        Assert.Equal(1, plane.Admissions.Claim(shard: 1, bind: 0, max: 2, now: 0));
        plane.Admissions.Release(shard: 0, now: 0);
        Assert.Equal(3, plane.Admissions.Claim(shard: 1, bind: 0, max: 9, now: 0));
        Assert.Equal(0, plane.Admissions.Claim(shard: 0, bind: 0, max: 1, now: 0));
    }

    [Fact]
    public void Frontends_AtTheGlobalLimit_TakeTurns()
    {
        using var h = new Harness([], global: new GlobalConfig { MaxConn = 1 });
        var config = h.Config with { Binds = [h.Config.Binds[0], h.Config.Binds[0] with { Index = 1, Proxy = 1 }] };
        using var counters = new Counters(1, 2, 0, 2);
        using var servers = new ServerTable(0);
        using var plane = new Plane(new BalancerState(config, counters, servers, 1), h.Logs, null);
        using var mailbox = new Mailbox();
        plane.Mailboxes = [mailbox];
        Backlog busy = new(shard: 0, bind: 0), quiet = new(shard: 0, bind: 1);
        plane.Admissions.Wait(busy, length: 100, max: 0, now: 0, out _);
        plane.Admissions.Wait(quiet, length: 2, max: 0, now: 0, out _);
        var granted = new List<(int, int)>();
        for (plane.MaxConn = 2; plane.MaxConn <= 6; plane.MaxConn++)
        {
            plane.Admissions.Offer(now: 0);
            granted.Add((busy.Granted, quiet.Granted));
        }

        Assert.Equal([(1, 1), (2, 1), (2, 2), (3, 2), (4, 2)], granted);
    }

    [Fact]
    public void Rate_AskedByAShardWhoseClockIsBehind_KeepsItsCount()
    {
        var rate = new PerSecondCounter();
        Assert.Equal(5, rate.Remaining(2000, 5));
        rate.Count();
        Assert.Equal([4, 4, 5], [rate.Remaining(1999, 5), rate.Remaining(2001, 5), rate.Remaining(3000, 5)]);
    }
}
