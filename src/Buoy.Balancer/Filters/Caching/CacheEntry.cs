namespace Buoy.Balancer.Filters.Caching;

/// <summary>
/// The first bytes of a stored response. Its key, the request's Origin, the entity tag, the reason, the header fields,
/// the body and the trailers follow in that order, in a chain of blocks. They never change once it is complete.
/// </summary>
internal unsafe struct CacheEntry
{
    public CacheEntry* NextInBucket, Older, Newer;
    public CacheTimes Times;
    public VaryKey Vary;
    public uint Hash;

    /// <summary>One for the index, and one for each stream that reads or writes it.</summary>
    public int References;
    public int KeyLength, OriginLength, TagLength, ReasonLength, FieldsLength, BodyLength;

    /// <summary>Of everything, with this struct.</summary>
    public int Length;
    public bool IsIndexed, IsComplete;

    public readonly int OriginAt => sizeof(CacheEntry) + KeyLength;

    public readonly int TagAt => OriginAt + OriginLength;

    public readonly int ReasonAt => TagAt + TagLength;

    public readonly int BodyAt => ReasonAt + ReasonLength + FieldsLength;

    public readonly int Blocks => ((Length - 1) / CacheConfig.BlockSize) + 1;
}

/// <summary>A response's age on arrival, and three dates, in seconds.</summary>
/// <param name="Modified">Last-Modified, else Date, else the arrival.</param>
internal readonly record struct CacheTimes(long Age, long Stored, long Expires, long Modified);
