namespace Buoy.Balancer.Engine.Io;

/// <summary>A poller's event for one registered object: its key, and the epoll bits that are set.</summary>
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
    /// Opens the kernel object, on any thread and before the process drops its privileges. Throws
    /// <see cref="Linux.LinuxException"/>.
    /// </summary>
    void Open();

    /// <summary>Makes the calling thread the one that uses this poller.</summary>
    void Begin();

    void Close();

    /// <summary>Registers a connection once, edge-triggered, for reading and writing. Returns 0 or -errno.</summary>
    /// <param name="connecting">Whether a connect is in progress, so that writable will mean connected.</param>
    int Watch(int fd, nint key, bool connecting);

    /// <summary>
    /// Registers a listener or an eventfd. Each wait reports it again until it is drained. Returns 0 or -errno.
    /// </summary>
    int WatchReadable(int fd, nint key, WakeMode wakes);

    void Unwatch(int fd);

    /// <summary>
    /// Unregisters a connection so that another thread can take it. Returns false, and keeps it, if the poller has
    /// already received its data or its end of file.
    /// </summary>
    bool Release(int fd);

    /// <summary>Another thread may call <see cref="Release"/> during a <see cref="Wait"/>.</summary>
    static virtual bool ReleasesWhileWaiting => false;

    /// <summary>
    /// Returns true if all data received on a connection has been handed out, and further data will stay in its socket.
    /// After false, call it again after the next <see cref="Wait"/>.
    /// </summary>
    bool Settle(int fd);

    /// <summary>Closes a watched descriptor, at the latest with the next <see cref="Wait"/>.</summary>
    void CloseDescriptor(int fd);

    /// <summary>Fills <paramref name="into"/>; waits at most that many ms (-1 = without limit).</summary>
    int Wait(Readiness* into, int max, int timeoutMs);

    nint Receive(int fd, byte* buffer, nint length);

    /// <param name="more">
    /// Whether the sending side is shut down right afterwards, so that the FIN can go with these bytes.
    /// </param>
    nint Send(int fd, byte* buffer, nint length, bool more = false);

    /// <summary>Whether the sends of an event loop iteration can be submitted together with the next wait.</summary>
    static abstract bool SendsTogether { get; }

    /// <summary>Sends with the next <see cref="Wait"/>. The bytes must stay valid until that returns.</summary>
    void SendLater(int fd, byte* data, int length, int number);

    /// <summary>
    /// After a wait, returns one of the deferred sends that did not complete, with the result that <see cref="Send"/>
    /// would have returned.
    /// </summary>
    bool TakeUnsent(out int number, out nint result);

    nint Splice(int from, int to, nint length);
}

/// <summary>Which shards a readable listener wakes, and when. The values are epoll's flags.</summary>
internal enum WakeMode : uint
{
    /// <summary>Every shard that watches it, until it is emptied.</summary>
    All = 0,

    /// <summary>One of those shards.</summary>
    One = Linux.DataSyscalls.EPOLLEXCLUSIVE,

    /// <summary>Only when a connection arrives, however many wait.</summary>
    OnArrival = Linux.DataSyscalls.EPOLLET,
}
