using System.Runtime.InteropServices;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Linux;

/// <summary>
/// What TCP knows of a connection beside its bytes: sequence numbers, clock, windows. Reading the numbers takes
/// CAP_NET_ADMIN (TCP_REPAIR, tcp(7)).
/// </summary>
public static unsafe partial class TcpSequenceState
{
    private const int RepairQueue = 20, QueueSequence = 21, Timestamp = 24, UnsentLimit = 25;
    private const int ReceiveQueue = 1, SendQueue = 2;
    private const int Off = 0, On = 1, OffWithoutProbe = -1;
    private const nuint InputQueue = 0x541B, OutputQueue = 0x5411;

    /// <summary>
    /// The numbers of the next byte that will be written and of the next one that will be read. False where they cannot
    /// be had.
    /// </summary>
    public static bool Read(int fd, out uint write, out uint read)
    {
        write = read = 0;
        if (Set(fd, TCP_REPAIR, On) != 0)
        {
            return false;
        }

        // What is sent while the queue to send is chosen stays here: the other one is chosen at once.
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

        Leave(fd, OffWithoutProbe);
        return good;
    }

    /// <summary>The clock that the peer sees in this connection's segments; 0 where it has none.</summary>
    public static uint Clock(int fd) => Get(fd, Timestamp, out uint value) ? value : 0;

    /// <summary>Asks the peer for a sign of life: an acknowledgement with its newest numbers.</summary>
    public static void Ask(int fd)
    {
        if (Set(fd, TCP_REPAIR, On) == 0)
        {
            Leave(fd, Off);
        }
    }

    /// <summary>
    /// Closes the socket without a word to its peer. False where the kernel does not allow it; it is closed all the
    /// same.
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

    /// <summary>TCP_INFO. False where the socket has none.</summary>
    public static bool Info(int fd, out TcpInfo info)
    {
        info = default;
        uint length = (uint)sizeof(TcpInfo);
        fixed (TcpInfo* p = &info)
        {
            return getsockopt(fd, IPPROTO_TCP, TCP_INFO, p, &length) == 0;
        }
    }

    /// <summary>A socket option that is a number; 0 where it cannot be read.</summary>
    public static int Option(int fd, int level, int name)
    {
        int value = 0;
        uint length = sizeof(int);
        return getsockopt(fd, level, name, &value, &length) == 0 ? value : 0;
    }

    /// <summary>The socket takes no more while so many bytes wait to be sent; 0: the system's limit.</summary>
    public static void LimitUnsent(int fd, int bytes) => _ = Set(fd, UnsentLimit, bytes);

    /// <summary>Both ends' addresses; null: it is not connected.</summary>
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

    /// <summary>Where a socket listens (null: not by IP), and how many connections wait for accept(2).</summary>
    public static (System.Net.IPEndPoint? At, uint Waiting) Listener(int fd)
    {
        byte* address = stackalloc byte[28];
        uint length = 28;
        return Waiting(fd) is { } waiting && getsockname(fd, address, &length) == 0
            ? (Read(address), waiting) : default;
    }

    /// <summary>How many connections wait for accept(2); null: it is no TCP socket.</summary>
    public static uint? Waiting(int fd) => InfoAt(fd, 24);

    /// <summary>How many segments have arrived, a reset too.</summary>
    public static uint SegmentsIn(int fd) => InfoAt(fd, 140) ?? 0;

    /// <summary>How many of those had data, also data that cannot be read yet.</summary>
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

    private static void Leave(int fd, int how)
    {
        _ = Set(fd, TCP_REPAIR, how);
        // Leaving clears it, and the next listener could not bind while this connection lives.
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
/// struct tcp_info of linux/tcp.h, as far as it is read here; what an older kernel does not know is 0.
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

    /// <summary>What the timestamps take of each segment. Both MSS are without it.</summary>
    public readonly uint OptionBytes => (Options & Timestamps) != 0 ? 12u : 0;

    /// <summary>Its FIN has arrived (TCP_CLOSE_WAIT and what follows from it).</summary>
    public readonly bool PeerHasEnded => State is 6 or 7 or 8 or 9 or 11;

    /// <summary>How far the peer's window is to be shifted, and ours.</summary>
    public readonly int SendScale => Scales & 15;

    /// <inheritdoc cref="SendScale"/>
    public readonly int ReceiveScale => Scales >> 4;
}
