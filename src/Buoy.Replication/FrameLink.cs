using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Replication;

/// <summary>A stream socket between a balancer and its daemon. Neither side ever blocks on it.</summary>
public sealed class FrameLink : IDisposable
{
    private const int BufferSize = 32 << 10;

    /// <summary>If this many bytes wait to be sent, the other side is taken to have stopped reading.</summary>
    private const long MaxBacklog = 4L * Journal.MaxBytes;

    private readonly EventLoop _loop;
    private readonly Action<Frame> _received;
    private readonly FrameWriter _writer = new();
    private readonly FrameReader _reader = new();
    private readonly byte[] _buffer = new byte[BufferSize];
    private ReadOnlyMemory<byte> _unsent;
    private bool _writes;
    private int _fd;

    /// <param name="fd">The socket, which the link will close.</param>
    public FrameLink(EventLoop loop, int fd, Action<Frame> received)
    {
        _loop = loop;
        _fd = fd;
        _received = received;
        _ = ProcessControl.MakeNonBlocking(fd);
        loop.Add(fd, PollEvents.Readable, _ => OnReady());
    }

    /// <summary>Called when the link has closed because the other side is gone or has failed.</summary>
    public Action? Ended { get; set; }

    public bool IsOpen => _fd >= 0;

    /// <summary>About how many bytes wait to be sent.</summary>
    public long Backlog => _writer.Backlog;

    /// <summary>
    /// Queues a frame. It is sent in the event loop's next iteration, together with the frames that follow it until
    /// then.
    /// </summary>
    public void Send(Frame frame)
    {
        if (IsOpen && Backlog > MaxBacklog)
        {
            End();
        }
        else if (IsOpen)
        {
            _writer.Add(frame);
            SetWriting(true);
        }
    }

    /// <summary>Sends what the socket takes at once, for a process that is about to exit.</summary>
    public void Flush()
    {
        while (IsOpen && SendSome() > 0)
        {
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (IsOpen)
        {
            _loop.Remove(_fd);
            ControlSocket.Close(_fd);
            _fd = -1;
        }
    }

    /// <summary>
    /// Sends and receives at most one buffer per call, because a large journal must not hold up the event loop's other
    /// work.
    /// </summary>
    private void OnReady()
    {
        _ = SendSome();
        SetWriting(!_unsent.IsEmpty || !_writer.IsEmpty);
        Span<byte> input = stackalloc byte[BufferSize];
        int n = ControlSocket.Receive(_fd, input);
        if (n != -ControlSocket.EAgain && (n <= 0 || !_reader.Take(input[..n], Deliver)))
        {
            End();
        }
    }

    private int SendSome()
    {
        if (_unsent.IsEmpty)
        {
            _unsent = _buffer.AsMemory(0, _writer.Fill(_buffer));
        }

        // A failure shows when the socket is read.
        int sent = _unsent.IsEmpty ? 0 : Math.Max(0, ControlSocket.Send(_fd, _unsent.Span));
        _unsent = _unsent[sent..];
        return sent;
    }

    private void Deliver(Frame frame)
    {
        if (IsOpen)
        {
            _received(frame);
        }
    }

    private void SetWriting(bool writes)
    {
        if (writes != _writes)
        {
            _writes = writes;
            _loop.Modify(_fd, PollEvents.Readable | (writes ? PollEvents.Writable : 0));
        }
    }

    private void End()
    {
        if (IsOpen)
        {
            Dispose();
            Ended?.Invoke();
        }
    }
}
