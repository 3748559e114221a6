using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine;

/// <summary>
/// An extension whose clients arrive in datagrams. Each connection is a carrier without a descriptor of its own.
/// </summary>
internal interface ITransport : IExtension, IDisposable
{
    /// <summary>For the next process.</summary>
    IEnumerable<ListeningSocket> Listening { get; }

    /// <summary>Opens its sockets, while the process has all its rights. Returns the binds that failed.</summary>
    List<(BindConfig Bind, string Error)> Bind(Plane plane, InheritedListeners? inherited);

    /// <summary>On a shard's thread, before its first turn.</summary>
    IShardTransport Start(TransportHost host);
}

/// <summary>A transport's part on one shard. Its timers run in <see cref="IMultiplexedConnections.SendAll"/>.</summary>
internal interface IShardTransport : IMultiplexedConnections, IDisposable
{
    /// <summary>Until its next timer; -1 = it has none.</summary>
    int WaitMs { get; }

    void OnReadable(int fd);

    void SetFrontend(int proxy, bool enabled);

    /// <summary>Soft stop: it takes no new connections.</summary>
    void StopListening();

    /// <summary>Asks the clients of floating IPs that have moved to leave (<see cref="DrainingClients"/>).</summary>
    void DrainAddresses();
}

/// <summary>What a shard does for a transport. Only on the shard's thread.</summary>
internal abstract unsafe class TransportHost(ShardContext shard, MultiplexedStreams streams)
{
    public ShardContext Shard => shard;

    public MultiplexedStreams Streams => streams;

    /// <summary>Begins or ends the calls of <see cref="IShardTransport.OnReadable"/>.</summary>
    public abstract void Watch(int fd, bool on);

    /// <summary>Do the limits on connections and their rates allow one more?</summary>
    public abstract bool HasCapacity(BindConfig bind);

    /// <summary>
    /// A connection begins its session: it is counted, and its rules run. Then it becomes a carrier
    /// (<see cref="IMultiplexedConnections.Begin"/>) or its channel is closed, now or in a later turn. False: a limit
    /// is reached, and nothing has happened.
    /// </summary>
    public abstract bool Admit(BindConfig bind, in Linux.DatagramPath path, IChannel channel, long handshakeMs);
}
