using System.Numerics;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.StickTables;

/// <summary>
/// A part of a table's entries, in native memory. Its hash table grows by one bucket at a time (linear hashing), so no
/// request waits for all entries to be moved.
/// </summary>
/// <param name="numbers">How many 64-bit numbers each entry has.</param>
internal sealed unsafe class StickStripe(int numbers, StickNames names)
{
    private const int MinKey = 8;

    /// <summary>The slot pools for keys of up to 8, 16, 32 … bytes.</summary>
    private readonly List<SlotPool> _pools = [];
    private SlotPool? _histories;
    private StickSlot** _buckets = (StickSlot**)NativeMemory.AllocZeroed((nuint)sizeof(nint));
    private uint _bucketCount = 1, _mask, _count;
    private volatile StickSlot* _oldest;
    private StickSlot* _newest;

    ~StickStripe()
    {
        _pools.ForEach(static pool => pool.FreeAll());
        _histories?.FreeAll();
        NativeMemory.Free(_buckets);
    }

    /// <summary>Guards the stripe and its entries.</summary>
    public Lock Gate
    {
        get
        {
            SharedAccessCounter.Count(SharedAccess.TableLock);
            return field;
        }
    } = new();

    /// <summary>Held while a key is added. It is taken before the gate of any stripe, never after.</summary>
    public Lock Adding { get; } = new();

    public int Numbers => numbers;

    public StickNames Names => names;

    /// <summary>The least recently used entry. Its times may be read without the lock, as a hint.</summary>
    public StickEntry? Oldest
    {
        get
        {
            var slot = _oldest;
            return slot == null ? null : new StickEntry(this, slot);
        }
    }

    public bool Find(ReadOnlySpan<byte> key, out StickEntry e)
    {
        uint hash = HashOf(key);
        for (var slot = *BucketOf(hash); slot != null; slot = slot->Next)
        {
            e = new StickEntry(this, slot);
            if (slot->Hash == hash && e.Key.SequenceEqual(key))
            {
                return true;
            }
        }

        e = default;
        return false;
    }

    /// <summary>Adds an empty entry, as the most recently used. The key must not have one yet.</summary>
    public StickEntry Add(ReadOnlySpan<byte> key)
    {
        if (++_count > _bucketCount)
        {
            Split();
        }

        var slot = (StickSlot*)PoolOf(key.Length).Take();
        slot->Hash = HashOf(key);
        slot->KeyLength = key.Length;
        slot->IsLive = true;
        key.CopyTo(new Span<byte>((long*)(slot + 1) + numbers, key.Length));
        Chain(slot);
        var e = new StickEntry(this, slot);
        Append(e);
        return e;
    }

    /// <summary>Frees an entry that is not tracked.</summary>
    public void Remove(StickEntry e)
    {
        Unlink(e);
        var link = BucketOf(e.Slot->Hash);
        while (*link != e.Slot)
        {
            link = &(*link)->Next;
        }

        *link = e.Slot->Next;
        _count--;
        e.ServerKey = null;
        FreeHistory(e.Slot);
        PoolOf(e.Slot->KeyLength).Return(e.Slot);
    }

    /// <summary>Advances an iteration over all slots by one. Returns false at the end.</summary>
    /// <param name="e">The slot's entry, or null if the slot is free.</param>
    public bool Step(ref (int Pool, int Slot) at, out StickEntry? e)
    {
        while (at.Pool < _pools.Count && at.Slot == _pools[at.Pool].Count)
        {
            at = (at.Pool + 1, 0);
        }

        var slot = at.Pool < _pools.Count ? (StickSlot*)_pools[at.Pool][at.Slot++] : null;
        e = slot != null && slot->IsLive ? new StickEntry(this, slot) : null;
        return slot != null;
    }

    public void Append(StickEntry e)
    {
        e.Slot->Older = _newest;
        if (_newest == null)
        {
            _oldest = e.Slot;
        }
        else
        {
            _newest->Newer = e.Slot;
        }

        _newest = e.Slot;
    }

    public void Unlink(StickEntry e)
    {
        var slot = e.Slot;
        if (slot->Older == null)
        {
            _oldest = slot->Newer;
        }
        else
        {
            slot->Older->Newer = slot->Newer;
        }

        if (slot->Newer == null)
        {
            _newest = slot->Older;
        }
        else
        {
            slot->Newer->Older = slot->Older;
        }

        slot->Older = slot->Newer = null;
    }

    public Span<StickHistory> HistoryOf(StickSlot* slot)
    {
        if (slot->History == null)
        {
            slot->History = (StickHistory*)(_histories ??= new SlotPool(numbers * sizeof(StickHistory))).Take();
        }

        return new Span<StickHistory>(slot->History, numbers);
    }

    /// <summary>Clears an entry's edits after they have been sent. The time stamps of writes are kept.</summary>
    public void ClearEdits(StickEntry e)
    {
        if (e.Slot->History == null)
        {
            return;
        }

        bool hasStamps = false;
        foreach (ref var history in HistoryOf(e.Slot))
        {
            history.Edit = default;
            hasStamps |= history.WrittenAt != 0;
        }

        if (!hasStamps)
        {
            FreeHistory(e.Slot);
        }
    }

    /// <summary>The hash has a random seed in each process, because clients choose the keys.</summary>
    private static uint HashOf(ReadOnlySpan<byte> key)
    {
        var hash = default(HashCode);
        hash.AddBytes(key);
        return (uint)hash.ToHashCode();
    }

    private void FreeHistory(StickSlot* slot)
    {
        if (slot->History != null)
        {
            _histories!.Return(slot->History);
            slot->History = null;
        }
    }

    private SlotPool PoolOf(int keyLength)
    {
        int index = keyLength <= MinKey ? 0 : BitOperations.Log2((uint)(keyLength - 1) / MinKey) + 1;
        while (_pools.Count <= index)
        {
            _pools.Add(new SlotPool(sizeof(StickSlot) + (numbers * sizeof(long)) + (MinKey << _pools.Count)));
        }

        return _pools[index];
    }

    private StickSlot** BucketOf(uint hash) => _buckets + (hash & ((hash & _mask) < _bucketCount ? _mask : _mask >> 1));

    private void Chain(StickSlot* slot)
    {
        var bucket = BucketOf(slot->Hash);
        slot->Next = *bucket;
        *bucket = slot;
    }

    private void Split()
    {
        if (_bucketCount > _mask)
        {
            _buckets = (StickSlot**)NativeMemory.Realloc(_buckets, (nuint)_bucketCount * 2 * (nuint)sizeof(nint));
            _mask = (_bucketCount * 2) - 1;
        }

        var bucket = BucketOf(_bucketCount);
        var slot = *bucket;
        _buckets[_bucketCount++] = null;
        *bucket = null;
        while (slot != null)
        {
            var next = slot->Next;
            Chain(slot);
            slot = next;
        }
    }
}
