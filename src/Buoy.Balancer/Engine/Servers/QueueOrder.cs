namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// Decides which stream is next in a backend's queue, across all shards. Each shard keeps its own streams in order, and
/// publishes the first of them here. A free connection slot then goes to the stream that has waited longest or has the
/// higher priority, not to one on the shard that freed it. Otherwise, with a single slot, a busy shard would keep it
/// for ever.
/// </summary>
internal sealed class QueueOrder
{
    /// <summary>Nobody waits on this shard.</summary>
    private const long Nobody = long.MaxValue;

    /// <summary>
    /// The distance between two shards' values, in longs. Each shard gets its own pair of cache lines.
    /// </summary>
    private const int Pad = 16;

    private readonly int _shards;
    private readonly long[]?[] _first;
    private readonly int[] _forAny;

    public QueueOrder(int backends, int shards)
    {
        _shards = shards;
        _first = new long[backends][];
        _forAny = new int[backends];
    }

    /// <summary>
    /// A stream's place in the order: by class, then by time (manual, "http-request set-priority-class").
    /// </summary>
    /// <param name="priorityClass">-2047 … 2047, lower goes first.</param>
    /// <param name="since">When the stream joined the queue, plus its priority offset, in ms.</param>
    public static long Of(int priorityClass, long since) => ((long)priorityClass << 48) + since;

    /// <summary>
    /// Whether streams that can use any server of the backend are waiting. No new stream may overtake them.
    /// </summary>
    public bool IsAnyAwaited(int backend) => ForAny(backend) > 0;

    public int ForAny(int backend) => Volatile.Read(ref _forAny[backend]);

    /// <summary>Changes the count of waiting streams that can use any server.</summary>
    public void CountForAny(int backend, int change) => Interlocked.Add(ref _forAny[backend], change);

    /// <summary>
    /// Publishes the order of a shard's first stream, or null if it has none. This is a memory fence, because the
    /// caller checks for free slots afterwards.
    /// </summary>
    public void Show(int backend, int shard, long? order)
    {
        if (_first[backend] is not { } cells)
        {
            long[] made = new long[_shards * Pad];
            Array.Fill(made, Nobody);
            cells = Interlocked.CompareExchange(ref _first[backend], made, null) ?? made;
        }

        Interlocked.Exchange(ref cells[shard * Pad], order ?? Nobody);
    }

    /// <summary>
    /// Returns the shard whose first stream is next, or -1 if no stream waits on the remaining shards.
    /// </summary>
    /// <param name="backend">The backend.</param>
    /// <param name="passed">A bit mask of the shards to skip, because none of their streams could be served.</param>
    public int Next(int backend, ulong passed)
    {
        int next = -1;
        if (Volatile.Read(ref _first[backend]) is { } cells)
        {
            long best = Nobody;
            for (int i = 0; i < _shards; i++)
            {
                long order = Volatile.Read(ref cells[i * Pad]);
                if (order < best && (passed & (1UL << i)) == 0)
                {
                    best = order;
                    next = i;
                }
            }
        }

        return next;
    }
}
