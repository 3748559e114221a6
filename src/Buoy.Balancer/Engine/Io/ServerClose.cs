using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Decides how the socket of an HTTP server ends. <see cref="Wire{TPoller}"/> asks for each socket that it closes, so
/// no other code chooses between a FIN and a reset.
/// <para>
/// The side that sends the first FIN keeps its port in TIME_WAIT for a minute. With the kernel's defaults, 470 such
/// closes a second use up all ports towards one server. So:
/// </para>
/// <list type="number">
/// <item>If the server has closed first, the socket is simply closed.</item>
/// <item>If the server has all bytes, the reset is sent at once. Only a close_notify of TLS precedes it.</item>
/// <item>Otherwise the kernel delivers the rest and a FIN, and sends the reset when those are acknowledged. Only a FIN
/// of the server that crosses ours then leaves a port in TIME_WAIT.</item>
/// </list>
/// TCP streams and tunnels are not concerned. They pass on what their client does.
/// </summary>
internal static unsafe class ServerClose
{
    private const int TCP_LINGER2 = 8;

    /// <summary>To be called after the last bytes of HTTP, and before a close_notify. True: it is reset at once.
    /// </summary>
    public static bool Prepare(Link* link)
    {
        if (!IsOpenHttpServer(link))
        {
            return false;
        }

        if (!link->Has(LinkFlags.MayHaveUnreadBody) && TcpNumbers.Unacknowledged(link->Fd) == 0)
        {
            Sockets.ResetAtClose(link->Fd);
            return true;
        }

        // tcp(7): without a time in FIN_WAIT2, the acknowledgement of the FIN gets a reset.
        int noTime = -1;
        _ = setsockopt(link->Fd, IPPROTO_TCP, TCP_LINGER2, &noTime, sizeof(int));
        return false;
    }

    /// <summary>A close_notify waits to travel with the FIN, and a reset would discard it.</summary>
    public static void SendCloseNotify(Link* link, bool isReset)
    {
        if (isReset)
        {
            // Setting this option sends what waits.
            int on = 1;
            _ = setsockopt(link->Fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(int));
        }
    }

    /// <summary>A FastCGI server always closes, and is reset all the same. That spares it a TIME_WAIT each time.
    /// </summary>
    private static bool IsOpenHttpServer(Link* link)
    {
        bool hasOwnSocket = link->Kind == LinkKind.Server && link->Fd >= 0 && !link->Has(LinkFlags.Stream);
        bool speaksHttp = !link->Has(LinkFlags.Plain | LinkFlags.Tunnel | LinkFlags.Side);
        bool hasClosed = link->Has(LinkFlags.ReadHangUp) && !link->Has(LinkFlags.Gateway);
        return hasOwnSocket && speaksHttp && !hasClosed;
    }
}
