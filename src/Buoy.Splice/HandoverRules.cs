using Buoy.Linux.Sockets;

namespace Buoy.Splice;

/// <summary>Decides whether a connection can continue without its sockets. The methods have no side effects.</summary>
public static class HandoverRules
{
    /// <summary>How long a handover waits for <see cref="IsGoodMoment"/> before it goes ahead anyway.</summary>
    public const int MaxWaitMs = 200;

    /// <summary>
    /// Returns why the connection can never be handed over, or <see cref="UnprotectedReason.None"/> if it can be.
    /// </summary>
    /// <param name="client">The socket to the client.</param>
    /// <param name="server">The socket to the server.</param>
    public static UnprotectedReason Obstacle(in TcpInfo client, in TcpInfo server, bool v6)
    {
        if (client.State != TcpInfo.Established || server.State != TcpInfo.Established)
        {
            return UnprotectedReason.Closing;
        }

        if (((client.Options ^ server.Options) & (TcpInfo.Timestamps | TcpInfo.SelectiveAcks)) != 0)
        {
            return UnprotectedReason.TcpOptions;
        }

        // The socket reports the server's MSS only up to the MSS that it offered itself. Forecast has seen the full
        // value.
        bool segmentsFit = Takes(client, Largest(server), v6)
            && Takes(server, Math.Min(Largest(client), server.AdvertisedMss), v6);
        return segmentsFit ? UnprotectedReason.None : UnprotectedReason.SegmentSize;
    }

    /// <summary>
    /// Predicts <see cref="Obstacle"/> before the server is connected, from an earlier connection to that server.
    /// </summary>
    public static UnprotectedReason Forecast(in TcpInfo client, in TcpInfo server, bool v6)
    {
        if ((client.Options & ~server.Options & (TcpInfo.Timestamps | TcpInfo.SelectiveAcks)) != 0)
        {
            return UnprotectedReason.TcpOptions;
        }

        if (Takes(server, Largest(client) + client.OptionBytes - server.OptionBytes, v6))
        {
            return UnprotectedReason.None;
        }

        return UnprotectedReason.SegmentSize;
    }

    /// <summary>
    /// Returns whether each peer's window is about as large as the window that its sender was promised. A sender that
    /// was promised more would send into a closed window.
    /// </summary>
    /// <param name="clientRoom">The client's window, in bytes.</param>
    /// <param name="serverRoom">The server's window, in bytes.</param>
    public static bool IsGoodMoment(in TcpInfo client, in TcpInfo server, uint clientRoom, uint serverRoom) =>
        !IsBelow(clientRoom, server.ReceiveThreshold) && !IsBelow(serverRoom, client.ReceiveThreshold);

    /// <summary>
    /// Returns whether the receiver's unscaled window is below one unit of the sender's window scale. It would then
    /// look closed for ever.
    /// </summary>
    public static bool IsTooSmall(in TcpInfo receiver, in TcpInfo sender, uint room) =>
        receiver.SendScale == 0 && room > 0 && room >> sender.ReceiveScale == 0;

    /// <summary>
    /// Returns whether the receiver accepts segments of this size. A link with a smaller MTU on the path is no
    /// obstacle: its router reports the MTU again, and the real sender is informed.
    /// </summary>
    private static bool Takes(in TcpInfo receiver, uint segment, bool v6) => segment <= receiver.SendMss
        || (receiver.SendMss < receiver.AdvertisedMss
            && receiver.SendMss + receiver.OptionBytes + (v6 ? 60 : 40) == receiver.PathMtu);

    /// <summary>The largest segment that a peer sends. On lo, a rule has lowered the MSS of both SYNs.</summary>
    private static uint Largest(in TcpInfo peer)
    {
        if (peer.PathMtu >= ushort.MaxValue)
        {
            return Math.Min(peer.AdvertisedMss, peer.SendMss);
        }

        return peer.AdvertisedMss;
    }

    private static bool IsBelow(uint room, uint promised) => room != 0 && (ulong)room * 5 / 4 < promised;
}
