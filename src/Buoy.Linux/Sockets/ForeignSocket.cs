using System.Runtime.InteropServices;
using Buoy.Linux.Processes;

namespace Buoy.Linux.Sockets;

/// <summary>Shuts down connections of other processes, by way of pidfd_getfd(2) (Linux 5.6).</summary>
public static partial class ForeignSocket
{
    private const int PidfdGetFd = 438, Both = 2, ReceiveTimeout = 20;

    /// <summary>A receive timeout in seconds that no program would choose.</summary>
    private const long BusyMark = 424_243;

    /// <summary>
    /// Marks a non-blocking socket so that other processes can see that a request is in progress, even if no data
    /// flows. The mark is a receive timeout, which has no effect on such a socket. It needs no channel between the
    /// processes, so it survives the exit of a daemon.
    /// </summary>
    public static unsafe void MarkBusy(int fd, bool isBusy = true)
    {
        long* timeout = stackalloc long[] { isBusy ? BusyMark : 0, 0 };
        _ = DataSyscalls.setsockopt(fd, DataSyscalls.SOL_SOCKET, ReceiveTimeout, timeout, 2 * sizeof(long));
    }

    /// <summary>
    /// Shuts sockets down in both directions (shutdown(2)). The peer reads the end of the stream, and so does the
    /// process that owns the socket, which then closes it as usual. This scans all processes, so do not call it on an
    /// event loop's thread.
    /// </summary>
    /// <param name="inodes">The sockets' inode numbers, as in sock_diag(7) and /proc/PID/fd.</param>
    /// <param name="sparesBusy">If true, sockets that were marked with <see cref="MarkBusy"/> stay open.</param>
    /// <returns>The inodes of the sockets that were shut down or spared.</returns>
    public static HashSet<uint> ShutDown(IReadOnlySet<uint> inodes, bool sparesBusy = false)
    {
        var done = new HashSet<uint>();
        foreach (var (process, descriptor, inode) in SocketOwners.Of(inodes))
        {
            if (!done.Contains(inode) && ShutDown(process, descriptor, sparesBusy))
            {
                done.Add(inode);
            }

            if (done.Count == inodes.Count)
            {
                break;
            }
        }

        return done;
    }

    private static unsafe bool IsBusy(int fd)
    {
        long* timeout = stackalloc long[2];
        uint length = 2 * sizeof(long);
        return DataSyscalls.getsockopt(fd, DataSyscalls.SOL_SOCKET, ReceiveTimeout, timeout, &length) == 0
            && timeout[0] == BusyMark;
    }

    private static bool ShutDown(int pid, int fd, bool sparesBusy)
    {
        using var process = PidFd.Open(pid);
        int copy = process is null ? -1 : (int)syscall(PidfdGetFd, process.Fd, fd, 0);
        if (copy < 0)
        {
            return false;
        }

        bool done = (sparesBusy && IsBusy(copy)) || shutdown(copy, Both) == 0;
        _ = close(copy);
        return done;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint syscall(nint number, nint first, nint second, nint third);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int shutdown(int fd, int how);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
