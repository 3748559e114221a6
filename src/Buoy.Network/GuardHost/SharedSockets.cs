using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>The sockets that all floating IPs of a node use together.</summary>
public sealed class SharedSockets(
    EventLoop loop, NetworkStack stack, SocketTable sockets, Func<MacAddress, bool> isMember) : IDisposable
{
    private readonly Dictionary<(int, ushort), SegmentSocket> _segments = [];
    private readonly Dictionary<ushort, PacketSocket> _senders = [];
    private readonly Dictionary<(int, bool), ClientPacketWatch> _clientPackets = [];
    private readonly SynListener _syns4 = new(loop), _syns6 = new(loop);

    public SharedNeighbours Neighbours { get; } = new(loop, stack, isMember);

    public SocketReader Reader { get; } = new(loop, sockets);

    public void Dispose()
    {
        Reader.Dispose();
        _senders.Values.ToList().ForEach(static s => s.Dispose());
    }

    internal SynListener Syns(bool v4) => v4 ? _syns4 : _syns6;

    internal ClientPacketWatch ClientPackets(int link, bool v4) =>
        _clientPackets.GetValueOrDefault((link, v4)) ?? (_clientPackets[(link, v4)] = new(link));

    internal SegmentSocket Segment(int link, ushort protocol) =>
        _segments.GetValueOrDefault((link, protocol)) ?? (_segments[(link, protocol)] = new(loop, link, protocol));

    internal PacketSocket Sender(ushort protocol) =>
        _senders.GetValueOrDefault(protocol) ?? (_senders[protocol] = PacketSocket.OpenSender(protocol));
}
