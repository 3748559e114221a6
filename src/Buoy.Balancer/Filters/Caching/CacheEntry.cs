namespace Buoy.Balancer.Filters.Caching;

/// <summary>
/// The header of a stored response. It is followed, in a chain of blocks, by the key, the request's Origin, the ETag,
/// the reason phrase, the header fields, the body and the trailers. These never change once the entry is complete.
/// </summary>
internal unsafe struct CacheEntry
{
    public CacheEntry* NextInBucket, Older, Newer;
    public CacheTimes Times;
    public VaryKey Vary;
    public uint Hash;

    /// <summary>
    /// The reference count: one for the index, and one for each stream that reads or writes the entry.
    /// </summary>
    public int References;
    public int KeyLength, OriginLength, TagLength, ReasonLength, FieldsLength, BodyLength;

    /// <summary>The total length of the entry, including this struct.</summary>
    public int Length;
    public bool IsIndexed, IsComplete;

    public readonly int OriginAt => sizeof(CacheEntry) + KeyLength;

    public readonly int TagAt => OriginAt + OriginLength;

    public readonly int ReasonAt => TagAt + TagLength;

    public readonly int BodyAt => ReasonAt + ReasonLength + FieldsLength;

    public readonly int Blocks => ((Length - 1) / CacheConfig.BlockSize) + 1;
}

/// <summary>A response's age on arrival, and three dates, in seconds.</summary>
/// <param name="Modified">The time from Last-Modified, or else from Date, or else the time of arrival.</param>
internal readonly record struct CacheTimes(long Age, long Stored, long Expires, long Modified);
