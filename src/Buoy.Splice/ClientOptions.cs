using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>
/// Makes the balancer offer a server no more than its client has offered, so that the two can talk to each other.
/// </summary>
public static unsafe class ClientOptions
{
    /// <summary>As in Kernel/sockets.h, which takes the options out of a SYN with such a TTL.</summary>
    private const int AskingTtl = 72, WithoutTimestamps = 1, WithoutSack = 2;
    private const int WindowClamp = 10, MaxPlainWindow = 65535;
    private const uint MinIPv6Mss = 1220;

    /// <summary>Before the socket to the server connects.</summary>
    /// <param name="client">The client's connection.</param>
    /// <param name="ownMss">What that socket would offer by itself.</param>
    public static void Mirror(in TcpInfo client, int fd, bool v6, uint ownMss)
    {
        int without = ((client.Options & TcpInfo.Timestamps) == 0 ? WithoutTimestamps : 0)
            | ((client.Options & TcpInfo.SelectiveAcks) == 0 ? WithoutSack : 0);
        if (without != 0)
        {
            Set(fd, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_UNICAST_HOPS : IP_TTL, AskingTtl + without);
        }

        // No router fragments IPv6, so a server that ICMP does not reach must send what every link takes.
        uint mss = Math.Min(client.SendMss + client.OptionBytes, v6 ? MinIPv6Mss : uint.MaxValue);
        if (mss < ownMss)
        {
            Set(fd, IPPROTO_TCP, TCP_MAXSEG, (int)mss);
        }

        // Its whole window may be smaller than the unit of a scaled one.
        if (client.SendScale == 0)
        {
            Set(fd, IPPROTO_TCP, WindowClamp, MaxPlainWindow);
        }
    }

    private static void Set(int fd, int level, int name, int value) =>
        _ = setsockopt(fd, level, name, &value, sizeof(int));
}
