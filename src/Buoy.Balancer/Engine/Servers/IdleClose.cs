using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// Determines whether a request raced with the server's close of an idle connection, or the server failed while
/// handling it. Both close the connection without a response, but only after the first may a client repeat a request
/// that is not idempotent.
/// </summary>
internal static class IdleClose
{
    /// <param name="fd">The connection that has ended.</param>
    /// <param name="sent">A lower bound on the bytes written to it since it was idle.</param>
    /// <param name="hasError">
    /// Whether the socket has an error, which is all that a Unix socket shows of a reset.
    /// </param>
    /// <param name="hasStreams">
    /// Whether the connection is multiplexed. A reset means unread bytes, but they may then be another request's.
    /// </param>
    public static bool HasCrossed(int fd, long sent, bool hasError, bool hasStreams)
    {
        if (TcpSequenceState.Info(fd, out var tcp))
        {
            return HasCrossed(tcp, TcpSequenceState.Unacknowledged(fd), sent, hasStreams);
        }

        return hasError && !hasStreams;
    }

    public static bool HasCrossed(in TcpInfo tcp, int unacknowledged, long sent, bool hasStreams)
    {
        // The kernel of a server that had the request for any time would have acknowledged some of it.
        bool isUnacknowledged = sent > 0 && unacknowledged >= sent;

        // The state is the same when our kernel has given up on unanswered probes or retransmissions.
        bool isReset = tcp is { State: TcpInfo.Closed, Probes: 0, Retransmits: 0 };
        return isUnacknowledged || (isReset && !hasStreams);
    }
}
