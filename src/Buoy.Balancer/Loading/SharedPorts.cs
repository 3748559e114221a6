using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Finds frontends that bind the same address and port. The kernel allows that, and gives each client to one of them.
/// </summary>
internal static class SharedPorts
{
    public static void Warn(LoadingContext context, IEnumerable<ProxyConfig> proxies)
    {
        var ports = from proxy in proxies
                    where !proxy.Disabled
                    from bind in proxy.Binds
                    where bind.EndPoint is { Port: > 0 }
                    let isUdp = bind.Quic is not null || proxy.Udp is not null
                    group (proxy.Name, Bind: bind) by (bind.EndPoint, isUdp, bind.Interface, bind.Namespace?.Name);

        // Clashes are reported once per pair of bind lines. Two port ranges would otherwise give a warning for each
        // port.
        var clashes = from port in ports
                      let first = port.First()
                      from other in port
                      where other.Name != first.Name
                      select (First: first, Other: other);
        foreach (var (first, other) in clashes.DistinctBy(static c => (c.First.Bind.Place, c.Other.Bind.Place)))
        {
            context.Advise($"config : parsing [{other.Bind.Place}] : '{other.Name}' binds port "
                + $"{other.Bind.EndPoint!.Port} on the same address as '{first.Name}' at [{first.Bind.Place}], so "
                + "clients are split between them at random. Merge the two sections, or change one port.");
        }
    }
}
