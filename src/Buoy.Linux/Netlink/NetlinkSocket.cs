using System.Runtime.InteropServices;
using Buoy.Linux.Sockets;

namespace Buoy.Linux.Netlink;

/// <summary>
/// A netlink socket (netlink(7), rtnetlink(7)) of the calling thread's network namespace. It carries whole messages;
/// <see cref="NetlinkWriter"/> builds them, and <see cref="NetlinkFrame"/> reads them.
/// </summary>
public sealed unsafe partial class NetlinkSocket : IDisposable
{
    /// <summary>Multicast group bits for <see cref="Open"/>, as in linux/rtnetlink.h.</summary>
    public const uint GroupLink = 1, GroupTrafficControl = 8, GroupIPv4Address = 0x10, GroupIPv6Address = 0x100;

    private const int Route = 0, SocketDiagnosis = 4, Xfrm = 6, Netfilter = 12;
    private const int AfNetlink = 16, SockRaw = 3, SockCloexec = 0x80000, SockNonblock = 0x800;
    private const int SolSocket = 1, SoRcvBuf = 8, SoRcvTimeo = 20, SoSndBufForce = 32, Eagain = 11, Enobufs = 105,
        Eintr = 4, SoSndBuf = 7, SoRcvBufForce = 33, DontWait = 0x40;

    private const uint GroupRoutes = 0x40 | 0x400, GroupInterfaces = GroupLink | GroupIPv4Address | GroupIPv6Address;

    private NetlinkSocket(int fd) => Fd = fd;

    /// <summary>The descriptor, for an event loop.</summary>
    public int Fd { get; private set; }

    /// <summary>
    /// Opens a socket. With <paramref name="groups"/> it is non-blocking and receives the kernel's notifications.
    /// Without them it is for requests, and a receive waits at most one second.
    /// </summary>
    public static NetlinkSocket Open(uint groups = 0) => OpenAs(Route, groups);

    /// <summary>
    /// Opens a socket for requests to netfilter (NETLINK_NETFILTER); a receive waits at most one second. Throws
    /// <see cref="LinuxException"/>, also where the kernel has no netfilter.
    /// </summary>
    public static NetlinkSocket OpenNetfilter() => OpenAs(Netfilter, 0);

    /// <summary>
    /// Opens a socket for listing this namespace's sockets (NETLINK_SOCK_DIAG, sock_diag(7)); a receive waits at most
    /// one second. Throws <see cref="LinuxException"/>.
    /// </summary>
    public static NetlinkSocket OpenSocketDiagnosis() => OpenAs(SocketDiagnosis, 0);

    /// <summary>Opens one for IPsec (NETLINK_XFRM), as <see cref="Open"/> does for routes.</summary>
    public static NetlinkSocket OpenIpsec(uint groups = 0) => OpenAs(Xfrm, groups);

    /// <summary>
    /// Opens a socket for notifications about interfaces and addresses. Its buffer holds those of thousands of
    /// containers.
    /// </summary>
    public static NetlinkSocket OpenLinkNotices() =>
        OpenAs(Route, GroupInterfaces).WithBufferSize(SoRcvBufForce, 32 << 20);

    /// <summary>
    /// Opens a socket whose <see cref="Discard"/> shows whether a route may have changed. Its buffer is as small as
    /// possible.
    /// </summary>
    public static NetlinkSocket OpenChangeFlag() =>
        OpenAs(Route, GroupInterfaces | GroupRoutes).WithBufferSize(SoRcvBuf, 1);

    /// <summary>
    /// Opens a non-blocking socket that is notified only when a route is removed from the table "local" or 198. Throws
    /// <see cref="LinuxException"/>.
    /// </summary>
    public static NetlinkSocket OpenLocalRouteNotices()
    {
        var socket = OpenAs(Route, GroupRoutes);
        // RTM_DELROUTE is 25; byte 20 is rtm_table.
        return socket.WithFilter(
            PacketSocket.Filter(0x30, 0, 0, 4), PacketSocket.Filter(0x15, 0, 4, 25),
            PacketSocket.Filter(0x30, 0, 0, 20), PacketSocket.Filter(0x15, 1, 0, 198),
            PacketSocket.Filter(0x15, 0, 1, 255), PacketSocket.Filter(0x06, 0, 0, uint.MaxValue),
                PacketSocket.Filter(0x06, 0, 0, 0));
    }

    private NetlinkSocket WithBufferSize(int option, int bytes)
    {
        _ = setsockopt(Fd, SolSocket, option, &bytes, sizeof(int));
        return this;
    }

    private NetlinkSocket WithFilter(params ReadOnlySpan<ulong> program)
    {
        try
        {
            PacketSocket.Attach(Fd, program);
            return this;
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    private static NetlinkSocket OpenAs(int protocol, uint groups)
    {
        int kind = SockRaw | SockCloexec | (groups != 0 ? SockNonblock : 0);
        int fd = socket(AfNetlink, kind, protocol);
        if (fd < 0)
        {
            throw new LinuxException("socket(AF_NETLINK)", Marshal.GetLastPInvokeError());
        }

        var result = new NetlinkSocket(fd);
        SockaddrNl address = new() { Family = AfNetlink, Groups = groups };
        if (bind(fd, &address, sizeof(SockaddrNl)) < 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            result.Dispose();
            throw new LinuxException("bind(AF_NETLINK)", errno);
        }

        int size = 1 << 20;
        _ = setsockopt(fd, SolSocket, SoRcvBuf, &size, sizeof(int));
        // A transaction may be longer than what the administrator allows ordinary sockets (net.core.wmem_max).
        size = 32 << 20;
        if (setsockopt(fd, SolSocket, SoSndBufForce, &size, sizeof(int)) != 0)
        {
            _ = setsockopt(fd, SolSocket, SoSndBuf, &size, sizeof(int));
        }

        Timeval wait = new() { Seconds = 1 };
        _ = setsockopt(fd, SolSocket, SoRcvTimeo, &wait, sizeof(Timeval));
        return result;
    }

    /// <summary>Sends one request to the kernel.</summary>
    public void Send(ReadOnlySpan<byte> message)
    {
        SockaddrNl kernel = new() { Family = AfNetlink };
        fixed (byte* p = message)
        {
            if (sendto(Fd, p, message.Length, 0, &kernel, sizeof(SockaddrNl)) < 0)
            {
                throw new LinuxException("sendto(AF_NETLINK)", Marshal.GetLastPInvokeError());
            }
        }
    }

    /// <summary>
    /// Receives one datagram of one or more messages, and returns its length. Returns 0 if nothing is there, or nothing
    /// came for a second. Returns -1 if the kernel dropped notifications because they were read too slowly; the caller
    /// must then read all state again.
    /// </summary>
    public int Receive(Span<byte> buffer)
    {
        while (true)
        {
            nint n;
            fixed (byte* p = buffer)
            {
                n = recv(Fd, p, buffer.Length, 0);
            }

            if (n >= 0)
            {
                return (int)n;
            }

            int errno = Marshal.GetLastPInvokeError();
            switch (errno)
            {
                case Eintr:
                    continue;
                case Eagain:
                    return 0;
                case Enobufs:
                    return -1;
                default:
                    throw new LinuxException("recv(AF_NETLINK)", errno);
            }
        }
    }

    /// <summary>Drops all pending messages. Returns false if there were none.</summary>
    public bool Discard()
    {
        int count = 0;
        while (recv(Fd, null, 0, DontWait) >= 0 || Marshal.GetLastPInvokeError() == Enobufs)
        {
            count++;
        }

        return count > 0;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Fd >= 0)
        {
            _ = close(Fd);
            Fd = -1;
        }
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct SockaddrNl
    {
        public ushort Family;
        public ushort Pad;
        public uint Pid;
        public uint Groups;
    }

    private struct Timeval
    {
        public long Seconds;
        public long Micros;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int domain, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int bind(int fd, SockaddrNl* address, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setsockopt(int fd, int level, int name, void* value, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendto(int fd, void* data, nint length, int flags, SockaddrNl* to, int toLength);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint recv(int fd, void* data, nint length, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
