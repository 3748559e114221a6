namespace Buoy.Service.Verdicts;

/// <summary>
/// Completes the active node's report on its backends with the server states of this node's balancer.
/// </summary>
internal sealed class ServerFindings(ClusterOverview overview, IReadOnlyList<ServerRow> rows)
{
    private const string Unresolved = "MAINT (resolution)";

    private readonly List<ServerRow> _servers = [.. rows.Where(static row => row.IsServer)];

    /// <summary>
    /// Whether all servers are down and neither a client nor a probe shows that the service works. A single backend may
    /// be down by design.
    /// </summary>
    private bool IsServiceInDoubt => _servers.Count > 0 && !_servers.Exists(static server => server.IsUp)
        && !overview.Clients.AreServed && !overview.Probes.Pass;

    public List<Finding> Complete(List<Finding> found)
    {
        bool isReported = found.Exists(static f => f.Reason == Reason.BackendDown || f.Impact == Impact.Outage);
        var all = isReported ? found : found.Concat(Unreported());
        return [.. all.Select(WithDoubt).Select(WithDnsAdvice)];
    }

    /// <summary>
    /// Reports backends that are down here but not yet in the active node's report, which lags by up to two seconds.
    /// </summary>
    private IEnumerable<Finding> Unreported()
    {
        if (!IsServiceInDoubt || !overview.ActiveNames.Contains(overview.Facts.Membership.NodeName))
        {
            return [];
        }

        return _servers.Where(static server => server.IsDown).Select(static server => server.Proxy).Distinct()
            .Select(static backend =>
                Finding.Warning(Reason.BackendDown, $"Backend {backend} has no server up").BlamingServersOf(backend));
    }

    private Finding WithDoubt(Finding finding)
    {
        if (finding is { Reason: Reason.BackendDown, Impact: Impact.None } && IsServiceInDoubt)
        {
            return finding with { Impact = Impact.Doubt };
        }

        return finding;
    }

    /// <summary>
    /// Adds advice about DNS. A server without an address is not checked, so the usual advice would not help.
    /// </summary>
    private Finding WithDnsAdvice(Finding finding)
    {
        if (!finding.BlamesServers)
        {
            return finding;
        }

        var unresolved = _servers.GroupBy(static server => server.Proxy)
            .Where(static backend => backend.All(static server => server.State == Unresolved))
            .Select(static backend => backend.Key).ToList();
        if (unresolved.Count == 0)
        {
            return finding;
        }

        string advice = $"DNS gives no address for the servers of {Finding.And(unresolved)}. Check their names, and "
            + "the name servers of the section resolvers.";
        if (!_servers.Exists(static server => server.IsDown))
        {
            return finding with { Advice = advice, AdviceBesideServers = null };
        }

        return finding with
        {
            Advice = $"{finding.Advice} {advice}", AdviceBesideServers = $"{finding.AdviceBesideServers} {advice}",
        };
    }
}
