using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Links;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>The UDP sockets of a bind. Each is read by one shard, and any shard may send on any of them.</summary>
internal sealed unsafe class QuicListener(BindConfig bind)
{
    /// <summary>All clients of a shard share one socket's buffers, for which the default is too small.</summary>
    private const int BufferBytes = 4 << 20;

    private readonly HashSet<long> _adopted = [];

    public BindConfig Bind => bind;

    public DatagramAddress Address { get; } = DatagramAddress.Of(bind.Quic!.EndPoint);

    /// <summary>Identifies the bind across processes: binds with the same name can share their sockets.</summary>
    public string Name { get; } =
        $"{bind.Quic!.EndPoint} {bind.Interface} {bind.Namespace?.Name} {bind.V6Only} {bind.Transparent}";

    public int[] Sockets { get; private set; } = [];

    /// <summary>Whether the sockets came from an older process, which has them open too.</summary>
    public bool IsInherited { get; private set; }

    public bool IsWildcardFor(in DatagramAddress local) => local.Port == Address.Port
        && bind.Quic!.EndPoint.Address.Equals(local.IsV6 ? IPAddress.IPv6Any : IPAddress.Any);

    /// <summary>
    /// Adds a socket from an older process. Returns false if another process has already passed us the same socket.
    /// </summary>
    public bool Adopt(int fd)
    {
        const int Cookie = 57;
        long identity;
        uint length = sizeof(long);
        bool isNew = getsockopt(fd, SOL_SOCKET, Cookie, &identity, &length) != 0 || _adopted.Add(identity);
        if (isNew)
        {
            Sockets = [.. Sockets, fd];
        }

        return isNew;
    }

    /// <summary>
    /// Opens sockets in addition to the inherited ones, until each shard has one. Returns an error message if there is
    /// no socket at all, otherwise null.
    /// </summary>
    public string? Open(BalancerConfig config, int shards, InheritedListeners? inherited)
    {
        // After a crash, only the cluster's daemon still has the old sockets open.
        if (Sockets.Length <= 0)
        {
            Sockets = inherited?.TakeDatagrams(bind.Quic!.EndPoint, bind.Interface) ?? [];
        }

        IsInherited = Sockets.Length > 0;
        string error = "";
        while (Sockets.Length < (ListenerFactory.SharesPorts(config) ? shards : 1))
        {
            int fd = ListenerSocket.Open(
                bind with { EndPoint = bind.Quic!.EndPoint }, backlog: null, out error,
                ListenerFactory.SharesPorts(config));
            if (fd < 0)
            {
                break;
            }

            Sockets = [.. Sockets, fd];
        }

        Array.ForEach(Sockets, Tune);
        return Sockets.Length > 0 ? null : error;
    }

    private void Tune(int fd)
    {
        const int DiscoverV4 = 10, DiscoverV6 = 23, Probe = 3;
        _ = DatagramIo.ReportDestinations(fd, Address.IsV6);

        // QUIC packets must not be fragmented, and ngtcp2 finds the path's MTU itself (RFC 9000, 14).
        _ = Set(fd, IPPROTO_IP, DiscoverV4, Probe);
        if (Address.IsV6)
        {
            _ = Set(fd, IPPROTO_IPV6, DiscoverV6, Probe);
        }

        Enlarge(fd);
    }

    /// <summary>
    /// Enlarges the socket's buffers. Without root privileges they grow only as far as the system's limits allow.
    /// </summary>
    public static void Enlarge(int fd)
    {
        const int ForceSend = 32, ForceReceive = 33;
        _ = Set(fd, SOL_SOCKET, ForceSend, BufferBytes) || Set(fd, SOL_SOCKET, SO_SNDBUF, BufferBytes);
        _ = Set(fd, SOL_SOCKET, ForceReceive, BufferBytes) || Set(fd, SOL_SOCKET, SO_RCVBUF, BufferBytes);
    }

    private static bool Set(int fd, int level, int name, int value) =>
        setsockopt(fd, level, name, &value, sizeof(int)) == 0;
}
