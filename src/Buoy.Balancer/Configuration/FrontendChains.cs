using System.Net;

namespace Buoy.Balancer.Configuration;

/// <summary>Frontends that pass their clients to another frontend of the same process.</summary>
public static class FrontendChains
{
    public static IEnumerable<(ProxyConfig Outer, ProxyConfig Inner)> Of(BalancerConfig config) =>
        (from outer in config.Proxies
         where outer is { HasFrontend: true, Disabled: false, Udp: null, Binds.Count: > 0 }
         from server in BackendsOf(outer).SelectMany(backend => config.Proxies[backend].Servers)
         from bind in config.Binds
         where bind.Proxy != outer.Index && !config.Proxies[bind.Proxy].Disabled && Reaches(server, bind)
         select (Outer: outer, Inner: config.Proxies[bind.Proxy]))
        .DistinctBy(static chain => (chain.Outer.Index, chain.Inner.Index));

    /// <summary>
    /// Returns the backends to which a frontend can send its clients. Names that are computed at run time are not
    /// included.
    /// </summary>
    internal static HashSet<int> BackendsOf(ProxyConfig frontend)
    {
        HashSet<int> backends = [frontend.DefaultBackend ?? frontend.Index];
        backends.UnionWith(frontend.Rules?.Backends.Select(static b => b.Backend).Where(static b => b >= 0) ?? []);
        if (frontend.HasBackend)
        {
            backends.Add(frontend.Index);
        }

        return backends;
    }

    internal static bool IsOwnListener(BalancerConfig config, ServerConfig server) =>
        config.Binds.Any(bind => !config.Proxies[bind.Proxy].Disabled && Reaches(server, bind));

    public static bool IsWildcard(IPAddress address) =>
        address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    internal static bool Reaches(ServerConfig server, BindConfig bind)
    {
        if (server.UnixPath is not null)
        {
            return server.UnixPath == bind.UnixPath;
        }

        var address = server.Host == "localhost" ? IPAddress.Loopback : server.Address;
        if (address is null || bind.EndPoint is not { } end || end.Port != server.Port)
        {
            return false;
        }

        return address.Equals(end.Address) || (IsWildcard(end.Address) && IPAddress.IsLoopback(address));
    }
}
