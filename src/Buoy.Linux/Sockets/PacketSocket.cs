using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Linux;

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

    /// <summary>A packet that it has sent still waits in the interface's queue (SIOCOUTQ).</summary>
    public bool HasUnsent => TcpSequenceState.Unacknowledged(Fd) > 0;

    /// <summary>The firewall mark of what it sends (SO_MARK). Throws <see cref="LinuxException"/>.</summary>
    public uint Mark
    {
        set
        {
            Check(field == value ? 0 : setsockopt(Fd, 1, 36, &value, sizeof(uint)), "setsockopt SO_MARK");
            field = value;
        }
    }

    /// <summary>
    /// Opens it on interface <paramref name="index"/>. <paramref name="receive"/> false: it only sends.
    /// </summary>
    /// <param name="filter">Steps of <see cref="Filter"/>, which apply from the first packet on.</param>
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
    /// Opens one that receives the TCP SYNs to the addresses (4 or 16 bytes) that match under a mask, on all
    /// interfaces. Those behind IPv6 extension headers are left out.
    /// </summary>
    /// <param name="withResets">Also every other segment with SYN or RST.</param>
    public static PacketSocket OpenForSyns(ReadOnlySpan<byte> address, ReadOnlySpan<byte> mask, bool withResets = false)
    {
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

        // Each comparison that fails goes to the last step.
        return Open(0, v4 ? ProtocolIPv4 : ProtocolIPv6, receive: true, [.. steps.Select((s, i) =>
            Filter(s.Code, 0, s.Code is IsEqual or HasAny ? (byte)(steps.Count - 2 - i) : (byte)0, s.Value))]);
    }

    /// <summary>
    /// Opens one that only sends, on whatever interface each packet names. One for all is better than many: each close
    /// of a packet socket costs its closer, or a child being spawned meanwhile, milliseconds.
    /// </summary>
    public static PacketSocket OpenSender(ushort protocol) => Open(0, protocol, receive: false);

    /// <summary>Sends a packet to a link address, on <paramref name="index"/> or else its own interface.
    /// Returns 0, or the errno(3) of a packet that could not go.</summary>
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
    /// Of IPv6 only neighbour solicitations and advertisements are received from now on; what else the interface
    /// carries stays in the kernel. Throws <see cref="LinuxException"/>.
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

    /// <summary>SO_RCVBUFFORCE, or as much as rmem_max allows.</summary>
    public void SetReceiveBuffer(int bytes) =>
        _ = setsockopt(Fd, 1, 33, &bytes, sizeof(int)) == 0 ? 0 : setsockopt(Fd, 1, 8, &bytes, sizeof(int));

    /// <summary>A socket receives only what the program of <see cref="Filter"/> steps lets through.</summary>
    internal static void Attach(int fd, ReadOnlySpan<ulong> program, int option = AttachFilter)
    {
        fixed (ulong* p = program)
        {
            SockFprog attach = new() { Length = (ushort)program.Length, Filter = p };
            Check(setsockopt(fd, 1, option, &attach, sizeof(SockFprog)), "setsockopt SO_ATTACH_FILTER");
        }
    }

    /// <summary>
    /// Joins an IPv6 group on the interface until the result is disposed: the kernel reports it (MLD, RFC 3810), and
    /// a switch that looks at these reports passes the group's packets on. Where IPv6 is off, nothing happens.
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
    /// Receives one packet; -1 when there is none. A link that went down also reads as none. What was not said to this
    /// host or on this segment is passed over, as the kernel's own ARP does: frames of a VLAN that has no device here,
    /// and those to other stations that a promiscuous interface takes in (PACKET_OTHERHOST).
    /// </summary>
    public int Receive(Span<byte> buffer) => Receive(buffer, out _);

    /// <summary>The same with the sender's link address as a number (Ethernet's six bytes).</summary>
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
                if (errno is Eagain or 100)
                {
                    return -1;
                }

                throw new LinuxException("recv(AF_PACKET)", errno);
            }
        }
    }

    /// <summary>
    /// Closes it on another thread: the kernel makes the closer of a packet socket wait until every processor has let
    /// go of it (15 ms measured), which is longer than a whole takeover of an address. Not while a program is being
    /// started: the child would hold it last and wait in our place, and the loop for the child.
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

    /// <summary>One step of classic BPF.</summary>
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
