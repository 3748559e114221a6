using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;
using Buoy.Shell.Metrics;
using Buoy.Shell.Status;

namespace Buoy.Shell.Overview;

/// <summary>
/// What a pair's operator asks first: who holds the address, can another node take it, what happened last, and what is
/// draining. It follows from the facts and the time alone.
/// </summary>
public sealed class ClusterOverview
{
    public ClusterOverview(ClusterFacts facts, DateTimeOffset now)
    {
        (Facts, Now, View) = (facts, now, new StatusView(facts.Cib, now));
        Resources = [.. View.Resources.SelectMany(static r => r.Primitives())];
        var addresses = Resources.Where(IsAddress).ToList();
        Shared = [.. AllActive.Of(facts.Cib.Root)?.Shared.Select(static p => p.Id) ?? []];
        Active = ActiveNodes.Of(facts, View);
        Addresses = [.. addresses.Where(r => !IsShared(r)).Select(Holder)
            .Concat(addresses.Where(IsShared).GroupBy(static r => r.Id.Split(':')[0]).Select(Holders))
            .DefaultIfEmpty(new(Health.Neutral, "None", "No IPaddr2 resource is configured."))];
        Takeover = [.. addresses.Where(a => Unconfirmed(a) is null).SelectMany(static a => a.On)
            .Where(static o => o.Node.Online).Select(static o => o.Node.Name).Distinct()
            .Select(new TakeoverForecast(facts, View, Shared, now).Without)
            .Concat(addresses.Select(Unconfirmed).OfType<string>().Distinct().Select(static node =>
                new Finding(Health.Warning, "Under way", $"{node} serves; the cluster has yet to confirm it.")))
            .DefaultIfEmpty(new(Health.Neutral, "Nothing to take over", "No online node holds an address."))];
        Clients = new(facts.Membership.Traffic ?? []);
        Problems = [.. RingProblems().Concat(ResourceProblems()).Concat(Clients.Problems)
            .Concat(FaultFindings.Problems(facts, now)).Concat(StrayAddresses()).Concat(UncheckedAddresses())
            .OrderByDescending(static p => p.Health)];
    }

    public ClusterFacts Facts { get; }

    public DateTimeOffset Now { get; }

    public StatusView View { get; }

    /// <summary>The primitives, also those in groups and clones.</summary>
    public IReadOnlyList<ResourceView> Resources { get; }

    /// <summary>One finding for each floating address.</summary>
    public IReadOnlyList<Finding> Addresses { get; }

    /// <summary>One finding for each node that holds an address.</summary>
    public IReadOnlyList<Finding> Takeover { get; }

    /// <inheritdoc cref="ActiveNodes.Of"/>
    public IReadOnlyList<ActiveNode> Active { get; }

    /// <summary>The resources of the floating IPs that all nodes have.</summary>
    public IReadOnlyList<string> Shared { get; }

    public ClientFindings Clients { get; }

    /// <summary>What else is wrong, worst first.</summary>
    public IReadOnlyList<Finding> Problems { get; }

    public Finding LastEvent => Facts.Failovers is [.., var last]
        ? new(Health.Neutral, $"{Span(Now - last.At)} ago",
            $"{last.At.ToLocalTime():HH:mm:ss}: {last.Cause}. {Outcome(last)}")
        : new(Health.Neutral, "None", "Nothing has moved yet.");

    public IEnumerable<Finding> Drains => Facts.Drains.Select(d => new Finding(
        Health.Warning, $"{d.Connections} connection{(d.Connections == 1 ? "" : "s")}",
        $"Keep {d.Node} running: it drains connections of {AddressOf(d.Resource)} for up to "
            + $"{Span(TimeSpan.FromMilliseconds(d.LeftMs))}."))
        .DefaultIfEmpty(new(Health.Neutral, "Nothing", "No node reports draining connections."));

    /// <summary>Whether every online node would serve the same; null: no built-in balancer is configured.</summary>
    public Finding? Files => Facts.Membership.Sharing switch
    {
        null => null,
        { Differences: { Count: > 0 and var n } } => new(
            Health.Warning, n == 1 ? "1 file differs" : $"{n} files differ", "A failover would change the service."),
        { Problems.Count: > 0 } => new(Health.Warning, "Not in step", "A failover would change the service."),
        { Nodes: { Count: > 1 } nodes, Files: var n } =>
            new(Health.Good, "In step", $"{n} file{(n == 1 ? "" : "s")}, the same on {string.Join(" and ", nodes)}."),
        _ => new(Health.Neutral, "Not compared", "No other node reports its files."),
    };

    /// <summary>From the first sign until the cluster was at rest, ms.</summary>
    public static double Duration(FailoverRecord record) =>
        record.Steps.LastOrDefault(static s => s.What == "idle")?.Milliseconds
        ?? record.Steps.Select(static s => s.Milliseconds).DefaultIfEmpty().Max();

    public static string Milliseconds(double ms) => ms < 1000 ? $"{ms:0}\u00a0ms" : $"{ms / 1000:0.00}\u00a0s";

    /// <summary>Where an event left the addresses; its cause alone does not say that.</summary>
    public string Outcome(FailoverRecord record) => string.Join(' ', record.Steps
        .Select(static s => s.What.Split(" start done on "))
        .Where(w => w.Length == 2 && Resources.Any(r => r.Id == w[0] && IsAddress(r)))
        .GroupBy(static w => w[0]).Select(g => $"{AddressOf(g.Key)} went to {g.Last()[1]}.")
        .Concat(record.OutageMs is { } outage ? [$"Clients were without service for {Milliseconds(outage)}."] : []));

    internal static bool IsAddress(ResourceView r) => r.Agent.EndsWith(":IPaddr2", StringComparison.Ordinal);

    internal static string UnknownVoter(string node) =>
        $"{node} has a vote in corosync.conf, but was deleted or has never joined";

    private static string Span(TimeSpan t) => t switch
    {
        { TotalDays: >= 2 } => $"{t.TotalDays:0}\u00a0days",
        { TotalHours: >= 2 } => $"{t.TotalHours:0}\u00a0h",
        { TotalMinutes: >= 2 } => $"{t.TotalMinutes:0}\u00a0min",
        _ => $"{Math.Max(0, t.TotalSeconds):0}\u00a0s",
    };

    internal string AddressOf(string resource) => (CibEdits.Resource(Facts.Cib, resource) is { } e
        ? ResourceQueries.Effective(Facts.Cib, e, "param", "ip") : null) ?? resource;

    /// <summary>The node that answers, while the CIB names another or none: that lasts until the token.</summary>
    internal string? Unconfirmed(ResourceView r) => Facts.Membership.Serving?.GetValueOrDefault(r.Id) is { } serving
        && r is { On.Count: < 2, Disabled: false } && r.On.All(o => o.Node.Name != serving)
        && !Facts.Drains.Any(d => d.Resource == r.Id && d.Answers) ? serving : null;

    private bool IsShared(ResourceView r) => Shared.Contains(r.Id.Split(':')[0]);

    /// <summary>A clone's stopped instance is no outage while another instance has the address.</summary>
    private Finding Holders(IGrouping<string, ResourceView> instances)
    {
        List<string> nodes = [.. instances.SelectMany(static r => r.On).Where(static o => o.Node.Online)
            .Select(static o => o.Node.Name).Order(StringComparer.Ordinal)];
        return nodes.Count == 0 ? Holder(instances.First()) : new(Health.Good, string.Join(" and ", nodes),
            $"{(nodes.Count == 1 ? "holds" : "hold")} {AddressOf(instances.Key)}");
    }

    private Finding Holder(ResourceView r)
    {
        string address = AddressOf(r.Id), nodes = string.Join(" and ", r.On.Select(static o => o.Node.Name));
        return r.On switch
        {
            _ when Unconfirmed(r) is { } serving => new(Health.Good, serving, $"holds {address}"),
            [{ Node.Online: false }] => new(Health.Critical, "Unknown", $"{address} was on {nodes}, which is lost."),
            [_] when r.Failed => new(Health.Critical, "Failed", $"{address} has failed on {nodes}."),
            [_] => new(Health.Good, nodes, $"holds {address}"),
            [_, ..] => new(Health.Critical, nodes, $"hold {address} at the same time."),
            _ when Facts.Drains.FirstOrDefault(d => d.Resource == r.Id && d.Answers) is { } former =>
                new(Health.Warning, former.Node, $"still answers for {address}: no successor is ready."),
            _ when r.Disabled => new(Health.Warning, "Stopped", $"{address} has target-role=Stopped.")
            { Advice = $"crm resource start {r.Id.Split(':')[0]}" },
            _ => new(Health.Critical, "No node", $"holds {address}. For the reason: buoy explain {r.Id}")
            { Advice = Pause() ?? FailingChecks() },
        };
    }

    /// <summary>How to end an operator's setting by which nothing starts on any node.</summary>
    private string? Pause() => View.Status.MaintenanceMode ? TakeoverForecast.EndMaintenance
        : View.Nodes.Where(static n => n.Online).ToList() is [var first, ..] online
            && online.TrueForAll(static n => n.Standby || n.Maintenance) ? Facts.BringBack(first) : null;

    private string? FailingChecks() => ServiceChecks.Failures(Facts.Cib.Root).GroupBy(static c => c.Check)
        .Select(static g => $"The check {g.Key} fails on {string.Join(" and ", g.Select(static c => c.Node))}. "
            + TakeoverForecast.CheckAdvice(g.Key)).FirstOrDefault();

    /// <summary>That a node is no target says nothing new where no node can take over.</summary>
    private bool IsNews(TakeoverReport t) => !t.Obstacle!.StartsWith(TakeoverReport.NoTarget, StringComparison.Ordinal)
        || Takeover.Any(static f => f.Title != TakeoverForecast.Impossible);

    private IEnumerable<Finding> RingProblems()
    {
        var ring = Facts.Membership;
        if (!ring.Quorate)
        {
            yield return new(Facts.Cib.Property("no-quorum-policy") == "ignore" ? Health.Warning : Health.Critical,
                "No quorum", ring.TotalVotes < ring.Quorum
                    ? $"This partition has {ring.TotalVotes} of the {ring.Quorum} votes that it needs."
                    : ring.Witness is { State: not "unused" } ? "The witness has not granted it."
                    : "After a start, there is none until all nodes have met.")
            {
                Advice = Facts.RegainQuorum(),
            };
        }

        if (ring.Witness is { State: not "unused" } w && (w.State != "together" || w.Members.Any(m => !m.Reaches)))
        {
            yield return new(Health.Warning, $"Witness {w.Host}", WitnessSection.Line(w, ring) + ".");
        }

        foreach (var node in View.Nodes.Where(static n => !n.Online))
        {
            yield return node.Unclean
                ? new(Health.Critical, $"{node.Name} is lost", "It has not been fenced yet.")
                { Advice = $"If it is off: crm node clearstate {node.Name}" }
                : new(Health.Warning, $"{node.Name} is offline", "") { Advice = Facts.BringBack(node) };
        }

        foreach (string voter in Facts.UnknownVoters)
        {
            yield return new(Health.Warning, UnknownVoter(voter), "") { Advice = Facts.BringBack(voter) };
        }

        foreach (var member in ring.Members.Where(static m => m is { Present: true, Local: false }))
        {
            foreach (var link in ring.Links.Where(l =>
                l.Peers.Any(p => p.NodeId == member.NodeId && p.State == "disconnected")))
            {
                yield return new(Health.Warning, $"Link {link.LinkId} is down", $"It does not reach {member.Name}.")
                {
                    Advice = "Check that network; corosync-cfgtool -s lists the links.",
                };
            }
        }
    }

    /// <summary>A floating IP that is tied to another service, or placed by a constraint, is not meant for a balancer.
    /// </summary>
    private IEnumerable<Finding> StrayAddresses()
    {
        var (configured, ties) = (new CibResources(Facts.Cib.Root), new ResourceTies(Facts.Cib.Root));
        var placed = Facts.Cib.Root.Descendants("rsc_location").Attributes("rsc").Select(static a => a.Value).ToList();
        var balancers = Resources.Where(r => r.On.Count > 0
            && configured.Find(r.Id.Split(':')[0]) is { IsBalancer: true } or { IsBalancerService: true }).ToList();
        return from r in balancers.Count > 0 ? View.Resources : []
               where r.Kind == "primitive" && IsAddress(r) && r.On is [{ Node.Online: true }]
               let node = r.On[0].Node.Name
               where !balancers.Exists(b => b.On.Any(o => o.Node.Name == node))
                   && ties.Of(r.Id).Count == 1 && !placed.Contains(r.Id)
               let balancer = View.Resources.First(top => top.Primitives().Contains(balancers[0])).Id
               select new Finding(Health.Warning, $"{AddressOf(r.Id)} is on {node}, where no balancer runs", "")
               {
                   Advice = "If that is intended, give it a location constraint. "
                       + $"If not: crm configure colocation {r.Id}-with-haproxy inf: {r.Id} {balancer}",
               };
    }

    /// <summary>
    /// Beside a service of your own, a floating IP without any constraint follows no check. Only marked checks count,
    /// so that an upgrade does not turn a healthy cluster's status into a warning.
    /// </summary>
    private IEnumerable<Finding> UncheckedAddresses()
    {
        var cib = Facts.Cib.Root;
        var watched = ServiceChecks.Marked(new CibResources(cib))
            .ConvertAll(static c => c.Address.Id);
        if (watched.Count == 0)
        {
            return [];
        }

        var ties = new ResourceTies(cib);
        var placed = cib.Descendants("rsc_location").Attributes("rsc").Select(static a => a.Value).ToList();
        return from r in View.Resources
               where r.Kind == "primitive" && IsAddress(r) && r.On.Count > 0
               where ties.Of(r.Id).Count == 1 && !placed.Contains(r.Id) && !watched.Contains(r.Id)
               select new Finding(Health.Warning, $"No check watches the service of {AddressOf(r.Id)}", "")
               {
                   Advice = "If that is intended, give it a location constraint. "
                       + $"If not: crm configure colocation {r.Id}-with-{watched[0]} inf: {r.Id} {watched[0]}",
               };
    }

    private IEnumerable<Finding> ResourceProblems() =>
    [
        .. View.Resources.Where(static r => r.Kind is "primitive" or "group").SelectMany(static r => r.Primitives())
            .Where(static r => r is { On.Count: 0, Disabled: false } && !IsAddress(r)).Select(static r =>
                new Finding(Health.Critical, $"{r.Id} is stopped", $"For the reason: buoy explain {r.Id}")),
        .. View.Failures.Select(f => new Finding(Health.Warning, $"{f.Resource} failed on {f.Node}",
            $"Its {f.Task} failed {Span(Now - f.LastChange)} ago.")
            { Quote = f.ExitReason, Advice = $"Once the cause is gone: crm resource cleanup {f.Resource}" }),
        .. ForeignListener.All(Facts.Cib.Root).Select(static l => new Finding(Health.Warning,
            $"{l.Resource} shares its ports on {l.Node}", "") { Quote = l.Text, Advice = ForeignListener.Advice }),
        .. ReadinessSection.Grouped(Facts.Cib).Where(g => Takeover.All(t => t.Quote != g.First.Reason)).Select(
            static g => new Finding(Health.Warning, g.First is { Kind: NodeLack.Start } n
                ? $"{n.Node} could not start {n.Resource} now" : g.Title, "")
            { Quote = g.First.Reason, Advice = ReadinessSection.Advice(g.First) }),
        .. (Facts.Membership.Conflicts ?? []).Select(c => new Finding(Health.Warning,
            "A configuration change lost in a conflict", Facts.Spelled(ConflictSection.Advice))
            { Quote = ConflictSection.Line(c) }),
        .. ProtectionSection.Lacks(Facts.Membership).Select(static l => new Finding(Health.Warning,
            $"{l.Node} cannot continue connections", "New connections are not protected.") { Quote = l.Lack }),
        .. SharingSection.Files(Facts.Membership, View).GroupBy(static f => f.Node).Select(g =>
            new Finding(Health.Warning, $"Files differ on {g.Key}", "buoy diff shows how.")
            {
                Quote = string.Join(", ", g.Select(static f => f.File)),
                Advice = Facts.AlignFiles(g.Select(static f => f.File)),
            }),
        .. (Facts.Membership.Sharing?.Problems ?? []).Select(p =>
            new Finding(Health.Warning, $"{p.Resource} is not in step", "")
            { Quote = $"{p.Node} {p.Text}", Advice = Facts.CatchUp(p) }),
        .. TakeoverSection.Delayed(Facts.Membership).Where(IsNews).Select(t => new Finding(Health.Warning,
            $"A failover of {AddressOf(t.Resource)} would be slow", $"{TakeoverSection.Wait(t)}.")
            {
                Quote = t.Obstacle,
                Advice = t.Obstacle!.Contains("UDP port 5415", StringComparison.Ordinal)
                    ? "Open UDP port 5415 in the firewall of each node." : null,
            }),
    ];
}
