namespace Buoy.Balancer.Engine;

/// <summary>A shard's connections that carry many streams, each an <see cref="IMessageChannel"/>.</summary>
internal unsafe interface IMultiplexedConnections
{
    /// <summary>Streams have written since <see cref="SendAll"/>.</summary>
    bool HasMore { get; }

    /// <summary>A client's connection becomes a carrier; so many bytes of it are in the scratch buffer.</summary>
    void Begin(Stream* c, int have);

    /// <summary>Hands what a carrier has received to its streams.</summary>
    void Read(Link* c);

    /// <summary>Ends the turn. Gives the next carrier that has failed, until there is none.</summary>
    Link* SendAll();

    /// <summary>Asks a client to open no more streams.</summary>
    void BeginLeaving(Stream* c);

    /// <summary>Closes the connection of that stream, because of a rule.</summary>
    void Expel(Stream* c);

    /// <summary>A client's carrier was idle for too long.</summary>
    void Expire(Stream* c);

    /// <summary>A carrier cannot be written to any more.</summary>
    void Fail(Link* c);

    /// <summary>No stream is left, and none can come.</summary>
    bool IsOver(Link* c);

    /// <summary>A carrier that is over is about to be closed.</summary>
    void Forget(Link* c);
}

/// <summary>Carriers that also go to servers.</summary>
internal unsafe interface IMultiplexer : IMultiplexedConnections
{
    /// <summary>A new connection to a server becomes a carrier. Gives its first stream.</summary>
    Link* Adopt(Link* s, Stream* c, bool single);

    /// <summary>A stream on an open connection to the chosen server, or null.</summary>
    Link* Take(Stream* c);

    /// <summary>The timer of a server's carrier has fired.</summary>
    void ExpireServer(Link* s);

    /// <summary>Closes the connections to servers that have no stream.</summary>
    void CloseIdleServers();

    /// <summary>Closes the connections to servers that only this client may use.</summary>
    void CloseOwned(Stream* c);
}
