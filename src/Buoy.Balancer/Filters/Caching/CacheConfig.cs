using Buoy.Balancer.Language;

namespace Buoy.Balancer.Filters.Caching;

/// <summary>A cache section (configuration manual 6.2.1).</summary>
internal sealed record CacheConfig(string Name, SourcePlace Place)
{
    public const int BlockSize = 1024;

    /// <summary>The total size of the cache, in blocks of 1 kB.</summary>
    public int Blocks { get; init; }

    /// <summary>
    /// The largest response that is stored, in bytes and with its headers. 0 means a 256th of the total size.
    /// </summary>
    public long MaxObjectSize { get; init; }

    /// <summary>The longest time for which a response is kept, in seconds.</summary>
    public int MaxAge { get; init; } = 60;

    /// <summary>Whether responses with a Vary header are stored, one for each variant.</summary>
    public bool ProcessVary { get; init; }

    /// <summary>The maximum number of variants that are stored for one URL.</summary>
    public int MaxSecondaryEntries { get; init; } = 10;
}
