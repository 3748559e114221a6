using System.Runtime.InteropServices;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Linux.Sockets;

/// <summary>
/// Reads a connection's TCP state: sequence numbers, timestamp clock and windows. Reading the sequence numbers requires
/// CAP_NET_ADMIN (TCP_REPAIR, tcp(7)).
/// </summary>
public static unsafe partial class TcpSequenceState
{
    private const int RepairQueue = 20, QueueSequence = 21, Timestamp = 24, UnsentLimit = 25;
    private const int ReceiveQueue = 1, SendQueue = 2;
    private const int Off = 0, On = 1, OffWithoutProbe = -1;
    private const nuint InputQueue = 0x541B, OutputQueue = 0x5411;

    /// <summary>
    /// Gets the sequence numbers of the next byte to be written and the next byte to be read. Returns false if they are
    /// not available.
    /// </summary>
    public static bool Read(int fd, out uint write, out uint read)
    {
        write = 0;
        read = 0;
        if (Set(fd, TCP_REPAIR, On) != 0)
        {
            return false;
        }

        // The kernel does not transmit data while the send queue is selected, so select the receive queue right away.
        bool good = Set(fd, RepairQueue, SendQueue) == 0 && Get(fd, QueueSequence, out write)
            && Set(fd, RepairQueue, ReceiveQueue) == 0;
        uint again = 0;
        for (bool first = true; good && (first || again != read); first = false)
        {
            good = Get(fd, QueueSequence, out read);
            uint unread = (uint)Unread(fd);
            good = good && Get(fd, QueueSequence, out again);
            if (again == read)
            {
                read -= unread;
                break;
            }
        }

        LeaveRepairMode(fd, OffWithoutProbe);
        return good;
    }

    /// <summary>
    /// Returns the TCP timestamp that the peer sees in this connection's segments, or 0 if there is none.
    /// </summary>
    public static uint Clock(int fd) => Get(fd, Timestamp, out uint value) ? value : 0;

    /// <summary>Sends a window probe, which the peer acknowledges with its current sequence numbers.</summary>
    public static void Ask(int fd)
    {
        if (Set(fd, TCP_REPAIR, On) == 0)
        {
            LeaveRepairMode(fd, Off);
        }
    }

    /// <summary>
    /// Closes the socket without sending a FIN or reset. Returns false if the kernel does not allow that. The socket is
    /// closed in either case.
    /// </summary>
    public static bool CloseSilently(int fd)
    {
        bool silent = Set(fd, TCP_REPAIR, On) == 0;
        _ = close(fd);
        return silent;
    }

    /// <summary>Bytes that have arrived and were not read.</summary>
    public static int Unread(int fd) => Queue(fd, InputQueue);

    /// <summary>Bytes that were written and are not acknowledged.</summary>
    public static int Unacknowledged(int fd) => Queue(fd, OutputQueue);

    /// <summary>Reads TCP_INFO. Returns false if the socket has none.</summary>
    public static bool Info(int fd, out TcpInfo info)
    {
        info = default;
        uint length = (uint)sizeof(TcpInfo);
        fixed (TcpInfo* p = &info)
        {
            return getsockopt(fd, IPPROTO_TCP, TCP_INFO, p, &length) == 0;
        }
    }

    /// <summary>Returns an integer socket option, or 0 if it cannot be read.</summary>
    public static int Option(int fd, int level, int name)
    {
        int value = 0;
        uint length = sizeof(int);
        return getsockopt(fd, level, name, &value, &length) == 0 ? value : 0;
    }

    /// <summary>
    /// Sets TCP_NOTSENT_LOWAT: the socket accepts no more data while this many bytes are unsent. With 0, the system's
    /// limit applies.
    /// </summary>
    public static void LimitUnsent(int fd, int bytes) => _ = Set(fd, UnsentLimit, bytes);

    /// <summary>Returns the local and remote addresses, or null if the socket is not connected.</summary>
    public static (System.Net.IPEndPoint Local, System.Net.IPEndPoint Remote)? EndsOf(int fd)
    {
        byte* address = stackalloc byte[28];
        uint length = 28;
        if (getsockname(fd, address, &length) != 0 || Read(address) is not { } local)
        {
            return null;
        }

        length = 28;
        if (getpeername(fd, address, &length) == 0 && Read(address) is { } remote)
        {
            return (local, remote);
        }

        return null;
    }

    /// <summary>
    /// Returns the address that a socket listens on (null if it is not an IP address), and the number of connections
    /// that wait for accept(2).
    /// </summary>
    public static (System.Net.IPEndPoint? At, uint Waiting) Listener(int fd)
    {
        byte* address = stackalloc byte[28];
        uint length = 28;
        return Waiting(fd) is { } waiting && getsockname(fd, address, &length) == 0
            ? (Read(address), waiting) : default;
    }

    /// <summary>
    /// Returns the number of connections that wait for accept(2), or null if this is not a TCP socket.
    /// </summary>
    public static uint? Waiting(int fd) => InfoAt(fd, 24);

    /// <summary>Returns the number of segments received, including resets.</summary>
    public static uint SegmentsIn(int fd) => InfoAt(fd, 140) ?? 0;

    /// <summary>Returns the number of segments received with data, even if that data cannot be read yet.</summary>
    public static uint DataSegmentsIn(int fd) => InfoAt(fd, 152) ?? 0;

    private static uint? InfoAt(int fd, uint offset)
    {
        uint length = offset + sizeof(uint);
        byte* info = stackalloc byte[(int)length];
        if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, info, &length) != 0)
        {
            return null;
        }

        return *(uint*)(info + offset);
    }

    private static System.Net.IPEndPoint? Read(byte* address)
    {
        int port = (address[2] << 8) | address[3];
        return *(ushort*)address switch
        {
            AF_INET => new System.Net.IPEndPoint(new System.Net.IPAddress(new ReadOnlySpan<byte>(address + 4, 4)),
                port),
            AF_INET6 => new System.Net.IPEndPoint(new System.Net.IPAddress(new ReadOnlySpan<byte>(address + 8, 16)),
                port),
            _ => null,
        };
    }

    private static void LeaveRepairMode(int fd, int how)
    {
        _ = Set(fd, TCP_REPAIR, how);
        // Leaving repair mode clears SO_REUSEADDR. Without it, the next listener could not bind while this connection
        // exists.
        int one = 1;
        _ = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(int));
    }

    private static int Set(int fd, int option, int value) => setsockopt(fd, IPPROTO_TCP, option, &value, sizeof(int));

    private static bool Get(int fd, int option, out uint value)
    {
        uint got = 0, length = sizeof(uint);
        bool good = getsockopt(fd, IPPROTO_TCP, option, &got, &length) == 0;
        value = got;
        return good;
    }

    private static int Queue(int fd, nuint which)
    {
        int bytes = 0;
        return ioctl(fd, which, &bytes) == 0 ? bytes : 0;
    }

    [LibraryImport("libc"), SuppressGCTransition]
    private static partial int ioctl(int fd, nuint request, int* value);
}

/// <summary>
/// The fields of struct tcp_info (linux/tcp.h) that Buoy reads. A field that an older kernel does not provide is 0.
/// </summary>
[StructLayout(LayoutKind.Explicit, Size = 144)]
public struct TcpInfo
{
    /// <summary>TCP_ESTABLISHED, TCP_CLOSE, TCP_CLOSE_WAIT.</summary>
    public const byte Established = 1, Closed = 7, CloseWait = 8;

    /// <summary>Options that both ends agreed on (TCPI_OPT_*).</summary>
    public const byte Timestamps = 1, SelectiveAcks = 2, WindowScale = 4, Congestion = 8;

    [FieldOffset(0)] public byte State;
    [FieldOffset(2)] public byte Retransmits;
    [FieldOffset(3)] public byte Probes;
    [FieldOffset(5)] public byte Options;
    [FieldOffset(6)] public byte Scales;
    [FieldOffset(16)] public uint SendMss;
    [FieldOffset(44)] public uint SinceDataSent;
    [FieldOffset(56)] public uint SinceAckReceived;
    [FieldOffset(60)] public uint PathMtu;
    [FieldOffset(64)] public uint ReceiveThreshold;
    [FieldOffset(68)] public uint RoundTripMicros;
    [FieldOffset(84)] public uint AdvertisedMss;
    [FieldOffset(120)] public ulong BytesAcked;
    [FieldOffset(128)] public ulong BytesReceived;
    [FieldOffset(136)] public uint SegmentsOut;
    [FieldOffset(140)] public uint SegmentsIn;

    /// <summary>The bytes that the timestamp option takes in each segment. Both MSS fields exclude them.</summary>
    public readonly uint OptionBytes => (Options & Timestamps) != 0 ? 12u : 0;

    /// <summary>True if the peer's FIN has arrived (TCP_CLOSE_WAIT and the states that follow from it).</summary>
    public readonly bool PeerHasEnded => State is 6 or 7 or 8 or 9 or 11;

    /// <summary>The window scale: SendScale shifts the peer's window, and ReceiveScale the local one.</summary>
    public readonly int SendScale => Scales & 15;

    /// <inheritdoc cref="SendScale"/>
    public readonly int ReceiveScale => Scales >> 4;
}
