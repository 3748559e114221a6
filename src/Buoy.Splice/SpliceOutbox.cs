using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>
/// What waits for room in a <see cref="SpliceChannel"/>. The socket holds some hundred messages, and thousands of
/// connections may end at once: an end that the balancer never hears would count against its maxconn for ever.
/// </summary>
/// <param name="channel">The socket; it stays the caller's.</param>
/// <param name="watchRoom">Told whether <see cref="Flush"/> is to be called when the socket has room.</param>
public sealed class SpliceOutbox(int channel, Action<bool> watchRoom) : IDisposable
{
    private readonly Queue<SpliceMessage> _waiting = new();

    /// <summary>Only the newest word on a port is kept: a balancer that hangs reads nothing.</summary>
    private readonly Dictionary<(Flow Path, int Port), SpliceMessage> _ports = [];
    private bool _full, _disposed;

    /// <summary>Messages wait for room.</summary>
    public bool IsFull => _full;

    /// <summary>Sends it, now or later. Its descriptors are closed then.</summary>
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

    /// <summary>Sends what fits.</summary>
    public void Flush()
    {
        while (_waiting.TryPeek(out var next)
            && Deliver(next.Kind == SpliceMessageKind.Port ? _ports[PortOf(next)] : next))
        {
            Forget(_waiting.Dequeue());
        }

        if (_full != _waiting.Count > 0)
        {
            _full = !_full;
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

    /// <summary>False: there is no room now.</summary>
    private bool Deliver(SpliceMessage message)
    {
        int error = SpliceChannel.Send(channel, message);
        if (error is not (0 or EAGAIN) && message.Kind == SpliceMessageKind.Returned)
        {
            // Its sockets cannot travel, so it ends here.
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
