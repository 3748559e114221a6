using System.Runtime.InteropServices;
using Buoy.Linux.Processes;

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

    /// <summary>Whether the calling thread is in another network namespace.</summary>
    public bool IsAnother => new FileInfo(Own).LinkTarget is { } own && own != Name;

    /// <summary>Opens the calling thread's namespace for a child, which then calls <see cref="Inherit"/>.</summary>
    public static int OpenOwn()
    {
        int fd = open(Own, ReadOnlyCloseOnExec);
        return fd >= 0 ? fd : throw new LinuxException($"open {Own}", Marshal.GetLastPInvokeError());
    }

    /// <summary>Returns null if the descriptor is no network namespace.</summary>
    public static NetworkNamespace? Inherit(int fd)
    {
        string? name = ProcSelf.Link($"fd/{fd}");
        return name?.StartsWith("net:", StringComparison.Ordinal) == true ? new NetworkNamespace(fd, name) : null;
    }

    /// <summary>Does some work in the namespace, or where the thread is if it may not enter.</summary>
    public T Visit<T>(Func<T> work)
    {
        int home = OpenOwn();
        bool hasEntered = setns(_fd, NetworkKind) == 0;
        try
        {
            return work();
        }
        finally
        {
            if (hasEntered && setns(home, NetworkKind) < 0)
            {
                Environment.FailFast("a thread cannot return to its network namespace");
            }

            _ = close(home);
        }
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
