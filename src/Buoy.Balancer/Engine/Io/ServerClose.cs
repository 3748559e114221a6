using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Decides how the socket of an HTTP server ends. <see cref="Wire{TPoller}"/> asks for each socket that it closes, so
/// no other code chooses between a FIN and a reset.
/// <para>
/// The side that sends the first FIN keeps its port in TIME_WAIT for a minute. With the kernel's defaults, 470 such
/// closes a second use up all ports towards one server. So every connection ends with a reset:
/// </para>
/// <list type="number">
/// <item>If the server has all bytes, the reset is sent at once. Only a close_notify of TLS precedes it.</item>
/// <item>Otherwise the kernel delivers the rest and a FIN, and sends the reset when those are acknowledged. Only a FIN
/// of the server that crosses ours then leaves a port in TIME_WAIT.</item>
/// </list>
/// TCP streams and tunnels are not concerned. They pass on what their client does.
/// </summary>
internal static unsafe class ServerClose
{
    private const int TCP_LINGER2 = 8;

    public static bool AppliesTo(Link* link) => link->Kind == LinkKind.Server && link->Fd >= 0
        && !link->Has(LinkFlags.Plain | LinkFlags.Tunnel | LinkFlags.Stream | LinkFlags.Side);

    /// <summary>To be called after the last bytes of HTTP, and before a close_notify. True: it is reset at once.
    /// </summary>
    public static bool Prepare(Link* server)
    {
        if (!server->Has(LinkFlags.MayHaveUnreadBody) && TcpNumbers.Unacknowledged(server->Fd) == 0)
        {
            Sockets.ResetAtClose(server->Fd);
            return true;
        }

        // tcp(7): without a time in FIN_WAIT2, the acknowledgement of the FIN gets a reset.
        int noTime = -1;
        _ = setsockopt(server->Fd, IPPROTO_TCP, TCP_LINGER2, &noTime, sizeof(int));
        return false;
    }

    /// <summary>A close_notify waits to travel with the FIN, and a reset would discard it.</summary>
    public static void SendWaitingBytes(Link* server)
    {
        int on = 1;
        _ = setsockopt(server->Fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(int));
    }
}
