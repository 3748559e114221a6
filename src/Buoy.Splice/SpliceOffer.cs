namespace Buoy.Splice;

/// <summary>
/// A connection that only passes bytes: two sockets, which belong to the <see cref="Splicer"/> from now on, and what
/// was read and is not delivered.
/// </summary>
/// <param name="ClientFd">The socket to the client.</param>
/// <param name="ServerFd">The socket to the server.</param>
/// <param name="Record">The four ends, the terms and the bytes that were read; the rest is found out.</param>
/// <param name="Links">The interfaces on both ways.</param>
/// <param name="Claim">Who offers it.</param>
internal readonly record struct SpliceOffer(int ClientFd, int ServerFd, SpliceRecord Record, Links Links, Claim Claim)
{
    /// <summary>What waits for the server.</summary>
    public ReadOnlyMemory<byte> ForServer { get; init; }

    /// <summary>What waits for the client.</summary>
    public ReadOnlyMemory<byte> ForClient { get; init; }

    /// <summary>The interfaces that have a floating IP.</summary>
    public IReadOnlyCollection<int> Floating { get; init; } = [];

    /// <summary>Whether packets to a peer, from a source, can do without a firewall mark; null: they cannot.</summary>
    public Func<WireAddress, WireAddress, uint, bool>? IgnoresMark { get; init; }
}
