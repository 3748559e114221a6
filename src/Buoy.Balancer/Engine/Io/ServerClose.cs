using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// Decides how a server socket is closed. <see cref="Wire"/> calls it for each socket that it closes.
/// <para>
/// The side that sends the first FIN keeps its port in TIME_WAIT for a minute. With the kernel's defaults, 470 such
/// closes a second use up all ports towards one server. So:
/// </para>
/// <list type="number">
/// <item>If the server has closed first, or a client's close was passed on, the socket is simply closed.</item>
/// <item>If an HTTP server has all bytes, it gets a reset at once. Only a close_notify of TLS precedes that.</item>
/// <item>Otherwise the kernel delivers the rest and a FIN, and sends the reset when those are acknowledged.</item>
/// <item>A FIN of the server that crosses that one would leave a port in TIME_WAIT. So a server that has announced its
/// close first gets a moment for it.</item>
/// </list>
/// </summary>
internal static unsafe class ServerClose
{
    /// <summary>
    /// How long to wait for a server that has announced its close. It closes right after its response, or much later.
    /// </summary>
    public const int MaxWaitMs = 50;

    private const int TCP_LINGER2 = 8;

    /// <summary>Whether to wait for the server's close (step 4 above) on a connection whose stream is over.</summary>
    public static bool AwaitsServer(Link* server)
    {
        bool isFinished = server->Mode == InMode.Done && server->OutLength == 0 && server->Parcel == 0;
        bool isOpen = !server->Has(LinkFlags.ReadHangUp | LinkFlags.OutEnd | LinkFlags.Stream);
        return server->Has(LinkFlags.SaidClose) && server->Has(LinkFlags.MayHaveUnreadBody) && isFinished && isOpen;
    }

    /// <summary>
    /// Must be called after the last bytes of HTTP, and before a close_notify. Returns true if the close will be an
    /// immediate reset.
    /// </summary>
    public static bool Prepare(Link* link)
    {
        if (!IsServerSocket(link) || HasEnded(link))
        {
            return false;
        }

        bool mayHaveUnread = link->Has(LinkFlags.MayHaveUnreadBody | LinkFlags.Plain | LinkFlags.Tunnel);
        if (!mayHaveUnread && TcpSequenceState.Unacknowledged(link->Fd) == 0)
        {
            Sockets.ResetAtClose(link->Fd);
            return true;
        }

        // tcp(7): without a time in FIN_WAIT2, the acknowledgement of the FIN gets a reset.
        int noTime = -1;
        _ = setsockopt(link->Fd, IPPROTO_TCP, TCP_LINGER2, &noTime, sizeof(int));
        return false;
    }

    /// <summary>
    /// Flushes a close_notify before a reset. It is held back to be sent with the FIN, and a reset would discard it.
    /// </summary>
    public static void SendCloseNotify(Link* link, bool isReset)
    {
        if (isReset)
        {
            // Setting this option flushes the pending output.
            int on = 1;
            _ = setsockopt(link->Fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(int));
        }
    }

    private static bool IsServerSocket(Link* link) =>
        link->Kind == LinkKind.Server && link->Fd >= 0 && !link->Has(LinkFlags.Stream | LinkFlags.Side);

    /// <summary>A FastCGI server always closes, and is reset all the same. That spares it a TIME_WAIT each time.
    /// </summary>
    private static bool HasEnded(Link* server) =>
        server->Has(LinkFlags.ReadHangUp | LinkFlags.OutEnd) && !server->Has(LinkFlags.Gateway);
}
