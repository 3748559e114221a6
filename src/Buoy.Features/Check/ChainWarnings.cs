using Buoy.Balancer.Configuration;

namespace Buoy.Features.Check;

/// <summary>
/// Warns of chained frontends, which deadlock if the clients of the outer ones can use up the global maxconn.
/// </summary>
internal static class ChainWarnings
{
    public static IEnumerable<ConfigWarning> Of(BalancerConfig config)
    {
        var chains = FrontendChains.Of(config).DistinctBy(static chain => chain.Outer.Index).ToList();
        int all = config.Global.MaxConn > 0 ? config.Global.MaxConn.Value : int.MaxValue;
        if (chains.Sum(chain => MaxClients(chain.Outer, all)) < all)
        {
            return [];
        }

        int share = Math.Max(1, all / 2 / chains.Count);
        string limit = all == int.MaxValue ? "a 'maxconn'" : $"'maxconn {share}'";
        return from chain in chains
               where MaxClients(chain.Outer, all) > share
               select new ConfigWarning($"{chain.Outer.Place}",
                   $"{chain.Outer.Name} passes its clients to {chain.Inner.Name} in the same process: at a peak they "
                   + "can fill the global maxconn, and nobody is served until they time out",
                   $"give {chain.Outer.Name} {limit}, so that half of the global maxconn stays free");
    }

    private static long MaxClients(ProxyConfig frontend, int all)
    {
        long frontendLimit = frontend.MaxConn > 0 ? frontend.MaxConn : all;
        long bindsLimit = frontend.Binds.Sum(bind => bind.MaxConn > 0 ? bind.MaxConn.Value : (long)all);
        return Math.Min(frontendLimit, bindsLimit);
    }
}
