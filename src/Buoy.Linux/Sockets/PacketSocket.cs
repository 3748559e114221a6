using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Buoy.Linux.Processes;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Linux.Sockets;

/// <summary>
/// A cooked packet socket (packet(7), SOCK_DGRAM) on one interface for one Ethernet protocol: the kernel writes and
/// strips the link header. Non-blocking.
/// </summary>
public sealed unsafe partial class PacketSocket : IDisposable
{
    /// <summary>Ethernet protocols (linux/if_ether.h).</summary>
    public const ushort ProtocolIPv4 = 0x0800, ProtocolArp = 0x0806, ProtocolIPv6 = 0x86DD;

    /// <summary>ENOBUFS from <see cref="Send"/>: the interface's queue has dropped the packet.</summary>
    public const int DroppedByQueue = 105;

    private const byte OtherHost = 3;
    private const int AttachFilter = 26;
    private const int AfPacket = 17, SockDgram = 2, SockCloexec = 0x80000, SockNonblock = 0x800, Eagain = 11, Eintr = 4;
    private readonly int _interface;
    private readonly ushort _protocol;

    private PacketSocket(int fd, int index, ushort protocol)
    {
        Fd = fd;
        _interface = index;
        _protocol = protocol;
    }

    /// <summary>The descriptor, for an event loop.</summary>
    public int Fd { get; private set; }

    /// <summary>
    /// True if a packet that this socket sent is still in the interface's queue. The ioctl is SIOCOUTQ, the same that
    /// gives a TCP socket's unacknowledged bytes.
    /// </summary>
    public bool HasUnsent => TcpSequenceState.Unacknowledged(Fd) > 0;

    /// <summary>The firewall mark of outgoing packets (SO_MARK). Throws <see cref="LinuxException"/>.</summary>
    public uint Mark
    {
        set
        {
            if (field != value)
            {
                Check(setsockopt(Fd, 1, 36, &value, sizeof(uint)), "setsockopt SO_MARK");
            }

            field = value;
        }
    }

    /// <summary>
    /// Opens a socket on interface <paramref name="index"/>. If <paramref name="receive"/> is false, it only sends.
    /// </summary>
    /// <param name="filter">
    /// BPF instructions made by <see cref="Filter"/>, which apply from the first packet on.
    /// </param>
    public static PacketSocket Open(int index, ushort protocol, bool receive, ReadOnlySpan<ulong> filter = default)
    {
        int fd = socket(AfPacket, SockDgram | SockCloexec | SockNonblock, 0);
        if (fd < 0)
        {
            throw new LinuxException("socket(AF_PACKET)", Marshal.GetLastPInvokeError());
        }

        var result = new PacketSocket(fd, index, protocol);
        SockaddrLl address = result.Address(receive ? protocol : (ushort)0, default);
        try
        {
            if (!filter.IsEmpty)
            {
                Attach(fd, filter);
            }

            Check(bind(fd, &address, sizeof(SockaddrLl)), "bind(AF_PACKET)");
            return result;
        }
        catch (LinuxException)
        {
            result.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Opens a socket that receives, on all interfaces, the TCP SYNs whose destination matches an address (4 or 16
    /// bytes) under a mask. SYNs behind IPv6 extension headers are not matched.
    /// </summary>
    /// <param name="withResets">If true, every segment with SYN or RST set is received.</param>
    public static PacketSocket OpenForSyns(ReadOnlySpan<byte> address, ReadOnlySpan<byte> mask, bool withResets = false)
    {
        // Classic BPF opcodes. ByteBehind loads a byte at an offset from register X, which HeaderLength sets to the
        // length of the IPv4 header.
        const ushort Word = 0x20, Half = 0x28, Byte = 0x30, ByteBehind = 0x50, HeaderLength = 0xB1, And = 0x54;
        const ushort IsEqual = 0x15, HasAny = 0x45, Return = 0x06;
        const uint Tcp = 6, FlagsAt = 13, Syn = 2, Rst = 4, Ack = 16, FragmentOffset = 0x1FFF;
        bool v4 = address.Length == 4;
        var steps = new List<(ushort Code, uint Value)>();
        for (int i = 0; i < address.Length; i += 4)
        {
            steps.Add((Word, (uint)((v4 ? 16 : 24) + i)));
            steps.Add((And, BinaryPrimitives.ReadUInt32BigEndian(mask[i..])));
            steps.Add((IsEqual, BinaryPrimitives.ReadUInt32BigEndian(address[i..]) & steps[^1].Value));
        }

        steps.AddRange(v4
            ? [(Byte, 9), (IsEqual, Tcp), (Half, 6), (And, FragmentOffset), (IsEqual, 0), (HeaderLength, 0),
                (ByteBehind, FlagsAt)]
            : [(Byte, 6), (IsEqual, Tcp), (Byte, 40 + FlagsAt)]);
        steps.AddRange(withResets ? [(HasAny, Syn | Rst)] : [(And, Syn | Ack), (IsEqual, Syn)]);
        steps.AddRange([(Return, 0xFFFF), (Return, 0)]);

        // Each comparison that fails jumps to the last instruction, which drops the packet.
        ushort protocol = v4 ? ProtocolIPv4 : ProtocolIPv6;
        return Open(0, protocol, receive: true, [.. steps.Select((s, i) =>
            Filter(s.Code, 0, s.Code is IsEqual or HasAny ? (byte)(steps.Count - 2 - i) : (byte)0, s.Value))]);
    }

    /// <summary>
    /// Opens a socket that receives the headers of the TCP and UDP packets that other hosts send to an address (4 or 16
    /// bytes) under a mask. It listens to all protocols, because only then does it get a packet before a BPF program at
    /// the ingress redirects it.
    /// </summary>
    /// <param name="index">The interface, or 0 for all but the loopback.</param>
    public static PacketSocket OpenForClients(int index, ReadOnlySpan<byte> address, ReadOnlySpan<byte> mask)
    {
        const ushort Word = 0x20, Byte = 0x30, And = 0x54, IsEqual = 0x15, Return = 0x06, AllProtocols = 3;
        const int PacketLevel = 263, IgnoreOutgoing = 23;

        // Loads from these offsets give the packet's protocol, its type and the kind of its interface (SKF_AD_OFF).
        const uint ProtocolAt = 0xFFFFF000, TypeAt = ProtocolAt + 4, HardwareAt = ProtocolAt + 28;
        const uint ToThisHost = 0, Loopback = 772, Tcp = 6, Udp = 17, HeaderBytes = 80;
        bool v4 = address.Length == 4;
        ulong drop = Filter(Return, 0, 0, 0);
        List<ulong> program = [Filter(Word, 0, 0, HardwareAt), Filter(IsEqual, 0, 1, Loopback), drop];
        Require(ProtocolAt, uint.MaxValue, v4 ? ProtocolIPv4 : ProtocolIPv6);
        Require(TypeAt, uint.MaxValue, ToThisHost);
        for (int i = 0; i < address.Length; i += 4)
        {
            Require((uint)((v4 ? 16 : 24) + i), BinaryPrimitives.ReadUInt32BigEndian(mask[i..]),
                BinaryPrimitives.ReadUInt32BigEndian(address[i..]));
        }

        program.AddRange([Filter(Byte, 0, 0, v4 ? 9u : 6u), Filter(IsEqual, 2, 0, Tcp), Filter(IsEqual, 1, 0, Udp)]);
        program.AddRange([drop, Filter(Return, 0, 0, HeaderBytes)]);
        var result = Open(index, AllProtocols, receive: true, [.. program]);

        // This spares the kernel a copy of each outgoing packet. Before Linux 4.20 it fails, and the filter drops them.
        int on = 1;
        _ = setsockopt(result.Fd, PacketLevel, IgnoreOutgoing, &on, sizeof(int));
        return result;

        void Require(uint offset, uint bits, uint value) => program.AddRange(
            [Filter(Word, 0, 0, offset), Filter(And, 0, 0, bits), Filter(IsEqual, 1, 0, value & bits), drop]);
    }

    /// <summary>
    /// Opens a send-only socket, for which each send names the interface. One shared socket is better than many,
    /// because closing a packet socket takes milliseconds (see <see cref="Dispose"/>).
    /// </summary>
    public static PacketSocket OpenSender(ushort protocol) => Open(0, protocol, receive: false);

    /// <summary>
    /// Sends a packet to a MAC address, on interface <paramref name="index"/> or, if that is 0, on the socket's own
    /// interface. Returns 0 or an errno(3).
    /// </summary>
    public int Send(ReadOnlySpan<byte> packet, ReadOnlySpan<byte> destination, int index = 0, ushort? protocol = null)
    {
        SockaddrLl address = Address(protocol ?? _protocol, destination);
        address.Index = index != 0 ? index : _interface;
        fixed (byte* p = packet)
        {
            if (sendto(Fd, p, packet.Length, 0, &address, sizeof(SockaddrLl)) < 0)
            {
                return Marshal.GetLastPInvokeError();
            }

            return 0;
        }
    }

    /// <summary>
    /// Attaches a filter so that the socket receives only IPv6 neighbour solicitations and advertisements. Other
    /// traffic is not copied out of the kernel. Throws <see cref="LinuxException"/>.
    /// </summary>
    public void OnlyNeighbourDiscovery()
    {
        // Classic BPF (linux/filter.h), code | jt | jf | k: next header 58 at 6, ICMPv6 type 135 or 136 at 40.
        Attach(Fd,
        [
            Filter(0x30, 0, 0, 6), Filter(0x15, 0, 4, 58), Filter(0x30, 0, 0, 40), Filter(0x15, 1, 0, 135),
            Filter(0x15, 0, 1, 136), Filter(0x06, 0, 0, 0xFFFF), Filter(0x06, 0, 0, 0),
        ]);
    }

    /// <summary>Sets the receive buffer with SO_RCVBUFFORCE or, failing that, as far as rmem_max allows.</summary>
    public void SetReceiveBuffer(int bytes)
    {
        // 1 is SOL_SOCKET, 33 is SO_RCVBUFFORCE, and 8 is SO_RCVBUF.
        if (setsockopt(Fd, 1, 33, &bytes, sizeof(int)) != 0)
        {
            _ = setsockopt(Fd, 1, 8, &bytes, sizeof(int));
        }
    }

    /// <summary>Attaches a classic BPF program, made of <see cref="Filter"/> instructions, to a socket.</summary>
    internal static void Attach(int fd, ReadOnlySpan<ulong> program, int option = AttachFilter)
    {
        fixed (ulong* p = program)
        {
            SockFprog attach = new() { Length = (ushort)program.Length, Filter = p };
            Check(setsockopt(fd, 1, option, &attach, sizeof(SockFprog)), "setsockopt SO_ATTACH_FILTER");
        }
    }

    /// <summary>
    /// Joins an IPv6 multicast group on the interface until the result is disposed. The kernel reports the membership
    /// (MLD, RFC 3810), so that a switch with MLD snooping forwards the group's packets. Does nothing if IPv6 is off.
    /// </summary>
    public IDisposable JoinGroup(ReadOnlySpan<byte> group)
    {
        const int familyIPv6 = 10, levelIPv6 = 41, joinGroup = 20;
        int member = socket(familyIPv6, SockDgram | SockCloexec, 0);
        byte* request = stackalloc byte[20];
        group[..16].CopyTo(new Span<byte>(request, 16));
        *(int*)(request + 16) = _interface;
        _ = setsockopt(member, levelIPv6, joinGroup, request, 20);
        return new SafeFileHandle(member, ownsHandle: true);
    }

    /// <summary>
    /// Receives one packet. Returns -1 if none is waiting or the link went down. Like the kernel's own ARP, it skips
    /// frames that are not meant for this host or segment (PACKET_OTHERHOST): those of a VLAN that has no device here,
    /// and those to other MAC addresses that a promiscuous interface accepts.
    /// </summary>
    public int Receive(Span<byte> buffer) => Receive(buffer, out _);

    /// <summary>Receives one packet, and also returns the sender's MAC address as a 48-bit number.</summary>
    public int Receive(Span<byte> buffer, out ulong from)
    {
        SockaddrLl sender = default;
        while (true)
        {
            nint n;
            int length = sizeof(SockaddrLl);
            fixed (byte* p = buffer)
            {
                n = recvfrom(Fd, p, buffer.Length, 0, &sender, &length);
            }

            from = BinaryPrimitives.ReadUInt64BigEndian(new ReadOnlySpan<byte>(sender.Addr, 8)) >> 16;

            if (n >= 0)
            {
                if (sender.Pkttype == OtherHost)
                {
                    continue;
                }

                return (int)n;
            }

            int errno = Marshal.GetLastPInvokeError();
            if (errno != Eintr)
            {
                // 100 is ENETDOWN.
                if (errno is Eagain or 100)
                {
                    return -1;
                }

                throw new LinuxException("recv(AF_PACKET)", errno);
            }
        }
    }

    /// <summary>
    /// Closes the socket on another thread. Closing a packet socket blocks until every CPU has released it (15 ms
    /// measured), which is longer than a whole takeover of an address. The close is delayed while a program is being
    /// spawned. Otherwise the child would hold the last reference and block, and the event loop would wait for the
    /// child.
    /// </summary>
    public void Dispose()
    {
        if (Fd >= 0)
        {
            int fd = Fd;
            Fd = -1;
            ThreadPool.UnsafeQueueUserWorkItem(
                static f =>
                {
                    SpawnedProcess.WaitForExec();
                    _ = close(f);
                },
                fd, preferLocal: false);
        }
    }

    private SockaddrLl Address(ushort protocol, ReadOnlySpan<byte> link)
    {
        SockaddrLl a = new()
        {
            Family = AfPacket,
            Protocol = BinaryPrimitives.ReverseEndianness(protocol),
            Index = _interface,
            Halen = (byte)Math.Min(link.Length, 8),
        };
        link[..a.Halen].CopyTo(new Span<byte>(a.Addr, 8));
        return a;
    }

    /// <summary>Encodes one instruction of classic BPF.</summary>
    internal static ulong Filter(ushort code, byte yes, byte no, uint value) =>
        code | ((ulong)yes << 16) | ((ulong)no << 24) | ((ulong)value << 32);

    private static void Check(int result, string call)
    {
        if (result < 0)
        {
            throw new LinuxException(call, Marshal.GetLastPInvokeError());
        }
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct SockFprog
    {
        public ushort Length;
        public ulong* Filter;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct SockaddrLl
    {
        public ushort Family;
        public ushort Protocol;
        public int Index;
        public ushort Hatype;
        public byte Pkttype;
        public byte Halen;
        public fixed byte Addr[8];
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int domain, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int bind(int fd, SockaddrLl* address, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendto(int fd, void* data, nint length, int flags, SockaddrLl* to, int toLength);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint recvfrom(
        int fd, void* data, nint length, int flags, SockaddrLl* from, int* fromLength);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setsockopt(int fd, int level, int name, void* value, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
