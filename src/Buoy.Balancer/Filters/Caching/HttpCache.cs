namespace Buoy.Balancer.Filters.Caching;

/// <summary>
/// The answers that one cache section keeps, for all shards. What is oldest leaves first when a new one needs its room.
/// </summary>
internal sealed class HttpCache(CacheConfig config)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, List<CacheEntry>> _entries = new(StringComparer.Ordinal);
    private readonly LinkedList<CacheEntry> _age = new();
    private int _used;

    public CacheConfig Config { get; } = config;

    /// <summary>Largest answer with its head, bytes.</summary>
    public long MaxObjectSize { get; } = config.MaxObjectSize > 0 ? config.MaxObjectSize
        : (long)config.Blocks * CacheConfig.BlockSize / 256;

    /// <summary>
    /// The answer for a request, null = none that is still good. <paramref name="now"/> in seconds since 1970.
    /// </summary>
    public CacheEntry? Find(CacheRequest request, long now)
    {
        lock (_lock)
        {
            return _entries.GetValueOrDefault(request.Key)?.Find(
                e => e.Head.Expires > now && e.Vary.Fits(request));
        }
    }

    /// <summary>Keeps an answer in the place of the one before it.</summary>
    public void Add(CacheEntry entry, long now)
    {
        lock (_lock)
        {
            if (!_entries.TryGetValue(entry.Key, out var list))
            {
                _entries.Add(entry.Key, list = []);
            }

            // Who is valid and stands for the same kind of request stays, as in the original.
            if (entry.Vary.Coding != ContentCodings.None
                && list.Exists(e => e.Vary == entry.Vary && e.Head.Expires > now))
            {
                return;
            }

            foreach (var old in list.Where(e => e.Vary == entry.Vary || e.Head.Expires <= now).ToList())
            {
                Remove(old);
            }

            int most = entry.Vary == default ? int.MaxValue : Config.MaxSecondaryEntries;
            if (list.Count >= most || entry.Blocks > Config.Blocks)
            {
                return;
            }

            while (_used + entry.Blocks > Config.Blocks && _age.First is { } oldest)
            {
                Remove(oldest.Value);
            }

            // The last of this address may have gone just now, and its list with it.
            _entries[entry.Key] = list;
            list.Add(entry);
            _age.AddLast(entry);
            _used += entry.Blocks;
        }
    }

    /// <summary>Something was changed at that address: what was kept of it is wrong.</summary>
    public void Forget(string key)
    {
        lock (_lock)
        {
            foreach (var e in _entries.GetValueOrDefault(key)?.ToList() ?? [])
            {
                Remove(e);
            }
        }
    }

    /// <summary>All entries, for the runtime API.</summary>
    public IReadOnlyList<CacheEntry> Snapshot()
    {
        lock (_lock)
        {
            return [.. _age];
        }
    }

    private void Remove(CacheEntry entry)
    {
        if (!_entries.TryGetValue(entry.Key, out var list) || !list.Remove(entry))
        {
            return;
        }

        _age.Remove(entry);
        _used -= entry.Blocks;
        if (list.Count == 0)
        {
            _entries.Remove(entry.Key);
        }
    }
}

/// <summary>What of a request decides which answer it may have.</summary>
/// <param name="Key">Host and target.</param>
/// <param name="Safe">The method changes nothing.</param>
/// <param name="MayKeep">Its answer may be kept.</param>
internal sealed record CacheRequest(
    HttpCache Cache, string Key, ContentCodings Codings, uint Referer, string Origin, bool Safe, bool MayKeep);

/// <summary>Collects one answer, and keeps it when it is complete.</summary>
internal sealed class CacheWriter(CacheRequest request, CacheHead head, VaryKey vary) : IBodyFilter
{
    private byte[] _body = [];
    private int _length;
    private bool _tooLarge;

    public void Add(ReadOnlySpan<byte> content)
    {
        _tooLarge |= head.Size + _length + content.Length > request.Cache.MaxObjectSize;
        if (_tooLarge)
        {
            _body = [];
            return;
        }

        if (_length + content.Length > _body.Length)
        {
            Array.Resize(ref _body, Math.Max(_length + content.Length, _body.Length * 2));
        }

        content.CopyTo(_body.AsSpan(_length));
        _length += content.Length;
    }

    public void Complete(ReadOnlySpan<byte> trailers)
    {
        if (!_tooLarge)
        {
            request.Cache.Add(new CacheEntry(request.Key, vary, head, _body.AsSpan(0, _length), trailers), head.Stored);
        }
    }
}
