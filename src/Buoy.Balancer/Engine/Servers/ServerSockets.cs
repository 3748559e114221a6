using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Balancer.State;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// Opens sockets to servers. It handles destinations taken from the client's port or destination address (configuration
/// manual 4.2 "server"), and source addresses set by <c>source</c>.
/// </summary>
internal sealed unsafe class ServerSockets(
    ShardContext shard, ClientDestinations destinations, RuleStreams streams, SniNames names)
{
    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly BalancerConfig _config = shard.Config;
    private readonly ServerTable _servers = shard.Servers;
    private readonly ClientDestinations _destinations = destinations;

    /// <summary>Returned instead of a socket when all local ports towards that server are in use.</summary>
    public const int NoFreePort = int.MinValue;

    /// <summary>The maximum number of ports of a source range that are tried for one connection.</summary>
    private const int MaxPorts = 64;

    /// <summary>The offset of the next port to try in a source port range.</summary>
    private uint _nextPort;

    /// <summary>Until this time (ms), another failure to bind a source is not logged.</summary>
    private long _sourceQuietUntil;

    /// <summary>For each reusable connection, the epoch that its server had when it was opened.</summary>
    private int[] _epochs = [];

    /// <summary>The epoch of the socket that was opened last.</summary>
    public int LastEpoch { get; private set; }

    public int EpochOf(Link* s) => _epochs[s->Index];

    public void SetEpoch(Link* s, int epoch)
    {
        if (s->Has(LinkFlags.Plain))
        {
            return;
        }

        if (_epochs.Length <= s->Index)
        {
            Array.Resize(ref _epochs, Math.Max(s->Index + 1, 2 * _epochs.Length));
        }

        _epochs[s->Index] = epoch;
    }

    /// <summary>Whether the server's address or TLS settings have changed since the connection was opened.</summary>
    public bool IsRetired(Link* s) => EpochOf(s) != Volatile.Read(ref _servers[s->Server].Epoch);

    /// <summary>
    /// Writes the address to connect to for a server that takes its port or address from the client's destination.
    /// Returns the address's size, or 0 if there is no destination (a client on a Unix socket).
    /// </summary>
    private uint FollowedTarget(Stream* c, in State.ServerSlot slot, SocketAddressBytes* into)
    {
        if (_destinations.Of(c) is not { } destination)
        {
            return 0;
        }

        int port = slot.MapPort != 0 ? (destination.Port + slot.Port) & ushort.MaxValue : slot.Port;
        if (slot.AnyAddress != 0)
        {
            return Sockets.Write(Sockets.Unmapped(destination.Address), port, into);
        }

        fixed (byte* a = slot.Address)
        {
            return Sockets.Write(slot.Family, a, port, into);
        }
    }

    /// <summary>
    /// Opens a socket and starts connecting it to the stream's server. Returns a negative value on failure;
    /// <paramref name="resources"/> is then true if the cause is local, so that retrying is useless.
    /// </summary>
    /// <param name="fromNode">True to connect from the node's own address, and not from a floating IP.</param>
    public int Open(Stream* c, out bool resources, bool fromNode = false)
    {
        ref var slot = ref _servers[c->Server];

        // The epoch is read before the address, because an old address must never get the new epoch.
        LastEpoch = Volatile.Read(ref slot.Epoch);
        SocketAddressBytes address = default;
        uint size = 0;
        int family = slot.Family;
        if ((slot.MapPort | slot.AnyAddress) != 0)
        {
            size = FollowedTarget(c, slot, &address);
            family = *(ushort*)&address;
            if (size == 0)
            {
                resources = true;
                return -1;
            }
        }
        else if (family != ServerTable.UnixFamily)
        {
            fixed (byte* a = slot.Address)
            {
                size = Sockets.Write(family, a, slot.Port, &address);
            }
        }

        if (_config.Servers[c->Server].SocketPair is { } channel)
        {
            int fd = PassedConnections.Connect(channel);
            resources = fd is -EMFILE or -ENFILE;
            _shard.NoteDescriptor(resources ? int.MaxValue : fd);
            return fd;
        }

        if (_config.Servers[c->Server].Socks4 is { } proxy)
        {
            size = Sockets.Write(proxy.Address, proxy.Port, &address);
            family = *(ushort*)&address;
        }

        return Open(c, family, &address, size, fromNode, out resources);
    }

    /// <summary>
    /// Opens a socket and starts connecting it to the given address. Returns a negative value on failure;
    /// <paramref name="resources"/> is then true if the cause is local, so that retrying is useless.
    /// </summary>
    private int Open(Stream* c, int family, SocketAddressBytes* address, uint size, bool fromNode, out bool resources)
    {
        var source = size > 0 ? SourceOf(c->Server) : null;
        bool mayLeave = !fromNode && _plane.Splices is not null;
        for (int left = Range(source); ; left--)
        {
            resources = true;
            const int Kind = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
            int fd = _config.Servers[c->Server].Namespace is { } space
                ? space.Socket(family, Kind) : socket(family, Kind, 0);
            if (fd < 0)
            {
                LogExhausted(c->Backend, _shard.Errno);
                return fd;
            }

            _shard.NoteDescriptor(fd);
            if (c->HoldLength > 0)
            {
                // The pending data will acknowledge the server's SYN-ACK, which saves one packet and one wakeup.
                int off = 0;
                _ = setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof(int));
            }

            if (_config.Servers[c->Server].TcpUserTimeout is { } patience)
            {
                _ = setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &patience, sizeof(int));
            }

            if (_config.Proxies[c->Backend].TcpKeepAliveServer)
            {
                ListenerFactory.KeepAlive(fd, on: true, _config.Proxies[c->Backend].ServerKeepAlive);
            }

            if ((_config.Global.Tuning.ServerReceive | _config.Global.Tuning.ServerSend) != 0)
            {
                ListenerFactory.Buffers(fd, _config.Global.Tuning.ServerReceive, _config.Global.Tuning.ServerSend);
            }

            if (streams.Of(c) is { } st)
            {
                Sockets.MarkPackets(fd, st.ServerTos ?? -1L, st.ServerMark ?? -1L);
            }

            if (_config.Proxies[c->Backend].NoLinger)
            {
                Sockets.ResetAtClose(fd);
            }

            if (source is not null && !BindSource(c, fd, family, source))
            {
                _ = close(fd);
                return -1;
            }

            if (mayLeave)
            {
                _plane.Splices!.Sources.Bind(c, fd, _shard.Now);
            }

            resources = false;
            int failed = size == 0
                ? Sockets.ConnectUnix(fd, _config.Servers[c->Server].UnixPath!) : connect(fd, address, size);
            if (failed >= 0 || _shard.Errno == EINPROGRESS)
            {
                return fd;
            }

            // EADDRNOTAVAIL: this port of the range already has a connection to this server.
            bool isTaken = _shard.Errno == EADDRNOTAVAIL;
            bool next = (isTaken && left > 1) || c->Has(StreamFlags.MayLeave);
            if (c->Has(StreamFlags.MayLeave))
            {
                // The port is taken, or the floating IP has no route to the server. The kernel then chooses the source,
                // and the stream is not spliced.
                SpliceSources.Withdraw(c, isTaken ? Splice.UnprotectedReason.Full : Splice.UnprotectedReason.NoAnswer);
            }

            mayLeave = false;
            _ = close(fd);
            if (next)
            {
                continue;
            }

            bool lacksPort = isTaken && size > 0
                && _plane.State.PortShortage.Confirm(_config.Servers[c->Server], Sockets.Read(address)!);
            return lacksPort ? NoFreePort : -1;
        }
    }

    /// <summary>Returns how many source ports are tried: those of the range, or 1 if the kernel chooses.</summary>
    private static int Range(SourceConfig? source)
    {
        if (source is null || source.Port == 0)
        {
            return 1;
        }

        return Math.Min(MaxPorts, source.LastPort - source.Port + 1);
    }

    private SourceConfig? SourceOf(int server)
    {
        var s = _config.Servers[server];
        return s.Source ?? _config.Proxies[s.Proxy].Source;
    }

    /// <summary>
    /// Binds the socket to the source interface and address before connect. Logs the reason and returns false if the
    /// kernel refuses.
    /// </summary>
    private bool BindSource(Stream* c, int fd, int family, SourceConfig source)
    {
        if (source.Interface is { } name)
        {
            byte[] text = [.. System.Text.Encoding.ASCII.GetBytes(name), 0];
            fixed (byte* p = text)
            {
                if (setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, p, (uint)text.Length) < 0)
                {
                    return Refuse(c, $"bind to interface '{name}'", _shard.Errno);
                }
            }
        }

        SocketAddressBytes own = default;
        uint length;
        switch (source.Use)
        {
            case UseSource.Client or UseSource.ClientIp when Sockets.Read(&c->Address) is { } client:
                length = Sockets.Write(
                    Sockets.Unmapped(client.Address), source.Use == UseSource.Client ? client.Port : 0, &own);
                return *(ushort*)&own == family && BindForeign(c, fd, family, &own, length);
            case UseSource.Header when names.SourceOf(c) is { } named:
                length = Sockets.Write(Sockets.Unmapped(named), 0, &own);
                if (*(ushort*)&own == family)
                {
                    return BindForeign(c, fd, family, &own, length);
                }

                return BindOwn(c, fd, family, source);
            case UseSource.Address:
                length = Sockets.Write(source.UseAddress!.Address, source.UseAddress.Port, &own);
                return BindForeign(c, fd, family, &own, length);
            default:
                return BindOwn(c, fd, family, source);
        }
    }

    private bool BindForeign(Stream* c, int fd, int family, SocketAddressBytes* address, uint length)
    {
        int one = 1;
        bool six = family == AF_INET6;
        _ = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(int));
        int level = six ? IPPROTO_IPV6 : IPPROTO_IP;
        int option = six ? IPV6_TRANSPARENT : IP_TRANSPARENT;
        if (setsockopt(fd, level, option, &one, sizeof(int)) == 0 && bind(fd, address, length) == 0)
        {
            return true;
        }

        return Refuse(c, "bind to tproxy source address before connect()", _shard.Errno);
    }

    private bool BindOwn(Stream* c, int fd, int family, SourceConfig source)
    {
        bool any = source.Address.Equals(System.Net.IPAddress.Any)
            || source.Address.Equals(System.Net.IPAddress.IPv6Any);
        if (any && source.Port == 0)
        {
            return true;
        }

        int one = 1;
        if (source.Port == 0)
        {
            _ = setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &one, sizeof(int));
        }
        else
        {
            _ = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(int));
        }

        uint range = (uint)(source.LastPort - source.Port + 1);
        int errno = 0;
        for (int i = Range(source); i > 0; i--)
        {
            int port = source.Port == 0 ? 0 : source.Port + (int)(_nextPort++ % range);
            SocketAddressBytes own;
            var address = any && family == AF_INET6 ? System.Net.IPAddress.IPv6Any : source.Address;
            uint length = Sockets.Write(address, port, &own);
            if (bind(fd, &own, length) == 0)
            {
                return true;
            }

            errno = _shard.Errno;
        }

        return Refuse(c, "bind to source address before connect()", errno);
    }

    /// <summary>
    /// Logs, at most once a second, why a backend's connections cannot be made. Always returns false.
    /// </summary>
    private bool Refuse(Stream* c, string what, int errno)
    {
        if (_shard.Now >= _sourceQuietUntil)
        {
            _sourceQuietUntil = _shard.Now + 1000;
            const int Emergency = 0;
            _shard.Logs.Message(c->Backend, Emergency,
                $"Cannot {what} for backend {_config.Proxies[c->Backend].Name} ({ControlSocket.ErrorText(errno)}). "
                    + $"Aborting.");
        }

        return false;
    }

    /// <summary>The minimum time (ms) between two log lines about exhausted descriptors.</summary>
    private const int ExhaustedQuiet = 10_000;

    public void LogExhausted(int proxy, int errno)
    {
        if (errno is EMFILE or ENFILE)
        {
            _plane.Shortage.Report(_shard.Now);
        }

        long until = Volatile.Read(ref _plane.ExhaustedQuietUntil);
        if (_shard.Now < until
            || Interlocked.CompareExchange(ref _plane.ExhaustedQuietUntil, _shard.Now + ExhaustedQuiet, until) != until)
        {
            return;
        }

        string what = errno switch
        {
            EMFILE => "process FD limit",
            ENFILE => "system FD limit",
            _ => "system memory limit",
        };
        _shard.Logs.Message(proxy, 0,
            $"Proxy {_config.Proxies[proxy].Name} reached {what}. Please check 'ulimit-n' and restart.");
    }

    /// <summary>Returns the address and port of the stream's server.</summary>
    public IPEndPoint? TargetOf(Stream* c)
    {
        ref var slot = ref _servers[c->Server];
        SocketAddressBytes address = default;
        if ((slot.MapPort | slot.AnyAddress) != 0)
        {
            return FollowedTarget(c, slot, &address) > 0 ? Sockets.Read(&address) : null;
        }

        fixed (byte* a = slot.Address)
        {
            _ = Sockets.Write(slot.Family, a, slot.Port, &address);
        }

        return Sockets.Read(&address);
    }

    /// <summary>
    /// Whether connections to this server are private to one client: they carry its PROXY header, come from its
    /// address, or go to its destination.
    /// </summary>
    public bool IsClientsOwn(int server)
    {
        ref var slot = ref _servers[server];
        return (slot.MapPort | slot.AnyAddress) != 0 || _config.Servers[server].SendProxy != 0
            || HasClientsSource(server);
    }

    /// <summary>Connections to this server come from the client's address (<c>usesrc</c>).</summary>
    public bool HasClientsSource(int server) => SourceOf(server) is { IsClients: true };
}
