using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>A named network namespace (ip-netns(8)) in which sockets are made.</summary>
public sealed partial class NetworkNamespace
{
    private const string Directory = "/var/run/netns";
    private const string Own = "/proc/thread-self/ns/net";
    private const int ReadOnlyCloseOnExec = 0x80000;
    private const int NetworkKind = 0x40000000;

    private readonly int _fd;

    private NetworkNamespace(int fd, string name)
    {
        _fd = fd;
        Name = name;
    }

    public string Name { get; }

    /// <summary>
    /// Returns null if there is no namespace of that name, or it may not be opened. It stays open until the process
    /// exits.
    /// </summary>
    public static NetworkNamespace? Open(string name)
    {
        int fd = name.Contains('/') ? -1 : open($"{Directory}/{name}", ReadOnlyCloseOnExec);
        return fd < 0 ? null : new NetworkNamespace(fd, name);
    }

    /// <summary>
    /// Calls socket(2) in the namespace, by switching this thread into it and back. Returns a negated errno on failure.
    /// </summary>
    public int Socket(int family, int type)
    {
        int home = open(Own, ReadOnlyCloseOnExec);
        if (home < 0 || setns(_fd, NetworkKind) < 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            if (home >= 0)
            {
                _ = close(home);
            }

            return -errno;
        }

        int made = socket(family, type, 0);
        if (made < 0)
        {
            made = -Marshal.GetLastPInvokeError();
        }

        if (setns(home, NetworkKind) < 0)
        {
            throw new LinuxException("setns", Marshal.GetLastPInvokeError());
        }

        _ = close(home);
        return made;
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setns(int fd, int kind);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int family, int type, int protocol);

    [LibraryImport("libc")]
    private static partial int close(int fd);
}
