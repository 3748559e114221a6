using System.Buffers.Binary;
using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Receives the SYNs for the floating IPs of a family on any interface. SYNs that are not read in time fill the
/// socket's buffer, and the kernel drops the rest. So a flood costs the daemon nothing more.
/// </summary>
/// <remarks>
/// A report costs one iteration of the event loop. With few clients the socket stays in the poller. With many it stays
/// out, and the caller's timer reads it.
/// </remarks>
internal sealed class SynListener(EventLoop loop)
{
    /// <summary>The longest IPv4 header, and the ports.</summary>
    private const int PacketBytes = 64;

    /// <summary>Enough for a few thousand clients that connect at once.</summary>
    private const int BufferBytes = 2 << 20;

    private const int IPv6HeaderBytes = 40;
    private readonly Dictionary<IPAddress, Receiver> _receivers = [];
    private readonly Queue<Receiver> _due = new();
    private readonly byte[] _packet = new byte[PacketBytes];

    /// <summary>The kernel's filter: one address, and the bits that all have in common.</summary>
    private byte[] _first = [], _mask = [];
    private PacketSocket? _socket;
    private bool _isAwaited, _isPolled, _isReporting;

    public static FlowKey FlowOf(byte[] packet, bool v4)
    {
        var tcp = packet.AsSpan(v4 ? (packet[0] & 15) * 4 : IPv6HeaderBytes);
        return FlowKey.Of(v4 ? packet.AsSpan(12, 4) : packet.AsSpan(8, 16),
            BinaryPrimitives.ReadUInt16BigEndian(tcp), BinaryPrimitives.ReadUInt16BigEndian(tcp[2..]));
    }

    /// <inheritdoc cref="IAddressKernel.AwaitNewClients"/>
    public void Await(IPAddress address, Action<IReadOnlyList<FlowKey>> received)
    {
        if (!_receivers.TryGetValue(address, out var receiver))
        {
            Include(address.GetAddressBytes());
            receiver = new Receiver();
            _receivers[address] = receiver;
        }

        receiver.Received = received;
        _isAwaited = true;
        if (!_isPolled && !_isReporting)
        {
            Read();
        }
    }

    public void Remove(IPAddress address)
    {
        if (_receivers.Remove(address) && _receivers.Count == 0)
        {
            Replace(null);
        }
    }

    private void Include(byte[] address)
    {
        if (_socket is null)
        {
            _first = address;
        }

        byte[] mask = [.. address.Select((b, i) => (byte)(~(b ^ _first[i]) & (_socket is null ? 0xFF : _mask[i])))];
        if (_socket is null || !mask.AsSpan().SequenceEqual(_mask))
        {
            Replace(PacketSocket.OpenForSyns(_first, mask));
            _socket!.SetReceiveBuffer(BufferBytes);
            _mask = mask;
        }
    }

    private void Replace(PacketSocket? socket)
    {
        SetPolled(false);
        _socket?.Dispose();
        _socket = socket;
    }

    private void Read()
    {
        bool v4 = _first.Length == 4;
        int count = 0;
        for (; count < NewClients.AtOnce && _socket!.Receive(_packet) >= 0; count++)
        {
            if (_receivers.TryGetValue(new IPAddress(v4 ? _packet.AsSpan(16, 4) : _packet.AsSpan(24, 16)), out var to))
            {
                if (to.Flows is null)
                {
                    to.Flows = [];
                    _due.Enqueue(to);
                }

                to.Flows.Add(FlowOf(_packet, v4));
            }
        }

        _isAwaited = count < NewClients.AtOnce && _due.Count == 0;
        Report();
        SetPolled(_isAwaited);
    }

    private void Report()
    {
        _isReporting = true;
        try
        {
            while (_due.TryDequeue(out var receiver))
            {
                var flows = receiver.Flows!;
                receiver.Flows = null;
                receiver.Received!(flows);
            }
        }
        finally
        {
            _isReporting = false;
        }
    }

    private void SetPolled(bool isPolled)
    {
        if (isPolled == _isPolled)
        {
            return;
        }

        if (isPolled)
        {
            loop.Add(_socket!.Fd, PollEvents.Readable, _ => Read());
        }
        else
        {
            loop.Remove(_socket!.Fd);
        }

        _isPolled = isPolled;
    }

    private sealed class Receiver
    {
        public Action<IReadOnlyList<FlowKey>>? Received { get; set; }

        /// <summary>The connections that have been read and not yet reported.</summary>
        public List<FlowKey>? Flows { get; set; }
    }
}
