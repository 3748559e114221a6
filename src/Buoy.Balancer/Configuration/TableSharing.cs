namespace Buoy.Balancer.Configuration;

/// <summary>The uses of stick tables that work differently once several nodes are active.</summary>
public static class TableSharing
{
    /// <summary>
    /// Returns the tables whose peers section reaches no other node. They are not shared, because the cluster leaves
    /// such a table to its peers section.
    /// </summary>
    public static IEnumerable<(string Place, string Table, string Peers)> Unshared(BalancerConfig config) =>
        from peers in config.Peers
        where peers.Disabled || peers.Peers.All(peer => peer.Name == peers.Local)
        from table in config.Proxies.Where(p => !p.Disabled && p.StickTable?.Peers == peers.Name)
            .Select(static p => (p.Name, Table: p.StickTable!)).Concat(peers.Tables)
        select ($"{table.Table.Place}", table.Name, peers.Name);

    /// <summary>Whether a stick table chooses its servers.</summary>
    public static bool Sticks(ProxyConfig proxy) => proxy.StickRules.Any(static rule => rule.Match);
}
