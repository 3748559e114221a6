using Buoy.Balancer.Engine.Io;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <summary>A shard's connections that carry many streams, each an <see cref="IMessageChannel"/>.</summary>
internal unsafe interface IMultiplexedConnections
{
    /// <summary>Streams have written since <see cref="SendAll"/>.</summary>
    bool HasMore { get; }

    /// <summary>
    /// Makes a client's connection multiplexed. Its first <paramref name="have"/> bytes are in the scratch buffer.
    /// </summary>
    void Begin(Stream* c, int have);

    /// <summary>Hands what a multiplexed connection has received to its streams.</summary>
    void Read(Link* c);

    /// <summary>
    /// Sends all output at the end of the event loop iteration. Returns the next connection that has failed, until it
    /// returns null.
    /// </summary>
    Link* SendAll();

    /// <summary>Asks a client to open no more streams.</summary>
    void BeginLeaving(Stream* c);

    /// <summary>Closes the connection of that stream, because of a rule.</summary>
    void Expel(Stream* c);

    /// <summary>Called when a client's multiplexed connection has been idle for too long.</summary>
    void Expire(Stream* c);

    /// <summary>Called when a multiplexed connection cannot be written to any more.</summary>
    void Fail(Link* c);

    /// <summary>No stream is left, and none can come.</summary>
    bool IsOver(Link* c);

    /// <summary>Called when a multiplexed connection that is over is about to be closed.</summary>
    void Forget(Link* c);
}

/// <summary>Multiplexed connections that can also be opened to servers.</summary>
internal unsafe interface IMultiplexer : IMultiplexedConnections
{
    /// <summary>Makes a new server connection multiplexed. Returns the link of its first stream.</summary>
    Link* Adopt(Link* s, Stream* c, bool single);

    /// <summary>A stream on an open connection to the chosen server, or null.</summary>
    Link* Take(Stream* c);

    /// <summary>Called when the timer of a multiplexed server connection has fired.</summary>
    void ExpireServer(Link* s);

    /// <summary>Closes the connections to servers that have no stream.</summary>
    void CloseIdleServers();

    /// <summary>Closes the connections to servers that only this client may use.</summary>
    void CloseOwned(Stream* c);
}
