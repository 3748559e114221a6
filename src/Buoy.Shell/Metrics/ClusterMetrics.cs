using System.Globalization;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Metrics;
using Buoy.Service;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Metrics;

/// <summary>
/// The cluster's metrics as one node sees them. Nodes with the same view of the cluster export the same values, so any
/// of them can be scraped.
/// </summary>
public sealed class ClusterMetrics(ClusterFacts facts, DateTimeOffset now) : IMetricSource
{
    private static readonly Metric
        Up = Gauge("buoy_up", "Whether the cluster daemon of this node answers."),
        Status = Gauge("buoy_status", "The exit status of buoy status: 0 for OK, 1 for WARNING, 2 for CRITICAL."),
        Served = Gauge("buoy_served", "Whether the status says that clients are served."),
        FailoverReady = Gauge("buoy_failover_ready", "Whether the status says that another node could take over."),
        Problems = Gauge("buoy_problems", "The problems that the status names, by reason.", "reason"),
        ProbePasses = Gauge("buoy_probe_success", "Whether a probe passes on a node.", "url", "address", "node"),
        Witness = Gauge("buoy_witness_reachable", "Whether a node reaches the witness.", "node"),
        CertificateEnd = Gauge("buoy_certificate_expiry_timestamp_seconds",
            "When a certificate of a balancer's listeners expires.", "resource", "node", "file"),
        Faults = new("buoy_faults_total", MetricKind.Counter,
            "Internal errors, unclean exits and damaged files that a node's daemon has seen.", "node", "part"),
        LastFault = Gauge("buoy_last_fault_timestamp_seconds", "When the last of them happened.", "node", "part"),
        PartOff = Gauge("buoy_part_off", "Whether a part does not work after a fault.", "node", "part"),
        SchedulerFails = Gauge("buoy_scheduler_fails", "Whether the scheduler fails on the configuration."),
        Quorate = Gauge("buoy_quorate", "Whether this node's partition has quorum."),
        Votes = Gauge("buoy_votes", "Votes of the nodes in this partition."),
        VotesExpected = Gauge("buoy_votes_expected", "Votes of all nodes together."),
        VotesNeeded = Gauge("buoy_votes_needed", "Votes that make a quorum."),
        Views = Counter("buoy_view_changes_total", "Changes of the membership that this node's daemon has seen."),
        NodeOnline = Gauge("buoy_node_online", "Whether a node is a member of the cluster.", "node"),
        NodeStandby = Gauge("buoy_node_standby", "Whether a node is in standby.", "node"),
        NodeMaintenance = Gauge("buoy_node_maintenance", "Whether a node is in maintenance.", "node"),
        NodeIsDc = Gauge("buoy_node_is_dc", "Whether a node makes the cluster's decisions.", "node"),
        NodeReady = Gauge("buoy_node_can_take_over",
            "Whether a node could run another's resources: it is available and not impaired, and the status does not "
                + "say that no node can take over.",
            "node"),
        NodeServes = Gauge("buoy_node_serves", "With all nodes active, whether a node gets new clients.", "node"),
        NodeShare = Gauge("buoy_node_client_ratio",
            "With all nodes active, a node's part of the last minute's new TCP clients.", "node"),
        NodeLacks = Gauge("buoy_node_lacks",
            "1 for each thing that a node lacks for serving: gateway, segment, loss, port, route, servers, "
                + "descriptors, restarts, stalls, clients, disk, quic, tunnel, service or start.",
            "node", "resource", "kind"),
        PortServed = Gauge("buoy_clients_served",
            "Whether real clients were served at a port in the last ten seconds.", "address", "port", "node"),
        PortFailing = Gauge("buoy_clients_failing",
            "1 while real clients of a port are not-accepted, not-answered, refused or rejected.",
            "address", "port", "node", "step"),
        PortClients = new("buoy_clients_total", MetricKind.Counter,
            "Connections that arrived and were accepted, and responses, since the floating IP came to the node.",
            "address", "port", "node", "step"),
        BackendDown = Gauge("buoy_backend_missed",
            "For each backend without a server on an active node, whether clients ask for it.", "backend", "node"),
        AddressConflict = Gauge("buoy_address_conflict",
            "1 if a host outside the cluster has claimed a floating IP in the last five minutes.", "address", "node"),
        ForeignListeners = Gauge("buoy_foreign_listener",
            "1 while another process listens on a port of a balancer.", "node", "resource"),
        Conflicts = Gauge("buoy_configuration_conflicts",
            "Configuration changes that lost when the nodes met again, and are not dismissed."),
        AddressHeld = Gauge("buoy_address_held", "Whether a node holds a floating address.", "resource", "address",
            "node"),
        AddressCloned = Gauge("buoy_address_cloned", "1 for a floating IP that several nodes may hold.", "resource"),
        ResourceRunning = Gauge("buoy_resource_running", "Whether a resource runs on a node.", "resource", "agent",
            "node"),
        ResourceFailed = Gauge("buoy_resource_failed", "Whether a resource has a failure that was not cleaned up.",
            "resource"),
        ResourceFailures = Gauge("buoy_resource_failures",
            "Failures of a resource on a node that count against it; +Inf: it may not start there.", "resource",
                "node"),
        Failovers = Counter("buoy_failovers_total", "Failovers and planned moves that this node's daemon has seen."),
        FailoverSeconds = Counter("buoy_failover_seconds_total",
            "How long they took together, from the first sign until the cluster was at rest."),
        LastFailover = Gauge("buoy_last_failover_seconds", "How long the last one took."),
        LastFailoverAt = Gauge("buoy_last_failover_timestamp_seconds", "When the last one began."),
        Takeover = Gauge("buoy_takeover_wait_seconds",
            "How long the standby would wait before it takes a floating IP over, if the active node died now.",
            "resource", "node"),
        Draining = Gauge("buoy_draining_connections",
            "Connections that still go on at a node that an address was moved away from.", "resource", "node"),
        LongestTurn = Gauge("buoy_daemon_longest_turn_seconds",
            "The longest time in the last minute for which the cluster daemon's event loop did not wait for events."),
        KnownClients = Gauge("buoy_known_client_connections",
            "Connections of addresses on other nodes whose clients this node would tell at once if that node were "
                + "lost."),
        Spliced = Gauge("buoy_spliced_connections",
            "Connections that the kernel passes on here: they outlive the balancer and, where another node keeps them, "
                + "the node."),
        Kept = Gauge("buoy_kept_connections", "Connections of other nodes that would go on at this one."),
        Open = Gauge("buoy_open_connections", "Open connections of a floating address.", "address", "node"),
        Protected = Gauge("buoy_protected_connections", "Of these, those that go on if their node is lost.", "address",
            "node"),
        Unprotected = Gauge("buoy_unprotected_connections",
            "Open connections that would end with their node, by reason.", "address", "reason"),
        CannotContinue = Gauge("buoy_node_cannot_continue_connections",
            "1 for each online node that could not continue protected connections, with what it lacks.", "node",
            "lack"),
        FileDiffers = Gauge("buoy_file_differs",
            "1 for each file of a balancer's configuration that is not as on the active node.", "resource", "node",
            "file"),
        Unreplicated = Gauge("buoy_replication_problem",
            "1 where a node lacks files (apply, unloaded), or the runtime state (runtime, overflow, secrets).",
            "resource", "node", "kind"),
        Fenced = Gauge("buoy_fencing_timestamp_seconds",
            "When a fencing ended, or began where it is pending; the last one of each kind.",
            "node", "action", "state"),
        LinkUp = Gauge("buoy_link_up", "Whether this node reaches another one over a link of the ring.", "link",
            "node"),
        LinkLatency = Gauge("buoy_link_latency_seconds", "Average round trip on a link of the ring.", "link", "node");

    /// <summary>The statistics of this node's balancer, as the status has them.</summary>
    public IReadOnlyList<ServerRow> Rows { get; init; } = [];

    /// <summary>The metrics text that is served when the daemon does not respond: <c>buoy_up</c> is 0.</summary>
    public static string Down
    {
        get
        {
            var text = new MetricText();
            text.Add(Up, 0);
            return text.ToString();
        }
    }

    /// <inheritdoc/>
    public void Write(MetricText to)
    {
        to.Add(Up, 1);
        Ring(to);
        Verdict? verdict = null;
        to.Add(SchedulerFails, Number(FaultFindings.SchedulerFailure(facts.Membership, () =>
        {
            var overview = new ClusterOverview(facts, now);
            verdict = new Verdict(overview, Rows);
            Nodes(to, overview, verdict);
            Resources(to, overview.View, overview.Model);
        }) is not null));
        WriteVerdict(to, verdict);
        foreach (var f in facts.Membership.Faults ?? [])
        {
            to.Add(Faults, f.Count, f.Node, f.Part);
            to.Add(LastFault, f.At, f.Node, f.Part);
            to.Add(PartOff, Number(f.IsOff), f.Node, f.Part);
        }

        Moves(to);
        Clients(to);
    }

    private static Metric Gauge(string name, string help, params string[] labels) =>
        new(name, MetricKind.Gauge, help, labels);

    private static Metric Counter(string name, string help) => new(name, MetricKind.Counter, help);

    private void Clients(MetricText to)
    {
        foreach (var at in facts.Membership.Traffic ?? [])
        {
            to.Add(AddressConflict, Number(at.Stranger is not null), at.Address, at.Node);
            at.Down.ToList().ForEach(d => to.Add(BackendDown, Number(d.Value), d.Key, at.Node));
            foreach (var refusal in (at.Refusals ?? []).Where(static r => r.Kind != RefusalKind.NeverOpen))
            {
                string step = refusal.Kind == RefusalKind.Closed ? "refused" : "rejected";
                to.Add(PortFailing, 1, at.Address, $"{refusal.Port}", at.Node, step);
            }

            foreach (var p in at.Ports ?? [])
            {
                string port = p.Port.ToString(CultureInfo.InvariantCulture);
                to.Add(PortServed, Number(p.Shown == PortState.Served), at.Address, port, at.Node);
                to.Add(PortClients, p.Arrived, at.Address, port, at.Node, "arrived");
                to.Add(PortClients, p.Accepted, at.Address, port, at.Node, "accepted");
                to.Add(PortClients, p.Answered, at.Address, port, at.Node, "answered");
                if (p.IsFailing)
                {
                    to.Add(PortFailing, 1, at.Address, port, at.Node, ClientFindings.Name(p.State));
                }
            }
        }
    }

    private void Ring(MetricText to)
    {
        var m = facts.Membership;
        to.Add(Quorate, Number(m.Quorate));
        to.Add(Votes, m.TotalVotes);
        to.Add(VotesExpected, m.ExpectedVotes);
        to.Add(VotesNeeded, m.Quorum);
        Add(to, Views, "cluster.views", 1);
        if (m.Witness is { State: not "unused" } witness)
        {
            foreach (var member in witness.Members)
            {
                to.Add(Witness, Number(member.Reaches), member.Node);
            }
        }

        var names = m.Members.ToDictionary(static n => n.NodeId, static n => n.Name);
        foreach (var link in m.Links)
        {
            string number = link.LinkId.ToString(CultureInfo.InvariantCulture);
            foreach (var peer in link.Peers.Where(p => p.NodeId != m.NodeId))
            {
                string name = names.GetValueOrDefault(peer.NodeId) ?? $"{peer.NodeId}";
                to.Add(LinkUp, Number(peer.State == "connected"), number, name);
                string of = $"stats.knet.node{peer.NodeId}.link{link.LinkId}.";
                if (m.Counters.GetValueOrDefault(of + "latency_samples") > 0)
                {
                    const double microsecond = 1e-6;
                    to.Add(LinkLatency, m.Counters[of + "latency_ave"] * microsecond, number, name);
                }
            }
        }
    }

    private static void WriteVerdict(MetricText to, Verdict? verdict)
    {
        to.Add(Status, (long)(verdict?.State ?? ServiceState.Critical));
        to.Add(Served, Number(verdict?.Served == true));
        to.Add(FailoverReady, Number(verdict?.FailoverReady == true));
        foreach (var (reason, count) in (verdict?.Problems ?? []).CountBy(static p => p.Label))
        {
            to.Add(Problems, count, reason);
        }
    }

    private void Nodes(MetricText to, ClusterOverview overview, Verdict verdict)
    {
        var view = overview.View;
        var impairments = overview.Model.Impairments;
        foreach (var (node, balancer) in overview.Balancers)
        {
            foreach (var certificate in balancer.Certificates ?? [])
            {
                to.Add(CertificateEnd, certificate.NotAfter, balancer.Resource, node, certificate.File);
            }
        }

        // Probes that differ only in their query share a series.
        var probes = from probe in overview.Probes.Summaries
                     from node in probe.PassesOn.Concat(probe.FailsOn)
                     group probe.PassesOn.Contains(node) by (probe.Url, probe.Address, Node: node);
        foreach (var results in probes)
        {
            var (url, address, node) = results.Key;
            to.Add(ProbePasses, Number(!results.Contains(false)), url, address, node);
        }

        foreach (var f in SharingFindings.Files(facts.Membership, view))
        {
            to.Add(FileDiffers, 1, f.Resource, f.Node, f.File);
        }

        foreach (var p in facts.Membership.Sharing?.Problems ?? [])
        {
            to.Add(Unreplicated, 1, p.Resource, p.Node, p.Kind);
        }

        foreach (var node in overview.Active)
        {
            to.Add(NodeServes, Number(node.Serves), node.Name);
            if (node.Share is { } share)
            {
                to.Add(NodeShare, share, node.Name);
            }
        }

        to.Add(Conflicts, facts.Membership.Conflicts?.Count ?? 0);
        foreach (var (node, resource, kind) in impairments.Select(static l => (l.Node, l.Resource, l.Kind)).Distinct())
        {
            to.Add(NodeLacks, 1, node, resource, kind);
        }

        overview.Model.ForeignListeners.ToList().ForEach(l => to.Add(ForeignListeners, 1, l.Node, l.Resource));
        foreach (var n in view.Nodes)
        {
            to.Add(NodeOnline, Number(n.Online), n.Name);
            to.Add(NodeStandby, Number(n.Standby), n.Name);
            to.Add(NodeMaintenance, Number(n.Maintenance), n.Name);
            to.Add(NodeIsDc, Number(n.IsDc), n.Name);
            to.Add(NodeReady, Number(verdict.CanTakeOver(n)), n.Name);
        }
    }

    private static void Resources(MetricText to, StatusView view, ServiceModel model)
    {
        foreach (var r in view.Resources.SelectMany(static r => r.Primitives()).GroupBy(static r => r.Id)
            .Select(static g => g.ToList()))
        {
            string id = r[0].Id, agent = r[0].Agent;
            string? address = model.FloatingIps.GetValueOrDefault(id)?.Address;
            foreach (var n in view.Nodes.Where(static n => n.Online))
            {
                long here = Number(r.Exists(i => i.On.Any(o => o.Node.Name == n.Name)));
                to.Add(ResourceRunning, here, id, agent, n.Name);
                if (address is not null)
                {
                    to.Add(AddressHeld, here, id, address, n.Name);
                }
            }

            if (address is not null && model.FloatingIps[id].IsCloned)
            {
                to.Add(AddressCloned, 1, id);
            }

            to.Add(ResourceFailed,
                Number(r.Exists(static i => i.Failed)
                    || view.Failures.Any(f => ResourceIds.WithoutInstance(f.Resource) == id)), id);
        }

        foreach (var (node, resource, count) in model.FailCounts)
        {
            to.Add(ResourceFailures, count, resource, node);
        }
    }

    private void Moves(MetricText to)
    {
        Add(to, Failovers, "cluster.failovers", 1);
        Add(to, FailoverSeconds, "cluster.failover-ms", 1e-3);
        if (facts.Failovers is [.., { Steps: [.., var last] } record])
        {
            to.Add(LastFailover, last.Milliseconds / 1000);
            to.Add(LastFailoverAt, record.At.ToUnixTimeMilliseconds() / 1000.0);
        }

        foreach (var t in facts.Membership.Takeovers ?? [])
        {
            to.Add(Takeover, t.Ms / 1000.0, t.Resource, t.Node);
        }

        foreach (var d in facts.Drains)
        {
            to.Add(Draining, d.Connections, d.Resource, d.Node);
        }

        Add(to, LongestTurn, "loop.longest-turn-ms", 0.001);
        Add(to, KnownClients, "guard.known-clients", 1);
        Add(to, Spliced, "splice.here", 1);
        Add(to, Kept, "splice.kept", 1);
        foreach (var p in facts.Membership.Protection ?? [])
        {
            to.Add(Open, p.Open, p.Address, p.Node);
            to.Add(Protected, p.Protected, p.Address, p.Node);
        }

        var details = facts.Membership.ProtectionDetails;
        foreach (var same in (details?.Reasons ?? []).GroupBy(static r => (r.Address, r.Reason)))
        {
            to.Add(Unprotected, same.Sum(static r => r.Connections), same.Key.Address, same.Key.Reason);
        }

        foreach (var impairment in details?.Lacks ?? [])
        {
            to.Add(CannotContinue, 1, impairment.Node, impairment.Lack);
        }

        foreach (var f in facts.Fencings.GroupBy(static f => (f.Target, f.Action, f.State)))
        {
            to.Add(Fenced, f.Max(static x => x.At), f.Key.Target, f.Key.Action, f.Key.State);
        }
    }

    /// <summary>Exports a counter, if the daemon has it, multiplied by <paramref name="unit"/>.</summary>
    private void Add(MetricText to, Metric metric, string counter, double unit)
    {
        if (facts.Membership.Counters.TryGetValue(counter, out long value))
        {
            to.Add(metric, value * unit);
        }
    }

    private static long Number(bool yes) => yes ? 1 : 0;
}
