using System.Net;
using System.Runtime.InteropServices;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Linux.Sockets;

/// <summary>
/// Non-blocking TCP sockets and an edge-triggered epoll for the client and the server of a benchmark, used by one
/// thread. The sockets are on 127.0.0.0/8 unless an address is given.
/// </summary>
public sealed unsafe class LoopbackSockets : IDisposable
{
    /// <summary>The maximum number of calls for one stream in one pass of the loop.</summary>
    public const int Burst = 16;

    /// <summary>The call would block. Try again after the next event.</summary>
    public const int Later = -1;

    /// <summary>The connection is lost.</summary>
    public const int Broken = -2;

    private const int BindAddressNoPort = 24;
    private const int ModifyWatch = 3;
    private readonly int _epoll = epoll_create1(0);
    private readonly EpollEvent* _events = (EpollEvent*)NativeMemory.Alloc(512, (nuint)sizeof(EpollEvent));
    private int _source;

    [StructLayout(LayoutKind.Sequential, Size = 16)]
    private struct SockaddrIn
    {
        public ushort Family;
        public ushort Port;
        public uint Address;
    }

    [StructLayout(LayoutKind.Sequential, Size = SizeOfIn6)]
    private struct SockaddrIn6
    {
        public ushort Family;
        public ushort Port;
        public uint Flow;
        public fixed byte Address[16];
    }

    private const int SizeOfIn6 = 28;

    /// <summary>Listens on 127.0.0.1. Throws <see cref="LinuxException"/> if the port is in use.</summary>
    public int Listen(int port)
    {
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1;
        _ = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, 4);
        var a = Address(127u << 24 | 1, port);
        if (bind(fd, &a, 16) < 0 || listen(fd, 4096) < 0)
        {
            throw new LinuxException($"listen on port {port}", *ErrnoLocation());
        }

        Watch(fd);
        return fd;
    }

    /// <summary>Listens on an address of this host. Throws <see cref="LinuxException"/> if it is in use.</summary>
    public int Listen(IPEndPoint at)
    {
        var a = Address(at);
        int fd = socket(a.Family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1;
        _ = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, 4);
        if (bind(fd, &a, SizeOfIn6) < 0 || listen(fd, 4096) < 0)
        {
            throw new LinuxException($"listen at {at}", *ErrnoLocation());
        }

        return Watch(fd);
    }

    /// <summary>Starts a connection. Returns its descriptor, or <see cref="Broken"/> if it fails at once.</summary>
    public int Connect(IPEndPoint to)
    {
        var a = Address(to);
        int fd = socket(a.Family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd >= 0 && (connect(fd, &a, SizeOfIn6) == 0 || *ErrnoLocation() == EINPROGRESS))
        {
            return Watch(fd);
        }

        _ = close(fd);
        return Broken;
    }

    /// <summary>Accepts a connection and adds it to the epoll set. Returns -1 if none is waiting.</summary>
    public int Accept(int listener)
    {
        int fd = accept4(listener, null, null, SOCK_NONBLOCK | SOCK_CLOEXEC);
        return fd < 0 ? -1 : Watch(fd);
    }

    /// <summary>
    /// Starts a connection to 127.0.0.1, and returns -1 on failure. It rotates through 64 source addresses, so that it
    /// need not wait for a source port to become reusable.
    /// </summary>
    public int Connect(int port)
    {
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1;
        if (fd < 0)
        {
            return -1;
        }

        _ = setsockopt(fd, IPPROTO_IP, BindAddressNoPort, &one, 4);
        _source = (_source + 1) & 63;
        var from = Address((127u << 24) + (1 << 8) + (uint)_source + 1, 0);
        _ = bind(fd, &from, 16);
        var to = Address(127u << 24 | 1, port);
        if (connect(fd, &to, 16) < 0 && *ErrnoLocation() != EINPROGRESS)
        {
            _ = close(fd);
            return -1;
        }

        return Watch(fd);
    }

    /// <summary>
    /// Returns the number of bytes received, 0 at the end of the stream, <see cref="Later"/> if no data is available,
    /// or <see cref="Broken"/> after an error.
    /// </summary>
    public int Receive(int fd, Span<byte> buffer)
    {
        fixed (byte* p = buffer)
        {
            return Result(recv(fd, p, buffer.Length, MSG_DONTWAIT));
        }
    }

    /// <summary>
    /// Returns the number of bytes sent, <see cref="Later"/> if the send buffer is full, or <see cref="Broken"/> after
    /// an error.
    /// </summary>
    public int Send(int fd, ReadOnlySpan<byte> data)
    {
        fixed (byte* p = data)
        {
            return Result(send(fd, p, data.Length, MSG_NOSIGNAL | MSG_DONTWAIT));
        }
    }

    /// <summary>Closes a connection; it is not watched any more.</summary>
    public void Close(int fd) => _ = close(fd);

    /// <summary>Waits at most <paramref name="ms"/> and calls back for each ready descriptor.</summary>
    public void Turn(int ms, Action<int> ready)
    {
        int n = epoll_wait(_epoll, _events, 512, ms);
        for (int i = 0; i < n; i++)
        {
            ready((int)EpollEvent.At(_events, i)->Data);
        }
    }

    /// <summary>
    /// Switches <paramref name="fd"/> to level-triggered events, for either sending or receiving, so that streams share
    /// the thread fairly.
    /// </summary>
    public void Stream(int fd, bool sends)
    {
        EpollEvent ev = new() { Events = (sends ? EPOLLOUT : EPOLLIN) | EPOLLRDHUP, Data = (ulong)fd };
        _ = epoll_ctl(_epoll, ModifyWatch, fd, &ev);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _ = close(_epoll);
        NativeMemory.Free(_events);
    }

    private static int Result(nint n)
    {
        if (n >= 0)
        {
            return (int)n;
        }

        if (*ErrnoLocation() is EAGAIN or EINTR)
        {
            return Later;
        }

        return Broken;
    }

    /// <summary>
    /// Builds a sockaddr_in6 or, in the same struct, a sockaddr_in, whose address is at the offset of the IPv6 flow
    /// field.
    /// </summary>
    private static SockaddrIn6 Address(IPEndPoint e)
    {
        byte[] bytes = e.Address.GetAddressBytes();
        SockaddrIn6 a = new()
        {
            Family = bytes.Length == 4 ? (ushort)AF_INET : (ushort)AF_INET6,
            Port = (ushort)((e.Port >> 8) | (e.Port << 8)),
        };
        if (bytes.Length == 4)
        {
            a.Flow = BitConverter.ToUInt32(bytes);
        }
        else
        {
            bytes.CopyTo(new Span<byte>(a.Address, 16));
        }

        return a;
    }

    private static SockaddrIn Address(uint address, int port) => new()
    {
        Family = AF_INET, Port = (ushort)((port >> 8) | (port << 8)),
        Address = System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(address),
    };

    private int Watch(int fd)
    {
        int one = 1;
        _ = setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, 4);
        EpollEvent ev = new() { Events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, Data = (ulong)fd };
        _ = epoll_ctl(_epoll, EPOLL_CTL_ADD, fd, &ev);
        return fd;
    }
}
