namespace Buoy.Balancer.Filters.Caching;

/// <summary>
/// The stored responses of one cache section, shared by all shards. Responses that are still arriving count towards its
/// size. When a block is needed, the least recently used response is evicted, and its blocks are freed once no stream
/// uses it.
/// </summary>
internal sealed unsafe class HttpCache(CacheConfig config)
{
    private readonly Lock _lock = new();
    private CacheEntry* _oldest, _newest;

    public CacheConfig Config { get; } = config;

    public CacheBlocks Blocks { get; } = new(config.Blocks);

    /// <summary>The largest response that is stored, in bytes and with its headers.</summary>
    public long MaxObjectSize { get; } = config.MaxObjectSize > 0 ? config.MaxObjectSize
        : (long)config.Blocks * CacheConfig.BlockSize / 256;

    /// <summary>
    /// Returns the earliest stored fresh response that matches the request, or null. The caller must release it.
    /// </summary>
    public CacheEntry* Find(CacheRequest request, long now)
    {
        lock (_lock)
        {
            for (var e = First(request); e != null; e = From(e->NextInBucket, request))
            {
                if (e->IsComplete && e->Times.Expires > now && e->Vary.Fits(request) && FitsOrigin(e, request))
                {
                    Interlocked.Increment(ref e->References);
                    RemoveFromLruList(e);
                    AppendToLruList(e);
                    return e;
                }
            }

            return null;
        }
    }

    /// <summary>
    /// Begins an entry, which the caller must release. Returns null if there is no space, or while another stream is
    /// storing the same response.
    /// </summary>
    /// <param name="last">Receives the entry's last block.</param>
    public CacheEntry* Begin(CacheRequest request, VaryKey vary, CacheTimes times, ref byte* last)
    {
        lock (_lock)
        {
            for (var other = First(request); other != null; other = From(other->NextInBucket, request))
            {
                // A fresh variant for a content coding is not replaced, as in HAProxy.
                if (other->Vary == vary && FitsOrigin(other, request) && other->Times.Expires > times.Stored
                    && (!other->IsComplete || vary.Coding != ContentCodings.None))
                {
                    return null;
                }
            }

            if (!Blocks.Reserve())
            {
                return null;
            }

            last = TakeBlock();
            if (last == null)
            {
                return null;
            }

            var e = (CacheEntry*)last;
            var origin = vary.ByOrigin ? request.Origin : default;
            *e = new CacheEntry
            {
                Times = times, Vary = vary, Hash = request.Hash, References = 2, Length = sizeof(CacheEntry),
                KeyLength = request.Key.Length, OriginLength = origin.Length, IsIndexed = true,
            };
            if (!Append(e, ref last, request.Key) || !Append(e, ref last, origin))
            {
                Blocks.Return((byte*)e);
                return null;
            }

            *LinkTo(null, e->Hash) = e;
            AppendToLruList(e);
            return e;
        }
    }

    /// <summary>
    /// Appends bytes to an incomplete entry. Returns false if there is no space, or if the entry has been evicted.
    /// </summary>
    public bool Append(CacheEntry* e, ref byte* last, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int used = e->Length % CacheConfig.BlockSize;
            if (used == 0)
            {
                lock (_lock)
                {
                    if (!e->IsIndexed)
                    {
                        return false;
                    }

                    Blocks.Next(last) = TakeBlock();
                    if (Blocks.Next(last) == null)
                    {
                        return false;
                    }

                    last = Blocks.Next(last);
                }
            }

            int length = Math.Min(bytes.Length, CacheConfig.BlockSize - used);
            bytes[..length].CopyTo(new(last + used, length));
            e->Length += length;
            bytes = bytes[length..];
        }

        return true;
    }

    /// <summary>
    /// Removes the older entry for the same variant, and marks this one as complete unless its key has too many
    /// variants.
    /// </summary>
    public void Complete(CacheEntry* entry, CacheRequest request)
    {
        lock (_lock)
        {
            int variants = 0;
            for (CacheEntry* e = First(request), next; e != null && entry->IsIndexed; e = next)
            {
                next = From(e->NextInBucket, request);
                if (e != entry
                    && ((e->Vary == entry->Vary && FitsOrigin(e, request)) || e->Times.Expires <= entry->Times.Stored))
                {
                    Remove(e);
                }
                else if (e->IsComplete)
                {
                    variants++;
                }
            }

            entry->IsComplete = entry->Vary == default || variants < Config.MaxSecondaryEntries;
        }
    }

    /// <summary>Called when a stream is done with an entry. An incomplete entry is dropped.</summary>
    public void Release(CacheEntry* e)
    {
        if (!e->IsComplete)
        {
            lock (_lock)
            {
                Remove(e);
            }
        }

        DropReference(e);
    }

    /// <summary>Removes all responses for the request's key, also those that are still arriving.</summary>
    public void Forget(CacheRequest request)
    {
        lock (_lock)
        {
            for (var e = First(request); e != null; e = First(request))
            {
                Remove(e);
            }
        }
    }

    /// <summary>
    /// Lists the fresh entries for the runtime API. It locks one bucket at a time, so that traffic hardly waits.
    /// </summary>
    public List<(uint Hash, VaryKey Vary, int Length, int Blocks, long Expires)> List(long now)
    {
        var all = new List<(uint, VaryKey, int, int, long)>();
        for (int i = 0; i < Config.Blocks && Blocks.Buckets != null; i++)
        {
            lock (_lock)
            {
                for (var e = Blocks.Buckets[i]; e != null; e = e->NextInBucket)
                {
                    if (e->IsComplete && e->Times.Expires > now)
                    {
                        all.Add((e->Hash, e->Vary, e->Length, e->Blocks, e->Times.Expires));
                    }
                }
            }
        }

        return all;
    }

    private CacheEntry** Bucket(uint hash) => Blocks.Buckets + (hash % (uint)Config.Blocks);

    private CacheEntry* First(CacheRequest request) =>
        Blocks.Buckets == null ? null : From(*Bucket(request.Hash), request);

    /// <summary>
    /// Returns the first entry with the request's key, searching the bucket from <paramref name="e"/> on.
    /// </summary>
    private CacheEntry* From(CacheEntry* e, CacheRequest request)
    {
        while (e != null && !(e->Hash == request.Hash && e->KeyLength == request.Key.Length
            && Blocks.Has((byte*)e, sizeof(CacheEntry), request.Key)))
        {
            e = e->NextInBucket;
        }

        return e;
    }

    private bool FitsOrigin(CacheEntry* e, CacheRequest request) => !e->Vary.ByOrigin
        || (e->OriginLength == request.Origin.Length && Blocks.Has((byte*)e, e->OriginAt, request.Origin));

    /// <summary>
    /// Returns the address of the pointer to an entry in its bucket's list. For null, that is the end of the list.
    /// </summary>
    private CacheEntry** LinkTo(CacheEntry* e, uint hash)
    {
        var link = Bucket(hash);
        while (*link != e)
        {
            link = &(*link)->NextInBucket;
        }

        return link;
    }

    private byte* TakeBlock()
    {
        byte* block = Blocks.Take();
        while (block == null && _oldest != null)
        {
            Remove(_oldest);
            block = Blocks.Take();
        }

        return block;
    }

    private void Remove(CacheEntry* e)
    {
        if (e->IsIndexed)
        {
            e->IsIndexed = false;
            *LinkTo(e, e->Hash) = e->NextInBucket;
            RemoveFromLruList(e);
            DropReference(e);
        }
    }

    private void DropReference(CacheEntry* e)
    {
        if (Interlocked.Decrement(ref e->References) == 0)
        {
            lock (_lock)
            {
                Blocks.Return((byte*)e);
            }
        }
    }

    private void RemoveFromLruList(CacheEntry* e)
    {
        (e->Older == null ? ref _oldest : ref e->Older->Newer) = e->Newer;
        (e->Newer == null ? ref _newest : ref e->Newer->Older) = e->Older;
    }

    private void AppendToLruList(CacheEntry* e)
    {
        e->Older = _newest;
        e->Newer = null;
        (_newest == null ? ref _oldest : ref _newest->Newer) = e;
        _newest = e;
    }
}
