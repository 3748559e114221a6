namespace Buoy.Splice;

/// <summary>
/// A connection that only passes bytes: two sockets, which belong to the <see cref="Splicer"/> from now on, and what
/// was read and is not delivered.
/// </summary>
/// <param name="ClientFd">The socket to the client.</param>
/// <param name="ServerFd">The socket to the server.</param>
/// <param name="Record">The four ends; the rest is found out.</param>
/// <param name="Links">The interfaces on both ways.</param>
/// <param name="Tag">Comes back with all that is told of the connection.</param>
public readonly record struct SpliceOffer(int ClientFd, int ServerFd, SpliceRecord Record, Links Links, ulong Tag)
{
    /// <summary>What waits for the server.</summary>
    public ReadOnlyMemory<byte> ForServer { get; init; }

    /// <summary>What was read of both ends since it was offered.</summary>
    public (ulong Client, ulong Server) Taken { get; init; }

    /// <summary>What waits for the client.</summary>
    public ReadOnlyMemory<byte> ForClient { get; init; }
}

/// <summary>Who offers connections, and hears what becomes of them; always on the splicer's thread.</summary>
public interface ISpliceOwner
{
    /// <summary>Its sockets are gone, and any node that has the record can go on with it.</summary>
    void Spliced(in SpliceRecord record);

    /// <summary>It cannot go on without sockets. They are the owner's again, and so is what waits for them.</summary>
    void Returned(in SpliceOffer offer, string reason);

    /// <summary>
    /// It carries nothing more through this node: it has ended, or moved. Its record and its port are still in use.
    /// </summary>
    void Left(ulong tag, in SpliceRecord record, in SpliceEnd end);

    /// <summary>It is over, and its port is free.</summary>
    /// <param name="passedHere">It went on here without sockets, so other nodes keep its record.</param>
    void Forgotten(in SpliceRecord record, bool passedHere);
}

/// <summary>How a connection ended.</summary>
/// <param name="FromClient">Bytes of the client since it was offered.</param>
/// <param name="FromServer">Bytes of the server.</param>
/// <param name="Cause">Why.</param>
public readonly record struct SpliceEnd(ulong FromClient, ulong FromServer, SpliceCause Cause);
