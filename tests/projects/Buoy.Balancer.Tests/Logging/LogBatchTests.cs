using System.IO.Pipes;
using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Tests.Control;

namespace Buoy.Balancer.Tests.Logging;

/// <summary>A busy shard's lines arrive in order, or are counted as lost.</summary>
public sealed class LogBatchTests
{
    [Fact]
    public void Lines_OfABusyShard_WaitOnlyUntilTheyAreDue()
    {
        using var ring = new LogRing(new RingConfig { Name = "r" });
        using var target = new LogTarget(new("ring@r", "raw", 16, 7, 0, 80, default), new("t", null, 1), ring);
        var batches = new LogBatches([target]);
        batches.Add(target, "quiet"u8, now: 1000);
        Assert.Equal((1, -1), (ring.End, batches.Flush(1000)));
        for (int i = 1; i < 60; i++)
        {
            batches.Add(target, "busy"u8, now: 1000);
        }

        int wait = batches.Flush(1000);
        Assert.InRange(ring.End, 1, 59);
        Assert.Equal((-1, 60), (batches.Flush(1000 + wait), ring.End));
    }

    [Theory]
    [InlineData(5)]
    [InlineData(100_000)]
    public void Socket_ThatIsNotRead_GetsOrCountsEveryLine(int count)
    {
        using var d = new Scratch();
        using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(d["a"]));
        long dropped = LogAndStop(Open(d["a"]), count);
        byte[] line = new byte[100];
        int got = 0;
        for (; socket.Available > 0; got++)
        {
            Assert.Equal($"{got}\n", ByteText.Of(line.AsSpan(0, socket.Receive(line))));
        }

        Assert.InRange(got, 5, count);
        Assert.Equal(count, got + dropped);
    }

    [Theory]
    [InlineData(1001)]
    [InlineData(100_000)]
    public void Pipe_ThatIsNotRead_GetsOrCountsEveryLine(int count)
    {
        using var pipe = new AnonymousPipeServerStream(PipeDirection.In);
        long dropped = LogAndStop(Open($"fd@{pipe.GetClientHandleAsString()}"), count);
        pipe.DisposeLocalCopyOfClientHandle();
        Assert.InRange(dropped, 0, count - 1001);
        Assert.Equal(Numbers(count - (int)dropped), new StreamReader(pipe).ReadToEnd());
    }

    [Fact]
    public void TcpTarget_AtAStop_GetsWhatWaits()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var sink = Open($"tcp@{listener.LocalEndpoint}");
        using var server = listener.AcceptSocket();
        server.ReceiveTimeout = 30_000;
        sink.Message(-1, 5, "connected");
        _ = Engine.Harness.ReadUntil(server, "\n");
        Assert.Equal(0, LogAndStop(sink, 1001));
        Assert.Equal(Numbers(1001), Engine.Harness.ReadToEnd(server));
    }

    [Fact]
    public void Queue_UnderAnyUse_KeepsItsLines()
    {
        var (random, lines, model) = (new Random(1), new LineQueue(), new List<byte[]>());
        for (int i = 0; i < 20_000; i++)
        {
            model.Add(random.GetItems("abc"u8, random.Next(i % 500)));
            lines.Add(model[^1]);
            int gone = random.Next(60) == 0 ? random.Next(model.Count + 1) : 0;
            Assert.True(Enumerable.Range(0, gone).All(n => lines[n].SequenceEqual(model[n])));
            model.RemoveRange(0, gone);
            lines.RemoveFirst(gone);
        }
    }

    [Fact]
    public void Address_OfAnyShape_IsPrintedAsByTheRuntime()
    {
        var random = new Random(1);
        byte[] text = new byte[AddressText.MaxLength];
        byte[][] groups = [[0, 0], [0, 0], [0, 0], [0, 0], [0xff, 0xff], [0x5e, 0xfe], [0, 1], [10, 200]];
        for (int i = 0; i < 20_000; i++)
        {
            byte[] address = [.. random.GetItems(groups, i % 50 == 0 ? 2 : 8).SelectMany(static g => g)];
            Assert.Equal($"{new IPAddress(address)}", ByteText.Of(text.AsSpan(0, AddressText.Write(address, text))));
        }
    }

    private static string Numbers(int count) => string.Concat(Enumerable.Range(0, count).Select(static i => $"{i}\n"));

    private static LogSink Open(string address)
    {
        var model = new ModelBuilder(address, "/nowhere");
        model.Logs[0] = model.Logs[0] with { Format = "raw" };
        var sink = new LogSink(model.Build(), new LogIdentity("t", null, 1));
        Assert.Empty(sink.Open());
        sink.Start();
        return sink;
    }

    private static long LogAndStop(LogSink sink, int count)
    {
        var shard = sink.ForShard();
        for (int i = 0; i < count; i++)
        {
            shard.Message(-1, 5, $"{i}");
        }

        sink.Dispose();
        return sink.Dropped;
    }
}
