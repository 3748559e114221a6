namespace Buoy.Balancer.Engine;

/// <summary>
/// Who is next in a backend's queue. Each shard keeps the streams of its own clients in order; here it shows the first
/// of them, so that a place that comes free goes to whoever of all waits longest, or has the higher priority, and not
/// to whoever is on the shard where it came free: with one place a busy shard would keep it for ever.
/// </summary>
internal sealed class QueueOrder
{
    /// <summary>Nobody waits on this shard.</summary>
    private const long Nobody = long.MaxValue;

    /// <summary>Longs between two shards' cells: one pair of cache lines each.</summary>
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
    /// <param name="since">When it came, with its offset, ms.</param>
    public static long Of(int priorityClass, long since) => ((long)priorityClass << 48) + since;

    /// <summary>Streams that any server of the backend would do for wait: then nobody passes them.</summary>
    public bool IsAnyAwaited(int backend) => ForAny(backend) > 0;

    public int ForAny(int backend) => Volatile.Read(ref _forAny[backend]);

    /// <summary>One more or one less that any server would do for.</summary>
    public void CountForAny(int backend, int change) => Interlocked.Add(ref _forAny[backend], change);

    /// <summary>
    /// A shard shows its first stream; null = it has none. A fence: the places are looked at afterwards.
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

    /// <summary>The shard whose first stream is next of all; -1 = nobody waits on those that are left.</summary>
    /// <param name="backend">The backend.</param>
    /// <param name="passed">Shards, a bit each, of whose streams none could be served.</param>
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
