using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Engine.Extensions;

/// <summary>What a gateway's channel may do with its link, until it is closed.</summary>
/// <param name="inner">The connection's TLS, if any.</param>
internal sealed unsafe class GatewayLink(ShardServices shard, Link* link, IUnderlyingSocket socket, IChannel? inner)
{
    public ShardServices Shard => shard;

    public IChannel? Inner => inner;

    public nint Receive(byte* into, nint length) => inner?.Receive(into, length) ?? socket.Receive(into, length);

    public nint Send(byte* data, nint length) => inner?.Send(data, length, false) ?? socket.Send(data, length, false);

    /// <summary>Stands in for a socket event, to signal that the channel may be readable or writable.</summary>
    public void Wake()
    {
        link->Flags |= LinkFlags.ReadReady | LinkFlags.WriteReady;
        shard.RunQueue.Add(link);
    }

    /// <summary>
    /// Fills the shard's scope for the stream. Not from inside a call of the engine, which may be using it.
    /// </summary>
    public StreamScope Scope() =>
        shard.Streams.FillScope((Stream*)link->Peer, shard.Streams.Of((Stream*)link->Peer)!).Scope;
}
