using System.Runtime.CompilerServices;
using Buoy.Linux.Memory;

namespace Buoy.Balancer.Language;

/// <summary>A use of memory that other threads write too. Each can move a cache line between cores.</summary>
internal enum SharedAccess
{
    /// <summary>
    /// A read of another thread's counter. The number of such reads grows with the number of threads.
    /// </summary>
    ThreadRead,

    /// <summary>A read of a shared value that belongs to the process, a proxy or a bind.</summary>
    CommonRead,
    CommonWrite,
    ServerRead,
    ServerWrite,
    TableLock,

    /// <summary>A message to a shard.</summary>
    Message,
}

/// <summary>
/// Counts each thread's shared accesses in tests, since a test cannot measure contention on few cores. The native
/// compiler removes the calls, like all code that depends on <see cref="GuardPages.IsOn"/>. A call still counts towards
/// the size limit for inlining, so small callers must request inlining explicitly.
/// </summary>
internal static class SharedAccessCounter
{
    [ThreadStatic]
    private static Counts t_counts;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Count(SharedAccess access, int times = 1)
    {
        if (GuardPages.IsOn)
        {
            OfThisThread(access) += times;
        }
    }

    public static ref long OfThisThread(SharedAccess access) => ref t_counts[(int)access];

    [InlineArray((int)SharedAccess.Message + 1)]
    private struct Counts
    {
        private long _first;
    }
}
