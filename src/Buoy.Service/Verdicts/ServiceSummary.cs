using System.Text.Json.Serialization;
using Buoy.Control;

namespace Buoy.Service.Verdicts;

/// <param name="Nodes">The nodes that currently have the floating IP.</param>
public sealed record FloatingIpSummary(string Resource, string Address, IReadOnlyList<string> Nodes);

/// <summary>The real clients of one port, since its floating IP came to the node.</summary>
public sealed record ClientSummary(string At, string Node, string State, long Arrived, long Accepted, long Answered);

/// <param name="Advice">What to do, or null if the text already says that.</param>
/// <param name="Reason">See <see cref="Finding.Label"/>.</param>
public sealed record ServiceProblem(ServiceState State, string Text, string? Advice, string Reason)
{
    /// <inheritdoc cref="Finding.AdviceBesideServers"/>
    [JsonIgnore]
    public string? AdviceBesideServers { get; init; }

    /// <inheritdoc cref="Finding.LacksServers"/>
    [JsonIgnore]
    public bool LacksServers { get; init; }
}

/// <summary>
/// The result of <c>buoy status</c>. The properties appear in its JSON, so they must never be renamed.
/// </summary>
public sealed record ServiceSummary(ServiceState State, string Summary)
{
    /// <inheritdoc cref="Verdict.Served"/>
    public bool? Served { get; init; }

    /// <summary>Each port that has had clients, the worst first.</summary>
    public IReadOnlyList<ClientSummary> Clients { get; init; } = [];

    /// <inheritdoc cref="ProbeFindings.Summaries"/>
    public IReadOnlyList<ProbeSummary> Probes { get; init; } = [];

    /// <summary>Who gets alerts, and whether they are muted. Null if there is no recipient.</summary>
    public string? Alerts { get; init; }

    /// <summary>What was not checked for this status.</summary>
    public IReadOnlyList<string> NotChecked { get; init; } = [];

    /// <summary>Whether a failover would work, or null if that is unknown.</summary>
    public bool? FailoverReady { get; init; }

    public IReadOnlyList<FloatingIpSummary> FloatingIps { get; init; } = [];

    /// <summary>The nodes of an active/active cluster. Empty for an active/passive one.</summary>
    public IReadOnlyList<ActiveNode> ActiveNodes { get; init; } = [];

    public IReadOnlyList<string> Failover { get; init; } = [];

    /// <inheritdoc cref="PendingFailbacks"/>
    public IReadOnlyList<string> Failback { get; init; } = [];

    public IReadOnlyDictionary<string, string> Nodes { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// The number of servers that this node's balancer sees as up. Null if the node has no balancer, or the caller may
    /// not query it.
    /// </summary>
    public int? ServersUp { get; init; }

    public int? Servers { get; init; }

    /// <summary>The states of the servers that stay out of rotation until <c>buoy server ready</c>.</summary>
    public IReadOnlyDictionary<string, string> HeldServers { get; init; } = new Dictionary<string, string>();

    public IReadOnlyList<PausedSite> PausedSites { get; init; } = [];

    /// <inheritdoc cref="HoldsReport.Blocks"/>
    public int Blocks { get; init; }

    /// <inheritdoc cref="HoldsReport.LatestBlocks"/>
    public IReadOnlyList<BlockedNetwork> LatestBlocks { get; init; } = [];

    public int DrainingConnections { get; init; }

    public string? LastEvent { get; init; }

    /// <summary>What has failed in Buoy itself since each daemon started, the latest first.</summary>
    public IReadOnlyList<string> Faults { get; init; } = [];

    /// <inheritdoc cref="Verdict.Problems"/>
    public IReadOnlyList<ServiceProblem> Problems { get; init; } = [];

    /// <summary>Returns the first line of the status, the console and <c>buoy top</c>.</summary>
    public string FirstLine() => $"{State.ToString().ToUpperInvariant()}: {Summary}";

    /// <param name="rows">The statistics of this node's balancer.</param>
    public static ServiceSummary Of(ClusterOverview o, IReadOnlyList<ServerRow> rows)
    {
        var verdict = new Verdict(o, rows);

        // A server that several backends have counts once, and is up if it is up in any of them.
        var servers = rows.Where(static r => r.IsServer)
            .GroupBy(static r => r.Address.Contains(':') ? r.Address : $"{r.Proxy}/{r.Name}")
            .Select(static same => same.Any(static s => s.IsUp)).ToList();
        var holds = o.Facts.Membership.Holds ?? HoldsReport.None;
        return new ServiceSummary(verdict.State, verdict.Headline)
        {
            Served = verdict.Served, FailoverReady = verdict.FailoverReady, ActiveNodes = o.Active,
            FloatingIps = [.. o.Resources.Where(ClusterOverview.IsAddress).Select(static r => r.Name).Distinct()
                .Select(id => new FloatingIpSummary(id, o.AddressOf(id), [.. o.Owners[id]]))],
            Clients = [.. o.Clients.Ports.Select(static p => new ClientSummary(ClientFindings.Name(p.At, p.Counts.Port),
                p.At.Node, ClientFindings.Name(p.Counts.State),
                p.Counts.Arrived, p.Counts.Accepted, p.Counts.Answered))],
            Probes = o.Probes.Summaries,
            Alerts = AlertFindings.Describe(o.Facts.Membership.Alerts, o.Now),
            NotChecked = [.. Unchecked(o, verdict)],
            Failover = [.. o.Takeover.Select(static t => t.Health == Health.Good ? $"{t.Title} {t.Text}" : t.Title)],
            Failback = PendingFailbacks.Of(o.PlacementFacts, o.Model),
            Nodes = o.View.Nodes.DistinctBy(static n => n.Name).ToDictionary(static n => n.Name, StateOf),
            Servers = servers.Count > 0 ? servers.Count : null,
            ServersUp = servers.Count > 0 ? servers.Count(static isUp => isUp) : null,
            HeldServers = o.Facts.Membership.Sharing?.HeldServers ?? new Dictionary<string, string>(),
            PausedSites = holds.Paused, Blocks = holds.Blocks, LatestBlocks = holds.LatestBlocks,
            DrainingConnections = o.Facts.Drains.Sum(static d => d.Connections),
            LastEvent = o.Facts.Failovers is [.., var last]
                ? Finding.Plain($"{o.LastEvent.Title}: {last.Cause}") : null,
            Faults = [.. FaultFindings.Lines(o.Facts.Membership)],
            Problems = [.. verdict.Problems.Select(p => ToProblem(p, o.Facts))],
        };
    }

    private static string StateOf(NodeView node) => node switch
    {
        { Online: false } => "offline",
        { Standby: true } => "standby",
        { Maintenance: true } => "maintenance",
        _ => "online",
    };

    private static ServiceProblem ToProblem(Finding finding, ClusterFacts facts)
    {
        var state = finding.Health == Health.Critical ? ServiceState.Critical : ServiceState.Warning;
        string? advice = finding.Advice is null ? null : facts.Spelled(finding.Advice);
        return new ServiceProblem(state, finding.Sentence, advice, finding.Label)
        {
            AdviceBesideServers = finding.AdviceBesideServers, LacksServers = finding.LacksServers,
        };
    }

    private static IEnumerable<string> Unchecked(ClusterOverview o, Verdict verdict)
    {
        if (o.ActiveNames.Count > 0 && verdict.Unmeasured is { } why)
        {
            yield return $"real clients: {why}";
        }

        if (verdict.FailoverReady == true && o.Active.Count == 0)
        {
            yield return "real clients on the standby: buoy drill tries it";
        }

        foreach (string fencing in o.ActiveNames.Select(new FencingForecast(o).Unchecked).OfType<string>())
        {
            yield return fencing;
        }

        if (o.Takeover.Any(static t => t.Forecast == Forecast.FollowsRole))
        {
            yield return "whether the service would promote another node";
        }
    }
}
