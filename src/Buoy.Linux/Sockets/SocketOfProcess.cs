using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>Connections of other processes, by way of pidfd_getfd(2) (Linux 5.6).</summary>
public static partial class SocketOfProcess
{
    private const int PidfdGetFd = 438, Both = 2;

    /// <summary>
    /// Shuts sockets down in both directions (shutdown(2)): the peer reads the end of the stream, and so does the
    /// process that has the socket, which then closes it as it always does. Looks through all processes, so not for a
    /// loop's thread.
    /// </summary>
    /// <param name="inodes">Their numbers, as sock_diag(7) and /proc/PID/fd name them.</param>
    /// <returns>Those that were shut down.</returns>
    public static HashSet<uint> ShutDown(IReadOnlySet<uint> inodes)
    {
        var done = new HashSet<uint>();
        foreach (var (process, descriptor, inode) in SocketHolders.Of(inodes))
        {
            if (!done.Contains(inode) && ShutDown(process, descriptor))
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

    private static bool ShutDown(int pid, int fd)
    {
        using var process = PidFd.Open(pid);
        int copy = process is null ? -1 : (int)syscall(PidfdGetFd, process.Fd, fd, 0);
        if (copy < 0)
        {
            return false;
        }

        bool done = shutdown(copy, Both) == 0;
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
