using Buoy.Balancer.Engine.Io;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <summary>
/// Combines the multiplexed connections on sockets with those of a transport, which have no descriptor. Shards without
/// a transport do not pay for this indirection.
/// </summary>
internal sealed unsafe class CompositeMultiplexer(IMultiplexer sockets) : IMultiplexer
{
    /// <summary>Set when the shard's thread starts.</summary>
    public IShardTransport Transport { get; set; } = null!;

    public bool HasMore => sockets.HasMore || Transport.HasMore;

    private IMultiplexedConnections Of(Link* link) => link->Fd < 0 ? Transport : sockets;

    public Link* SendAll()
    {
        var gone = sockets.SendAll();
        if (gone != null)
        {
            return gone;
        }

        return Transport.SendAll();
    }

    public void Begin(Stream* c, int have) => Of(&c->Client).Begin(c, have);

    public void Read(Link* c) => Of(c).Read(c);

    public void BeginLeaving(Stream* c) => Of(&c->Client).BeginLeaving(c);

    public void Expel(Stream* c) => Of(&c->Client).Expel(c);

    public void Expire(Stream* c) => Of(&c->Client).Expire(c);

    public void Fail(Link* c) => Of(c).Fail(c);

    public bool IsOver(Link* c) => Of(c).IsOver(c);

    public void Forget(Link* c) => Of(c).Forget(c);

    public Link* Adopt(Link* s, Stream* c, bool single) => sockets.Adopt(s, c, single);

    public Link* Take(Stream* c) => sockets.Take(c);

    public void ExpireServer(Link* s) => sockets.ExpireServer(s);

    public void CloseIdleServers() => sockets.CloseIdleServers();

    public void CloseOwned(Stream* c) => sockets.CloseOwned(c);
}
