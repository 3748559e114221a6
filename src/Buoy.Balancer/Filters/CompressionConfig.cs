namespace Buoy.Balancer.Filters;

/// <summary>Algorithms of <c>compression algo</c>.</summary>
internal enum CompressionAlgorithm : byte
{
    None,

    /// <summary>Chunked, and nothing else: to look at the mechanism.</summary>
    Identity,
    Gzip,

    /// <summary>zlib's format.</summary>
    Deflate,

    /// <summary>Deflate without a wrapper, announced as <c>deflate</c>.</summary>
    RawDeflate,
}

/// <summary>The compression lines of a section (configuration manual 4.2 "compression algo").</summary>
internal sealed record CompressionConfig
{
    /// <summary>
    /// In the order in which a client's words are compared with them: what was named last comes first.
    /// </summary>
    public IReadOnlyList<CompressionAlgorithm> Algorithms { get; init; } = [];

    /// <summary>Beginnings of content types, lower-case; none = every answer.</summary>
    public IReadOnlyList<string> Types { get; init; } = [];

    /// <summary>minsize-res: an answer that is known to be shorter stays as it is, bytes.</summary>
    public long Smallest { get; init; }

    /// <summary>Servers are not told that the client takes compressed answers.</summary>
    public bool Offload { get; init; }

    /// <summary><c>algo-req</c>, <c>type-req</c> and <c>minsize-req</c>.</summary>
    public CompressionConfig? Request { get; init; }

    public bool CompressesRequests { get; init; }

    public bool CompressesResponses { get; init; } = true;
}
