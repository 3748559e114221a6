using static Buoy.Balancer.Filters.Caching.CacheConfig;

namespace Buoy.Balancer.Filters.Caching;

/// <summary>
/// A cache's native memory: blocks that are linked into chains, and one hash bucket for each block. A page becomes
/// resident when it is first used. Changes need the cache's lock, but reading a chain does not while a reference to it
/// is held.
/// </summary>
internal sealed unsafe class CacheBlocks(int count)
{
    private byte* _blocks, _free;
    private byte** _next;
    private int _touched;

    ~CacheBlocks() => NativeMemory.Free(_blocks);

    /// <summary>Null until <see cref="Reserve"/> has succeeded.</summary>
    public CacheEntry** Buckets { get; private set; }

    /// <summary>Returns zeroed memory, or null if the system has none.</summary>
    public static byte* TryAllocate(long bytes)
    {
        try
        {
            return (byte*)NativeMemory.AllocZeroed((nuint)bytes);
        }
        catch (OutOfMemoryException)
        {
            return null;
        }
    }

    public bool Reserve()
    {
        if (_blocks != null)
        {
            return true;
        }

        _blocks = TryAllocate(count * (BlockSize + (2L * sizeof(nint))));
        if (_blocks != null)
        {
            _next = (byte**)(_blocks + ((long)count * BlockSize));
            Buckets = (CacheEntry**)(_next + count);
        }

        return _blocks != null;
    }

    public ref byte* Next(byte* block) => ref _next[(block - _blocks) / BlockSize];

    /// <summary>Returns a free block as a new chain, or null if all blocks are in use.</summary>
    public byte* Take()
    {
        byte* block = _free;
        if (block == null)
        {
            return _touched < count ? _blocks + ((long)_touched++ * BlockSize) : null;
        }

        _free = Next(block);
        Next(block) = null;
        return block;
    }

    public void Return(byte* chain)
    {
        byte* last = chain;
        while (Next(last) != null)
        {
            last = Next(last);
        }

        Next(last) = _free;
        _free = chain;
    }

    /// <summary>Copies the first bytes of a chain.</summary>
    public void Read(byte* block, Span<byte> into)
    {
        for (; !into.IsEmpty; block = Next(block))
        {
            int length = Math.Min(BlockSize, into.Length);
            new ReadOnlySpan<byte>(block, length).CopyTo(into);
            into = into[length..];
        }
    }

    /// <summary>Returns true if the chain has these bytes at that offset. The chain must be long enough.</summary>
    public bool Has(byte* block, int offset, ReadOnlySpan<byte> bytes)
    {
        for (; !bytes.IsEmpty; block = Next(block), offset = Math.Max(0, offset - BlockSize))
        {
            int length = Math.Clamp(BlockSize - offset, 0, bytes.Length);
            if (!bytes[..length].SequenceEqual(new(block + offset, length)))
            {
                return false;
            }

            bytes = bytes[length..];
        }

        return true;
    }
}

/// <summary>One thread's contiguous buffer for the response that it serves from a cache.</summary>
internal sealed unsafe class CacheBuffer
{
    private const int Large = 256 << 10, MaxUnsent = 64 << 20;
    private long _size;

    ~CacheBuffer() => NativeMemory.Free(Start);

    public byte* Start { get; private set; }

    /// <summary>
    /// Returns how many bytes of large responses wait to be sent to this thread's clients. Each hit has its own copy.
    /// </summary>
    public Func<long>? Unsent { get; set; }

    /// <summary>
    /// Makes the buffer at least that long, and loses its content if it grows. Returns false if there is no memory, or
    /// if too many bytes of large hits are still unsent.
    /// </summary>
    public bool Reserve(int length)
    {
        if (length > Large && Unsent?.Invoke() > MaxUnsent)
        {
            return false;
        }

        byte* larger = length > _size ? CacheBlocks.TryAllocate(2L * length) : null;
        if (larger != null)
        {
            NativeMemory.Free(Start);
            Start = larger;
            _size = 2L * length;
        }

        return length <= _size;
    }
}
