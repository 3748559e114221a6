using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>Opens listening sockets; failures are told in HAProxy's words.</summary>
internal static unsafe class ListenerFactory
{
    /// <summary>
    /// Backlog of a bind: its own, its proxy's, its proxy's maxconn, the process's, else SOMAXCONN's 4096.
    /// </summary>
    public static int Backlog(BalancerConfig config, BindConfig bind)
    {
        var proxy = config.Proxies[bind.Proxy];
        int n = bind.Backlog ?? proxy.Backlog ?? (proxy.MaxConn > 0 ? proxy.MaxConn : config.Global.MaxConn ?? 4096);
        return Math.Max(n, 64);
    }

    /// <summary>
    /// A client that has sent nothing for so long is accepted all the same, seconds: it may wait for the server's first
    /// word.
    /// </summary>
    private const int DeferSeconds = 1;

    /// <summary>May each shard have a socket of its own? Not for Unix sockets and inherited ones.</summary>
    public static bool PerShard(BalancerConfig config, BindConfig bind) =>
        bind.EndPoint is not null && SharesPorts(config);

    /// <summary>Without <c>noreuseport</c> other processes of this user may bind the same port.</summary>
    public static bool SharesPorts(BalancerConfig config) => !config.Global.Kept.ContainsKey("noreuseport");

    /// <summary>The listening descriptor, or -1 and the message.</summary>
    public static int Open(BalancerConfig config, BindConfig bind, out string error)
    {
        error = "";
        if (bind.Fd is int inherited)
        {
            int flags = fcntl(inherited, F_GETFL, 0);
            if (flags < 0 || fcntl(inherited, F_SETFL, flags | SOCK_NONBLOCK) < 0)
            {
                error = $"cannot use inherited socket ({ErrorText(*ErrnoLocation())}) for [fd@{inherited}]";
                return -1;
            }

            // Several bind lines may name it, and each is watched and closed by itself.
            return config.Binds.Any(b => b.Fd == inherited && b.Index < bind.Index)
                ? fcntl(inherited, F_DUPFD_CLOEXEC, 0) : inherited;
        }

        return bind.UnixPath is { } path
            ? OpenUnix(path, bind, Backlog(config, bind), out error)
            : OpenInternet(config, bind, out error);
    }

    /// <summary>
    /// Makes a socket that was handed over as one that <see cref="Open"/> returns. False: it cannot be used.
    /// </summary>
    public static bool Refresh(int fd, BalancerConfig config, BindConfig bind)
    {
        int flags = fcntl(fd, F_GETFL, 0);
        if (flags < 0 || fcntl(fd, F_SETFL, flags | SOCK_NONBLOCK) < 0)
        {
            return false;
        }

        int backlog = Backlog(config, bind);
        if (bind.EndPoint is not null)
        {
            Set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
            KeepAlive(fd, config.Proxies[bind.Proxy].TcpKeepAliveClient, config.Proxies[bind.Proxy].ClientKeepAlive);
            Buffers(fd, config.Global.Tuning.ClientReceive, config.Global.Tuning.ClientSend);
            Linger(fd, config.Proxies[bind.Proxy].NoLinger);
            Set(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, bind.DeferAccept ? DeferSeconds : 0);
            Tune(fd, bind);
            if (bind.TcpFastOpen)
            {
                Set(fd, IPPROTO_TCP, TCP_FASTOPEN, backlog);
            }
        }

        return listen(fd, backlog) == 0;
    }

    /// <summary>
    /// Ends listening until the next listen(2). A socket that does not listen is left alone: it would stay shut down,
    /// and so would each connection that it accepts later.
    /// </summary>
    public static void Pause(int fd)
    {
        const int SO_ACCEPTCONN = 30;
        int listens = 0;
        uint length = sizeof(int);
        if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &length) == 0 && listens != 0)
        {
            _ = shutdown(fd, SHUT_RDWR);
        }
    }

    /// <summary>option clitcpka or srvtcpka with its times.</summary>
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

    /// <summary>tune.rcvbuf and tune.sndbuf; before a connection begins.</summary>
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

    /// <summary>option nolinger, which accepted sockets inherit: closed by a reset.</summary>
    private static void Linger(int fd, bool reset)
    {
        long linger = reset ? 1 : 0; // struct linger: on or off, for no time
        _ = setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(long));
    }

    /// <summary>
    /// mss and tcp-ut, which accepted sockets inherit. A negative mss takes that much off the path's own.
    /// </summary>
    private static void Tune(int fd, BindConfig bind)
    {
        if (bind.Mss is { } mss)
        {
            int usual = 0;
            uint size = sizeof(int);
            _ = mss < 0 ? getsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &usual, &size) : 0;
            Set(fd, IPPROTO_TCP, TCP_MAXSEG, mss < 0 ? usual + mss : mss);
        }

        if (bind.TcpUserTimeout is { } patience)
        {
            Set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, patience);
        }
    }

    /// <summary>A socket that is bound to the address, or -1 and the message.</summary>
    /// <param name="type">SOCK_STREAM or SOCK_DGRAM.</param>
    public static int Bind(BalancerConfig config, BindConfig bind, IPEndPoint end, int type, out string error)
    {
        bool six = end.AddressFamily == AddressFamily.InterNetworkV6;
        int kind = type | SOCK_NONBLOCK | SOCK_CLOEXEC;
        int family = six ? AF_INET6 : AF_INET;
        int fd = bind.Namespace is { } space ? space.Socket(family, kind) : socket(family, kind, 0);
        if (fd < 0)
        {
            return Fail(-1, "cannot create receiving socket", Name(end), out error);
        }

        // With UDP it would let any other user take the port.
        Set(fd, SOL_SOCKET, SO_REUSEADDR, type == SOCK_STREAM ? 1 : 0);
        if (SharesPorts(config))
        {
            Set(fd, SOL_SOCKET, SO_REUSEPORT, 1);
        }

        if (PrepareAddress(fd, bind, end) is { } failure)
        {
            return Fail(fd, failure, Name(end), out error);
        }

        SocketAddressBytes address;
        uint length = Sockets.Write(end.Address, end.Port, &address);
        if (Buoy.Linux.DataSyscalls.bind(fd, &address, length) < 0)
        {
            return Fail(fd, "cannot bind socket", Name(end), out error);
        }

        error = "";
        return fd;
    }

    private static int OpenInternet(BalancerConfig config, BindConfig bind, out string error)
    {
        var end = bind.EndPoint!;
        int fd = Bind(config, bind, end, SOCK_STREAM, out error);
        if (fd < 0)
        {
            return fd;
        }

        // Accepted sockets inherit these two, which saves a call per connection.
        Set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
        KeepAlive(fd, config.Proxies[bind.Proxy].TcpKeepAliveClient, config.Proxies[bind.Proxy].ClientKeepAlive);
        Buffers(fd, config.Global.Tuning.ClientReceive, config.Global.Tuning.ClientSend);
        Linger(fd, config.Proxies[bind.Proxy].NoLinger);
        Tune(fd, bind);
        if (bind.DeferAccept)
        {
            Set(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, DeferSeconds);
        }

        int backlog = Backlog(config, bind);
        if (bind.TcpFastOpen)
        {
            Set(fd, IPPROTO_TCP, TCP_FASTOPEN, backlog);
        }

        if (listen(fd, backlog) < 0)
        {
            return Fail(fd, "cannot listen to socket", Name(end), out error);
        }

        error = "";
        return fd;
    }

    /// <summary>A socket of <c>dgram-bind</c>, or -1 and the message.</summary>
    public static int OpenUdp(BalancerConfig config, BindConfig bind, out string error)
    {
        var (address, name) = (DatagramAddress.Of(bind.EndPoint!), $"udp@{Name(bind.EndPoint!)}");
        int fd = socket(address.IsV6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0 || !DatagramIo.ReportDestinations(fd, address.IsV6))
        {
            return Fail(fd, "cannot create receiving socket", name, out error);
        }

        // The kernel's usual buffer holds 270 queries, which is a pause of a few ms.
        const int ForceBuffer = 33, UsualBuffer = 2 << 20;
        int buffer = config.Global.Tuning.ClientReceive is > 0 and var given ? given : UsualBuffer;
        Buffers(fd, Set(fd, SOL_SOCKET, ForceBuffer, buffer) == 0 ? 0 : buffer, config.Global.Tuning.ClientSend);
        Set(fd, SOL_SOCKET, SO_REUSEPORT, SharesPorts(config) ? 1 : 0);
        error = PrepareAddress(fd, bind, bind.EndPoint!)
            ?? (Buoy.Linux.DataSyscalls.bind(fd, &address, address.Length) < 0 ? "cannot bind socket" : "");
        return error.Length == 0 ? fd : Fail(fd, error, name, out error);
    }

    /// <summary>Sets the options that decide what a socket may bind to. Gives what has failed, or null.</summary>
    private static string? PrepareAddress(int fd, BindConfig bind, IPEndPoint end)
    {
        bool six = end.AddressFamily == AddressFamily.InterNetworkV6;
        if (six && bind.V6Only is { } only)
        {
            Set(fd, IPPROTO_IPV6, IPV6_V6ONLY, only ? 1 : 0);
        }

        int level = six ? IPPROTO_IPV6 : IPPROTO_IP;
        if (bind.Transparent && Set(fd, level, six ? IPV6_TRANSPARENT : IP_TRANSPARENT, 1) < 0)
        {
            return "cannot make receiving socket transparent";
        }

        // A standby listens before its node has the floating IP.
        if (Environment.GetEnvironmentVariable("BUOY_FLOATING_IPS")?.Split(',').Contains($"{end.Address}") == true)
        {
            const int freeBind = 15;
            Set(fd, IPPROTO_IP, freeBind, 1);
        }

        if (bind.Interface is { } device)
        {
            byte[] name = Encoding.UTF8.GetBytes(device + "\0");
            fixed (byte* p = name)
            {
                if (setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, p, (uint)name.Length) < 0)
                {
                    return $"cannot bind receiver to device '{device}'";
                }
            }
        }

        return null;
    }

    /// <summary>Bound under a temporary name and renamed, so that the path always leads to a listener.</summary>
    private static int OpenUnix(string path, BindConfig bind, int backlog, out string error)
    {
        const int PathOffset = 2;
        const int MaxPath = 107;
        bool isAbstract = path.StartsWith('\0');
        string temporary = isAbstract ? path : $"{path}.{Environment.ProcessId}.tmp";
        byte[] name = Encoding.UTF8.GetBytes(temporary);
        if (name.Length > MaxPath)
        {
            error = $"socket path too long (max {MaxPath}) for [{path}]";
            return -1;
        }

        int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0)
        {
            return Fail(-1, "cannot create UNIX socket", path, out error, unix: true);
        }

        var address = stackalloc byte[PathOffset + MaxPath + 1];
        new Span<byte>(address, PathOffset + MaxPath + 1).Clear();
        *(ushort*)address = AF_UNIX;
        name.CopyTo(new Span<byte>(address + PathOffset, MaxPath));

        // The original's abstract names are as long as the address can be, filled up with zeros.
        int addressLength = PathOffset
            + (path is ['\0', .., '\0'] ? name.Length - 1 : (isAbstract ? MaxPath : name.Length) + 1);
        if (Buoy.Linux.DataSyscalls.bind(fd, address, (uint)addressLength) < 0)
        {
            return Fail(fd, "cannot bind UNIX socket", Shown(path), out error, unix: true);
        }

        if (listen(fd, backlog) < 0)
        {
            return Fail(fd, "cannot listen to UNIX socket", Shown(path), out error, unix: true);
        }

        error = "";
        if (isAbstract)
        {
            return fd;
        }

        int owner = bind.UnixUser is null && bind.UnixGroup is null ? 0
            : ControlSocket.ChangeOwner(temporary, bind.UnixUser ?? -1, bind.UnixGroup ?? -1);
        if (owner < 0 || (bind.UnixMode is { } mode && (owner = ControlSocket.ChangeMode(temporary, mode)) < 0))
        {
            _ = close(fd);
            File.Delete(temporary);
            error = $"cannot change UNIX socket ownership ({ControlSocket.ErrorText(-owner)}) [{path}]";
            return -1;
        }

        try
        {
            File.Move(temporary, path, overwrite: true);
        }
        catch (IOException e)
        {
            _ = close(fd);
            error = $"cannot bind UNIX socket ({e.Message}) [{path}]";
            return -1;
        }

        return fd;
    }

    private static int Fail(int fd, string what, string where, out string error, bool unix = false)
    {
        error = $"{what} ({ErrorText(*ErrnoLocation())}) {(unix ? "" : "for ")}[{where}]";
        if (fd >= 0)
        {
            _ = close(fd);
        }

        return -1;
    }

    private static string Shown(string path) => path is ['\0', .. var name, '\0'] ? "abnsz@" + name
        : path.StartsWith('\0') ? "abns@" + path[1..] : path;

    private static string Name(IPEndPoint end) => $"{end.Address}:{end.Port}";

    private static int Set(int fd, int level, int name, int value) => setsockopt(fd, level, name, &value, sizeof(int));
}
