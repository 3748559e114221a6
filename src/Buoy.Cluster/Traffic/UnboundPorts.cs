using Buoy.Network.Guard;

namespace Buoy.Cluster.Traffic;

/// <summary>
/// Detects clients that keep arriving at a floating IP which has never accepted one. It does no I/O. verdict.md,
/// "Clients that are refused", has the reasons.
/// </summary>
internal sealed class UnboundPorts
{
    /// <summary>One connection that a firewall drops repeats its SYN, so only new connections count.</summary>
    private const int BadSeconds = 8, ForgetMs = 30_000, MaxPerSecond = 32;
    private const int Http = 80, Https = 443, KubernetesApi = 6443;

    private readonly List<(FlowKey Flow, long At)> _arrivals = [];

    /// <summary>Returns the ports at which clients keep arriving. Called once a second.</summary>
    /// <param name="listens">Whether the balancer has a port, on any address.</param>
    /// <param name="hasHadClients">
    /// Whether the balancer has had clients on another address, which shows that its ports are the intended ones.
    /// </param>
    public List<int> Poll(IEnumerable<FlowKey> syns, Func<int, bool> listens, bool hasHadClients, long now)
    {
        _arrivals.RemoveAll(a => now - a.At > ForgetMs);
        _arrivals.AddRange([.. syns.Except(_arrivals.Select(static a => a.Flow))
            .DistinctBy(static s => (s.Client, s.Port)).Take(MaxPerSecond).Select(s => (s, now))]);
        return
        [
            .. from source in _arrivals.GroupBy(static a => a.Flow.Client)
               where source.All(a => IsPlausible(a.Flow.Port))
               from arrival in source
               group arrival.At by (int)arrival.Flow.Port into port
               where port.Distinct().Count() >= BadSeconds
               orderby port.Key
               select port.Key,
        ];

        // A host that tries any other port is a scanner.
        bool IsPlausible(int port) => listens(port) || (!hasHadClients && port is Http or Https or KubernetesApi);
    }
}
