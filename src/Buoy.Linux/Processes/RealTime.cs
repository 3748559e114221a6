using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>
/// What a process that must never be late asks of the kernel (sched(7), mlockall(2)). Calls return 0 or the errno(3) of
/// the refusal: not being granted it is everyday.
/// </summary>
public static unsafe partial class RealTime
{
    private const int Fifo = 1, RoundRobin = 2, ResetOnFork = 0x40000000;

    /// <summary>
    /// MCL_CURRENT, MCL_FUTURE, MCL_ONFAULT: only pages that were used, so that nothing more becomes resident.
    /// </summary>
    private const int UsedPages = 1 | 2 | 4;

    /// <summary>
    /// The calling thread goes before every ordinary one (SCHED_FIFO). Children and threads made later are ordinary.
    /// </summary>
    /// <param name="priority">1 to 99; the kernel's own interrupt threads have 50.</param>
    public static int UseFifo(int priority) => Schedule(Fifo, priority);

    /// <summary>The same by turns with others of its priority (SCHED_RR), with the highest there is.</summary>
    public static int UseRoundRobin() => Schedule(RoundRobin, sched_get_priority_max(RoundRobin));

    /// <summary>What the process has touched, and what it will, is never paged out.</summary>
    public static int LockMemory() => mlockall(UsedPages) == 0 ? 0 : Marshal.GetLastPInvokeError();

    /// <summary>Waits until something can be read, or the other side is gone; false after so many ms.</summary>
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
