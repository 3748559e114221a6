using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Host;

/// <summary>
/// Takes from a loaded configuration what a candidate must not or cannot do. Frontends, rules, certificates and
/// backends stay as they are.
/// </summary>
internal static class CandidateConfig
{
    private const int MaxConn = 100;

    public static BalancerConfig Of(BalancerConfig config)
    {
        var binds = config.Binds.Select(Isolated).ToList();
        var servers = config.Servers.Select(server => AlwaysUp(server, config.Global.Chroot)).ToList();
        return config with
        {
            Global = config.Global with
            {
                Logs = [], StatsSockets = [], StatsFile = null, NbThread = 1, MaxConn = MaxConn, UlimitN = null,
                ConnectionRate = 0, SessionRate = 0, Tuning = config.Global.Tuning with { TlsRate = 0 },
            },
            Binds = binds,
            Servers = servers,
            Proxies = [.. config.Proxies.Select(proxy => Quiet(proxy, binds, servers))],
            OtherLogs = [.. config.OtherLogs.Select(static _ => (IReadOnlyList<Logging.LogTargetConfig>)[])],
            Rings = [],
            LogForwards = [],
            SavedServers = new Dictionary<(string, string), SavedServer>(),
            Extensions = [.. config.Extensions.Where(static extension => extension is not ITransport)],
        };
    }

    /// <summary>No stream connects to a server that has a name, so any address will do, but for localhost.</summary>
    public static InitialAddresses AddressesOf(BalancerConfig config)
    {
        var unreachable = IPAddress.Parse("192.0.2.0");
        return new([.. config.Servers.Select(Of)], []);

        IPAddress? Of(ServerConfig server)
        {
            if (!server.IsName)
            {
                return server.Address;
            }

            return server.Host == "localhost" ? IPAddress.Loopback : unreachable;
        }
    }

    private static ProxyConfig Quiet(ProxyConfig proxy, List<BindConfig> binds, List<ServerConfig> servers) =>
        proxy with
        {
            Binds = [.. proxy.Binds.Select(bind => binds[bind.Index])],
            Servers = [.. proxy.Servers.Select(server => servers[server.Index])],
            Disabled = proxy.Disabled || proxy.Udp is not null,
            Logs = [],
            EmailAlert = null,
            Source = null,
            MaxConn = 0,
            SessionRate = 0,
            Retries = 0,

            // Both candidates of a comparison must choose the same server.
            Balance = proxy.Balance.TakesTurns ? new("first", null) : proxy.Balance,
        };

    /// <summary>
    /// A network namespace does not hide paths, so a Unix socket gets an abstract name. A bind that takes no TCP client
    /// here keeps its index, under a name that nobody asks for.
    /// </summary>
    private static BindConfig Isolated(BindConfig bind)
    {
        bind = bind with { Interface = null, Namespace = null, DeferAccept = false, MaxConn = null };
        if (bind.Quic is not null || bind.Fd is not null)
        {
            return bind with
            {
                UnixPath = $"\0unused{bind.Index}", EndPoint = null, Quic = null, Tls = null, Fd = null,
                IsSocketPair = false,
            };
        }

        return bind with { UnixPath = Abstract(bind.UnixPath) };
    }

    private static ServerConfig AlwaysUp(ServerConfig server, string? root) => server with
    {
        // A listener's path is bound before the chroot, and a server's is opened after it.
        UnixPath = Abstract(server.UnixPath is ['/', ..] path ? root?.TrimEnd('/') + path : server.UnixPath),
        SocketPair = null, Namespace = null, Source = null, Socks4 = null,
        Check = false, Agent = null, Track = null, InitialState = null, Resolvers = null, SlowStart = null,
        Observe = default,
    };

    private static string? Abstract(string? path) => path is null or ['\0', ..] ? path : '\0' + path;
}
