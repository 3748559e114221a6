namespace Buoy.Balancer.Filters;

/// <summary>Algorithms of <c>compression algo</c>.</summary>
internal enum CompressionAlgorithm : byte
{
    None,

    /// <summary>Only applies chunked encoding, without compressing. It is meant for debugging.</summary>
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
    /// The algorithms, in the order in which they are matched against Accept-Encoding: the one configured last comes
    /// first.
    /// </summary>
    public IReadOnlyList<CompressionAlgorithm> Algorithms { get; init; } = [];

    /// <summary>
    /// The prefixes of the content types to compress, in lower case. If the list is empty, every type is compressed.
    /// </summary>
    public IReadOnlyList<string> Types { get; init; } = [];

    /// <summary><c>minsize-res</c>, in bytes. A response that is known to be shorter is not compressed.</summary>
    public long Smallest { get; init; }

    /// <summary>Whether Accept-Encoding is removed from requests, so that servers do not compress.</summary>
    public bool Offload { get; init; }

    /// <summary><c>algo-req</c>, <c>type-req</c> and <c>minsize-req</c>.</summary>
    public CompressionConfig? Request { get; init; }

    public bool CompressesRequests { get; init; }

    public bool CompressesResponses { get; init; } = true;
}
