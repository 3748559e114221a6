using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Buoy.Balancer.Language;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Io;

/// <summary>The commands that other threads send to a shard, and the descriptor that wakes it.</summary>
internal sealed unsafe class Mailbox : IMailbox, IDisposable
{
    private readonly ConcurrentQueue<Command> _mail = new();
    private int _wakePending;

    /// <summary>
    /// Guarded by <see cref="_mail"/>: a late poster must not write into a descriptor that is someone else's by now.
    /// </summary>
    private bool _closed;

    public Mailbox()
    {
        Descriptor = eventfd(0, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (Descriptor < 0)
        {
            throw new Linux.LinuxException("eventfd", *ErrnoLocation());
        }
    }

    /// <summary>Readable when there is mail.</summary>
    public int Descriptor { get; }

    /// <inheritdoc/>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Post(in Command command)
    {
        SharedAccessCounter.Count(SharedAccess.Message);
        _mail.Enqueue(command);
        Wake();
    }

    /// <summary>Makes the shard read its mailbox in its next event loop iteration.</summary>
    public void Wake()
    {
        if (Interlocked.Exchange(ref _wakePending, 1) != 0)
        {
            return;
        }

        lock (_mail)
        {
            if (!_closed)
            {
                ulong one = 1;
                _ = write(Descriptor, &one, 8);
            }
        }
    }

    /// <summary>Called before the mailbox is read. Any later post wakes the shard again.</summary>
    public void Open()
    {
        ulong count;
        _ = read(Descriptor, &count, 8);
        Volatile.Write(ref _wakePending, 0);
        Interlocked.MemoryBarrier();
    }

    public bool TryTake(out Command command) => _mail.TryDequeue(out command);

    public void Dispose()
    {
        lock (_mail)
        {
            _closed = true;
            _ = close(Descriptor);
        }
    }
}
