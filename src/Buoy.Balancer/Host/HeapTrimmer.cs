using Buoy.Linux;

namespace Buoy.Balancer.Host;

/// <summary>
/// Keeps garbage from becoming resident. The runtime collects only after about as many bytes as the processor's cache
/// has, which health checks and scrapes reach in the end also on an idle balancer.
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

    /// <summary>A collection stops all shards, and for longer if the heap is large. So that gets fewer.</summary>
    private static long NextDue()
    {
        long heap = GC.GetTotalMemory(forceFullCollection: false);
        return heap + Math.Max(MinGarbage, heap / 2);
    }
}
