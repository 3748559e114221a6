using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Buoy.Linux.Memory;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Linux.Sockets;

/// <summary>A sockaddr_in or sockaddr_in6 as a value. Unused bytes are zero, so it can be a key.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
public unsafe record struct DatagramAddress
{
    internal ushort Family, NetworkPort;
    internal uint V4;
    internal ulong V6First, V6Last;
    internal uint Scope;

    public readonly bool IsV6 => Family == AF_INET6;

    /// <summary>The address length to pass to system calls.</summary>
    public readonly uint Length => IsV6 ? 28u : 16u;

    public readonly int Port => BinaryPrimitives.ReverseEndianness(NetworkPort);

    /// <summary>
    /// Returns the address as it is on the wire. An IPv6 socket reports IPv4 addresses as ::ffff:a.b.c.d.
    /// </summary>
    public readonly DatagramAddress Unmapped()
    {
        if (IsV6 && V6First == 0 && (uint)V6Last == 0xffff0000)
        {
            return new() { Family = AF_INET, NetworkPort = NetworkPort, V4 = (uint)(V6Last >> 32) };
        }

        return this;
    }

    public static DatagramAddress Of(IPEndPoint end)
    {
        bool six = end.AddressFamily == AddressFamily.InterNetworkV6;
        var made = new DatagramAddress
        {
            Family = (ushort)(six ? AF_INET6 : AF_INET), Scope = six ? (uint)end.Address.ScopeId : 0,
            NetworkPort = BinaryPrimitives.ReverseEndianness((ushort)end.Port),
        };
        _ = end.Address.TryWriteBytes(six ? new(&made.V6First, 16) : new(&made.V4, 4), out _);
        return made;
    }

    public readonly IPEndPoint ToEndPoint()
    {
        var copy = this;
        return new(IsV6 ? new IPAddress(new ReadOnlySpan<byte>(&copy.V6First, 16), Scope) : new IPAddress(V4), Port);
    }

    /// <inheritdoc/>
    public readonly override string ToString() => ToEndPoint().ToString();
}

/// <summary>Both ends of a datagram. A reply must come from the address that the peer sent to.</summary>
public record struct DatagramPath
{
    public DatagramAddress Local, Remote;
}

/// <summary>
/// One thread's buffers for batches of datagrams, and the calls that receive and send on non-blocking sockets.
/// </summary>
public sealed unsafe partial class DatagramIo : IDisposable
{
    /// <summary>The kernel's limits for one send with segments (UDP GSO).</summary>
    public const int MaxSegments = 64, MaxBytes = 65000;

    private const int InfoV4 = 8, AskInfoV6 = 49, InfoV6 = 50, Udp = 17, UdpSegment = 103, Truncated = 0x20, EIO = 5;
    private const int ControlHeaderSize = 16, ControlSize = 128;

    private readonly int _count, _size;
    private readonly Message* _messages;
    private readonly Slot* _slots;
    private readonly byte* _bytes;

    /// <param name="count">The maximum number of datagrams in a batch.</param>
    /// <param name="size">The maximum size of a datagram, in bytes.</param>
    public DatagramIo(int count, int size)
    {
        _count = count;
        _size = size;
        _messages = (Message*)NativeHeap.Alloc((nuint)count, (nuint)sizeof(Message));
        _slots = (Slot*)NativeHeap.AllocZeroed((nuint)count, (nuint)sizeof(Slot));
        _bytes = (byte*)NativeHeap.Alloc((nuint)count, (nuint)size);
        for (int i = 0; i < count; i++)
        {
            var slot = _slots + i;
            slot->Vector = new Vector { Base = _bytes + (i * size), Length = size };
            _messages[i] = new Message
            {
                Name = &slot->Sender, NameLength = sizeof(DatagramAddress), Vectors = &slot->Vector, VectorCount = 1,
                Control = slot->Control, ControlLength = ControlSize,
            };
        }
    }

    /// <summary>A datagram of the last batch.</summary>
    public Span<byte> this[int index] => new(_bytes + (index * _size), (int)_messages[index].Received);

    /// <summary>Returns true if the datagram was longer than the buffer, so that its end is lost.</summary>
    public bool IsTruncated(int index) => (_messages[index].Flags & Truncated) != 0;

    public ref readonly DatagramPath PathOf(int index) => ref _slots[index].Path;

    /// <summary>Makes a socket report the destination of each datagram. A wildcard bind needs that.</summary>
    public static bool ReportDestinations(int fd, bool v6)
    {
        int on = 1;
        int level = v6 ? IPPROTO_IPV6 : IPPROTO_IP;
        int option = v6 ? AskInfoV6 : InfoV4;
        return setsockopt(fd, level, option, &on, sizeof(int)) == 0;
    }

    /// <summary>Reads a batch. Returns the number of datagrams, or a negated errno.</summary>
    /// <param name="bound">The socket's own address. It gives the local port.</param>
    public int Receive(int fd, in DatagramAddress bound)
    {
        int count = recvmmsg(fd, _messages, _count, MSG_DONTWAIT, 0);
        for (int i = 0; i < count; i++)
        {
            var slot = _slots + i;
            slot->Path = new DatagramPath { Local = bound, Remote = slot->Sender };
            ReadDestination(slot->Control, _messages[i].ControlLength, ref slot->Path.Local);
            slot->Sender = default;
            _messages[i].NameLength = sizeof(DatagramAddress);
            _messages[i].ControlLength = ControlSize;
        }

        return count >= 0 ? count : -Marshal.GetLastPInvokeError();
    }

    private static void ReadDestination(byte* control, nint length, ref DatagramAddress local)
    {
        for (byte* at = control; at + ControlHeaderSize < control + length; at += (*(nint*)at + 7) & ~7)
        {
            byte* data = at + ControlHeaderSize;
            switch (*(int*)(at + 8), *(int*)(at + 12))
            {
                case (IPPROTO_IP, InfoV4) when !local.IsV6:
                    local.V4 = *(uint*)(data + 8);
                    break;
                case (IPPROTO_IPV6, InfoV6):
                    local.V6First = *(ulong*)data;
                    local.V6Last = *(ulong*)(data + 8);
                    local.Scope = data[0] == 0xfe && (data[1] & 0xc0) == 0x80 ? *(uint*)(data + 16) : 0;
                    break;
            }
        }
    }

    /// <summary>Sends from the path's local address. Returns 0, or a negated errno.</summary>
    /// <param name="segment">
    /// Splits the bytes into datagrams of this size. With 0 they are sent as one datagram.
    /// </param>
    public static int Send(int fd, in DatagramPath path, ReadOnlySpan<byte> bytes, int segment = 0)
    {
        bool cuts = segment > 0 && bytes.Length > segment;
        int result = SendOnce(fd, path, bytes, cuts ? segment : 0);
        if (cuts && result is -EIO or -EINVAL or -EMSGSIZE)
        {
            // The device cannot segment, or only the shorter last datagram fits its MTU.
            for (int at = 0; at < bytes.Length; at += segment)
            {
                result = SendOnce(fd, path, bytes.Slice(at, Math.Min(segment, bytes.Length - at)), 0);
            }
        }

        return result;
    }

    private static int SendOnce(int fd, DatagramPath path, ReadOnlySpan<byte> bytes, int segment)
    {
        // Each cmsghdr is its length, then level and type, then data padded to eight bytes.
        ulong* control = stackalloc ulong[8];
        bool six = path.Local.IsV6;
        control[0] = ControlHeaderSize + (six ? 20u : 12u);
        control[1] = six ? IPPROTO_IPV6 | ((ulong)InfoV6 << 32) : (ulong)InfoV4 << 32;
        control[2] = six ? path.Local.V6First : (ulong)path.Local.V4 << 32;
        control[3] = path.Local.V6Last;
        control[4] = path.Local.Scope;
        int words = six ? 5 : 4;
        if (segment > 0)
        {
            control[words++] = ControlHeaderSize + sizeof(ushort);
            control[words++] = Udp | ((ulong)UdpSegment << 32);
            control[words++] = (ulong)segment;
        }

        fixed (byte* p = bytes)
        {
            var vector = new Vector { Base = p, Length = bytes.Length };
            var message = new Message
            {
                Name = &path.Remote, NameLength = (nint)path.Remote.Length, Vectors = &vector, VectorCount = 1,
                Control = control, ControlLength = words * sizeof(ulong),
            };
            if (sendmsg(fd, &message, MSG_DONTWAIT) >= 0)
            {
                return 0;
            }

            return -Marshal.GetLastPInvokeError();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        NativeHeap.Free(_messages);
        NativeHeap.Free(_slots);
        NativeHeap.Free(_bytes);
    }

    private struct Vector
    {
        public byte* Base;
        public nint Length;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct Slot
    {
        public Vector Vector;
        public fixed byte Control[ControlSize];
        public DatagramAddress Sender;
        public DatagramPath Path;
    }

    /// <summary>struct mmsghdr, which begins with a struct msghdr.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Message
    {
        public void* Name;
        public nint NameLength;
        public Vector* Vectors;
        public nint VectorCount;
        public void* Control;
        public nint ControlLength, Flags, Received;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int recvmmsg(int fd, Message* messages, int count, int flags, nint timeout);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendmsg(int fd, Message* message, int flags);
}
