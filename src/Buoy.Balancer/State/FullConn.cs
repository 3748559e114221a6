using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.State;

/// <summary>
/// The default of <c>fullconn</c>: a tenth of the connections that the frontends leading to a backend may have together
/// (configuration manual 4.2).
/// </summary>
internal static class FullConn
{
    private const int Tenth = 10;

    /// <summary>Returns the default for each proxy, which is at least 1.</summary>
    /// <param name="proxies">All sections.</param>
    /// <param name="limit">The maxconn that is assumed for a frontend without one.</param>
    public static int[] Defaults(IReadOnlyList<ProxyConfig> proxies, int limit)
    {
        long[] sums = new long[proxies.Count];
        foreach (var f in proxies.Where(p => p.HasFrontend))
        {
            foreach (int target in FrontendChains.BackendsOf(f))
            {
                sums[target] += f.MaxConn > 0 ? f.MaxConn : limit;
            }
        }

        return [.. sums.Select(sum => (int)Math.Clamp((sum + Tenth - 1) / Tenth, 1, int.MaxValue))];
    }
}
