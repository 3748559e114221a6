using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Filters.Caching;

namespace Buoy.Balancer.Tests.Filters;

public sealed unsafe class HttpCacheTests
{
    private const int Blocks = 64;
    private static readonly byte[] Noise = [.. Enumerable.Range(0, 1 << 17).Select(i => (byte)(i % 251))];
    private readonly HttpCache _cache = new(new("c", new("t", 1)) { Blocks = Blocks, MaxObjectSize = 1 << 17 });

    /// <summary>The key's number decides its length and the bytes of the body.</summary>
    private sealed class Client(HttpCache cache)
    {
        private readonly HttpMessage _message = new();
        private readonly CacheBuffer _buffer = new();
        private int _key;

        public CacheRequest Request { get; } = new();

        public bool Ask(int key, long now = 0)
        {
            byte* uri = stackalloc byte[2004];
            *(int*)(uri + (key * 37 % 2000)) = _key = key;
            _message.Clear();
            _message.SetUri(uri, (key * 37 % 2000) + 4);
            Request.Begin(cache, _message);
            return Request.Find(_buffer, now);
        }

        public Client Receive(int key, int length)
        {
            Ask(key, now: long.MaxValue);
            Request.Store(_message, default, new(0, 0, 60, 0));
            Request.Add(Noise.AsSpan(key % 251, length / 3));
            Request.Add(Noise.AsSpan((key % 251) + (length / 3), length - (length / 3)));
            return this;
        }

        public void Complete() => Request.Complete("t: 1\r\n"u8);

        public bool Reads(int length)
        {
            Request.Load(_buffer, _message, withBody: true);
            return Noise.AsSpan(_key % 251, length).SequenceEqual(new(_message.Body, _message.BodyLength))
                && Request.IsBodyOf(_buffer, _message, out var trailers) && trailers.SequenceEqual("t: 1\r\n"u8);
        }
    }

    [Fact]
    public void LargeHits_WhileManyWaitForTheirClients_AreMisses()
    {
        using var pool = new Buoy.Balancer.Engine.Io.BufferPool();
        var buffer = new CacheBuffer { Unsent = () => pool.LargeBytes };
        List<nint> waiting = [];
        while (waiting.Count < 100 && buffer.Reserve(5 << 20))
        {
            waiting.Add((nint)pool.Append(null, buffer.Start, 5 << 20));
        }

        Assert.Equal((13, true), (waiting.Count, buffer.Reserve(100_000)));
        waiting.ForEach(block => pool.Return((byte*)block));
        Assert.True(buffer.Reserve(5 << 20));
    }

    [Fact]
    public void Traffic_OfEverNewKeys_AllocatesNothingOnTheManagedHeap()
    {
        var client = new Client(_cache);
        long before = 0;
        for (int key = 0; key < 5000; key++)
        {
            before = key == 200 ? GC.GetAllocatedBytesForCurrentThread() : before;
            client.Receive(key, key).Complete();
            Assert.True(client.Ask(key) && client.Reads(key));
        }

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    [Fact]
    public void Streams_OfManyThreads_ReadTheirOwnBytesAndLeakNoBlock()
    {
        Parallel.For(0, 4, seed =>
        {
            var random = new Random(seed);
            Client[] clients = [new(_cache), new(_cache), new(_cache)];
            int[] lengths = new int[clients.Length];
            for (int i = 0; i < 10_000; i++)
            {
                var (n, key) = (random.Next(clients.Length), random.Next(20));
                var client = clients[n];
                Assert.True(!client.Request.IsHit || client.Reads(lengths[n]));
                if (client.Request.IsStoring && random.Next(5) > 0)
                {
                    client.Complete();
                }

                lengths[n] = key * 500;
                _ = client.Ask(key) ? client : client.Receive(key, lengths[n]);
                if (random.Next(20) == 0)
                {
                    _cache.Forget(client.Request);
                }
            }

            Array.ForEach(clients, c => c.Request.Reset());
        });
        new Client(_cache).Receive(0, (Blocks * 1024) - 500).Complete();
        Assert.Equal(Blocks, Assert.Single(_cache.List(0)).Blocks);
    }

    [Fact]
    public void Response_WhileReadersHoldTheBlocks_IsNotStored()
    {
        Client reader = new(_cache), writer = new(_cache);
        writer.Receive(1, 40_000).Complete();
        Assert.True(reader.Ask(1));
        writer.Receive(2, 40_000).Complete();
        Assert.False(writer.Ask(2));
        Assert.True(reader.Reads(40_000));
    }

    [Fact]
    public void Eviction_SparesWhatWasUsed_AlsoUnderManyDownloadsOfOneKey()
    {
        var client = new Client(_cache);
        client.Receive(1, 25_000).Complete();
        client.Receive(2, 25_000).Complete();
        Assert.True(client.Ask(1));
        Enumerable.Range(0, 9).Select(_ => new Client(_cache).Receive(3, 25_000)).ToList().ForEach(c => c.Complete());
        Assert.Equal((true, false, true, false), (client.Ask(1), client.Ask(2), client.Ask(3), client.Ask(3, 60)));
    }

    [Fact]
    public void Response_ThatArrivesDuringAnInvalidation_IsNotStored()
    {
        var client = new Client(_cache).Receive(1, 100);
        _cache.Forget(client.Request);
        client.Complete();
        Assert.False(client.Ask(1));
    }
}
