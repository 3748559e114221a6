using System.Runtime.CompilerServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Streams;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <inheritdoc/>
internal sealed unsafe class ShardTransportHost(
    ShardContext shard, MultiplexedStreams streams, ClientDestinations destinations, Wire wire,
    Acceptor acceptor, StreamFlow flow) : TransportHost(shard, streams)
{
    private readonly Dictionary<int, nint> _watched = [];

    public override void Watch(int fd, bool on)
    {
        if (on && !_watched.ContainsKey(fd))
        {
            var link = Shard.Clients.Take(LinkKind.Transport);
            link->Fd = fd;
            _watched[fd] = (nint)link;
            int result = wire.WatchReadable(link);
            if (result < 0)
            {
                throw new LinuxException("epoll_ctl", -result);
            }
        }
        else if (!on && _watched.Remove(fd, out nint link))
        {
            wire.Unwatch((Link*)link);
            wire.Bury((Link*)link);
        }
    }

    public override bool HasCapacity(BindConfig bind) => acceptor.HasCapacity(bind);

    public override bool Admit(BindConfig bind, in DatagramPath path, IChannel channel, long handshakeMs)
    {
        var client = Unsafe.BitCast<DatagramAddress, SocketAddressBytes>(path.Remote);
        var c = acceptor.Take(bind, client, hasFailed: channel.Failure != default);
        if (c == null)
        {
            return false;
        }

        destinations.Keep(c, Unsafe.BitCast<DatagramAddress, SocketAddressBytes>(path.Local));
        c->Begin -= handshakeMs;
        wire.Carry(&c->Client, channel);
        flow.Begin(c);
        return true;
    }
}
