using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Io;

/// <summary>A poller's event for one registered object: its key, and the epoll bits that are set.</summary>
internal struct Readiness
{
    public nint Key;
    public uint Events;
}

/// <summary>Which shards a readable listener wakes, and when. The values are epoll's flags.</summary>
internal enum WakeMode : uint
{
    /// <summary>Every shard that watches it, until it is emptied.</summary>
    All = 0,

    /// <summary>One of those shards.</summary>
    One = EPOLLEXCLUSIVE,

    /// <summary>Only when a connection arrives, however many wait.</summary>
    OnArrival = EPOLLET,
}

/// <summary>
/// The kernel as a shard sees it: edge-triggered epoll, and the sockets' calls. All calls but <see cref="Wait"/> return
/// at once. Byte counts are negative errno on failure.
/// </summary>
internal unsafe struct Poller
{
    private const int MaxEvents = 256;
    private int _epoll;
    private int* _errno;
    private EpollEvent* _events;

    /// <summary>Creates the epoll instance, on any thread. Throws <see cref="LinuxException"/>.</summary>
    public void Open()
    {
        _epoll = epoll_create1(SOCK_CLOEXEC);
        if (_epoll < 0)
        {
            throw new LinuxException("epoll_create1", *ErrnoLocation());
        }

        _events = (EpollEvent*)NativeMemory.Alloc(MaxEvents, (nuint)sizeof(EpollEvent));
    }

    /// <summary>Makes the calling thread the one that receives and sends.</summary>
    public void Begin() => _errno = ErrnoLocation();

    public void Close()
    {
        if (_events == null)
        {
            return;
        }

        _ = close(_epoll);
        NativeMemory.Free(_events);
        _events = null;
    }

    /// <summary>Registers a connection once, for reading and writing. Returns 0 or -errno.</summary>
    public readonly int Watch(int fd, nint key) => Add(fd, key, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET);

    /// <summary>
    /// Registers a listener or an eventfd. Each wait reports it again until it is drained. Returns 0 or -errno.
    /// </summary>
    public readonly int WatchReadable(int fd, nint key, WakeMode wakes) => Add(fd, key, EPOLLIN | (uint)wakes);

    /// <summary>Unregisters a descriptor. Another thread may call this during a <see cref="Wait"/>.</summary>
    public readonly void Unwatch(int fd)
    {
        EpollEvent ev = default;
        _ = epoll_ctl(_epoll, EPOLL_CTL_DEL, fd, &ev);
    }

    public readonly void CloseDescriptor(int fd)
    {
        // Another process may have the socket too: an external check before its exec, or the daemon that closes an idle
        // connection. It would then stay in the epoll set, and its events would go to the next link with the same key.
        Unwatch(fd);
        _ = close(fd);
    }

    /// <summary>Fills <paramref name="into"/>; waits at most that many ms (-1 = without limit).</summary>
    public readonly int Wait(Readiness* into, int max, int timeoutMs)
    {
        max = Math.Min(max, MaxEvents);
        int n = timeoutMs == 0 ? epoll_poll(_epoll, _events, max, 0) : epoll_wait(_epoll, _events, max, timeoutMs);
        for (int i = 0; i < n; i++)
        {
            into[i].Key = (nint)EpollEvent.At(_events, i)->Data;
            into[i].Events = EpollEvent.At(_events, i)->Events;
        }

        return Math.Max(0, n);
    }

    public readonly nint Receive(int fd, byte* buffer, nint length)
    {
        nint r = recv(fd, buffer, length, 0);
        return r >= 0 ? r : -*_errno;
    }

    /// <param name="more">
    /// Whether the sending side is shut down right afterwards, so that the FIN can go with these bytes.
    /// </param>
    public readonly nint Send(int fd, byte* buffer, nint length, bool more = false)
    {
        nint r = send(fd, buffer, length, more ? MSG_NOSIGNAL | MSG_MORE : MSG_NOSIGNAL);
        return r >= 0 ? r : -*_errno;
    }

    public readonly nint Splice(int from, int to, nint length)
    {
        nint r = splice(from, null, to, null, length, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
        return r >= 0 ? r : -*_errno;
    }

    private readonly int Add(int fd, nint key, uint events)
    {
        EpollEvent ev = new() { Events = events, Data = (ulong)key };
        return epoll_ctl(_epoll, EPOLL_CTL_ADD, fd, &ev) == 0 ? 0 : -*_errno;
    }
}
