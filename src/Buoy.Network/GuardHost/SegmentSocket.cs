using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// ARP or neighbour discovery on one interface, for all its floating IPs. With a socket for each, every address would
/// read the probes and announcements of all others.
/// </summary>
internal sealed class SegmentSocket(EventLoop loop, int link, ushort protocol)
{
    private const int BufferBytes = 4 << 20, AtOnce = 2000;
    private readonly Dictionary<IPAddress, List<Listener>> _listeners = [];
    private readonly Queue<Listener> _informed = new();
    private readonly byte[] _buffer = new byte[512];
    private PacketSocket? _socket;
    private (GuardWire? Wire, long AskedAt) _control;
    private bool _isNotifying;

    /// <summary>
    /// The MAC address that also answers probes for this node's own address. It is an ARP proxy of the network, and not
    /// an owner.
    /// </summary>
    public MacAddress? Proxy { get; private set; }

    /// <param name="received">Called when packets about the address wait in <see cref="Listener.Packets"/>.</param>
    public Listener Listen(IPAddress address, GuardWire wire, Action received)
    {
        _socket ??= Open();
        var listener = new Listener(this, address, received, wire.Group is [] ? null : _socket.JoinGroup(wire.Group));
        _ = _listeners.TryAdd(address, []);
        _listeners[address].Add(listener);
        return listener;
    }

    /// <summary>Sends a packet. Returns 0, or an errno(3).</summary>
    public int Send(byte[] packet, byte[] to) => _socket!.Send(packet, to);

    /// <summary>
    /// Sends a probe for this node's own address, as a control test. A host that answers it does proxy ARP, and is
    /// recorded in <see cref="Proxy"/>.
    /// </summary>
    public void SendControl(GuardWire own)
    {
        if (_control.AskedAt != EventLoop.Now)
        {
            _control = (own, EventLoop.Now);
            _ = Send(own.Encode(AddressPacketKind.Watch, 0), own.Everybody);
        }
    }

    /// <summary>
    /// Reads the packets that have arrived into their listeners' queues. The listeners are called later, because one of
    /// them may be the caller.
    /// </summary>
    public void Read()
    {
        int n;
        for (int i = 0; i < AtOnce && _socket is not null && (n = _socket.Receive(_buffer, out ulong from)) >= 0; i++)
        {
            var packet = _buffer.AsSpan(0, n);
            if (_control.Wire?.Decode(packet) is { Kind: AddressPacketKind.Claim } proxy)
            {
                Proxy = proxy.Mac;
            }

            if (SubjectOf(packet) is { } address && _listeners.TryGetValue(address, out var listeners))
            {
                foreach (var listener in listeners)
                {
                    listener.Packets.Enqueue((packet.ToArray(), new MacAddress(from)));
                    _informed.Enqueue(listener);
                }
            }
        }

        if (_informed.Count > 0 && !_isNotifying)
        {
            _isNotifying = true;
            _ = loop.Schedule(0, NotifyListeners);
        }
    }

    private void NotifyListeners()
    {
        // A response can cause the next packet, so packets that arrive meanwhile wait for the next iteration of the
        // event loop.
        _isNotifying = false;
        for (int left = _informed.Count; left > 0; left--)
        {
            _informed.Dequeue().Received();
        }
    }

    private IPAddress? SubjectOf(ReadOnlySpan<byte> packet)
    {
        if (protocol == PacketSocket.ProtocolIPv6)
        {
            if (packet.Length >= 64)
            {
                return new IPAddress(packet.Slice(48, 16));
            }

            return null;
        }

        if (ArpPacket.Read(packet) is not { } arp)
        {
            return null;
        }

        if (arp.SenderAddress.Equals(IPAddress.Any))
        {
            return arp.TargetAddress;
        }

        return arp.SenderAddress;
    }

    private PacketSocket Open()
    {
        var socket = PacketSocket.Open(link, protocol, receive: true);
        try
        {
            socket.SetReceiveBuffer(BufferBytes);
            if (protocol == PacketSocket.ProtocolIPv6)
            {
                socket.OnlyNeighbourDiscovery();
            }

            loop.Add(socket.Fd, PollEvents.Readable, _ => Read());
            return socket;
        }
        catch (LinuxException)
        {
            socket.Dispose();
            throw;
        }
    }

    private void Remove(IPAddress address, Listener listener)
    {
        if (_listeners[address].Remove(listener) && _listeners[address].Count == 0)
        {
            _listeners.Remove(address);
        }

        if (_listeners.Count == 0)
        {
            loop.Remove(_socket!.Fd);
            _socket.Dispose();
            _socket = null;
        }
    }

    /// <param name="group">The membership in an IPv6 address's group (RFC 4862 section 5.4.2).</param>
    public sealed class Listener(SegmentSocket socket, IPAddress address, Action received, IDisposable? group)
        : IDisposable
    {
        public Queue<(byte[] Packet, MacAddress From)> Packets { get; } = new();

        public SegmentSocket Socket => socket;

        public Action Received => received;

        public void Dispose()
        {
            group?.Dispose();
            socket.Remove(address, this);
        }
    }
}
