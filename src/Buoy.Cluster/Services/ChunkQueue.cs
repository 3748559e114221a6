namespace Buoy.Cluster.Services;

/// <summary>
/// A queue of bytes that wait to be written. It holds them in chunks of one size, from a pool that many queues share. A
/// burst so leaves no large array behind, and the pool keeps a bounded number of chunks.
/// </summary>
internal sealed class ChunkQueue(ChunkQueue.Store store)
{
    private readonly Queue<byte[]> _chunks = new();
    private byte[] _last = [];
    private int _begin;
    private int _end = Store.ChunkSize;

    /// <summary>The pool of chunks.</summary>
    internal sealed class Store
    {
        /// <summary>The size of a chunk in bytes. It is small enough to stay out of the large object heap.</summary>
        public const int ChunkSize = 64 << 10;

        private const int MaxKept = 32;
        private readonly Stack<byte[]> _free = new();

        public byte[] Take()
        {
            if (_free.TryPop(out byte[]? chunk))
            {
                return chunk;
            }

            return GC.AllocateUninitializedArray<byte>(ChunkSize);
        }

        public void GiveBack(byte[] chunk)
        {
            if (_free.Count < MaxKept)
            {
                _free.Push(chunk);
            }
        }
    }

    /// <summary>The number of queued bytes.</summary>
    public long Length { get; private set; }

    /// <summary>The contiguous bytes at the front of the queue. Empty if the queue is empty.</summary>
    public ReadOnlySpan<byte> First
    {
        get
        {
            if (!_chunks.TryPeek(out byte[]? chunk))
            {
                return default;
            }

            int end = _chunks.Count == 1 ? _end : chunk.Length;
            return chunk.AsSpan(_begin, end - _begin);
        }
    }

    /// <summary>Appends bytes to the queue.</summary>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        Length += bytes.Length;
        while (!bytes.IsEmpty)
        {
            if (_end == Store.ChunkSize)
            {
                _last = store.Take();
                _chunks.Enqueue(_last);
                _end = 0;
            }

            int n = Math.Min(bytes.Length, Store.ChunkSize - _end);
            bytes[..n].CopyTo(_last.AsSpan(_end));
            _end += n;
            bytes = bytes[n..];
        }
    }

    /// <summary>
    /// Removes bytes from the front after they were written. The count must not exceed the length of
    /// <see cref="First"/>.
    /// </summary>
    public void Skip(int count)
    {
        Length -= count;
        _begin += count;
        if (Length == 0 || _begin == Store.ChunkSize)
        {
            store.GiveBack(_chunks.Dequeue());
            _begin = 0;
            if (Length == 0)
            {
                _end = Store.ChunkSize;
            }
        }
    }

    /// <summary>Discards all queued bytes.</summary>
    public void Clear()
    {
        while (Length > 0)
        {
            Skip(First.Length);
        }
    }
}
