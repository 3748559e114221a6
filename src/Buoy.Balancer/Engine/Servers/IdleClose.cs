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

    /// <summary>After a shorter pause, a server's idle time-out is not near, and a late reset is its death.</summary>
    private const int PauseMs = 500;

    /// <param name="fd">The connection that has ended.</param>
    /// <param name="sent">Bytes that were written to it since it was idle, at least.</param>
    /// <param name="elapsed">Since the first of them, ms.</param>
    /// <param name="hasError">All that a Unix socket tells of a reset.</param>
    /// <param name="hasStreams">The unread bytes of a reset may then be another request's.</param>
    public static bool HasCrossed(int fd, long sent, long elapsed, bool hasError, bool hasStreams)
    {
        if (!TcpNumbers.Info(fd, out var tcp))
        {
            // A Unix socket has no other reason for a reset than unread bytes.
            return (hasError && !hasStreams) || elapsed <= (hasError ? ResetMs : OrderlyMs);
        }

        return HasCrossed(tcp, TcpNumbers.Unacknowledged(fd), sent, elapsed, hasStreams);
    }

    public static bool HasCrossed(in TcpInfo tcp, int unacknowledged, long sent, long elapsed, bool hasStreams)
    {
        // The kernel of a server that had the request for any time would have acknowledged some of it.
        bool isUnacknowledged = sent > 0 && unacknowledged >= sent;
        int patience = tcp.State == TcpInfo.Closed ? ResetMs : OrderlyMs;
        bool isPrompt = elapsed <= (tcp.RoundTripMicros / 1000) + patience;

        // A stalled server runs its idle timer before it reads, however late that is. The state is the same after
        // bytes that followed an orderly close, and after unanswered keepalive probes.
        bool isResetByServer = tcp is { State: TcpInfo.Closed, Probes: 0 } && unacknowledged == 0;
        long idle = tcp.SinceDataReceived - elapsed;
        bool hasStalled = isResetByServer && !hasStreams && idle >= PauseMs;
        return isUnacknowledged || isPrompt || hasStalled;
    }
}
