using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Asks hosts on a segment that are no cluster nodes for their own addresses, by ARP or neighbour discovery. Only a
/// response to this node counts: it shows that packets pass both ways.
/// </summary>
public sealed class NeighbourProbe(
    EventLoop loop, NetworkStack stack, Func<LinkAddress, bool> isMember, Action responded)
    : IDisposable
{
    /// <summary>Hosts that are asked at a time, and remembered.</summary>
    private const int MostAsked = 8, MostHeard = 16;

    /// <summary>The kernel's tables are read no more often, ms.</summary>
    private const int RefreshMs = 200;

    private const byte Solicitation = 135, Advertisement = 136, Solicited = 0x40;
    private readonly Dictionary<ushort, PacketSocket> _sockets = [];
    private readonly Queue<(IPAddress Address, LinkAddress? Mac)> _heard = new();
    private readonly byte[] _buffer = new byte[128];
    private List<(IPAddress Address, LinkAddress? Mac)> _known = [];
    private LinkInfo? _link;
    private IPAddress? _ownV6;
    private LinkAddress? _first;
    private long _refreshAt;

    /// <summary>Asks. While one host responds, only that one is asked.</summary>
    public void Ask(LinkInfo link)
    {
        _link = link;
        _ = SocketOf(PacketSocket.ProtocolArp);
        if (_first is null && EventLoop.Now >= _refreshAt)
        {
            Refresh(link);
        }

        var asked = _known.FindAll(k => k.Mac == _first && _first is not null) is [var one, ..] ? [one] : _known;
        _first = null;
        foreach (var (address, mac) in asked)
        {
            bool v4 = address.AddressFamily == AddressFamily.InterNetwork;
            if (v4 || _ownV6 is not null)
            {
                _ = SocketOf(Announcer.ProtocolFor(address)).Send(
                    v4 ? ArpPacket.Probe(link.Mac, address).ToBytes()
                        : NeighbourSolicitation.ToBytes(link.Mac, _ownV6!, address),
                    mac?.ToBytes() ?? (v4 ? ArpPacket.BroadcastMac : NeighbourSolicitation.Everybody(address)));
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var socket in _sockets.Values)
        {
            loop.Remove(socket.Fd);
            socket.Dispose();
        }

        _sockets.Clear();
    }

    /// <summary>The gateways, whom the kernel has talked to, and who was heard asking.</summary>
    private void Refresh(LinkInfo link)
    {
        _refreshAt = EventLoop.Now + RefreshMs;
        _ownV6 = stack.Addresses(AddressFamily.InterNetworkV6).Where(a => a.Interface == link.Index)
            .Select(static a => a.Address).OrderByDescending(static a => a.IsIPv6LinkLocal).FirstOrDefault();
        if (_ownV6 is not null)
        {
            _ = SocketOf(PacketSocket.ProtocolIPv6);
        }

        var table = stack.Neighbours().Where(n => n.Interface == link.Index).OrderByDescending(static n => n.IsFresh)
            .Select(static n => (n.Address, Mac: (LinkAddress?)n.Station)).ToList();
        var gateways = stack.Gateways(link.Index)
            .Select(g => (Address: g, table.Find(n => n.Address.Equals(g)).Mac));
        _known = [.. gateways.Take(2).Concat(_heard.Reverse().Take(2)).Concat(table).Concat(_heard)
            .Where(n => n.Mac is not { } mac || !isMember(mac)).DistinctBy(static n => n.Address).Take(MostAsked)];
    }

    private PacketSocket SocketOf(ushort protocol)
    {
        if (!_sockets.TryGetValue(protocol, out var socket))
        {
            _sockets[protocol] = socket = PacketSocket.Open(_link!.Index, protocol, receive: true);
            loop.Add(socket.Fd, PollEvents.Readable, _ => Hear(socket, protocol));
            if (protocol == PacketSocket.ProtocolIPv6)
            {
                socket.OnlyNeighbourDiscovery();
            }
        }

        return socket;
    }

    private void Hear(PacketSocket socket, ushort protocol)
    {
        int n;
        while (socket.Fd >= 0 && (n = socket.Receive(_buffer, out ulong from)) >= 0)
        {
            var mac = new LinkAddress(from);
            var (sender, isResponse) = protocol == PacketSocket.ProtocolArp ? ReadArp(n) : ReadDiscovery(n);
            if (sender is null || mac == LinkAddress.From(_link!.Mac) || isMember(mac))
            {
                continue;
            }

            if (!_heard.Contains((sender, mac)))
            {
                _heard.Enqueue((sender, mac));
                _ = _heard.Count > MostHeard && _heard.TryDequeue(out _);
            }

            if (isResponse)
            {
                _first ??= _known.Exists(k => k.Mac == mac) ? mac : null;
                responded();
            }
        }
    }

    private (IPAddress? Sender, bool IsResponse) ReadArp(int length) =>
        ArpPacket.Read(_buffer.AsSpan(0, length)) is { } p && !p.SenderAddress.Equals(IPAddress.Any)
            ? (p.SenderAddress, p.IsReply && p.TargetMac.AsSpan().SequenceEqual(_link!.Mac)) : default;

    private (IPAddress? Sender, bool IsResponse) ReadDiscovery(int length) =>
        length >= 64 && _buffer[40] is Solicitation or Advertisement && _buffer.AsSpan(8, 16).ContainsAnyExcept((byte)0)
            ? (new IPAddress(_buffer.AsSpan(8, 16)), _buffer[40] == Advertisement && (_buffer[44] & Solicited) != 0)
            : default;
}
