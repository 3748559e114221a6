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

    private static bool Reaches(ServerConfig server, BindConfig bind)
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

        bool isWildcard = end.Address.Equals(IPAddress.Any) || end.Address.Equals(IPAddress.IPv6Any);
        return address.Equals(end.Address) || (isWildcard && IPAddress.IsLoopback(address));
    }
}
