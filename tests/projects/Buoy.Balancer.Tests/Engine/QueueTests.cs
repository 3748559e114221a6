using System.Collections.Concurrent;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>Streams that wait for a server with room, on one shard and on several.</summary>
public sealed class QueueTests
{
    /// <summary>
    /// A place that comes free goes to who waits longest, not to who is on the shard where it came free: that one would
    /// keep it for ever.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(4)]
    public void Places_GoToThoseWhoWaitLongest_WhateverTheirShard(int shards)
    {
        const int Count = 16;
        using var backend = Backend.Echo();
        using var h = new Harness([backend.Port], shards: shards, server: s => s with { MaxConn = 1 });
        var clients = new List<Socket> { h.Connect() };
        clients[0].Send("x"u8);
        Harness.ReadExactly(clients[0], 1);
        for (int i = 1; i <= Count; i++)
        {
            // Who comes in the same millisecond has no order. By the shards' clock: TickCount64 goes in leaps.
            long before = DataSyscalls.MonotonicMs();
            SpinWait.SpinUntil(() => DataSyscalls.MonotonicMs() > before + 1);
            clients.Add(h.Connect());
            clients[i].Send("x"u8);
            SpinWait.SpinUntil(() => h.Backend(Counter.QueueCurrent) == i, 30_000);
            Assert.Equal(i, h.Backend(Counter.QueueCurrent));
        }

        foreach (Socket next in clients)
        {
            // Blocks for as long as somebody else has the place.
            if (next != clients[0])
            {
                Harness.ReadExactly(next, 1);
            }

            next.Dispose();
        }
    }

    /// <summary>maxconn is what the server can bear: not even for a moment are there more.</summary>
    [Fact]
    public void MaxConn_WithManyShardsAtOnce_IsNeverExceeded()
    {
        const int Limit = 2;
        int now = 0;
        var most = new ConcurrentBag<int>();
        using var backend = Backend.Http(_ =>
        {
            most.Add(Interlocked.Increment(ref now));
            Thread.Yield();
            Interlocked.Decrement(ref now);
            return "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
        });
        using var h = new Harness(
            [backend.Port], ProxyMode.Http, shards: 4, server: s => s with { MaxConn = Limit });
        Thread[] all = [.. Enumerable.Range(0, 16).Select(_ => Harness.Spawn(() =>
        {
            using var s = h.Connect();
            for (int i = 0; i < 100; i++)
            {
                s.Send("GET / HTTP/1.1\r\nHost: x\r\n\r\n"u8);
                Harness.ReadUntil(s, "ok");
            }
        }))];
        foreach (Thread t in all)
        {
            t.Join();
        }

        Assert.Equal(1600, most.Count);
        Assert.InRange(most.Max(), 1, Limit);
        Assert.Equal(0, h.Backend(Counter.QueueCurrent));
    }
}
