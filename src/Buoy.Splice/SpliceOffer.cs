namespace Buoy.Splice;

/// <summary>
/// A connection that only forwards bytes: its two sockets, which belong to the <see cref="Splicer"/> from now on, and
/// the data that was read but not yet delivered.
/// </summary>
/// <param name="ClientFd">The socket to the client.</param>
/// <param name="ServerFd">The socket to the server.</param>
/// <param name="Record">
/// The four endpoints, the settings and the counts of bytes read. The other fields are filled in during the handover.
/// </param>
/// <param name="Links">The interfaces to the client and to the server.</param>
/// <param name="Claim">The balancer that offers the connection, and its tag for it.</param>
internal readonly record struct SpliceOffer(int ClientFd, int ServerFd, SpliceRecord Record, Links Links, Claim Claim)
{
    /// <summary>The data that is still to be sent to the server.</summary>
    public ReadOnlyMemory<byte> ForServer { get; init; }

    /// <summary>The data that is still to be sent to the client.</summary>
    public ReadOnlyMemory<byte> ForClient { get; init; }

    /// <summary>The interfaces that have a floating IP.</summary>
    public IReadOnlyCollection<int> Floating { get; init; } = [];

    /// <summary>
    /// Returns whether packets to a peer, from a source address, can do without a firewall mark. If it is null, they
    /// cannot.
    /// </summary>
    public Func<WireAddress, WireAddress, uint, bool>? IgnoresMark { get; init; }
}
