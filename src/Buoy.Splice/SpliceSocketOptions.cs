using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>
/// Reads the options that the balancer has set on a socket. They are read from the socket itself, so that no keyword or
/// rule is missed.
/// </summary>
internal static class SpliceSocketOptions
{
    private const int EcnBits = 3;

    /// <summary>Returns whether the socket has an option that the BPF programs cannot honour.</summary>
    /// <param name="settings">
    /// The peer's keepalive settings. Our keepalive also probes while bytes are unacknowledged, so it can replace a
    /// TCP_USER_TIMEOUT of the same total length.
    /// </param>
    public static bool NeedsSocket(int fd, bool v6, in SplicePeerSettings settings = default)
    {
        var userTimeoutMs = TcpSequenceState.Option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT);
        long keepAliveMs = 1000L * (settings.KeepIdle + (settings.KeepCount * settings.KeepInterval));
        if (userTimeoutMs != 0 && userTimeoutMs != keepAliveMs)
        {
            return true;
        }

        if (TcpSequenceState.Option(fd, SOL_SOCKET, SO_MARK) != 0
            || TcpSequenceState.Option(fd, SOL_SOCKET, SO_LINGER) != 0)
        {
            return true;
        }

        int level = v6 ? IPPROTO_IPV6 : IPPROTO_IP;
        int tosOption = v6 ? IPV6_TCLASS : IP_TOS;
        return (TcpSequenceState.Option(fd, level, tosOption) & ~EcnBits) != 0;
    }

    /// <summary>Returns the settings with the socket's keepalive options filled in.</summary>
    public static SplicePeerSettings WithKeepAlive(in SplicePeerSettings settings, int fd)
    {
        if (TcpSequenceState.Option(fd, SOL_SOCKET, SO_KEEPALIVE) == 0)
        {
            return settings;
        }

        return settings with
        {
            KeepIdle = (ushort)TcpSequenceState.Option(fd, IPPROTO_TCP, TCP_KEEPIDLE),
            KeepInterval = (ushort)TcpSequenceState.Option(fd, IPPROTO_TCP, TCP_KEEPINTVL),
            KeepCount = (ushort)TcpSequenceState.Option(fd, IPPROTO_TCP, TCP_KEEPCNT),
        };
    }
}
