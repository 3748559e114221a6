using System.Runtime.InteropServices;

namespace Buoy.Linux.Files;

/// <summary>
/// Calls fsync(2) on a directory to make renames in it durable, which .NET's class library cannot do.
/// </summary>
public static partial class DirectorySync
{
    // O_DIRECTORY is left out because its value differs between processors: the x86 value means O_DIRECT on arm64,
    // which fails on a directory.
    private const int CloseOnExec = 0x80000;

    /// <summary>
    /// Returns once the directory's entries are on the disk. Throws <see cref="LinuxException"/> on failure.
    /// </summary>
    public static void Sync(string directory) => Call(directory, "fsync", fsync);

    /// <summary>
    /// Flushes the directory's whole file system, which is faster than a flush of each of many files.
    /// </summary>
    public static void SyncFileSystem(string directory) => Call(directory, "syncfs", syncfs);

    private static void Call(string directory, string name, Func<int, int> call)
    {
        int fd = open(directory, CloseOnExec);
        if (fd < 0)
        {
            throw new LinuxException("open", Marshal.GetLastPInvokeError());
        }

        int rc = call(fd);
        int errno = Marshal.GetLastPInvokeError();
        _ = close(fd);
        if (rc < 0)
        {
            throw new LinuxException(name, errno);
        }
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fsync(int fd);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int syncfs(int fd);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
