using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Filters.Caching;

/// <summary>A kept answer. Its bytes do not move and never change, so that messages may point to them.</summary>
internal sealed unsafe class CacheEntry
{
    /// <summary>Bytes the original needs for an entry beside head and body.</summary>
    private const int Overhead = 200;
    private readonly byte[] _bytes;

    public CacheEntry(string key, VaryKey vary, CacheHead head, ReadOnlySpan<byte> body, ReadOnlySpan<byte> trailers)
    {
        (Key, Vary, Head, BodyLength) = (key, vary, head, body.Length);
        Trailers = trailers.ToArray();
        _bytes = GC.AllocateUninitializedArray<byte>(Math.Max(1, body.Length), pinned: true);
        body.CopyTo(_bytes);
    }

    public string Key { get; }

    public VaryKey Vary { get; }

    public CacheHead Head { get; }

    public int BodyLength { get; }

    /// <summary>Trailer lines of a chunked answer.</summary>
    public byte[] Trailers { get; }

    /// <summary>As long as the entry lives.</summary>
    public byte* Body => (byte*)System.Runtime.CompilerServices.Unsafe.AsPointer(ref _bytes[0]);

    public int Size => Overhead + Head.Size + BodyLength;

    public int Blocks => (Size + CacheConfig.BlockSize - 1) / CacheConfig.BlockSize;
}

/// <summary>The head of a kept answer, as it was when the rule that keeps it was run.</summary>
internal sealed record CacheHead
{
    public required int Status { get; init; }

    public required SampleArgument Reason { get; init; }

    /// <summary>Lower-case names; without Age, which is told anew.</summary>
    public required IReadOnlyList<(SampleArgument Name, SampleArgument Value,
        Buoy.Http.KnownField Known)> Fields { get; init; }

    /// <summary>Its age when it came, seconds.</summary>
    public long Age { get; init; }

    /// <summary>When it came, and until when it is good: seconds since 1970.</summary>
    public long Stored { get; init; }

    public long Expires { get; init; }

    /// <summary>Null = it has none.</summary>
    public string? EntityTag { get; init; }

    /// <summary>Last-Modified, else Date, else when it came; seconds since 1970.</summary>
    public long Modified { get; init; }

    public int Size => Reason.Length + Fields.Sum(f => f.Name.Length + f.Value.Length + 8);
}
