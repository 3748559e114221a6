using Buoy.Linux;

namespace Buoy.Cluster.Host;

/// <summary>
/// Keeps the daemon's heap small. The runtime's nursery (generation 0) is as large as the processor's cache: tens of
/// megabytes that a burst of messages fills once and that then stay resident. This class collects the young generations
/// after every few megabytes, between two iterations of the loop, when nothing is waiting. Once a burst is over, it
/// returns the freed memory to the kernel.
/// </summary>
internal sealed class DaemonHeapTrimmer
{
    /// <summary>
    /// The bytes allocated between two collections of the young generations. A larger value keeps that much more memory
    /// resident under load; a smaller one costs CPU for each large message.
    /// </summary>
    private const long Nursery = 2 << 20;

    /// <summary>
    /// After this many bytes were allocated, returning memory to the kernel is worth a pause of some milliseconds.
    /// </summary>
    private const long Burst = 16 << 20;

    /// <summary>A burst is over when not even one nursery was filled in this many milliseconds.</summary>
    private const long QuietPeriodMs = 2000;

    private readonly EventLoop _loop;
    private long _collectedAt;
    private long _returnedAt;
    private long _nursery = Nursery;
    private bool _waits;

    /// <summary>Starts trimming. It runs on the loop's thread and counts that thread's allocations.</summary>
    public DaemonHeapTrimmer(EventLoop loop)
    {
        _loop = loop;
        _returnedAt = GC.GetAllocatedBytesForCurrentThread();
        _collectedAt = _returnedAt;
        loop.AfterTurn = AfterTurn;
    }

    /// <summary>How often memory was returned to the kernel.</summary>
    public int Returns { get; private set; }

    private void AfterTurn()
    {
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        if (allocated - _collectedAt < _nursery)
        {
            return;
        }

        // Objects in use survive a collection. Left in place, they would keep each nursery resident for as long as the
        // load lasts. So the few survivors are compacted, and generation 1 is included to check the previous survivors
        // again.
        GC.Collect(1, GCCollectionMode.Forced, blocking: true, compacting: true);
        _collectedAt = allocated;

        // Each collection scans the old objects that have changed, so a large heap is collected less often.
        _nursery = Math.Clamp(GC.GetTotalMemory(forceFullCollection: false) / 3, Nursery, 4 * Nursery);
        if (!_waits && allocated - _returnedAt >= Burst)
        {
            AwaitQuietPeriod();
        }
    }

    private void AwaitQuietPeriod()
    {
        _waits = true;
        long before = _collectedAt;
        _loop.Schedule(QuietPeriodMs, () =>
        {
            if (_collectedAt != before)
            {
                AwaitQuietPeriod();
                return;
            }

            _waits = false;
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            _returnedAt = GC.GetAllocatedBytesForCurrentThread();
            _collectedAt = _returnedAt;
            Returns++;
        });
    }
}
