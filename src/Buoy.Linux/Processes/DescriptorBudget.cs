using System.Runtime.InteropServices;
using Buoy.Linux.Sockets;

namespace Buoy.Linux.Processes;

/// <summary>
/// A daemon's limit of open files, and the reserve that a failover needs. The kernel hands out the lowest free number,
/// so nothing has to be counted: the highest numbers are the reserve, and optional work closes any descriptor in it.
/// </summary>
public static unsafe partial class DescriptorBudget
{
    private const int OpenFiles = 7, MaxReserve = 4096;

    /// <summary>The soft limit that children get, or 0 if they inherit this process's.</summary>
    private static ulong s_forChildren;

    /// <summary>
    /// The number of descriptors that optional work may use. It is read each time, since prlimit(1) may change the
    /// limit.
    /// </summary>
    public static long Optional => Unreserved(1);

    /// <summary>Raises the soft limit to the hard one. If the kernel refuses, the reserve still holds.</summary>
    public static void Raise()
    {
        Limit before;
        if (prlimit(0, OpenFiles, null, &before) == 0 && before.Soft < before.Hard)
        {
            var raised = new Limit(before.Hard, before.Hard);
            s_forChildren = prlimit(0, OpenFiles, &raised, null) == 0 ? before.Soft : 0;
        }
    }

    /// <summary>Sets the soft limit, as <see cref="ProcessControl.SetOpenFiles"/>. Children get a lower one.</summary>
    public static void RaiseTo(long count, long forChildren)
    {
        ProcessControl.SetOpenFiles(count);
        s_forChildren = (ulong)forChildren;
    }

    /// <summary>Whether this process has no descriptor left, even for one more socket.</summary>
    public static bool IsExhausted()
    {
        const int closeOnExec = 0x80000, systemLimit = 23, processLimit = 24;
        int fd = eventfd(0, closeOnExec);
        if (fd >= 0)
        {
            ProcessControl.Close(fd);
            return false;
        }

        return Marshal.GetLastPInvokeError() is systemLimit or processLimit;
    }

    /// <summary>
    /// Whether a descriptor is in the reserve. Optional work, such as a connection's hand-over or a copy of a listener,
    /// must not keep it.
    /// </summary>
    public static bool IsReserved(int fd) => fd >= Optional;

    /// <summary>
    /// Whether a descriptor is in the second half of the reserve, which not even a tool's connection may use.
    /// </summary>
    public static bool IsEssential(int fd) => fd >= Unreserved(2);

    /// <summary>
    /// Gives a child a lower soft limit, because select(2) fails above 1024, and some programs close every possible
    /// number. posix_spawn(3) cannot do that, and lowering this process's limit around the call would starve the other
    /// threads.
    /// </summary>
    internal static void Restore(int pid)
    {
        Limit its;
        if (s_forChildren > 0 && prlimit(pid, OpenFiles, null, &its) == 0
            && (long)its.Soft == ControlSocket.DescriptorLimit())
        {
            its.Soft = Math.Min(its.Soft, s_forChildren);
            _ = prlimit(pid, OpenFiles, &its, null);
        }
    }

    private static long Unreserved(int divisor)
    {
        long limit = ControlSocket.DescriptorLimit();
        return limit - (Math.Min(limit / 2, MaxReserve) / divisor);
    }

    private record struct Limit(ulong Soft, ulong Hard);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int eventfd(uint value, int flags);

    [LibraryImport("libc")]
    private static partial int prlimit(int pid, int resource, Limit* next, Limit* before);
}
