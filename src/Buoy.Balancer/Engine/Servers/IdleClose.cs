using Buoy.Linux;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Tells whether a request has met the close of an idle connection, or its server has died over it. Both end the
/// connection without a response, and only after the first may a client repeat a request that is not idempotent.
/// </summary>
internal static class IdleClose
{
    /// <summary>
    /// A server that has the request and ends in good order has usually read it. One that shuts an idle connection
    /// down first, or a relay before it, does so within so many ms.
    /// </summary>
    private const int OrderlyMs = 30;

    /// <summary>A reset usually means unread bytes: the server's timer came first in a long turn of its loop.</summary>
    private const int ResetMs = 100;

    /// <param name="fd">The connection that has ended.</param>
    /// <param name="sent">Bytes that were written to it since it was idle, at least.</param>
    /// <param name="elapsed">Since the first of them, ms.</param>
    /// <param name="hasError">All that a Unix socket tells of a reset.</param>
    public static bool HasCrossed(int fd, long sent, long elapsed, bool hasError)
    {
        if (!TcpNumbers.Info(fd, out var tcp))
        {
            return elapsed <= (hasError ? ResetMs : OrderlyMs);
        }

        // The kernel of a server that had the request for any time would have acknowledged some of it.
        bool isUnacknowledged = sent > 0 && TcpNumbers.Unacknowledged(fd) >= sent;
        int patience = tcp.State == TcpInfo.Closed ? ResetMs : OrderlyMs;
        return isUnacknowledged || elapsed <= (tcp.RoundTripMicros / 1000) + patience;
    }
}
