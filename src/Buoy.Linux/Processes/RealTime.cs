using System.Runtime.InteropServices;

namespace Buoy.Linux.Processes;

/// <summary>
/// Real-time scheduling and memory locking (sched(7), mlockall(2)), for a process that must never be late. The calls
/// return 0 or an errno(3) and do not throw, because the kernel often refuses them.
/// </summary>
public static unsafe partial class RealTime
{
    private const int Fifo = 1, RoundRobin = 2, ResetOnFork = 0x40000000;

    /// <summary>
    /// MCL_CURRENT, MCL_FUTURE and MCL_ONFAULT. Only pages that were used are locked, so the resident size does not
    /// grow.
    /// </summary>
    private const int UsedPages = 1 | 2 | 4;

    /// <summary>
    /// Gives the calling thread priority over all ordinary threads (SCHED_FIFO). Child processes and threads that are
    /// created later do not inherit it.
    /// </summary>
    /// <param name="priority">1 to 99; the kernel's own interrupt threads have 50.</param>
    public static int UseFifo(int priority) => Schedule(Fifo, priority);

    /// <summary>
    /// Like <see cref="UseFifo"/>, but with SCHED_RR at the highest priority, so threads of equal priority take turns.
    /// </summary>
    public static int UseRoundRobin() => Schedule(RoundRobin, sched_get_priority_max(RoundRobin));

    /// <summary>Keeps every page that the process has touched, or touches later, from being paged out.</summary>
    public static int LockMemory() => mlockall(UsedPages) == 0 ? 0 : Marshal.GetLastPInvokeError();

    /// <summary>Waits until the descriptor is readable or the peer has closed it. Returns false on timeout.</summary>
    public static bool WaitReadable(int fd, int milliseconds)
    {
        PollFd p = new() { Fd = fd, Events = 1 };
        return poll(&p, 1, milliseconds) > 0;
    }

    private static int Schedule(int policy, int priority)
    {
        if (sched_setscheduler(0, policy | ResetOnFork, &priority) == 0)
        {
            return 0;
        }

        return Marshal.GetLastPInvokeError();
    }

    private struct PollFd
    {
        public int Fd;
        public short Events;
        public short Revents;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int sched_setscheduler(int pid, int policy, int* priority);

    [LibraryImport("libc")]
    private static partial int sched_get_priority_max(int policy);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int mlockall(int flags);

    [LibraryImport("libc")]
    private static partial int poll(PollFd* fds, nuint count, int timeout);
}
