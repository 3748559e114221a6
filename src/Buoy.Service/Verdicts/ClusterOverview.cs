using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Placing;

namespace Buoy.Service.Verdicts;

/// <summary>
/// Answers an operator's first questions: which node owns each address, whether another node can take over, what
/// happened last, and what is draining. It depends only on the facts and the time.
/// </summary>
public sealed class ClusterOverview
{
    public ClusterOverview(ClusterFacts facts, DateTimeOffset now)
    {
        Facts = facts;
        Now = now;
        View = new StatusView(facts.Cib, now);
        Resources = [.. View.Resources.SelectMany(static r => r.Primitives())];
        Model = new ServiceModel(facts.Cib.Root, facts.Readers.Scripts)
        {
            Guesses = facts.Membership.Evidence?.FirstOrDefault(e => e.Node == facts.Membership.NodeName)?.Guesses
                ?? [],
        };
        Shared = [.. Model.Layout?.Shared.Select(static p => p.Id) ?? []];
        Clients = new(facts.Membership.Traffic ?? []);
        Instances = Resources.ToLookup(static r => r.Name);
        Owners = Resources.Where(IsAddress).SelectMany(OwnersOf, static (r, node) => (r.Name, node)).Distinct()
            .ToLookup(static p => p.Name, static p => p.node);
        ActiveNames = [.. Owners.SelectMany(static nodes => nodes).Distinct()];
        Balancers = [.. from node in facts.Membership.Evidence ?? []
                        from balancer in node.Balancers
                        where Model.Resources.Find(balancer.Resource) is { IsBalancer: true }
                        select (node.Node, balancer)];
        Active = ActiveNodes.Of(facts, View, Model);
        Addresses = [.. new AddressFindings(this).Owners()];

        var addresses = Resources.Where(IsAddress).ToLookup(Unconfirmed);
        Forecasts = addresses[null].SelectMany(OwnersOf).Distinct()
            .ToDictionary(static node => node, new TakeoverForecast(this).Without);
        Takeover = [.. Forecasts.Values.Concat(
                from early in addresses
                where early.Key is not null
                select Finding.Warning(
                    Reason.NoFailover, "Under way", $"{early.Key} serves; the cluster has yet to confirm it."))
            .DefaultIfEmpty(new(Health.Neutral, "Nothing to take over", "No online node holds an address."))];
    }

    public ServiceModel Model { get; }

    public ClusterFacts Facts { get; }

    public PlacementFacts PlacementFacts => field ??=
        PlacementFacts.Of(
            Facts.Cib.Root, Now, Facts.Readers.Patterns, Facts.Membership) with { Impairments = Model.Impairments };

    public DateTimeOffset Now { get; }

    public StatusView View { get; }

    /// <summary>The primitives, also those in groups and clones.</summary>
    public IReadOnlyList<ResourceView> Resources { get; }

    /// <summary>One finding for each floating address.</summary>
    public IReadOnlyList<Finding> Addresses { get; }

    /// <summary>One failover forecast for each node that owns an address.</summary>
    public IReadOnlyList<Finding> Takeover { get; }

    /// <inheritdoc cref="ActiveNodes.Of"/>
    public IReadOnlyList<ActiveNode> Active { get; }

    /// <summary>The resources of the floating IPs that all nodes have.</summary>
    public IReadOnlyList<string> Shared { get; }

    public ClientFindings Clients { get; }

    public ProbeFindings Probes => field ??= new(this);

    /// <summary>Each node's report on each configured built-in balancer.</summary>
    public IReadOnlyList<(string Node, BalancerDiagnostics Balancer)> Balancers { get; }

    /// <summary>The primitives by their id in the configuration.</summary>
    internal ILookup<string, ResourceView> Instances { get; }

    /// <summary>The online nodes that own each floating IP, by resource id.</summary>
    public ILookup<string, string> Owners { get; }

    /// <summary>The nodes that have a floating IP.</summary>
    internal IReadOnlyList<string> ActiveNames { get; }

    /// <summary>What would happen if an active node failed, by node name.</summary>
    public IReadOnlyDictionary<string, Finding> Forecasts { get; }

    /// <summary>
    /// The failed checks that keep an active node from serving clients. A node counts only if it is active for the
    /// affected service.
    /// </summary>
    internal IEnumerable<NodeImpairment> ActiveImpairments =>
        Model.Impairments.Where(l => NodesThatNeed(l.Resource).Contains(l.Node) && !PlannedWork.Excuses(this, l)
        && l is { ServesNobody: true,
            Kind: not (NodeImpairment.Start or NodeImpairment.Restarts or NodeImpairment.Stalls) });

    public Finding LastEvent
    {
        get
        {
            if (Facts.Failovers is [.., var last])
            {
                return new(Health.Neutral, $"{Span(Now - last.At)} ago",
                    $"{last.At.ToLocalTime():HH:mm:ss}: {last.Cause}. {Outcome(last)}");
            }

            return new(Health.Neutral, "None", "Nothing has moved yet.");
        }
    }

    public IEnumerable<Finding> Drains => Facts.Drains.Select(d => new Finding(
        Health.Warning, $"{d.Connections} connection{(d.Connections == 1 ? "" : "s")}",
        $"Keep {d.Node} running: it drains connections of {AddressOf(d.Resource)} for up to "
            + $"{Span(TimeSpan.FromMilliseconds(d.LeftMs))}."))
        .DefaultIfEmpty(new(Health.Neutral, "Nothing", "No node reports draining connections."));

    /// <summary>Edits are not committed, and all nodes serve the same.</summary>
    public bool HasOnlyDrafts => Facts.Membership.Sharing is { Differences.Count: 0, Problems: [_, ..] problems }
        && problems.All(static problem => problem.Kind == "unloaded");

    /// <summary>Whether all online nodes have the same files. Null if no built-in balancer is configured.</summary>
    public Finding? Files => Facts.Membership.Sharing switch
    {
        null => null,
        { Differences: { Count: > 0 } differences } => new(
            Health.Warning, differences.Count == 1 ? "1 file differs" : $"{differences.Count} files differ",
            "A failover would change the service."),
        _ when HasOnlyDrafts => new(Health.Warning, "Edit not committed", "No failover or reboot loads it."),
        { Problems.Count: > 0 } => new(Health.Warning, "Not in step", "A failover would change the service."),
        { Nodes: { Count: > 1 } nodes, Files: var n } =>
            new(Health.Good, "In step", $"{n} file{(n == 1 ? "" : "s")}, the same on {string.Join(" and ", nodes)}."),
        _ => new(Health.Neutral, "Not compared", "No other node reports its files."),
    };

    /// <summary>Returns the milliseconds from the first sign of a failover until the cluster was idle.</summary>
    public static double Duration(FailoverRecord record) =>
        record.Steps.LastOrDefault(static s => s.Kind == FailoverStepKind.Idle)?.Milliseconds
        ?? record.Steps.Select(static s => s.Milliseconds).DefaultIfEmpty().Max();

    public static string Milliseconds(double ms) => ms < 1000 ? $"{ms:0}\u00a0ms" : $"{ms / 1000:0.00}\u00a0s";

    /// <summary>
    /// Returns why a node could not serve a floating IP in that placement, or null if no reason is known.
    /// </summary>
    public string? Obstacle(Placement placement, string address, string node) =>
        placement.ReasonFor(address, node) switch
        {
            NodeReason.Offline => $"{node} is offline",
            NodeReason.Standby => $"{node} is in standby",
            NodeReason.Maintenance => $"{node} is in maintenance",
            NodeReason.Impaired => ImpairmentText.Sentence(placement.ImpairmentOf(address, node)!),
            NodeReason.NoQuorum => "the cluster has no quorum",
            _ => (from b in Balancers
                  let error = b.Node == node ? new BalancerFindings(this).Obstacle(node, b.Balancer.Resource) : null
                  where error is not null
                  select $"{node} cannot run {b.Balancer.Resource} ({error})").FirstOrDefault(),
        };

    /// <summary>
    /// Returns the node that has started a floating IP while the previous owner is still serving it, or null.
    /// </summary>
    public string? Handover(string address)
    {
        string? server = Facts.Membership.Serving?.GetValueOrDefault(address);
        var started = Instances[address].SelectMany(static r => r.On).Where(static at => at.Node.Online).ToList();
        if (server is null || started is not [var only] || only.Node.Name == server)
        {
            return null;
        }

        return only.Node.Name;
    }

    /// <summary>
    /// Describes which nodes got the addresses in a failover. The recorded cause does not include that.
    /// </summary>
    public string Outcome(FailoverRecord record) => string.Join(' ', record.Starts
        .Where(start => Resources.Any(r => r.Id == start.Resource && IsAddress(r)))
        .GroupBy(static start => start.Resource).Select(g => $"{AddressOf(g.Key)} went to {g.Last().Node}.")
        .Concat(record.OutageMs is { } outage ? [$"Clients were without service for {Milliseconds(outage)}."] : []));

    internal static bool IsAddress(ResourceView r) => CibPrimitive.IsFloatingIpAgent(r.Agent);

    internal static string Span(TimeSpan t) => t switch
    {
        { TotalDays: >= 2 } => $"{t.TotalDays:0}\u00a0days",
        { TotalHours: >= 2 } => $"{t.TotalHours:0}\u00a0h",
        { TotalMinutes: >= 2 } => $"{t.TotalMinutes:0}\u00a0min",
        _ => $"{Math.Max(0, t.TotalSeconds):0}\u00a0s",
    };

    internal string AddressOf(string resource) => Model.Resources.Find(resource)?.Address ?? resource;

    internal bool IsBalancer(string resource) =>
        Model.Resources.Find(resource) is { IsBalancer: true } or { IsBalancerService: true };

    /// <summary>
    /// Returns the node that serves a floating IP while the CIB still names another node or none, or else null. That
    /// state lasts until the token timeout.
    /// </summary>
    internal string? Unconfirmed(ResourceView r)
    {
        if (Facts.Membership.Serving?.GetValueOrDefault(r.Id) is { } serving
            && r is { On.Count: < 2, Disabled: false } && r.On.All(o => o.Node.Name != serving)
            && !Facts.Drains.Any(d => d.Resource == r.Id && d.Answers))
        {
            return serving;
        }

        return null;
    }

    /// <summary>
    /// Returns the nodes whose clients depend on a floating IP or on a resource of its service. For any other resource,
    /// returns all active nodes.
    /// </summary>
    private IEnumerable<string> NodesThatNeed(string instance)
    {
        string resource = ResourceIds.WithoutInstance(instance);
        if (Model.FloatingIps.ContainsKey(resource))
        {
            return Owners[resource];
        }

        var tied = Model.FloatingIps.Values.Where(ip => ip.Service.Any(s => s.Id == resource)).ToList();
        return tied.Count > 0 ? tied.SelectMany(ip => Owners[ip.Id]) : ActiveNames;
    }

    private IEnumerable<string> OwnersOf(ResourceView address)
    {
        if (Unconfirmed(address) is { } early)
        {
            return [early];
        }

        return address.On.Where(static at => at.Node.Online).Select(static at => at.Node.Name);
    }
}
