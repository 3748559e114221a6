using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Asks hosts on a segment that are no cluster nodes for their own addresses, by ARP or neighbour discovery. Only a
/// response to this node counts: it shows that packets pass both ways.
/// </summary>
public sealed class NeighbourProbe(
    EventLoop loop, NetworkStack stack, Func<MacAddress, bool> isMember, Action<IPAddress, MacAddress> responded)
    : ISegmentProbe
{
    /// <summary>
    /// The maximum numbers of hosts that are asked at a time, remembered, and reported to other nodes.
    /// </summary>
    private const int MaxQueried = 12, MaxSeen = 16, MaxNamed = 4;

    /// <summary>The minimum interval between readings of the kernel's tables.</summary>
    private const int RefreshMs = 200;

    /// <summary>
    /// While gateways are watched, the tables are read every WatchMs in any case, but for no more than 1/CostPart of
    /// the time.
    /// </summary>
    private const int WatchMs = 2000, CostPart = 1000;

    /// <summary>The interval at which the interface's neighbour table is read while a host responds.</summary>
    private const int TableMs = 60_000;

    private const byte Solicitation = 135, Advertisement = 136, Solicited = 0x40;
    private readonly Dictionary<ushort, PacketSocket> _sockets = [];
    private readonly Queue<(IPAddress Address, MacAddress? Mac)> _seen = new();
    private readonly byte[] _buffer = new byte[128];
    private List<(IPAddress Address, MacAddress? Mac)> _known = [];
    private List<AddressInfo> _own = [];
    private RouteInfo[] _routes = [];
    private LinkInfo? _link;
    private IPAddress? _ownV6;
    private MacAddress? _first;
    private IPAddress? _responder;
    private long _refreshAt, _watchAt;
    private bool _wasDropped;
    private (IReadOnlyList<NeighbourInfo> All, long LookAt) _table = ([], 0);

    /// <summary>Hosts that other nodes know.</summary>
    public Func<IEnumerable<IPAddress>> Hints { get; init; } = static () => [];

    /// <summary>If this address family has gateways on the link, only a gateway's response is enough.</summary>
    public AddressFamily? WatchesGateways { get; init; }

    public IReadOnlyList<IPAddress> Gateways { get; private set; } = [];

    /// <summary>
    /// Whether the node itself has a global address of the family <see cref="WatchesGateways"/> on the link.
    /// </summary>
    public bool HasAddress { get; private set; }

    /// <summary>Hosts for the other nodes' <see cref="Hints"/>. The list changes seldom.</summary>
    public IReadOnlyList<IPAddress> Neighbours { get; private set; } = [];

    bool ISegmentProbe.IsHeldByOwnQueue => _wasDropped || _sockets.Values.Any(static s => s.HasUnsent);

    bool ISegmentProbe.HasDefaultRoute(AddressFamily family)
    {
        if (stack.DefaultRoute(family) is { } route && (_link is null || route.Interface == _link.Index
            || family != AddressFamily.InterNetwork || !ReversePath.IsStrict(_link.Name)))
        {
            return true;
        }

        // With policy routing or a VRF, the floating IP's default route is in a table of its own. One with several
        // next hops names no interface.
        const byte main = 254, unicast = 1;
        return _link is not null && stack.View.Routes().Any(r => r is { PrefixLength: 0, Kind: unicast }
            && r.Destination.AddressFamily == family && r.Interface == (r.Table == main ? 0 : _link.Index));
    }

    public void Send(ushort protocol, byte[] packet, byte[] to) =>
        _ = _sockets.GetValueOrDefault(protocol)?.Send(packet, to);

    /// <summary>Sends requests to the known hosts. While one host responds, only that one is asked.</summary>
    public void Ask(LinkInfo link)
    {
        _link = link;
        _ = SocketOf(PacketSocket.ProtocolArp);
        bool isOutdated = _first is null || _routes != stack.View.Routes();
        bool isRefreshDue = isOutdated
            ? EventLoop.Now >= _refreshAt
            : WatchesGateways is not null && EventLoop.Now >= _watchAt;
        if (isRefreshDue)
        {
            Refresh(link);
        }

        var asked = _known.FindAll(k => k.Mac == _first && _first is not null) is [var one, ..] ? [one] : _known;
        _first = null;
        _responder = null;
        _wasDropped = false;
        foreach (var (address, last) in asked)
        {
            // A gateway that does not respond may have another MAC address by now.
            var mac = asked == _known && Gateways.Contains(address) ? null : last;
            bool v4 = address.AddressFamily == AddressFamily.InterNetwork;
            if (v4 || _ownV6 is not null)
            {
                var socket = SocketOf(Announcer.ProtocolFor(address));
                byte[] request = v4
                    ? (ArpPacket.Probe(link.Mac, address) with { SenderAddress = SenderFor(address) }).ToBytes()
                    : NeighbourSolicitation.ToBytes(link.Mac, _ownV6!, address);
                int error = socket.Send(request,
                    mac?.ToBytes() ?? (v4 ? ArpPacket.BroadcastMac : NeighbourSolicitation.Everybody(address)));
                _wasDropped |= error == PacketSocket.DroppedByQueue;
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

    private bool IsFloating(IPAddress address) => stack.Floating.Contains(address);

    /// <summary>
    /// Returns the sender address for an ARP request. A gateway is asked from the node's own address, because some
    /// routers ignore requests from 0.0.0.0, and one that boots can take them for a conflict.
    /// </summary>
    private IPAddress SenderFor(IPAddress target) => (Gateways.Contains(target) ? _own : [])
        .Find(a => new IPNetwork(a.Address, a.PrefixLength).Contains(target) && !IsFloating(a.Address))?.Address
        ?? IPAddress.Any;

    /// <summary>
    /// Rebuilds the list of hosts to ask: the gateways, the kernel's neighbour table, and hosts whose requests were
    /// received.
    /// </summary>
    private void Refresh(LinkInfo link)
    {
        long began = EventLoop.Now;
        _routes = stack.View.Routes();
        _refreshAt = began + RefreshMs;
        _own = stack.View.Addresses(link.Index);
        var own = _own.Select(static a => a.Address).ToList();
        HasAddress = own.Exists(a => a.AddressFamily == WatchesGateways && !a.IsIPv6LinkLocal && !IsFloating(a));
        _ownV6 = own.Where(static a => a.AddressFamily == AddressFamily.InterNetworkV6)
            .OrderByDescending(static a => a.IsIPv6LinkLocal).FirstOrDefault();
        if (_ownV6 is not null)
        {
            _ = SocketOf(PacketSocket.ProtocolIPv6);
        }

        if (_first is null || began >= _table.LookAt)
        {
            _table = (stack.Neighbours(link.Index), began + TableMs);
        }

        var table = _table.All.OrderByDescending(static n => n.IsFresh)
            .Select(static n => (n.Address, Mac: (MacAddress?)n.Station)).ToList();
        var routers = stack.Gateways(link.Index).OrderBy(g => g.AddressFamily != WatchesGateways).Select(WithMac)
            .Where(IsOther).Take(2).ToList();
        Gateways = [.. routers.Select(static r => r.Address).Where(a => a.AddressFamily == WatchesGateways)];
        _known = [.. routers.Concat(_seen.Reverse().Take(2)).Concat(Hints().Distinct().Take(MaxNamed).Select(WithMac))
            .Concat(table).Concat(_seen).Where(IsOther).DistinctBy(static n => n.Address).Take(MaxQueried)];
        var seen = table.Concat(_seen).Where(IsOther).Select(static n => n.Address).ToList();
        List<IPAddress> first = _responder is null || Neighbours.Contains(_responder) ? [] : [_responder];
        Neighbours = [.. first.Union(Neighbours.Intersect(seen)).Union(seen).Take(MaxNamed)];
        _watchAt = began + Math.Max(WatchMs, CostPart * (EventLoop.Now - began));

        (IPAddress Address, MacAddress? Mac) WithMac(IPAddress address) =>
            (address, _seen.Reverse().Concat(table).FirstOrDefault(n => n.Address.Equals(address)).Mac);

        bool IsOther((IPAddress Address, MacAddress? Mac) n) => n.Mac is not { } mac || !isMember(mac);
    }

    private PacketSocket SocketOf(ushort protocol)
    {
        if (!_sockets.TryGetValue(protocol, out var socket))
        {
            socket = PacketSocket.Open(_link!.Index, protocol, receive: true);
            _sockets[protocol] = socket;
            loop.Add(socket.Fd, PollEvents.Readable, _ => Receive(socket, protocol));
            if (protocol == PacketSocket.ProtocolIPv6)
            {
                socket.OnlyNeighbourDiscovery();
            }
        }

        return socket;
    }

    private void Receive(PacketSocket socket, ushort protocol)
    {
        // Read only a limited number of packets. A response can cause the next request, so a busy daemon would never
        // get back to its event loop.
        const int atOnce = 32;
        int n;
        for (int i = 0; i < atOnce && socket.Fd >= 0 && (n = socket.Receive(_buffer, out ulong from)) >= 0; i++)
        {
            var mac = new MacAddress(from);
            var (sender, isResponse) = protocol == PacketSocket.ProtocolArp ? ReadArp(n) : ReadDiscovery(n);
            if (sender is null || mac == MacAddress.From(_link!.Mac) || isMember(mac))
            {
                continue;
            }

            if (!_seen.Contains((sender, mac)))
            {
                _seen.Enqueue((sender, mac));
                if (_seen.Count > MaxSeen)
                {
                    _seen.Dequeue();
                }
            }

            if (isResponse)
            {
                bool isEnough = Gateways.Count == 0 || Gateways.Contains(sender);
                if (_first is null && isEnough && _known.Exists(k => k.Mac == mac))
                {
                    _first = mac;
                }

                _responder ??= sender;
                responded(sender, mac);
            }
        }
    }

    private (IPAddress? Sender, bool IsResponse) ReadArp(int length)
    {
        if (ArpPacket.Read(_buffer.AsSpan(0, length)) is not { } p || p.SenderAddress.Equals(IPAddress.Any))
        {
            return default;
        }

        return (p.SenderAddress, p.IsReply && p.TargetMac.AsSpan().SequenceEqual(_link!.Mac));
    }

    private (IPAddress? Sender, bool IsResponse) ReadDiscovery(int length)
    {
        bool isDiscovery = length >= 64 && _buffer[40] is Solicitation or Advertisement;
        if (!isDiscovery || !_buffer.AsSpan(8, 16).ContainsAnyExcept((byte)0))
        {
            return default;
        }

        bool isAdvertisement = _buffer[40] == Advertisement;
        var sender = new IPAddress(_buffer.AsSpan(isAdvertisement ? 48 : 8, 16));
        return (sender, isAdvertisement && (_buffer[44] & Solicited) != 0);
    }
}
