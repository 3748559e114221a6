using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <summary>
/// An extension whose clients arrive in datagrams. Each of its connections is multiplexed, and has no descriptor of its
/// own.
/// </summary>
internal interface ITransport : IExtension, IDisposable
{
    /// <summary>The sockets to hand over to the next process.</summary>
    IEnumerable<ListeningSocket> Listening { get; }

    /// <summary>
    /// Opens the transport's sockets, before the process drops its privileges. Returns the binds that failed.
    /// </summary>
    List<(BindConfig Bind, string Error)> Bind(Plane plane, InheritedListeners? inherited);

    /// <summary>Called on each shard's thread, before its first event loop iteration.</summary>
    IShardTransport Start(TransportHost host);
}

/// <summary>A transport's part on one shard. Its timers run in <see cref="IMultiplexedConnections.SendAll"/>.</summary>
internal interface IShardTransport : IMultiplexedConnections, IDisposable
{
    /// <summary>The time until the transport's next timer, in ms, or -1 if it has none.</summary>
    int WaitMs { get; }

    void OnReadable(int fd);

    void SetFrontend(int proxy, bool enabled);

    /// <summary>Soft stop: it takes no new connections.</summary>
    void StopListening();

    /// <summary>Asks the clients of floating IPs that have moved to leave (<see cref="DrainingClients"/>).</summary>
    void DrainAddresses();
}

/// <summary>The services that a shard offers to a transport. They may be used only on the shard's thread.</summary>
internal abstract unsafe class TransportHost(ShardContext shard, MultiplexedStreams streams)
{
    public ShardContext Shard => shard;

    public MultiplexedStreams Streams => streams;

    /// <summary>Begins or ends the calls of <see cref="IShardTransport.OnReadable"/>.</summary>
    public abstract void Watch(int fd, bool on);

    /// <summary>Do the limits on connections and their rates allow one more?</summary>
    public abstract bool HasCapacity(BindConfig bind);

    /// <summary>
    /// Begins a connection's session, by counting it and running its rules. Then it becomes multiplexed
    /// (<see cref="IMultiplexedConnections.Begin"/>) or its channel is closed, at once or in a later event loop
    /// iteration. Returns false, without doing anything, if a limit is reached.
    /// </summary>
    public abstract bool Admit(BindConfig bind, in DatagramPath path, IChannel channel, long handshakeMs);
}
