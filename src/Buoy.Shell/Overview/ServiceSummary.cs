using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Status;

namespace Buoy.Shell.Overview;

/// <summary>The exit codes of a Nagios plugin.</summary>
public enum ServiceState
{
    Ok,
    Warning,
    Critical,
    Unknown,
}

/// <param name="Nodes">The nodes that have it now.</param>
public sealed record FloatingIpSummary(string Resource, string Address, IReadOnlyList<string> Nodes);

/// <summary>The real clients of one port, since its floating IP came to the node.</summary>
public sealed record ClientSummary(string At, string Node, string State, long Arrived, long Accepted, long Answered);

/// <param name="Advice">What to do; null: the text says it.</param>
public sealed record ServiceProblem(ServiceState State, string Text, string? Advice);

/// <summary>What <c>buoy status</c> reports. Its JSON has these properties, so they are never renamed.</summary>
public sealed record ServiceSummary(ServiceState State, string Summary)
{
    /// <summary>Nothing shows that clients fail; <see cref="Clients"/> has what is measured. Null: unknown.</summary>
    public bool? Served { get; init; }

    /// <summary>Each port that has had clients, the worst first.</summary>
    public IReadOnlyList<ClientSummary> Clients { get; init; } = [];

    /// <summary>What the answer does not rest on.</summary>
    public IReadOnlyList<string> NotChecked { get; init; } = [];

    /// <summary>Null: unknown.</summary>
    public bool? FailoverReady { get; init; }

    public IReadOnlyList<FloatingIpSummary> FloatingIps { get; init; } = [];

    /// <summary>Each node of a cluster in which all are active. Otherwise it is empty.</summary>
    public IReadOnlyList<ActiveNode> ActiveNodes { get; init; } = [];

    public IReadOnlyList<string> Failover { get; init; } = [];

    public IReadOnlyDictionary<string, string> Nodes { get; init; } = new Dictionary<string, string>();

    /// <summary>As this node's balancer sees them; null: it has none, or the caller may not ask it.</summary>
    public int? ServersUp { get; init; }

    public int? Servers { get; init; }

    public int DrainingConnections { get; init; }

    public string? LastEvent { get; init; }

    /// <summary>What has failed in Buoy itself since each daemon started, the latest first.</summary>
    public IReadOnlyList<string> Faults { get; init; } = [];

    /// <summary>The worst first.</summary>
    public IReadOnlyList<ServiceProblem> Problems { get; init; } = [];

    /// <param name="rows">The statistics of this node's balancer.</param>
    public static ServiceSummary Of(ClusterOverview o, IReadOnlyList<ServerRow> rows)
    {
        var configured = new CibResources(o.Facts.Cib.Root);
        List<FloatingIpSummary> ips = [.. o.Resources.Where(ClusterOverview.IsAddress)
            .GroupBy(static r => r.Id.Split(':')[0]).Select(g =>
                new FloatingIpSummary(g.Key, o.AddressOf(g.Key), [.. g.SelectMany(r => Owners(o, r)).Distinct()]))];
        List<string> active = [.. ips.SelectMany(static ip => ip.Nodes).Distinct()];
        bool isActive = active.Contains(o.Facts.Membership.NodeName);

        // A server that several backends have counts once, and is up if it is up in any of them.
        var servers = rows.Where(static r => r.IsServer)
            .GroupBy(static r => r.Address.Contains(':') ? r.Address : $"{r.Proxy}/{r.Name}")
            .Select(static same => same.Any(static s => s.State is ['U', 'P', ..] or "no check")).ToList();
        var addresses = o.Addresses.Where(static a => a.Health > Health.Good).Select(static a =>
            Problem(a with { Title = "", Text = char.IsLower(a.Text[0]) ? $"{a.Title} {a.Text}" : a.Text })).ToList();
        List<ServiceProblem> outages =
            [.. Outages(o, configured, active, isActive && !o.Clients.AreCounted ? rows : [])];
        bool isServed = active.Count > 0 && addresses.Concat(outages).All(static p => p.State < ServiceState.Critical);
        bool isReady = active.Count > 0 && o.Takeover.All(static t => t.Health <= Health.Good);
        List<ServiceProblem> problems = [.. addresses, .. outages];
        problems.AddRange(o.Takeover.Where(static t => t.Health > Health.Good).Select(Problem));
        problems.AddRange([.. o.Problems.Select(Problem).Where(p => !problems.Exists(known =>
            known.Text.Contains(p.Text, StringComparison.Ordinal)))]);
        problems.AddRange(FailedChecks(o, active));
        if (ips.Count == 0)
        {
            problems.Add(new(ServiceState.Warning, "The cluster has no IPaddr2 resource.",
                "crm configure primitive address IPaddr2 params ip=ADDRESS"));
        }

        var state = ips.Count > 0 && !isServed ? ServiceState.Critical
            : problems.Select(static p => p.State).DefaultIfEmpty().Max();

        // A node that is cut off cannot tell that from the death of the others, so it still raises the alarm.
        string absent = string.Join(" and ", o.View.Nodes.Where(static n => !n.Online).Select(static n => n.Name));
        bool hasClients = active.Count > 0 && o.Clients.AreServed && !Lacks(o, active).Any();
        bool isUnknown = ips.Count > 0 && absent != "" && !hasClients && (!isServed || !o.Facts.Membership.Quorate);
        string unwatched = configured.Primitives.All(WatchesNothing)
            ? ", and no check watches the service, so Buoy cannot know whether it responds" : "";
        bool backEachOther = o.Active.Count(static n => n.Serves) > 1;
        string summary = ips.Count == 0 ? "no floating IP is configured"
            : (active.Count == 0 ? "clients are not served"
                : !isServed ? $"some or all clients are not served; active: {string.Join(" and ", active)}"
                : Lacks(o, active).Any() || (isUnknown && o.Clients.Problems.Any())
                    ? $"some clients may not be served; active: {string.Join(" and ", active)}"
                : $"clients are served by {string.Join(" and ", active)}, "
                    + (!isReady ? "but a failover would not work now"
                        : o.Files?.Health == Health.Warning || (!backEachOther && StandbysLack(o, active))
                            ? "but a failover would change the service"
                        : "and a failover would work")
                    + (o.Clients.Unmeasured is { } why ? $" (not checked: {why}{unwatched})" : ""))
                + (isUnknown ? $"; unknown here: whether they reach {absent}" : "");
        return new ServiceSummary(state, summary)
        {
            Served = isServed, FailoverReady = isReady, FloatingIps = ips, ActiveNodes = o.Active,
            Clients = [.. o.Clients.Ports.Select(static p => new ClientSummary(ClientFindings.Name(p.At, p.Counts),
                p.At.Node, ClientFindings.Name(p.Counts.State),
                p.Counts.Arrived, p.Counts.Accepted, p.Counts.Answered))],
            NotChecked = [.. active.Count > 0 && o.Clients.Unmeasured is { } reason
                    ? [$"real clients: {reason}{unwatched}"] : (string[])[],
                .. isReady && o.Active.Count == 0
                    ? ["real clients on the standby: buoy drill tries it"] : (string[])[]],
            Failover = [.. o.Takeover.Select(static t => t.Health == Health.Good ? $"{t.Title} {t.Text}" : t.Title)],
            Nodes = o.View.Nodes.DistinctBy(static n => n.Name).ToDictionary(static n => n.Name, static n =>
                !n.Online ? "offline" : n.Standby ? "standby" : n.Maintenance ? "maintenance" : "online"),
            Servers = servers.Count > 0 ? servers.Count : null,
            ServersUp = servers.Count > 0 ? servers.Count(static isUp => isUp) : null,
            DrainingConnections = o.Facts.Drains.Sum(static d => d.Connections),
            LastEvent = o.Facts.Failovers is [.., var last] ? Plain($"{o.LastEvent.Title}: {last.Cause}") : null,
            Faults = [.. FaultFindings.Lines(o.Facts.Membership)],
            Problems = [.. problems.Distinct().OrderByDescending(static p => p.State)
                .Select(p => p.Advice is null ? p : p with { Advice = o.Facts.Spelled(p.Advice) })],
        };
    }

    private static IEnumerable<string> Owners(ClusterOverview o, ResourceView address) =>
        o.Unconfirmed(address) is { } early ? [early]
            : address.On.Where(static on => on.Node.Online).Select(static on => on.Node.Name);

    /// <summary>Each standby lacks something that another node has.</summary>
    private static bool StandbysLack(ClusterOverview o, List<string> active) =>
        o.View.Nodes.Where(static n => n.Online).Select(static n => n.Name).Except(active).ToList() is [_, ..] standbys
        && !standbys.Except(NodeLack.All(o.Facts.Cib.Root).Where(static l => !l.IsMinor && l.Fitter.Count > 0)
            .Select(static l => l.Node)).Any();

    /// <summary>The checks by which an active node serves nobody.</summary>
    private static IEnumerable<NodeLack> Lacks(ClusterOverview o, List<string> active) => NodeLack.All(o.Facts.Cib.Root)
        .Where(l => active.Contains(l.Node) && (l.Check is null || HasAddress(o, l))
            && l is { ServesNobody: true, Kind: not (NodeLack.Start or NodeLack.Restarts or NodeLack.Stalls) });

    /// <summary>A stopped check keeps its last result, whatever the service does.</summary>
    private static bool WatchesNothing(CibPrimitive p) =>
        p.IsFloatingIp || p.Type == "Notify" || p is { IsCheck: true, IsDisabled: true };

    /// <summary>A node may be active for another floating IP than the one whose service it lacks.</summary>
    private static bool HasAddress(ClusterOverview o, NodeLack lack) =>
        o.Resources.Any(r => r.Id.Split(':')[0] == lack.Resource && Owners(o, r).Contains(lack.Node));

    /// <summary>Why a node that has the floating IP still does not serve.</summary>
    private static IEnumerable<ServiceProblem> Outages(
        ClusterOverview o, CibResources configured, List<string> active, IReadOnlyList<ServerRow> rows)
    {
        // Real clients outweigh a check, but for that of the servers: the balancer itself goes by it.
        var lacks = Lacks(o, active).Where(l => l.Kind == "servers" || !o.Clients.AreServed).ToList();
        return
        [
            .. o.Clients.Problems.Where(static p => p.Health == Health.Critical).Select(Problem),
            .. from r in o.Resources
               group r by configured.Find(r.Id.Split(':')[0]) into instances
               where instances.Key is { IsBalancer: true } or { IsBalancerService: true }
                   && instances.All(static r => r.On.Count == 0 || r.Failed)
               select instances.First().Disabled
                   ? new ServiceProblem(ServiceState.Critical, $"{instances.Key.Id} has target-role=Stopped.",
                       $"crm resource start {instances.Key.Id}")
                   : Problem(new(Health.Critical, $"{instances.Key.Id} is stopped",
                       $"For the reason: buoy explain {instances.Key.Id}")),
            .. lacks.Select(l => Problem(new(Health.Critical, ReadinessSection.Title(l), "")
            {
                Quote = l.Reason,
                Advice = l.Kind == "servers" ? ClientFindings.CheckServers
                    : MoveAdvice(o, configured, l) + ReadinessSection.Advice(l),
            })),
            .. rows.Where(r => lacks.Count == 0 && r.Name == "BACKEND" && IsDown(r)).Select(static r =>
                new ServiceProblem(ServiceState.Critical, $"Backend {r.Proxy} has no server up.",
                    ClientFindings.CheckServers)),
        ];
    }

    /// <summary>Without a mark, no weight of a check outweighs a move by hand.</summary>
    private static string? MoveAdvice(ClusterOverview o, CibResources configured, NodeLack lack) => (
        from move in o.Facts.Cib.Root.Descendants("rsc_location")
        let moved = (string?)move.Attribute("rsc")
        where lack.IsPresumed && (string?)move.Attribute("id") == $"cli-prefer-{moved}"
            && (string?)move.Attribute("node") == lack.Node && configured.Find(lack.Resource)?.IsWithin(moved) == true
        select $"A move by hand keeps the floating IP there; crm resource clear {moved} ends that. ").FirstOrDefault();

    /// <summary>The failed checks that are preferences. On a standby that can be normal.</summary>
    private static IEnumerable<ServiceProblem> FailedChecks(ClusterOverview o, List<string> active) =>
        from failed in ServiceChecks.Failures(o.Facts.Cib.Root)
            .Except(NodeLack.All(o.Facts.Cib.Root).Select(static l => (l.Node, Check: l.Check ?? "")))
        where active.Contains(failed.Node)
        select new ServiceProblem(ServiceState.Warning,
            $"The check {failed.Check} fails on the active node {failed.Node}.",
            TakeoverForecast.CheckAdvice(failed.Check));

    private static bool IsDown(ServerRow row) => row.State.StartsWith("DOWN", StringComparison.Ordinal);

    private static ServiceProblem Problem(Finding f) => new(
        f.Health == Health.Critical ? ServiceState.Critical : ServiceState.Warning,
        Plain(Quoting($"{(f.Title == "" ? "" : f.Title + ".")} {f.Text}".Trim(), f.Quote)), f.Advice);

    private static string Quoting(string text, string? quote) =>
        string.IsNullOrEmpty(quote) ? text : $"{text.TrimEnd('.')}: {quote}";

    private static string Plain(string text) => text.Replace('\u00a0', ' ').ReplaceLineEndings(" ");
}
