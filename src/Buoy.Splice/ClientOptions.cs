using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>
/// Limits the TCP options that the balancer offers a server to those that the client has offered, so that the two can
/// talk to each other directly.
/// </summary>
public static unsafe class ClientOptions
{
    /// <summary>These match Kernel/sockets.h, which strips the options from a SYN that has such a TTL.</summary>
    private const int AskingTtl = 72, WithoutTimestamps = 1, WithoutSack = 2;
    private const int WindowClamp = 10, MaxPlainWindow = 65535;
    private const uint MinIPv6Mss = 1220;

    /// <summary>Applies the client's options to the server socket. Call it before that socket connects.</summary>
    /// <param name="client">The client's connection.</param>
    /// <param name="ownMss">The MSS that the server socket would offer by default.</param>
    public static void Mirror(in TcpInfo client, int fd, bool v6, uint ownMss)
    {
        int stripTimestamps = (client.Options & TcpInfo.Timestamps) == 0 ? WithoutTimestamps : 0;
        int stripSack = (client.Options & TcpInfo.SelectiveAcks) == 0 ? WithoutSack : 0;
        int without = stripTimestamps | stripSack;
        if (without != 0)
        {
            int level = v6 ? IPPROTO_IPV6 : IPPROTO_IP;
            int ttlOption = v6 ? IPV6_UNICAST_HOPS : IP_TTL;
            Set(fd, level, ttlOption, AskingTtl + without);
        }

        // Routers do not fragment IPv6, so a server that ICMP does not reach must send segments that fit every link.
        uint mss = Math.Min(client.SendMss + client.OptionBytes, v6 ? MinIPv6Mss : uint.MaxValue);
        if (mss < ownMss)
        {
            Set(fd, IPPROTO_TCP, TCP_MAXSEG, (int)mss);
        }

        // The client does not scale its window, so its whole window may be smaller than one unit of a scaled window.
        if (client.SendScale == 0)
        {
            Set(fd, IPPROTO_TCP, WindowClamp, MaxPlainWindow);
        }
    }

    private static void Set(int fd, int level, int name, int value) =>
        _ = setsockopt(fd, level, name, &value, sizeof(int));
}
