using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Buoy.Linux.Sockets;

/// <summary>
/// A non-blocking UDP socket over IPv4 or IPv6 (the family of the address it is bound to): no allocation and no
/// exception on its data path, see udp(7), ip(7) and ipv6(7).
/// </summary>
public sealed unsafe partial class UdpSocket : IDisposable
{
    private const int EAgain = 11;
    private const int EIntr = 4;
    private const int Inet = 2;
    private const int Inet6 = 10;
    private const int MaxAddress = 28;
    private const int ReusePort = 15;

    // udp(7): the level, and the options for many datagrams in one call.
    private const int SolUdp = 17, UdpSegment = 103, UdpGro = 104;

    private readonly bool _v6;
    private bool _sendsSegments;

    private UdpSocket(int fd, bool v6)
    {
        Fd = fd;
        _v6 = v6;
    }

    /// <summary>Descriptor, for an event loop; -1 when closed.</summary>
    public int Fd { get; private set; }

    public bool IsV6 => _v6;

    /// <summary>Opens and binds. Throws <see cref="LinuxException"/>.</summary>
    /// <param name="receiveBuffer">SO_RCVBUF, bytes; the kernel may give less.</param>
    /// <param name="reuseAddress">
    /// Sets SO_REUSEADDR, so that other sockets on this host may bind the same address.
    /// </param>
    public static UdpSocket Open(UdpEndpoint bind, int receiveBuffer, bool reuseAddress) =>
        Open(bind, receiveBuffer, reuseAddress, sharesPort: false);

    /// <summary>
    /// Opens a second socket at this one's address, which gets the datagrams that begin with a prefix. This one keeps
    /// the others. After a <see cref="LinuxException"/> it keeps all.
    /// </summary>
    public UdpSocket Divert(UdpEndpoint bound, ReadOnlySpan<byte> prefix, int receiveBuffer)
    {
        const ushort LoadByte = 0x30, IsEqual = 0x15, Return = 0x06;
        const int AttachReusePortFilter = 51;

        // The filter returns a socket's index, in the order of their binds.
        List<ulong> filter = [];
        for (int i = 0; i < prefix.Length; i++)
        {
            byte toLastStep = (byte)((2 * (prefix.Length - i)) - 1);
            filter.Add(PacketSocket.Filter(LoadByte, 0, 0, (uint)i));
            filter.Add(PacketSocket.Filter(IsEqual, 0, toLastStep, prefix[i]));
        }

        filter.AddRange([PacketSocket.Filter(Return, 0, 0, 1), PacketSocket.Filter(Return, 0, 0, 0)]);

        // The first bind was made without SO_REUSEPORT, so it would have failed if another process had the port.
        SetInt(1, ReusePort, 1);
        var second = Open(bound, receiveBuffer, reuseAddress: false, sharesPort: true);
        try
        {
            PacketSocket.Attach(Fd, [.. filter], AttachReusePortFilter);
            return second;
        }
        catch (LinuxException)
        {
            second.Dispose();
            throw;
        }
    }

    private static UdpSocket Open(UdpEndpoint bind, int receiveBuffer, bool reuseAddress, bool sharesPort)
    {
        bool v6 = bind.Address.IsV6;
        var socket = new UdpSocket(Check(socket_(v6 ? Inet6 : Inet, 2 | 0x800 | 0x80000, 0), "socket"), v6);
        try
        {
            socket.SetInt(1, 8, receiveBuffer);
            socket.SetInt(1, 7, receiveBuffer);

            // SO_RCVBUFFORCE and SO_SNDBUFFORCE can exceed rmem_max and wmem_max, if this process has the privilege.
            _ = setsockopt(socket.Fd, 1, 33, &receiveBuffer, 4);
            _ = setsockopt(socket.Fd, 1, 32, &receiveBuffer, 4);
            if (reuseAddress)
            {
                socket.SetInt(1, 2, 1);
            }

            if (sharesPort)
            {
                socket.SetInt(1, ReusePort, 1);
            }

            if (v6)
            {
                socket.SetInt(41, 26, 1); // IPV6_V6ONLY: an IPv4 link may have the same port
            }

            byte* address = stackalloc byte[MaxAddress];
            int length = Write(bind, address);
            Check(bind_(socket.Fd, address, length), "bind");
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Takes ownership of a socket that another process opened and passed to this one.</summary>
    public static UdpSocket Adopt(int fd, bool v6) => new(fd, v6);

    /// <summary>
    /// Joins an IPv4 multicast group on the interface that has the local address (IP_ADD_MEMBERSHIP).
    /// </summary>
    public void JoinGroup(uint group, uint local)
    {
        uint* request = stackalloc uint[2] { Swap(group), Swap(local) };
        Check(setsockopt(Fd, 0, 35, request, 8), "setsockopt IP_ADD_MEMBERSHIP");
    }

    /// <summary>Joins an IPv6 multicast group on an interface (IPV6_JOIN_GROUP).</summary>
    public void JoinGroup6(UdpAddress group, uint interfaceIndex)
    {
        byte* request = stackalloc byte[20];
        group.Write(new Span<byte>(request, 16));
        *(uint*)(request + 16) = interfaceIndex;
        Check(setsockopt(Fd, 41, 20, request, 20), "setsockopt IPV6_JOIN_GROUP");
    }

    /// <summary>
    /// Configures outgoing multicast: the interface (by its address), the TTL, and whether this host receives a copy.
    /// </summary>
    public void SetMulticast(uint local, int ttl, bool loop)
    {
        uint address = Swap(local);
        Check(setsockopt(Fd, 0, 32, &address, 4), "setsockopt IP_MULTICAST_IF");
        SetInt(0, 33, ttl);
        SetInt(0, 34, loop ? 1 : 0);
    }

    /// <summary>
    /// Configures outgoing IPv6 multicast: the interface (by its index), the hop limit, and whether this host receives
    /// a copy.
    /// </summary>
    public void SetMulticast6(uint interfaceIndex, int hops, bool loop)
    {
        SetInt(41, 17, (int)interfaceIndex);
        SetInt(41, 18, hops);
        SetInt(41, 19, loop ? 1 : 0);
    }

    /// <summary>Allows sending to a broadcast address (SO_BROADCAST).</summary>
    public void AllowBroadcast() => SetInt(1, 6, 1);

    /// <summary>Sets the DSCP of every datagram (RFC 2474), from 0 to 63. A value of 0 means no class.</summary>
    public void SetPriority(int dscp)
    {
        int level = _v6 ? 41 : 0;
        int option = _v6 ? 67 : 1; // IPV6_TCLASS or IP_TOS
        SetInt(level, option, dscp << 2);
    }

    /// <summary>
    /// Sets whether the following datagrams may be fragmented. Buoy allows that by default, so that a datagram still
    /// arrives if the path MTU has shrunk. To measure the path MTU, datagrams are sent with "don't fragment" and
    /// without regard to the kernel's cached path MTU (IP_PMTUDISC_PROBE).
    /// </summary>
    public void SetFragmentation(bool allowed)
    {
        int value = allowed ? 0 : 3;
        _ = _v6 ? setsockopt(Fd, 41, 23, &value, 4) : setsockopt(Fd, 0, 10, &value, 4);
    }

    /// <summary>The maximum number of datagrams, and of bytes, in one call of <see cref="SendSegments"/>.</summary>
    public const int MaxSegments = 64, MaxSegmentBytes = 65000;

    /// <summary>
    /// Enables sending and receiving many datagrams in one call, if the kernel supports it (UDP_SEGMENT, Linux 4.18;
    /// UDP_GRO, 5.0). Afterwards, use <see cref="Receive(Span{byte}, out UdpEndpoint, out int)"/>.
    /// </summary>
    public void UseSegments()
    {
        // Test for support first. An older kernel would ignore UDP_SEGMENT on a send, and send everything as one
        // datagram.
        int none = 0, yes = 1;
        _sendsSegments = setsockopt(Fd, SolUdp, UdpSegment, &none, 4) == 0;
        _ = setsockopt(Fd, SolUdp, UdpGro, &yes, 4);
    }

    /// <summary>
    /// Sends consecutive datagrams from one buffer. All have the same size, except that the last may be shorter.
    /// Returns 0 or an errno(3). If they cannot be sent in one call, because the kernel lacks support or the size
    /// exceeds the interface's MTU, each is sent separately.
    /// </summary>
    /// <param name="datagrams">At most <see cref="MaxSegments"/> and <see cref="MaxSegmentBytes"/>.</param>
    /// <param name="size">The size of each datagram, in bytes.</param>
    public int SendSegments(ReadOnlySpan<byte> datagrams, int size, UdpEndpoint to)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(size);
        if (_sendsSegments && datagrams.Length > size && TrySendSegments(datagrams, size, to))
        {
            return 0;
        }

        int failure = 0;
        for (; !datagrams.IsEmpty; datagrams = datagrams[Math.Min(size, datagrams.Length)..])
        {
            int errno = Send(datagrams[..Math.Min(size, datagrams.Length)], to);
            if (errno != 0)
            {
                failure = errno;
            }
        }

        return failure;
    }

    /// <summary>
    /// Receives one datagram, or several of the same sender and size that the kernel has coalesced. Returns their total
    /// length, or -1 if none is waiting. Errors of earlier sends are ignored.
    /// </summary>
    /// <param name="into">The buffer. It should hold 65535 bytes, because data that does not fit is lost.</param>
    /// <param name="size">Bytes of each datagram; the last may be shorter.</param>
    public int Receive(Span<byte> into, out UdpEndpoint from, out int size)
    {
        byte* address = stackalloc byte[MaxAddress];
        ControlMessage control = default;
        fixed (byte* p = into)
        {
            IoVector vector = new() { Base = p, Length = into.Length };
            for (int attempt = 0; attempt < 16; attempt++)
            {
                MessageHeader message = new()
                {
                    Name = address, NameLength = MaxAddress, Vectors = &vector, VectorCount = 1, Control = &control,
                    ControlLength = sizeof(ControlMessage),
                };
                nint n = recvmsg(Fd, &message, 0);
                if (n >= 0)
                {
                    from = Read(address);
                    bool many = message.ControlLength >= ControlMessage.LengthOfInt && control.Level == SolUdp
                        && control.Type == UdpGro && control.Value > 0;
                    size = many ? control.Value : (int)n;
                    return (int)n;
                }

                if (Marshal.GetLastPInvokeError() == EAgain)
                {
                    break;
                }
            }
        }

        from = default;
        size = 0;
        return -1;
    }

    /// <summary>
    /// Receives a datagram and returns its length, or -1 if none is waiting. Errors of earlier sends are ignored.
    /// </summary>
    public int Receive(Span<byte> into, out UdpEndpoint from)
    {
        byte* address = stackalloc byte[MaxAddress];
        for (int attempt = 0; attempt < 16; attempt++)
        {
            int length = MaxAddress;
            fixed (byte* p = into)
            {
                nint n = recvfrom(Fd, p, into.Length, 0, address, &length);
                if (n >= 0)
                {
                    from = Read(address);
                    return (int)n;
                }
            }

            int errno = Marshal.GetLastPInvokeError();
            if (errno == EAgain)
            {
                break;
            }
        }

        from = default;
        return -1;
    }

    /// <summary>Sends a datagram; 0 or the errno(3) of the failure.</summary>
    public int Send(ReadOnlySpan<byte> datagram, UdpEndpoint to)
    {
        byte* address = stackalloc byte[MaxAddress];
        int length = Write(to, address);
        fixed (byte* p = datagram)
        {
            while (true)
            {
                if (sendto(Fd, p, datagram.Length, 0, address, length) >= 0)
                {
                    return 0;
                }

                int errno = Marshal.GetLastPInvokeError();
                if (errno != EIntr)
                {
                    return errno;
                }
            }
        }
    }

    /// <summary>Makes the kernel report each datagram's destination, for <see cref="ReceiveRequest"/>.</summary>
    public void LearnDestinations()
    {
        int level = _v6 ? 41 : 0;
        int option = _v6 ? 49 : 8; // IPV6_RECVPKTINFO or IP_PKTINFO
        SetInt(level, option, 1);
    }

    /// <summary>Receives a datagram and returns its length, or -1 if none is waiting.</summary>
    public int ReceiveRequest(Span<byte> into, out Request request)
    {
        Request r = default;
        fixed (byte* p = into)
        {
            IoVector vector = new() { Base = p, Length = into.Length };
            var message = HeaderOf(&r, &vector, Request.ControlBytes);
            int n = (int)recvmsg(Fd, &message, 0);

            // Clear the interface index, so that the routing table chooses the interface of the response.
            *(int*)(r.Control + (_v6 ? 32 : 16)) = 0;
            r.ControlLength = message.ControlLength;
            request = r;
            return n;
        }
    }

    /// <summary>Sends from the address that the request went to (RFC 1122 section 4.1.3.5).</summary>
    public void Respond(ReadOnlySpan<byte> datagram, Request request)
    {
        fixed (byte* p = datagram)
        {
            IoVector vector = new() { Base = p, Length = datagram.Length };
            var message = HeaderOf(&request, &vector, request.ControlLength);
            _ = sendmsg(Fd, &message, 0);
        }
    }

    private static MessageHeader HeaderOf(Request* r, IoVector* vector, nint controlLength) => new()
    {
        Name = r->Sender, NameLength = MaxAddress, Vectors = vector, VectorCount = 1, Control = r->Control,
        ControlLength = controlLength,
    };

    /// <summary>The sender and the destination address of a received datagram.</summary>
    public struct Request
    {
        internal const int ControlBytes = 40;

        internal nint ControlLength;
        internal fixed byte Control[ControlBytes];
        internal fixed byte Sender[MaxAddress];
    }

    public void Dispose()
    {
        if (Fd >= 0)
        {
            _ = close(Fd);
            Fd = -1;
        }
    }

    private bool TrySendSegments(ReadOnlySpan<byte> datagrams, int size, UdpEndpoint to)
    {
        byte* address = stackalloc byte[MaxAddress];
        ControlMessage control = new()
        {
            Length = ControlMessage.LengthOfShort, Level = SolUdp, Type = UdpSegment, Value = (ushort)size,
        };
        fixed (byte* p = datagrams)
        {
            IoVector vector = new() { Base = p, Length = datagrams.Length };
            MessageHeader message = new()
            {
                Name = address, NameLength = Write(to, address), Vectors = &vector, VectorCount = 1, Control = &control,
                ControlLength = sizeof(ControlMessage),
            };
            nint n;
            while ((n = sendmsg(Fd, &message, 0)) < 0 && Marshal.GetLastPInvokeError() == EIntr)
            {
            }

            return n >= 0;
        }
    }

    private void SetInt(int level, int option, int value) => Check(setsockopt(Fd, level, option, &value, 4),
        $"setsockopt {level}/{option}");

    private static uint Swap(uint v) => BinaryPrimitives.ReverseEndianness(v);

    private static int Check(int rc, string call)
    {
        if (rc < 0)
        {
            throw new LinuxException(call, Marshal.GetLastPInvokeError());
        }

        return rc;
    }

    // struct sockaddr_in: family:2 port:2 address:4 zero:8; struct sockaddr_in6: family:2 port:2 flow:4 address:16
    // scope:4.
    private static int Write(UdpEndpoint e, byte* to)
    {
        new Span<byte>(to, MaxAddress).Clear();
        *(ushort*)to = (ushort)(e.Address.IsV6 ? Inet6 : Inet);
        *(ushort*)(to + 2) = BinaryPrimitives.ReverseEndianness(e.Port);
        e.Address.Write(new Span<byte>(to + (e.Address.IsV6 ? 8 : 4), 16));
        if (e.Address.IsV6)
        {
            *(uint*)(to + 24) = e.Address.Scope;
        }

        return e.Address.IsV6 ? 28 : 16;
    }

    private static UdpEndpoint Read(byte* from)
    {
        ushort port = BinaryPrimitives.ReverseEndianness(*(ushort*)(from + 2));
        if (*(ushort*)from == Inet6)
        {
            return new UdpEndpoint(new UdpAddress(
                BinaryPrimitives.ReadUInt128BigEndian(new ReadOnlySpan<byte>(from + 8, 16)), true, *(uint*)(from + 24)),
                port);
        }

        return new UdpEndpoint(UdpAddress.V4(Swap(*(uint*)(from + 4))), port);
    }

    private struct IoVector
    {
        public byte* Base;
        public nint Length;
    }

    // struct msghdr of recvmsg(2).
    private struct MessageHeader
    {
        public byte* Name;
        public int NameLength;
        public IoVector* Vectors;
        public nint VectorCount;
        public void* Control;
        public nint ControlLength;
        public int Flags;
    }

    // struct cmsghdr of cmsg(3), with space for one integer.
    private struct ControlMessage
    {
        public const int LengthOfShort = 18, LengthOfInt = 20;

        public nint Length;
        public int Level;
        public int Type;
        public int Value;
        public int Padding;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint recvmsg(int fd, MessageHeader* message, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendmsg(int fd, MessageHeader* message, int flags);

    [LibraryImport("libc", EntryPoint = "socket", SetLastError = true)]
    private static partial int socket_(int domain, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "bind", SetLastError = true)]
    private static partial int bind_(int fd, byte* address, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setsockopt(int fd, int level, int option, void* value, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint recvfrom(int fd, void* buffer, nint length, int flags, byte* from, int* fromLength);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendto(int fd, void* buffer, nint length, int flags, byte* to, int toLength);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
