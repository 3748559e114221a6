namespace Buoy.Balancer.Engine;

/// <summary>What a poller says of one registered object: its key, and the epoll bits that hold.</summary>
internal struct Readiness
{
    public nint Key;
    public uint Events;
}

/// <summary>
/// The kernel as a shard sees it. Implementations are structs and shards are generic over them, so that calls are
/// direct. All calls but <see cref="Wait"/> return at once; byte counts are negative errno on failure. A
/// completion-based poller (io_uring) may answer <see cref="Receive"/> from a buffer the kernel has filled already.
/// </summary>
internal unsafe interface IPoller
{
    /// <summary>
    /// Opens the kernel object, on any thread and while the process has all its rights. Throws
    /// <see cref="Linux.LinuxException"/>.
    /// </summary>
    void Open();

    /// <summary>The calling thread is the one that uses it from here on.</summary>
    void Begin();

    void Close();

    /// <summary>Registers a connection once, edge-triggered, both ways. 0 or -errno.</summary>
    /// <param name="connecting">Its connect is on the way: writable will mean connected.</param>
    int Watch(int fd, nint key, bool connecting);

    /// <summary>
    /// Registers a listener or an eventfd; each wait tells again of one that was not emptied. 0 or -errno.
    /// </summary>
    int WatchReadable(int fd, nint key, WakeMode wakes);

    void Unwatch(int fd);

    /// <summary>
    /// Lets go of a watched connection so that another thread may have it. False where bytes of it, or its end, are
    /// here already: then it stays.
    /// </summary>
    bool Release(int fd);

    /// <summary>Another thread may call <see cref="Release"/> during a <see cref="Wait"/>.</summary>
    static virtual bool ReleasesWhileWaiting => false;

    /// <summary>
    /// All that came on a watched connection was handed out, and what comes from now on stays in its socket. False: not
    /// yet, ask again after the next <see cref="Wait"/>.
    /// </summary>
    bool Settle(int fd);

    /// <summary>Closes a watched descriptor, at the latest with the next <see cref="Wait"/>.</summary>
    void CloseDescriptor(int fd);

    /// <summary>Fills <paramref name="into"/>; waits at most that many ms (-1 = without limit).</summary>
    int Wait(Readiness* into, int max, int timeoutMs);

    nint Receive(int fd, byte* buffer, nint length);

    /// <param name="more">The end of the sending side follows at once: it travels with these bytes.</param>
    nint Send(int fd, byte* buffer, nint length, bool more = false);

    /// <summary>Can the messages of a turn be handed over together with the next wait?</summary>
    static abstract bool SendsTogether { get; }

    /// <summary>Sends with the next <see cref="Wait"/>. The bytes must stand until that returns.</summary>
    void SendLater(int fd, byte* data, int length, int number);

    /// <summary>
    /// After a wait: one of those that were not sent whole, with what <see cref="Send"/> would have said.
    /// </summary>
    bool TakeUnsent(out int number, out nint result);

    nint Splice(int from, int to, nint length);
}

/// <summary>Whom a readable listener wakes, and when. The values are epoll's flags.</summary>
internal enum WakeMode : uint
{
    /// <summary>Every shard that watches it, until it is emptied.</summary>
    All = 0,

    /// <summary>One of those shards.</summary>
    One = Linux.DataSyscalls.EPOLLEXCLUSIVE,

    /// <summary>Only when a connection arrives, however many wait.</summary>
    OnArrival = Linux.DataSyscalls.EPOLLET,
}
