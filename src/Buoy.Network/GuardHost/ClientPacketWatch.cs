using System.Net;
using Buoy.Linux.Sockets;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Finds out whether clients' packets arrive for the floating IPs of one family on one interface. The socket is read
/// only now and then. In between the kernel drops what does not fit its buffer, so heavy traffic costs no copies.
/// </summary>
/// <param name="link">The interface's index, or 0 for all interfaces but the loopback.</param>
internal sealed class ClientPacketWatch(int link)
{
    /// <summary>The IPv6 header, which is the longer one.</summary>
    private const int PacketBytes = 40;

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
        for (int count = 0; count < MaxPackets && _socket!.Receive(_packet) >= 0; count++)
        {
            var destination = new IPAddress(v4 ? _packet.AsSpan(16, 4) : _packet.AsSpan(24, 16));
            if (_hasArrived.ContainsKey(destination))
            {
                _hasArrived[destination] = true;
            }
        }
    }
}
