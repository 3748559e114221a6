namespace Buoy.Balancer.Configuration;

internal enum ProxySide { Frontend, Backend, Either }

/// <summary>
/// Finds proxies. A frontend and a backend may have the same name, so each lookup specifies the side.
/// </summary>
internal static class ProxyLookup
{
    public static ProxyConfig? FindProxy(this BalancerConfig config, ProxySide side, string? name) =>
        config.Proxies.FirstOrDefault(p => p.Has(side) && p.Name == name);

    public static ProxyConfig? FindProxy(this BalancerConfig config, ProxySide side, int id) =>
        config.Proxies.FirstOrDefault(p => p.Has(side) && p.Id == id);

    private static bool Has(this ProxyConfig proxy, ProxySide side) =>
        side == ProxySide.Either || (side == ProxySide.Frontend ? proxy.HasFrontend : proxy.HasBackend);
}
