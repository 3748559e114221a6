using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.State;

/// <summary>
/// Remembers the backends for which a connect has found no free local port. That is a limit of this node, and says
/// nothing about the servers. Any thread may call it.
/// </summary>
internal sealed class PortShortage(int proxies)
{
    /// <summary>A shortage lasts this long after the last failed connect, and is logged once in that time.</summary>
    private const int LastsMs = 10_000;

    private readonly long[] _lastsUntil = new long[proxies];
    private readonly long[] _mutedUntil = new long[proxies];

    /// <summary>Logs the shortage of the backend with that index.</summary>
    public Action<int>? Log { get; set; }

    public bool Affects(int backend) => EventLoop.Now < Volatile.Read(ref _lastsUntil[backend]);

    /// <summary>
    /// Called when a connect has failed with EADDRNOTAVAIL. If the cause is a lack of local ports, records that and
    /// returns true.
    /// </summary>
    public bool Confirm(ServerConfig server, IPEndPoint destination)
    {
        if (!HasSourceAddress(server, destination))
        {
            return false;
        }

        long now = EventLoop.Now;
        Volatile.Write(ref _lastsUntil[server.Proxy], now + LastsMs);
        ref long silentUntil = ref _mutedUntil[server.Proxy];
        long until = Volatile.Read(ref silentUntil);
        if (now >= until && Interlocked.CompareExchange(ref silentUntil, now + LastsMs, until) == until)
        {
            Log?.Invoke(server.Proxy);
        }

        return true;
    }

    /// <summary>
    /// Returns false if the error may instead mean that the node has no usable source address, which is possible with
    /// IPv6. Connecting a UDP socket shows that without sending anything.
    /// </summary>
    private static bool HasSourceAddress(ServerConfig server, IPEndPoint destination)
    {
        if (destination.AddressFamily == AddressFamily.InterNetwork)
        {
            return true;
        }

        int fd = server.Namespace is null ? ControlSocket.ConnectUdp(destination, null) : -1;
        if (fd < 0)
        {
            return false;
        }

        ControlSocket.Close(fd);
        return true;
    }
}
