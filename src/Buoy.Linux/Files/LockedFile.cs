using System.Runtime.InteropServices;
using Buoy.Linux.Sockets;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Linux.Files;

/// <summary>
/// A private file that several processes keep open and update in turn. It stays writable after chroot(2) and
/// setuid(2). Failures are <see cref="LinuxException"/>.
/// </summary>
public sealed partial class LockedFile : IDisposable
{
    private const int ReadWrite = 2, Create = 0x40, CloseOnExec = 0x80000, OwnerOnly = 0x180, Exclusive = 2, Unlock = 8;
    private static readonly int NoFollow =
        RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 0x8000 : 0x20000;

    private readonly int _fd;
    private readonly SafeFileHandle _handle;

    /// <summary>Opens or creates it. A symbolic link is refused: root may open it where others can write.</summary>
    public LockedFile(string path)
    {
        _fd = open(path, ReadWrite | Create | CloseOnExec | NoFollow, OwnerOnly);
        if (_fd < 0)
        {
            throw new LinuxException("open", Marshal.GetLastPInvokeError());
        }

        _handle = new SafeFileHandle(_fd, ownsHandle: true);
    }

    /// <summary>Runs <paramref name="work"/> while it holds flock(2).</summary>
    public void Use(Action<SafeFileHandle> work)
    {
        while (flock(_fd, Exclusive) < 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            if (errno != ControlSocket.EIntr)
            {
                throw new LinuxException("flock", errno);
            }
        }

        try
        {
            work(_handle);
        }
        finally
        {
            _ = flock(_fd, Unlock);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _handle.Dispose();

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags, int mode);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int flock(int fd, int operation);
}
