using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Floating;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Lets the other nodes' reports of <see cref="NewClients"/> wait in the kernel, because they are needed only when
/// their node is lost. They come to the heartbeats' port, where a filter sorts them into a socket of their own.
/// </summary>
/// <remarks>The first report wakes the daemon. While more keep coming, a timer reads them in batches.</remarks>
public sealed class NewClientsInbox : IDisposable
{
    /// <summary>The buffer holds what one node can send in this time, over eight paths.</summary>
    private const int WaitMs = AddressTimes.RenewMs, BufferBytes = 2 << 20;

    private readonly EventLoop _loop;
    private readonly AddressNode _node;
    private readonly UdpSocket _socket;
    private readonly Func<UdpAddress, bool> _admits;
    private readonly byte[] _buffer = new byte[Heartbeats.MaxBytes];
    private EventLoop.LoopTimer? _timer;

    private NewClientsInbox(EventLoop loop, AddressNode node, UdpSocket socket, Func<UdpAddress, bool> admits)
    {
        _admits = admits;
        _loop = loop;
        _node = node;
        _socket = socket;
        AwaitFirst();
    }

    /// <summary>
    /// Returns null if the kernel refuses the filter. The reports then arrive on the heartbeats' socket.
    /// </summary>
    /// <param name="admits">Whether a report may come from an address.</param>
    public static NewClientsInbox? Open(
        EventLoop loop, AddressNode node, UdpSocket heartbeats, UdpEndpoint bound, Func<UdpAddress, bool> admits)
    {
        try
        {
            return new NewClientsInbox(loop, node, heartbeats.Divert(bound, NewClients.Magic, BufferBytes), admits);
        }
        catch (LinuxException)
        {
            return null;
        }
    }

    /// <summary>Delivers the reports that are waiting for the timer.</summary>
    public void Flush()
    {
        if (_timer is { Pending: true })
        {
            _ = Read();
        }
    }

    public void Dispose()
    {
        _timer?.Cancel();
        _loop.Remove(_socket.Fd);
        _socket.Dispose();
    }

    private void AwaitFirst() => _loop.Add(_socket.Fd, PollEvents.Readable, _ =>
    {
        _loop.Remove(_socket.Fd);
        ReadBatch();
    });

    private void ReadBatch()
    {
        if (Read())
        {
            // Each of the other nodes may be active, and they share the buffer.
            int senders = Math.Clamp(_node.Nodes.Count - 1, 1, WaitMs);
            _timer = _loop.ScheduleAligned(WaitMs / senders, ReadBatch);
        }
        else
        {
            AwaitFirst();
        }
    }

    private bool Read()
    {
        bool hasRead = false;
        for (int length; (length = _socket.Receive(_buffer, out var from)) >= 0; hasRead = true)
        {
            if (_admits(from.Address))
            {
                _node.ReceiveHeartbeat(_buffer.AsSpan(0, length));
            }
        }

        return hasRead;
    }
}
