using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>
/// Queues the messages that wait for buffer space in a <see cref="SpliceChannel"/>. The socket holds some hundred
/// messages, and thousands of connections may end at once. A connection whose end the balancer never learns of would
/// count against its maxconn for ever.
/// </summary>
/// <param name="channel">The socket. The caller still owns it.</param>
/// <param name="watchRoom">
/// Called with true when <see cref="Flush"/> must be called as soon as the socket is writable, and with false when that
/// is no longer needed.
/// </param>
public sealed class SpliceOutbox(int channel, Action<bool> watchRoom) : IDisposable
{
    private readonly Queue<SpliceMessage> _waiting = new();

    /// <summary>Only the newest message for each port is kept, because a balancer that hangs reads nothing.</summary>
    private readonly Dictionary<(Flow Path, int Port), SpliceMessage> _ports = [];
    private bool _full, _disposed;

    /// <summary>Whether messages are waiting for buffer space.</summary>
    public bool IsFull => _full;

    /// <summary>Sends a message, now or later, and then closes its descriptors.</summary>
    public void Send(SpliceMessage message)
    {
        if (_disposed)
        {
            Forget(message);
            return;
        }

        if (message.Kind == SpliceMessageKind.Port && !_ports.TryAdd(PortOf(message), message))
        {
            _ports[PortOf(message)] = message;
            return;
        }

        _waiting.Enqueue(message);
        if (!_full)
        {
            Flush();
        }
    }

    /// <summary>Sends as many waiting messages as the socket accepts.</summary>
    public void Flush()
    {
        while (_waiting.TryPeek(out var next)
            && Deliver(next.Kind == SpliceMessageKind.Port ? _ports[PortOf(next)] : next))
        {
            Forget(_waiting.Dequeue());
        }

        bool isFull = _waiting.Count > 0;
        if (_full != isFull)
        {
            _full = isFull;
            watchRoom(_full);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        while (_waiting.TryDequeue(out var message))
        {
            Forget(message);
        }
    }

    private static (Flow, int) PortOf(SpliceMessage message) => (message.Path, message.Ports.First);

    /// <summary>Returns false if the socket's buffer is full.</summary>
    private bool Deliver(SpliceMessage message)
    {
        int error = SpliceChannel.Send(channel, message);
        if (error is not (0 or EAGAIN) && message.Kind == SpliceMessageKind.Returned)
        {
            // The sockets cannot be passed back, so the connection is reported as closed.
            error = SpliceChannel.Send(channel, new SpliceMessage(SpliceMessageKind.Ended, message.Tag)
            {
                End = message.End with { Cause = SpliceCause.Closed },
            });
        }

        return error != EAGAIN;
    }

    private void Forget(SpliceMessage message)
    {
        if (message.Kind == SpliceMessageKind.Port)
        {
            _ = _ports.Remove(PortOf(message));
        }
        else if (message.ClientFd >= 0)
        {
            _ = close(message.ClientFd);
            _ = close(message.ServerFd);
        }
    }
}
