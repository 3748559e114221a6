using System.IO.Compression;
using Buoy.Balancer.Filters;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>zlib reads what the balancer's own compressor writes.</summary>
public sealed class CompressionTests
{
    [Theory]
    [InlineData("Gzip")]
    [InlineData("Deflate")]
    [InlineData("RawDeflate")]
    public void Bodies_InAnyPieces_AreReadableAfterEachPiece(string name)
    {
        var (random, shared) = (new Random(1), new EncodedBytes());
        var algorithm = Enum.Parse<CompressionAlgorithm>(name);
        var (filter, other) = (new BodyFilters(), new BodyFilters().Compress(algorithm, shared));
        for (int round = 0; round < 300; round++)
        {
            byte[] body = Body(random, round < 40 ? round : random.Next(1 << random.Next(6, 18)));
            var (sent, chunks) = (new MemoryStream(), default(ChunkDecoder));
            filter.Compress(algorithm, shared);
            for (int at = 0, left = random.Next(4); left >= 0; left--)
            {
                int end = left == 0 ? body.Length : random.Next(at, body.Length + 1);
                for (var output = filter.Take(body.AsSpan(at..end), last: left == 0); !output.IsEmpty;)
                {
                    output = output[chunks.Read(output, out var content)..];
                    sent.Write(content);
                }

                _ = other.Take("another stream of the shard"u8, last: false);
                Assert.True(body.AsSpan(0, at = end).SequenceEqual(Inflate(algorithm, sent)), $"round {round}");
            }

            Assert.True(chunks.Done);
            Assert.InRange(sent.Length, 2, body.Length + 60);
        }
    }

    [Fact]
    public void Text_IsAboutAsSmallAsWithZlibsFastestLevel()
    {
        byte[] text = File.ReadAllBytes(Path.Combine(SharedData.Repository, "ARCHITECTURE.md"));
        var theirs = new MemoryStream();
        using (var gzip = new GZipStream(theirs, CompressionLevel.Fastest, leaveOpen: true))
        {
            gzip.Write(text);
        }

        int ours = new BodyFilters().Compress(CompressionAlgorithm.Gzip, new()).Take(text, true).Length;
        Assert.InRange(ours, 1, theirs.Length * 1.05);
    }

    [Fact]
    public void IdleStreams_HoldNoCompressor()
    {
        var shared = new EncodedBytes();
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 500; i++)
        {
            _ = new BodyFilters().Compress(CompressionAlgorithm.Gzip, shared).Take("data: 1\n\n"u8, false);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 500 * 256);
    }

    /// <summary>Noise with repeats of all lengths and distances.</summary>
    private static byte[] Body(Random random, int length)
    {
        byte[] body = new byte[length];
        random.NextBytes(body);
        for (int at = 1, gap = 2 << random.Next(14); at < length; at += random.Next(gap))
        {
            int distance = 1 + random.Next(Math.Min(at, 1 << random.Next(17)));
            for (int end = Math.Min(length, at + random.Next(1 << random.Next(10))); at < end; at++)
            {
                body[at] = body[at - distance];
            }
        }

        return body;
    }

    private static byte[] Inflate(CompressionAlgorithm algorithm, MemoryStream sent)
    {
        var (from, into) = (new MemoryStream(sent.ToArray()), new MemoryStream());
        using System.IO.Stream reader = algorithm switch
        {
            CompressionAlgorithm.Gzip => new GZipStream(from, CompressionMode.Decompress),
            CompressionAlgorithm.Deflate => new ZLibStream(from, CompressionMode.Decompress),
            _ => new DeflateStream(from, CompressionMode.Decompress),
        };
        reader.CopyTo(into);
        return into.ToArray();
    }
}
