using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Links;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>Opens the listeners of proxies, with the settings of their sections.</summary>
internal static unsafe class ListenerFactory
{
    /// <summary>
    /// Backlog of a bind: its own, its proxy's, its proxy's maxconn, the process's, else SOMAXCONN's 4096.
    /// </summary>
    public static int Backlog(BalancerConfig config, BindConfig bind)
    {
        var proxy = config.Proxies[bind.Proxy];
        int n = proxy.Backlog ?? (proxy.MaxConn > 0 ? proxy.MaxConn : config.Global.MaxConn ?? 4096);
        return bind.Backlog ?? Math.Max(n, 64);
    }

    /// <summary>
    /// Whether each shard may have its own socket. That is not possible for Unix sockets and inherited descriptors.
    /// </summary>
    public static bool PerShard(BalancerConfig config, BindConfig bind) =>
        bind.EndPoint is not null && SharesPorts(config);

    /// <summary>Without <c>noreuseport</c> other processes of this user may bind the same port.</summary>
    public static bool SharesPorts(BalancerConfig config) => !config.Global.Kept.ContainsKey("noreuseport");

    /// <summary>Returns the listening descriptor, or -1 and an error message.</summary>
    public static int Open(BalancerConfig config, BindConfig bind, out string error)
    {
        int fd = ListenerSocket.Open(
            bind, Backlog(config, bind), out error, SharesPorts(config), fd => Tune(fd, config, bind));

        // Several bind lines may name one descriptor, and each is watched and closed by itself.
        if (fd == bind.Fd && config.Binds.Any(b => b.Fd == fd && b.Index < bind.Index))
        {
            return fcntl(fd, F_DUPFD_CLOEXEC, 0);
        }

        return fd;
    }

    /// <summary>
    /// Configures a socket that was handed over like one that <see cref="Open"/> returns. Returns false if it cannot be
    /// used.
    /// </summary>
    public static bool Refresh(int fd, BalancerConfig config, BindConfig bind)
    {
        int flags = fcntl(fd, F_GETFL, 0);
        if (flags < 0 || fcntl(fd, F_SETFL, flags | SOCK_NONBLOCK) < 0)
        {
            return false;
        }

        if (bind.EndPoint is not null)
        {
            Tune(fd, config, bind);
        }

        return ListenerSocket.Listen(fd, bind, Backlog(config, bind));
    }

    /// <summary>
    /// Ends listening until the next listen(2). A socket that does not listen is left alone: it would stay shut down,
    /// and so would each connection that it accepts later.
    /// </summary>
    public static void Pause(int fd)
    {
        if (ListenerSocket.IsListening(fd))
        {
            _ = shutdown(fd, SHUT_RDWR);
        }
    }

    /// <summary>Applies <c>option clitcpka</c> or <c>option srvtcpka</c> and its timings.</summary>
    public static void KeepAlive(int fd, bool on, KeepAliveConfig? times)
    {
        Set(fd, SOL_SOCKET, SO_KEEPALIVE, on ? 1 : 0);
        if (!on || times is null)
        {
            return;
        }

        SetIf(fd, IPPROTO_TCP, TCP_KEEPCNT, times.Count);
        SetIf(fd, IPPROTO_TCP, TCP_KEEPIDLE, times.Idle);
        SetIf(fd, IPPROTO_TCP, TCP_KEEPINTVL, times.Interval);
    }

    /// <summary>Applies tune.rcvbuf and tune.sndbuf. It must be called before the connection is established.</summary>
    public static void Buffers(int fd, int receive, int send)
    {
        SetIf(fd, SOL_SOCKET, SO_RCVBUF, receive);
        SetIf(fd, SOL_SOCKET, SO_SNDBUF, send);
    }

    private static void SetIf(int fd, int level, int name, int value)
    {
        if (value > 0)
        {
            Set(fd, level, name, value);
        }
    }

    /// <summary>
    /// Applies <c>option nolinger</c>, which makes a close send a reset. Accepted sockets inherit it.
    /// </summary>
    private static void Linger(int fd, bool reset)
    {
        long linger = reset ? 1 : 0; // This is a struct linger: on or off, with a time of 0.
        _ = setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(long));
    }

    /// <summary>Accepted sockets inherit these options, which saves calls for each connection.</summary>
    private static void Tune(int fd, BalancerConfig config, BindConfig bind)
    {
        Set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
        Buffers(fd, config.Global.Tuning.ClientReceive, config.Global.Tuning.ClientSend);
        var proxy = config.Proxies[bind.Proxy];
        Linger(fd, proxy.NoLinger);

        // An inherited socket keeps what its unit's KeepAlive= has set.
        if (bind.Fd is null || proxy.TcpKeepAliveClient)
        {
            KeepAlive(fd, proxy.TcpKeepAliveClient, proxy.ClientKeepAlive);
        }
    }

    /// <summary>Opens a socket for <c>dgram-bind</c>. Returns its descriptor, or -1 and an error message.</summary>
    public static int OpenUdp(BalancerConfig config, BindConfig bind, out string error)
    {
        // The kernel's default buffer holds 270 queries, which covers a pause of only a few ms.
        const int ForceBuffer = 33, UsualBuffer = 2 << 20;
        int configured = config.Global.Tuning.ClientReceive;
        int buffer = configured > 0 ? configured : UsualBuffer;
        return ListenerSocket.Open(bind, backlog: null, out error, SharesPorts(config), scheme: "udp@", tune: fd =>
        {
            _ = DatagramIo.ReportDestinations(fd, bind.EndPoint!.AddressFamily == AddressFamily.InterNetworkV6);
            Buffers(fd, Set(fd, SOL_SOCKET, ForceBuffer, buffer) == 0 ? 0 : buffer, config.Global.Tuning.ClientSend);
        });
    }

    private static int Set(int fd, int level, int name, int value) => setsockopt(fd, level, name, &value, sizeof(int));
}
