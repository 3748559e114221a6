using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>
/// A hardware (or softdog) watchdog, linux/Documentation/watchdog/watchdog-api: once open it resets the machine when it
/// is not fed for its timeout.
/// </summary>
public sealed unsafe partial class WatchdogDevice : IDisposable
{
    private const int WriteOnly = 1, Cloexec = 0x80000;
    private const nuint SetTimeout = 0xC0045706, KeepAlive = 0x80045705;
    private int _fd;

    private WatchdogDevice(int fd, int seconds)
    {
        _fd = fd;
        TimeoutMs = seconds * 1000;
    }

    /// <summary>The timeout that the device uses, which may be the requested one rounded.</summary>
    public int TimeoutMs { get; }

    /// <summary>
    /// Opens the device, which arms it. Throws <see cref="LinuxException"/> if it does not exist or another program has
    /// it open.
    /// </summary>
    public static WatchdogDevice Open(string path, int seconds)
    {
        int fd = open(path, WriteOnly | Cloexec);
        if (fd < 0)
        {
            throw new LinuxException($"open {path}", Marshal.GetLastPInvokeError());
        }

        if (ioctl(fd, SetTimeout, &seconds) < 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            Disarm(fd);
            throw new LinuxException($"ioctl(WDIOC_SETTIMEOUT) of {path}", errno);
        }

        return new WatchdogDevice(fd, seconds);
    }

    /// <summary>Restarts the timeout.</summary>
    public void Feed()
    {
        int nothing = 0;
        _ = ioctl(_fd, KeepAlive, &nothing);
    }

    /// <summary>Disarms it ("magic close").</summary>
    public void Dispose()
    {
        if (_fd >= 0)
        {
            Disarm(_fd);
            _fd = -1;
        }
    }

    private static void Disarm(int fd)
    {
        byte magic = (byte)'V';
        _ = write(fd, &magic, 1);
        _ = close(fd);
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int ioctl(int fd, nuint request, int* value);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint write(int fd, void* data, nint length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
