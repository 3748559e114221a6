using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux.Sockets;

/// <summary>
/// The sockets of the balancer's control plane. They are non-blocking raw descriptors that bypass .NET's socket engine,
/// so that an <see cref="EventLoop"/> can drive them. Where failure is common, a call returns a negated errno(3)
/// instead of throwing.
/// </summary>
public static unsafe partial class ControlSocket
{
    /// <summary>The errno values that callers distinguish.</summary>
    public const int EAgain = 11, EInProgress = 115, EConnRefused = 111, ENotConn = 107, EInvalid = 22, EIntr = 4;

    private const int CloExec = 0x80000, NonBlock = 0x800, NoSignal = 0x4000, DontWait = 0x40;

    /// <summary>
    /// Starts a TCP connection attempt. When the socket becomes writable, <see cref="ConnectError"/> gives the result.
    /// </summary>
    /// <returns>The descriptor, or a negated errno when it failed at once.</returns>
    public static int ConnectTcp(IPEndPoint to, NetworkNamespace? from = null) => ConnectTcp(to, from, null, out _);

    /// <summary>Starts a TCP connection attempt, optionally from a given source address.</summary>
    /// <param name="refused">True if the source address could not be bound, so that no attempt was made.</param>
    /// <param name="holdAck">
    /// Delays the handshake's last ACK (TCP_QUICKACK off). If a reset follows, the server's accept(2) sees nothing.
    /// </param>
    public static int ConnectTcp(
        IPEndPoint to, NetworkNamespace? from, SourceBinding? source, out bool refused, bool holdAck = false)
    {
        refused = false;
        int fd = Open(to.AddressFamily, 1, from);
        if (fd < 0)
        {
            return fd;
        }

        Set(fd, 6, 1, 1);
        if (holdAck)
        {
            Set(fd, 6, 12, 0);
        }

        if (source is not null)
        {
            int errno = Bind(fd, source);
            if (errno != 0)
            {
                refused = true;
                _ = close(fd);
                return -errno;
            }
        }

        return Connect(fd, to);
    }

    private static int Connect(int fd, IPEndPoint to)
    {
        var address = Sockaddr(to);
        fixed (byte* a = address)
        {
            if (connect(fd, a, address.Length) < 0)
            {
                int errno = Marshal.GetLastPInvokeError();
                if (errno != EInProgress)
                {
                    _ = close(fd);
                    return -errno;
                }
            }
        }

        return fd;
    }

    /// <summary>Makes the later close send a TCP reset, which leaves no TIME_WAIT behind.</summary>
    public static void ResetOnClose(int fd)
    {
        long linger = 1;
        _ = setsockopt(fd, 1, 13, &linger, 8);
    }

    /// <summary>Outcome of a connection attempt: 0 or an errno.</summary>
    public static int ConnectError(int fd)
    {
        int error = 0, length = 4;
        if (getsockopt(fd, 1, 4, &error, &length) < 0)
        {
            return Marshal.GetLastPInvokeError();
        }

        return error;
    }

    /// <summary>A connected UDP socket, or a negated errno.</summary>
    public static int ConnectUdp(IPEndPoint to, SourceBinding? source = null, bool reportsIcmp = false)
    {
        const int ReportErrors = 11, ReportErrorsV6 = 25;
        int fd = Open(to.AddressFamily, DataSyscalls.SOCK_DGRAM);
        if (fd < 0)
        {
            return fd;
        }

        Set(fd, DataSyscalls.IPPROTO_IP, ReportErrors, reportsIcmp ? 1 : 0);
        Set(fd, DataSyscalls.IPPROTO_IPV6, ReportErrorsV6, reportsIcmp ? 1 : 0);
        var address = DatagramAddress.Of(to);
        int errno = source is null ? 0 : Bind(fd, source);
        if (errno == 0 && connect(fd, (byte*)&address, (int)address.Length) != 0)
        {
            errno = Marshal.GetLastPInvokeError();
        }

        if (errno != 0)
        {
            _ = close(fd);
            return -errno;
        }

        return fd;
    }

    /// <summary>A Unix datagram socket connected to <paramref name="path"/>, or a negated errno.</summary>
    public static int ConnectUnixDatagram(string path)
    {
        int fd = Open(AddressFamily.Unix, DataSyscalls.SOCK_DGRAM);
        if (fd < 0)
        {
            return fd;
        }

        return ConnectUnix(fd, path);
    }

    /// <summary>
    /// Connects to a Unix path, or to an abstract name if the path starts with a NUL. Returns the socket or a negated
    /// errno.
    /// </summary>
    /// <param name="packets">SOCK_SEQPACKET instead of a stream.</param>
    public static int ConnectUnix(string path, bool packets = false)
    {
        int fd = Open(AddressFamily.Unix, packets ? 5 : 1);
        return fd < 0 ? fd : ConnectUnix(fd, path);
    }

    private static int ConnectUnix(int fd, string path)
    {
        byte[] address = UnixAddress(path);
        fixed (byte* p = address)
        {
            if (connect(fd, p, address.Length) == 0)
            {
                return fd;
            }
        }

        int errno = Marshal.GetLastPInvokeError();
        _ = close(fd);
        return -errno;
    }

    /// <summary>A listening TCP socket, or a negated errno.</summary>
    public static int ListenTcp(IPEndPoint at, int backlog)
    {
        int fd = Open(at.AddressFamily, 1);
        if (fd >= 0)
        {
            Set(fd, 1, 2, 1);
            Set(fd, 1, 15, 1);
        }

        return fd < 0 ? fd : BindListen(fd, Sockaddr(at), backlog);
    }

    /// <summary>A listening Unix socket at <paramref name="path"/> (which must not exist), or a negated
    /// errno.</summary>
    public static int ListenUnix(string path, int backlog, bool packets = false)
    {
        if (Encoding.UTF8.GetByteCount(path) > 107)
        {
            return -36;
        }

        int fd = Open(AddressFamily.Unix, packets ? 5 : 1);
        return fd < 0 ? fd : BindListen(fd, UnixAddress(path), backlog);
    }

    /// <summary>Accepts a connection. Returns its non-blocking socket, or a negated errno.</summary>
    public static int Accept(int listener)
    {
        int fd = accept4(listener, null, null, CloExec | NonBlock);
        return fd >= 0 ? fd : -Marshal.GetLastPInvokeError();
    }

    /// <summary>Returns the number of bytes received, 0 at the end of the stream, or a negated errno.</summary>
    public static int Receive(int fd, Span<byte> into)
    {
        fixed (byte* b = into)
        {
            nint n = recv(fd, b, into.Length, DontWait);
            return n >= 0 ? (int)n : -Marshal.GetLastPInvokeError();
        }
    }

    /// <summary>Returns the number of bytes sent, or a negated errno. Never blocks and raises no SIGPIPE.</summary>
    public static int Send(int fd, ReadOnlySpan<byte> data)
    {
        fixed (byte* b = data)
        {
            nint n = send(fd, b, data.Length, NoSignal | DontWait);
            return n >= 0 ? (int)n : -Marshal.GetLastPInvokeError();
        }
    }

    /// <summary>
    /// Calls write(2) on a pipe, terminal or file only if it is ready, and otherwise returns -EAGAIN. A line of at most
    /// PIPE_BUF bytes therefore does not block.
    /// </summary>
    public static int WriteIfReady(int fd, ReadOnlySpan<byte> data)
    {
        PollFd p = new() { Fd = fd, Events = 4 };
        int ready = poll(&p, 1, 0);
        if (ready <= 0)
        {
            return -EAgain;
        }

        fixed (byte* b = data)
        {
            nint n = write(fd, b, data.Length);
            return n >= 0 ? (int)n : -Marshal.GetLastPInvokeError();
        }
    }

    /// <summary>
    /// Blocks until one of the events occurs or a signal arrives. Returns false after <paramref name="timeout"/> ms. A
    /// timeout that is null, 0 or negative means no limit.
    /// </summary>
    public static bool Wait(int fd, PollEvents events, int? timeout)
    {
        PollFd p = new() { Fd = fd, Events = (short)events };
        return poll(&p, 1, timeout > 0 ? timeout.Value : -1) != 0;
    }

    /// <summary>Closes the sending direction with shutdown(SHUT_WR).</summary>
    public static void ShutdownWrite(int fd) => _ = shutdown(fd, 1);

    /// <summary>close(2).</summary>
    public static void Close(int fd) => _ = close(fd);

    /// <summary>Makes an inherited descriptor non-blocking and close-on-exec. Returns 0 or a negated errno.</summary>
    public static int Adopt(int fd)
    {
        int flags = fcntl(fd, 3, 0);
        if (flags < 0)
        {
            return -Marshal.GetLastPInvokeError();
        }

        _ = fcntl(fd, 4, flags | NonBlock);
        _ = fcntl(fd, 2, 1);
        return 0;
    }

    /// <summary>chmod(2); 0 or a negated errno.</summary>
    public static int ChangeMode(string path, int mode) =>
        chmod(path, (uint)mode) < 0 ? -Marshal.GetLastPInvokeError() : 0;

    /// <summary>Calls chown(2), where an ID of -1 means no change. Returns 0 or a negated errno.</summary>
    public static int ChangeOwner(string path, int uid, int gid) =>
        chown(path, uid, gid) < 0 ? -Marshal.GetLastPInvokeError() : 0;

    /// <summary>The limit of open descriptors (RLIMIT_NOFILE, soft).</summary>
    public static long DescriptorLimit()
    {
        long* limits = stackalloc long[2];
        return getrlimit(7, limits) < 0 ? 0 : limits[0];
    }

    /// <summary>strerror(3).</summary>
    public static string ErrorText(int errno) => Marshal.GetPInvokeErrorMessage(errno);

    private static int BindListen(int fd, byte[] address, int backlog)
    {
        fixed (byte* a = address)
        {
            if (bind(fd, a, address.Length) < 0 || listen(fd, backlog) < 0)
            {
                int errno = Marshal.GetLastPInvokeError();
                _ = close(fd);
                return -errno;
            }
        }

        return fd;
    }

    private static int Open(AddressFamily family, int type, NetworkNamespace? where = null)
    {
        int af = family switch { AddressFamily.InterNetworkV6 => 10, AddressFamily.Unix => 1, _ => 2 };
        if (where is not null)
        {
            return where.Socket(af, type | CloExec | NonBlock);
        }

        int fd = socket(af, type | CloExec | NonBlock, 0);
        return fd >= 0 ? fd : -Marshal.GetLastPInvokeError();
    }

    private static void Set(int fd, int level, int option, int value) => _ = setsockopt(fd, level, option, &value, 4);

    /// <summary>Binds an outgoing socket to its source interface and address. Returns 0 or an errno.</summary>
    private static int Bind(int fd, SourceBinding source)
    {
        const int BindToDevice = 25, NoPort = 24, ReuseAddress = 2;
        if (source.Interface is { } name)
        {
            fixed (byte* p = Encoding.UTF8.GetBytes(name + "\0"))
            {
                // A missing interface is no reason to mark a server as down. The connect shows whether the server is
                // reachable.
                _ = setsockopt(fd, 1, BindToDevice, p, Encoding.UTF8.GetByteCount(name) + 1);
            }
        }

        bool any = source.Address.Equals(IPAddress.Any) || source.Address.Equals(IPAddress.IPv6Any);
        if (any && source.Port == 0)
        {
            return 0;
        }

        if (source.Port == 0)
        {
            Set(fd, DataSyscalls.IPPROTO_IP, NoPort, 1);
        }
        else
        {
            Set(fd, DataSyscalls.SOL_SOCKET, ReuseAddress, 1);
        }

        int errno = 0;
        for (int port = source.Port; port <= source.LastPort; port++)
        {
            byte[] address = Sockaddr(new IPEndPoint(source.Address, port));
            fixed (byte* a = address)
            {
                if (bind(fd, a, address.Length) == 0)
                {
                    return 0;
                }
            }

            errno = Marshal.GetLastPInvokeError();
        }

        return errno;
    }

    private static byte[] Sockaddr(IPEndPoint e)
    {
        bool v6 = e.AddressFamily == AddressFamily.InterNetworkV6;
        var a = new byte[v6 ? 28 : 16];
        BinaryPrimitives.WriteUInt16LittleEndian(a, (ushort)(v6 ? 10 : 2));
        BinaryPrimitives.WriteUInt16BigEndian(a.AsSpan(2), (ushort)e.Port);
        e.Address.TryWriteBytes(a.AsSpan(v6 ? 8 : 4), out _);
        if (v6)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(a.AsSpan(24), (uint)e.Address.ScopeId);
        }

        return a;
    }

    private static byte[] UnixAddress(string path)
    {
        // An abstract name is padded with zeros, as in HAProxy, unless it ends in a NUL (abnsz@).
        int n = Encoding.UTF8.GetByteCount(path);
        var a = new byte[path.StartsWith('\0') ? 110 : n + 3];
        BinaryPrimitives.WriteUInt16LittleEndian(a, 1);
        Encoding.UTF8.GetBytes(path, a.AsSpan(2));
        return path is ['\0', .., '\0'] ? a[..(n + 1)] : a;
    }

    private struct PollFd
    {
        public int Fd;
        public short Events;
        public short Returned;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int family, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int connect(int fd, byte* address, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int bind(int fd, byte* address, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int listen(int fd, int backlog);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int accept4(int fd, void* address, int* length, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint recv(int fd, byte* into, nint length, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint send(int fd, byte* data, nint length, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint write(int fd, byte* data, nint length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int poll(PollFd* fds, nuint count, int timeout);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getsockopt(int fd, int level, int option, void* value, int* length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setsockopt(int fd, int level, int option, void* value, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int shutdown(int fd, int how);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(int fd, int command, int argument);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int chmod(string path, uint mode);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int chown(string path, int uid, int gid);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getrlimit(int resource, long* limits);
}
