using System.Buffers.Binary;
using System.Net;
using System.Net.NetworkInformation;
using Buoy.Linux.Sockets;
using Buoy.Network.Nft;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Finds out whether clients' packets arrive for the floating IPs of one family on one interface. The socket is read
/// only now and then. In between the kernel drops what does not fit its buffer, so heavy traffic costs no copies.
/// </summary>
/// <param name="link">The interface's index, or 0 for all interfaces but the loopback.</param>
internal sealed class ClientPacketWatch(int link)
{
    /// <summary>The longest IPv4 header, and that of TCP.</summary>
    private const int PacketBytes = 80;

    private const int UdpPortsMs = 5000;

    /// <summary>About what the socket's buffer holds. It ends a read while packets keep coming.</summary>
    private const int MaxPackets = 256;

    /// <summary>All addresses ask at about the same time, and one read serves them.</summary>
    private const int ReadMs = 50;

    private readonly Dictionary<IPAddress, bool> _hasArrived = [];
    private readonly byte[] _packet = new byte[PacketBytes];

    /// <summary>The kernel's filter: one address, and the bits that all have in common.</summary>
    private byte[] _first = [], _mask = [];
    private PacketSocket? _socket;
    private long _readAt;
    private (ILookup<IPAddress, ushort>? Ports, long At) _udp;

    /// <inheritdoc cref="Floating.IAddressKernel.TakeClientPackets"/>
    public bool Take(IPAddress address, long now)
    {
        if (!_hasArrived.ContainsKey(address))
        {
            Include(address.GetAddressBytes());
            _hasArrived[address] = false;
        }

        if (now - _readAt >= ReadMs)
        {
            _readAt = now;
            Read();
        }

        bool hasArrived = _hasArrived[address];
        _hasArrived[address] = false;
        return hasArrived;
    }

    public void Remove(IPAddress address)
    {
        if (_hasArrived.Remove(address) && _hasArrived.Count == 0)
        {
            _socket?.Dispose();
            _socket = null;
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
            var wider = PacketSocket.OpenForClients(link, _first, mask);
            _socket?.Dispose();
            _socket = wider;
            _mask = mask;
        }
    }

    private void Read()
    {
        bool v4 = _first.Length == 4;
        for (int count = 0; count < MaxPackets && _socket!.Receive(_packet) is >= 0 and int length; count++)
        {
            var destination = new IPAddress(v4 ? _packet.AsSpan(16, 4) : _packet.AsSpan(24, 16));
            if (!_hasArrived.TryGetValue(destination, out bool hasArrived) || hasArrived)
            {
                continue;
            }

            int transportAt = v4 ? (_packet[0] & 0xF) * 4 : 40;
            var transport = _packet.AsSpan(transportAt..Math.Clamp(length, transportAt, PacketBytes));
            _hasArrived[destination] = IsServed(destination, _packet[v4 ? 9 : 6], transport);
        }
    }

    /// <summary>
    /// A scan, or the reset with which a router responds to this node's own ACK, is no client. A TCP client is one
    /// after its handshake, and a UDP client if its port is open.
    /// </summary>
    private bool IsServed(IPAddress destination, byte protocol, ReadOnlySpan<byte> header)
    {
        const int PortAt = 2, FlagsAt = 13;
        if (protocol == NftField.Tcp)
        {
            return header.Length > FlagsAt
                && (header[FlagsAt] & (NftField.Syn | NftField.Rst | NftField.Ack)) == NftField.Ack;
        }

        if (_udp.Ports is null || _readAt - _udp.At >= UdpPortsMs)
        {
            var open = IPGlobalProperties.GetIPGlobalProperties().GetActiveUdpListeners();
            _udp = (open.ToLookup(static at => at.Address, static at => (ushort)at.Port), _readAt);
        }

        return header.Length >= PortAt + sizeof(ushort) && SocketTable.PortsAt(destination, _udp.Ports)
            .Contains(BinaryPrimitives.ReadUInt16BigEndian(header[PortAt..]));
    }
}
