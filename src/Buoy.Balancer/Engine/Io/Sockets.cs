using System.Buffers.Binary;
using System.Net;
using System.Text;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// Converts socket addresses to and from the kernel's format, and holds the socket operations that several classes
/// need.
/// </summary>
internal static unsafe class Sockets
{
    private const int V4Length = 16;
    private const int V6Length = 28;

    /// <summary>Writes an address; returns its length.</summary>
    public static uint Write(IPAddress address, int port, SocketAddressBytes* into)
    {
        Span<byte> bytes = stackalloc byte[16];
        address.TryWriteBytes(bytes, out int n);
        fixed (byte* p = bytes)
        {
            uint length = Write(n == 4 ? AF_INET : AF_INET6, p, port, into);
            if (n == 16)
            {
                *(uint*)((byte*)into + 24) = (uint)address.ScopeId;
            }

            return length;
        }
    }

    /// <summary>Writes an address in network order; returns its length.</summary>
    public static uint Write(int family, byte* address, int port, SocketAddressBytes* into)
    {
        var p = (byte*)into;
        *into = default;
        *(ushort*)p = (ushort)family;
        BinaryPrimitives.WriteUInt16BigEndian(new Span<byte>(p + 2, 2), (ushort)port);
        if (family == AF_INET)
        {
            *(uint*)(p + 4) = *(uint*)address;
            return V4Length;
        }

        Buffer.MemoryCopy(address, p + 8, 16, 16);
        return V6Length;
    }

    /// <summary>
    /// Returns the endpoint, or null for a Unix socket. An IPv4 client of an IPv6 socket has an IPv4-mapped address.
    /// </summary>
    public static IPEndPoint? Read(SocketAddressBytes* address)
    {
        var p = (byte*)address;
        int port = BinaryPrimitives.ReadUInt16BigEndian(new ReadOnlySpan<byte>(p + 2, 2));
        switch (*(ushort*)p)
        {
            case AF_INET:
                return new IPEndPoint(new IPAddress(new ReadOnlySpan<byte>(p + 4, 4)), port);
            case AF_INET6:
                return new IPEndPoint(new IPAddress(new ReadOnlySpan<byte>(p + 8, 16)), port);
            default:
                return null;
        }
    }

    /// <summary>Is there an address at all?</summary>
    public static bool IsSet(in SocketAddressBytes address) => address[0] != 0;

    /// <summary>Converts an IPv4-mapped IPv6 address to IPv4, the protocol that its packets really use.</summary>
    public static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>The local end of a socket.</summary>
    public static IPEndPoint? Local(int fd)
    {
        SocketAddressBytes address = default;
        uint length = (uint)sizeof(SocketAddressBytes);
        return getsockname(fd, &address, &length) == 0 ? Read(&address) : null;
    }

    /// <summary>The address that a client asked for, which differs from the socket's behind this node's NAT.</summary>
    public static SocketAddressBytes OriginalDestination(int fd)
    {
        const int SoOriginalDst = 80;
        SocketAddressBytes local = default, original = default, peer = default;
        uint length = (uint)sizeof(SocketAddressBytes);

        // HAProxy does not ask on IPv6 sockets either, so rules there name the listener's address.
        if (fd < 0 || getsockname(fd, &local, &length) != 0 || Bytes(&local).Length != 4
            || getsockopt(fd, IPPROTO_IP, SoOriginalDst, &original, &length) != 0 || IsSame(&local, &original))
        {
            return local;
        }

        // If conntrack first saw one of our packets, as after a flush, its entry has the client as the destination.
        if (getpeername(fd, &peer, &length) == 0 && IsSame(&peer, &original))
        {
            return local;
        }

        return original;

        // Family, port and address.
        static bool IsSame(SocketAddressBytes* a, SocketAddressBytes* b) => *(ulong*)a == *(ulong*)b;
    }

    /// <summary>The address in network order, 4 or 16 bytes; none for a Unix socket.</summary>
    public static ReadOnlySpan<byte> Bytes(SocketAddressBytes* address)
    {
        var p = (byte*)address;
        return *(ushort*)p switch
        {
            AF_INET => new ReadOnlySpan<byte>(p + 4, 4),
            AF_INET6 => new ReadOnlySpan<byte>(p + 8, 16),
            _ => default,
        };
    }

    /// <summary>Returns true if the socket's SYN has not been answered yet.</summary>
    public static bool IsConnecting(int fd)
    {
        const byte SynSent = 2; // tcp_info begins with the state
        byte state;
        uint length = 1;
        return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &state, &length) == 0 && state == SynSent;
    }

    /// <summary>Makes the socket's close send a reset. A FIN would look like the end of a complete transfer.</summary>
    public static void ResetAtClose(int fd)
    {
        long reset = 1; // This is a struct linger: on, with a time of 0.
        _ = setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(long));
    }

    /// <summary>Sets the TOS byte and the mark, unless they are negative.</summary>
    public static void MarkPackets(int fd, long tos, long mark)
    {
        int tosValue = (int)tos;
        uint markValue = (uint)mark;
        if (tos >= 0)
        {
            _ = setsockopt(fd, IPPROTO_IP, IP_TOS, &tosValue, sizeof(int));
            _ = setsockopt(fd, IPPROTO_IPV6, IPV6_TCLASS, &tosValue, sizeof(int));
        }

        if (mark >= 0)
        {
            _ = setsockopt(fd, SOL_SOCKET, SO_MARK, &markValue, sizeof(uint));
        }
    }

    /// <summary>
    /// Makes the following close invisible to the client, by putting the socket into repair mode. Without the privilege
    /// for that, its packets get a TTL too low to reach the client.
    /// </summary>
    public static void DropSilently(int fd)
    {
        int one = 1;
        if (setsockopt(fd, IPPROTO_TCP, TCP_REPAIR, &one, sizeof(int)) != 0)
        {
            LimitHops(fd, 1);
        }
    }

    public static void LimitHops(int fd, int hops)
    {
        _ = setsockopt(fd, IPPROTO_IP, IP_TTL, &hops, sizeof(int));
        _ = setsockopt(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, &hops, sizeof(int));
    }

    /// <summary>
    /// Works like connect(2) for a path, or for an abstract name that starts with NUL. Like HAProxy, it pads an
    /// abstract name with zeros.
    /// </summary>
    public static int ConnectUnix(int fd, string path)
    {
        const int PathOffset = 2;
        const int PathRoom = 108;
        byte* address = stackalloc byte[PathOffset + PathRoom];
        var room = new Span<byte>(address, PathOffset + PathRoom);
        room.Clear();
        *(ushort*)address = AF_UNIX;
        int n = Encoding.Latin1.GetBytes(path.AsSpan(0, Math.Min(path.Length, PathRoom - 1)), room[PathOffset..]);
        int length;
        if (path is ['\0', .., '\0'])
        {
            // An abnsz@ name is not padded.
            length = n - 1;
        }
        else if (path.StartsWith('\0'))
        {
            length = PathRoom;
        }
        else
        {
            length = n + 1;
        }

        return connect(fd, address, (uint)(PathOffset + length));
    }
}
