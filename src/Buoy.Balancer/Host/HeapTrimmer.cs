using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Host;

/// <summary>
/// Collects garbage early, so that it does not become resident. The runtime collects only after allocations of about
/// the size of the processor's cache, which health checks and scrapes eventually reach even on an idle balancer.
/// </summary>
internal static class HeapTrimmer
{
    private const int IntervalMs = 1000;
    private const long MinGarbage = 1 << 20;

    public static void Start(EventLoop loop)
    {
        long due = NextDue();
        loop.Schedule(IntervalMs, ProcessMemory.ReleaseProgramPages);
        loop.Schedule(IntervalMs, Trim);

        void Trim()
        {
            if (GC.GetTotalMemory(forceFullCollection: false) >= due)
            {
                // Survivors that stayed in place would keep their whole region resident.
                GC.Collect(1, GCCollectionMode.Forced, blocking: true, compacting: true);
                due = long.MaxValue;
            }

            due = Math.Min(due, NextDue());
            loop.Schedule(IntervalMs, Trim);
        }
    }

    /// <summary>
    /// Returns the heap size at which to collect next. A collection pauses all shards, and for longer if the heap is
    /// large, so a large heap is collected less often.
    /// </summary>
    private static long NextDue()
    {
        long heap = GC.GetTotalMemory(forceFullCollection: false);
        return heap + Math.Max(MinGarbage, heap / 2);
    }
}
