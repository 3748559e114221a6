using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Hears whether a segment is there at all: it asks the stations that this node spoke with lately, and any packet of
/// ARP or neighbour discovery from one that is no member is an answer. Either family tells of the link.
/// </summary>
public sealed class SegmentEar : IDisposable
{
    /// <summary>Stations that are asked.</summary>
    private const int Most = 8;
    private readonly EventLoop _loop;
    private readonly LinkInfo _link;
    private readonly Func<LinkAddress, bool> _isMember;
    private readonly Action _heard;
    private readonly Dictionary<ushort, PacketSocket> _sockets = [];
    private readonly byte[] _buffer = new byte[128];
    private readonly List<(PacketSocket Socket, byte[] Mac, byte[] Question)> _stations = [];

    /// <summary>Listens. Throws <see cref="LinuxException"/> where no socket can be had.</summary>
    public SegmentEar(EventLoop loop, LinkInfo link, Func<LinkAddress, bool> isMember, Action heard)
    {
        (_loop, _link, _isMember, _heard) = (loop, link, isMember, heard);
        _ = SocketOf(PacketSocket.ProtocolArp);
    }

    /// <summary>Asks; answers come on the loop.</summary>
    public void Ask()
    {
        if (_stations.Count == 0)
        {
            Know();
        }

        foreach (var (socket, mac, question) in _stations)
        {
            _ = socket.Send(question, mac);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var socket in _sockets.Values)
        {
            _loop.Remove(socket.Fd);
            socket.Dispose();
        }

        _sockets.Clear();
    }

    private void Know()
    {
        try
        {
            using var stack = new NetworkStack();
            var own = stack.Addresses(AddressFamily.InterNetworkV6).Where(a => a.Interface == _link.Index)
                .Select(static a => a.Address).OrderByDescending(static a => a.IsIPv6LinkLocal).FirstOrDefault();
            foreach (var n in stack.Neighbours().Where(n => n.Interface == _link.Index && !_isMember(n.Station))
                .OrderByDescending(static n => n.IsFresh).Take(Most))
            {
                byte[]? question = n.Address.AddressFamily == AddressFamily.InterNetwork
                    ? ArpPacket.Probe(_link.Mac, n.Address).ToBytes()
                    : own is null ? null : NeighbourSolicitation.ToBytes(_link.Mac, own, n.Address);
                if (question is not null)
                {
                    _stations.Add((SocketOf(Announcer.ProtocolFor(n.Address)), n.Station.ToBytes(), question));
                }
            }
        }
        catch (LinuxException)
        {
            // Nobody is known: nobody answers, and the address waits for the ring.
        }
    }

    private PacketSocket SocketOf(ushort protocol)
    {
        if (!_sockets.TryGetValue(protocol, out var socket))
        {
            _sockets[protocol] = socket = PacketSocket.Open(_link.Index, protocol, receive: true);
            _loop.Add(socket.Fd, PollEvents.Readable, _ => Hear(socket));
            if (protocol == PacketSocket.ProtocolIPv6)
            {
                socket.OnlyNeighbourDiscovery();
            }
        }

        return socket;
    }

    private void Hear(PacketSocket socket)
    {
        while (socket.Fd >= 0 && socket.Receive(_buffer, out ulong from) >= 0)
        {
            var station = new LinkAddress(from);
            if (station != LinkAddress.From(_link.Mac) && !_isMember(station))
            {
                _heard();
            }
        }
    }
}
