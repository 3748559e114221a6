using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>What the balancer has set on a socket. It is read there, so that no keyword or rule is missed.</summary>
internal static class SocketTerms
{
    private const int EcnBits = 3;

    /// <summary>Whether it has an option that the kernel's program cannot honour.</summary>
    /// <param name="terms">
    /// Our keepalive also probes while bytes are unacknowledged, so it stands in for a user time-out of its own length.
    /// </param>
    public static bool NeedsSocket(int fd, bool v6, in PeerTerms terms = default) =>
        (TcpNumbers.Option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT) is not 0 and var ms
            && ms != 1000L * (terms.KeepIdle + (terms.KeepCount * terms.KeepInterval)))
        || TcpNumbers.Option(fd, SOL_SOCKET, SO_MARK) != 0 || TcpNumbers.Option(fd, SOL_SOCKET, SO_LINGER) != 0
        || (TcpNumbers.Option(fd, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_TCLASS : IP_TOS) & ~EcnBits) != 0;

    /// <summary>The terms with the socket's keepalive.</summary>
    public static PeerTerms WithKeepAlive(in PeerTerms terms, int fd) =>
        TcpNumbers.Option(fd, SOL_SOCKET, SO_KEEPALIVE) == 0 ? terms : terms with
        {
            KeepIdle = (ushort)TcpNumbers.Option(fd, IPPROTO_TCP, TCP_KEEPIDLE),
            KeepInterval = (ushort)TcpNumbers.Option(fd, IPPROTO_TCP, TCP_KEEPINTVL),
            KeepCount = (ushort)TcpNumbers.Option(fd, IPPROTO_TCP, TCP_KEEPCNT),
        };
}
