using Buoy.Control;

namespace Buoy.Service.Verdicts;

/// <summary>Tells the findings that an operator has caused on purpose: by a pause, or by taking servers out.</summary>
/// <param name="rows">The statistics of this node's balancer, or none.</param>
internal sealed class PlannedWork(ClusterOverview o, IReadOnlyList<ServerRow> rows)
{
    private readonly ILookup<string, string> _held =
        (o.Facts.Membership.Sharing?.HeldServers?.Keys ?? []).Order().ToLookup(static name => name.Split('/')[0]);

    private readonly ILookup<string, string> _servers =
        rows.Where(static row => row.IsServer).ToLookup(static row => row.Proxy, row => $"{row.Proxy}/{row.Name}");

    private readonly HashSet<string> _paused = PausedBackends(o);

    /// <summary>
    /// Whether a node lacks only the servers of paused sites. No node is healthier then, so the backends that it lacks
    /// are those that the active node reports.
    /// </summary>
    public static bool Excuses(ClusterOverview overview, NodeImpairment impairment)
    {
        if (impairment is not { Kind: "servers", Fitter.Count: 0 } || !overview.Clients.AreCounted)
        {
            return false;
        }

        var paused = PausedBackends(overview);
        var down = (overview.Facts.Membership.Traffic ?? []).SelectMany(static report => report.Down);
        return paused.Count > 0 && down.All(backend => paused.Contains(backend.Key) && !backend.Value);
    }

    public List<Finding> Explain(List<Finding> found)
    {
        found = found.FindAll(finding => !IsPaused(finding));
        var down = found.Select(static finding => finding.Backend).OfType<string>().Distinct().ToList();

        // A backend that stays empty, such as that of the last release, explains nothing while nobody asks for it.
        bool areAllHeld = _servers.Count > 0 && _servers.All(backend => IsEmptied(backend.Key));
        var emptied = areAllHeld ? [.. _servers.Select(static backend => backend.Key)] : down.FindAll(IsEmptied);
        if (emptied.Count == 0)
        {
            return found;
        }

        bool explainsAll = down.TrueForAll(emptied.Contains);
        return found.ConvertAll(finding => finding switch
        {
            { Backend: { } backend } => emptied.Contains(backend) ? TakenOut(finding, [backend]) : finding,
            { Reason: Reason.ProbeFails or Reason.ClientsFail } or { LacksServers: true } when explainsAll =>
                TakenOut(finding, emptied),
            _ => finding,
        });
    }

    private static HashSet<string> PausedBackends(ClusterOverview overview) =>
        [.. (overview.Facts.Membership.Holds ?? HoldsReport.None).Paused.SelectMany(static site => site.Backends)];

    /// <summary>A paused site's servers may be stopped. It is an outage again once any client asks for them.</summary>
    private bool IsPaused(Finding finding) =>
        finding is { Backend: { } backend, Impact: not Impact.Outage } && _paused.Contains(backend);

    /// <summary>Without the statistics, a server that is still in may be the one that has failed.</summary>
    private bool IsEmptied(string backend) =>
        _servers.Contains(backend) && !_servers[backend].Except(_held[backend]).Any();

    private Finding TakenOut(Finding finding, List<string> backends)
    {
        string servers = string.Join(' ', backends.SelectMany(backend => _servers[backend]));
        string advice = $"If their work is done: buoy server ready {servers}. All servers of {Finding.And(backends)} "
            + "were taken out. For planned work without an alarm there is buoy site pause.";
        return finding with { Advice = advice, AdviceBesideServers = null, IsIntended = true };
    }
}
