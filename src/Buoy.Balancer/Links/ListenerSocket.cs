using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Links;

/// <summary>Opens the socket of a <c>bind</c> line, in any kind of section. The error messages are HAProxy's.</summary>
internal static unsafe class ListenerSocket
{
    /// <summary>
    /// The environment variable that lists the addresses that may be bound before this node has them.
    /// </summary>
    public const string FloatingVariable = "BUOY_FLOATING_IPS";

    /// <summary>
    /// With <c>defer-accept</c>, a client that has sent nothing for this many seconds is accepted anyway, because it
    /// may be waiting for the server's greeting.
    /// </summary>
    private const int DeferSeconds = 1;
    private const int AcceptsConnections = 30, FreeBind = 15;

    /// <summary>Returns a non-blocking descriptor, or -1 with an error message.</summary>
    /// <param name="backlog">Used unless the line has its own; null opens a UDP socket.</param>
    /// <param name="sharesPort">
    /// Whether to set SO_REUSEPORT, so that the next process can bind while this one still listens.
    /// </param>
    /// <param name="tune">Sets the section's options before the socket listens.</param>
    /// <param name="scheme">What an error message puts before the address, such as <c>udp@</c>.</param>
    public static int Open(
        ListenerConfig bind, int? backlog, out string error, bool sharesPort = true, Action<int>? tune = null,
        string scheme = "")
    {
        error = "";
        if (bind.Fd is int inherited)
        {
            int flags = fcntl(inherited, F_GETFL, 0);
            if (flags < 0 || fcntl(inherited, F_SETFL, flags | SOCK_NONBLOCK) < 0)
            {
                return Fail(-1, "cannot use inherited socket", $"{scheme}fd@{inherited}", out error);
            }

            tune?.Invoke(inherited);
            SetLineOptions(inherited, bind);

            // The parent may have bound the socket without listening. On a socket pair listen() fails harmlessly.
            if (backlog is { } first && !IsListening(inherited))
            {
                _ = Listen(inherited, bind, first);
            }

            return inherited;
        }

        if (bind.EndPoint is not { } end)
        {
            return OpenUnix(bind.UnixPath!, bind, bind.Backlog ?? backlog!.Value, out error);
        }

        var address = DatagramAddress.Of(end);
        string name = $"{scheme}{end.Address}:{end.Port}";
        int kind = (backlog is null ? SOCK_DGRAM : SOCK_STREAM) | SOCK_NONBLOCK | SOCK_CLOEXEC;
        int family = address.IsV6 ? AF_INET6 : AF_INET;
        int fd = bind.Namespace is { } space ? space.Socket(family, kind) : socket(family, kind, 0);
        if (fd < 0)
        {
            return Fail(-1, "cannot create receiving socket", name, out error);
        }

        // SO_REUSEADDR is only for TCP. With UDP it would let any other user take the port.
        Set(fd, SOL_SOCKET, SO_REUSEADDR, backlog is null ? 0 : 1);
        Set(fd, SOL_SOCKET, SO_REUSEPORT, sharesPort ? 1 : 0);
        tune?.Invoke(fd);
        if (PrepareAddress(fd, bind, end) is { } failure)
        {
            return Fail(fd, failure, name, out error);
        }

        // A cluster's balancer must start even if a line still names a floating IP that has been removed.
        if (Environment.GetEnvironmentVariable(FloatingVariable) is not null)
        {
            Set(fd, IPPROTO_IP, FreeBind, 1);
        }

        if (DataSyscalls.bind(fd, &address, address.Length) < 0)
        {
            return Fail(fd, "cannot bind socket", name, out error);
        }

        if (backlog is { } length && !Listen(fd, bind, length))
        {
            return Fail(fd, "cannot listen to socket", name, out error);
        }

        return fd;
    }

    /// <summary>Sets the line's TCP options, which accepted sockets inherit, and listens.</summary>
    public static bool Listen(int fd, ListenerConfig bind, int backlog)
    {
        SetLineOptions(fd, bind);
        if (bind.TcpFastOpen)
        {
            Set(fd, IPPROTO_TCP, TCP_FASTOPEN, backlog);
        }

        return listen(fd, bind.Backlog ?? backlog) == 0;
    }

    public static bool IsListening(int fd) => Get(fd, SOL_SOCKET, AcceptsConnections) != 0;

    /// <summary>
    /// Sets the line's TCP options. Options that the line does not have are cleared, in case it had them before a
    /// reload. On an <c>fd@N</c> socket they are left as the parent process set them.
    /// </summary>
    private static void SetLineOptions(int fd, ListenerConfig bind)
    {
        Put(TCP_DEFER_ACCEPT, bind.DeferAccept ? DeferSeconds : 0);
        Put(TCP_MAXSEG, bind.Mss ?? 0);
        Put(TCP_USER_TIMEOUT, bind.TcpUserTimeout ?? 0);

        void Put(int name, int value)
        {
            if (value > 0 || bind.Fd is null)
            {
                _ = Set(fd, IPPROTO_TCP, name, value);
            }
        }
    }

    /// <summary>Sets the options that decide what a socket may bind to. Returns an error message, or null.</summary>
    public static string? PrepareAddress(int fd, ListenerConfig bind, IPEndPoint end)
    {
        bool six = end.AddressFamily == AddressFamily.InterNetworkV6;
        if (six && bind.V6Only is { } only)
        {
            Set(fd, IPPROTO_IPV6, IPV6_V6ONLY, only ? 1 : 0);
        }

        int level = six ? IPPROTO_IPV6 : IPPROTO_IP;
        bool lacksPrivilege = bind.Transparent && Set(fd, level, six ? IPV6_TRANSPARENT : IP_TRANSPARENT, 1) < 0;

        // A passive node listens before it has the floating IP.
        if (lacksPrivilege
            || Environment.GetEnvironmentVariable(FloatingVariable)?.Split(',').Contains($"{end.Address}") == true)
        {
            Set(fd, IPPROTO_IP, FreeBind, 1);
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

    /// <summary>
    /// Binds the socket under a temporary name and then renames it, so that the path always leads to a listener.
    /// </summary>
    private static int OpenUnix(string path, ListenerConfig bind, int backlog, out string error)
    {
        const int MaxPath = 107;
        bool isAbstract = path.StartsWith('\0');
        string temporary = isAbstract ? path : $"{path}.{Environment.ProcessId}.tmp";
        if (Encoding.UTF8.GetByteCount(temporary) > MaxPath)
        {
            error = $"socket path too long (max {MaxPath}) for [{path}]";
            return -1;
        }

        if (!isAbstract && File.Exists(temporary))
        {
            File.Delete(temporary);
        }

        int fd = ControlSocket.ListenUnix(temporary, backlog);
        error = fd < 0 ? $"cannot bind UNIX socket ({ControlSocket.ErrorText(-fd)}) [{Shown(path)}]" : "";
        if (isAbstract || fd < 0)
        {
            return Math.Max(fd, -1);
        }

        int result = 0;
        if (bind.UnixUser is not null || bind.UnixGroup is not null)
        {
            result = ControlSocket.ChangeOwner(temporary, bind.UnixUser ?? -1, bind.UnixGroup ?? -1);
        }

        if (result >= 0 && bind.UnixMode is { } mode)
        {
            result = ControlSocket.ChangeMode(temporary, mode);
        }

        if (result < 0)
        {
            _ = close(fd);
            File.Delete(temporary);
            error = $"cannot change UNIX socket ownership ({ControlSocket.ErrorText(-result)}) [{path}]";
            return -1;
        }

        try
        {
            File.Move(temporary, path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _ = close(fd);
            File.Delete(temporary);
            error = $"cannot move the new Unix socket to its name ({e.Message}) [{path}]";
            return -1;
        }

        return fd;
    }

    private static int Fail(int fd, string what, string where, out string error)
    {
        error = $"{what} ({ErrorText(*ErrnoLocation())}) for [{where}]";
        if (fd >= 0)
        {
            _ = close(fd);
        }

        return -1;
    }

    private static string Shown(string path)
    {
        if (path is ['\0', .. var name, '\0'])
        {
            return "abnsz@" + name;
        }

        if (path.StartsWith('\0'))
        {
            return "abns@" + path[1..];
        }

        return path;
    }

    private static int Get(int fd, int level, int name)
    {
        int value = 0;
        uint size = (uint)sizeof(int);
        return getsockopt(fd, level, name, &value, &size) == 0 ? value : 0;
    }

    private static int Set(int fd, int level, int name, int value) => setsockopt(fd, level, name, &value, sizeof(int));
}
