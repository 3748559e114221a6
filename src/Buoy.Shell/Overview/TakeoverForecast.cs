using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Scheduler;
using Buoy.Shell.Cluster;
using Buoy.Shell.Metrics;
using Buoy.Shell.Status;

namespace Buoy.Shell.Overview;

/// <summary>
/// What would happen if a node failed now. The scheduler decides on a copy of the CIB in which that node is lost, so
/// bans, fail counts, quorum and fencing count as they will in the real failover.
/// </summary>
/// <param name="shared">The floating IPs that all nodes have.</param>
internal sealed class TakeoverForecast(
    ClusterFacts facts, StatusView view, IReadOnlyList<string> shared, DateTimeOffset now)
{
    public const string Impossible = "No node can take over";
    public const string EndMaintenance = "crm configure property maintenance-mode=false";

    /// <summary>Each reason costs a run of the scheduler, and a card has room for few.</summary>
    private const int MostReasons = 3;

    /// <param name="holder">The node that fails.</param>
    public Finding Without(string holder)
    {
        var others = view.Nodes.Where(n => n.Name != holder && n.Kind == "cluster").ToList();
        if (Obstacle(holder, others) is { } obstacle)
        {
            return obstacle;
        }

        var ring = facts.Membership;
        int votes = ring.TotalVotes - ring.Members.Where(m => m.Name == holder).Sum(static m => m.Votes);
        bool quorate = votes >= ring.Quorum || ring.Witness?.State == "together"
            || (ring.Witness?.State == "absent" && facts.Cib.Property("no-quorum-policy") == "ignore");
        bool tie = !quorate && 2 * votes == ring.ExpectedVotes && ring.Flags.Contains("AutoTieBreaker");
        var cib = facts.Cib.Clone();
        var edits = new StatusEdits(cib);
        _ = edits.Node(holder, "unclean");
        edits.Quorum(quorate || tie);
        KeepOffImpairedNodes(cib);
        var actions = Scheduler.Scheduler.Compute(cib.Root, now, PosixRegex.Match).Synapses.Select(static s => s.Action)
            .Where(static a => a.Kind == ActionKind.Resource)
            .ToLookup(static a => a.Task, static a => (a.Resource!.Id, Node: a.Node!));
        var starts = actions["start"].ToList();

        // A clone's instance has no need to move: its siblings run already.
        var moving = view.Resources.Where(static r => r.Kind is "primitive" or "group")
            .SelectMany(static r => r.Primitives())
            .Where(r => r.On.Any(o => o.Node.Name == holder) && !IsFenceDevice(r)).ToList();
        var stuck = moving.FindAll(r => !starts.Exists(s => s.Id == r.Id));
        var instances = view.Resources.SelectMany(static r => r.Primitives())
            .Where(r => shared.Contains(r.Id.Split(':')[0])).ToList();
        var announcing = instances.SelectMany(static r => r.On, static (r, o) => (Id: r.Id.Split(':')[0], o.Node))
            .Where(p => p.Node.Online && p.Node.Name != holder).Select(static p => (p.Id, Node: p.Node.Name))
            .Except(actions["stop"]).Union(starts.Where(s => shared.Contains(s.Id))).ToList();
        stuck.AddRange(instances.Where(r =>
            r.On.Any(o => o.Node.Name == holder) && !announcing.Exists(a => a.Id == r.Id.Split(':')[0])));
        var failures = ServiceChecks.Failures(facts.Cib.Root).ToList();
        if (stuck.Exists(ClusterOverview.IsAddress))
        {
            return No(Why(cib, stuck, holder), !quorate && !tie && facts.Cib.Property("no-quorum-policy") != "ignore"
                    ? ring.TotalVotes < ring.ExpectedVotes ? "Bring the missing nodes back."
                        : "Add a witness or a node, so that the others keep quorum."
                : failures.Find(c => c.Node != holder) is ({ } node, var check)
                    ? $"The check {check} fails on {node}. {CheckAdvice(check)}"
                : Release(stuck, holder));
        }

        // A node that only cannot serve would pass the floating IP on to a third one.
        var lacks = NodeLack.All(facts.Cib.Root)
            .Where(l => l.PreventsTakeover && (l.Check is null || moving.Exists(r => r.Id == l.Resource))).ToList();
        bool hasFitNode = others.Exists(n => n is { Online: true, Standby: false, Maintenance: false }
            && !lacks.Exists(l => l.Node == n.Name));
        var sharing = announcing.Select(static a => a.Node).Except(lacks.Select(static l => l.Node)).ToList();
        bool Hinders(NodeLack l) =>
            announcing.Count > 0 ? sharing.Count == 0 && announcing.Exists(a => a.Node == l.Node)
            : l.Kind == NodeLack.Start || l.IsPresumed ? starts.Contains((l.Resource, l.Node))
            : !hasFitNode && starts.Exists(s => s.Node == l.Node);
        if (lacks.Find(Hinders) is { } lack)
        {
            return No($"{ReadinessSection.Title(lack)}.", ReadinessSection.Advice(lack)) with { Quote = lack.Reason };
        }

        List<string> heirs = sharing.Count > 0 ? [.. sharing.Order(StringComparer.Ordinal)]
            : [.. starts.Where(s => moving.Exists(r => r.Id == s.Id)).Select(static s => s.Node).Distinct()];
        string names = string.Join(" and ", heirs);

        // A preference with a weight bans no node.
        string failing = string.Concat(failures.Where(c => heirs.Contains(c.Node)).Take(1)
            .Select(static c => $", but the check {c.Check} fails on {c.Node}"));
        return stuck.Count > 0 ? new(Health.Warning, "Partly ready", Why(cib, stuck, holder))
            : tie ? new(Health.Warning, "Uncertain", $"Without {holder}, auto_tie_breaker decides about quorum.")
            : heirs.Count == 0 ? new(Health.Neutral, "Nothing would move", $"{holder} runs only clones.")
            : new(Health.Good, $"{names} {(heirs.Count == 1 ? "is" : "are")} ready",
                $"to take over if {holder} fails{failing}");
    }

    public static string CheckAdvice(string check) =>
        $"crm configure show {check} has its command, and that node's log the reason.";

    private static bool IsFenceDevice(ResourceView r) => r.Agent.StartsWith("stonith:", StringComparison.Ordinal);

    /// <summary>Each node has its own floating IP. The scheduler alone would give an impaired one its own back.
    /// </summary>
    private static void KeepOffImpairedNodes(CibDocument cib)
    {
        const int aboveAnyPreference = 250_000;
        var impaired = NodeLack.All(cib.Root).Where(static l => l.PreventsTakeover).Select(static l => l.Node).ToList();
        List<XElement> scores =
        [
            .. from address in impaired.Count > 0 ? AllActive.Of(cib.Root)?.Single ?? [] : []
               from node in cib.Nodes()
               where !impaired.Contains(node.Uname)
               select new XElement("rsc_location", new XAttribute("id", $"can-serve-{address.Id}-{node.Id}"),
                   new XAttribute("rsc", address.Id), new XAttribute("node", node.Uname),
                   new XAttribute("score", aboveAnyPreference)),
        ];
        cib.Edit(root => root.Element("configuration")?.Element("constraints")?.Add(scores));
    }

    private static Finding No(string why, string advice) =>
        new(Health.Warning, Impossible, why) { Advice = advice };

    /// <summary>Reasons that need no scheduler, and the witness, of which the scheduler knows nothing.</summary>
    private Finding? Obstacle(string holder, List<NodeView> others)
    {
        if (view.Status.MaintenanceMode)
        {
            return No("The cluster is in maintenance mode.", EndMaintenance);
        }

        if (!others.Exists(static n => n is { Online: true, Standby: false, Maintenance: false }))
        {
            var states = others.Select(static n =>
                $"{n.Name} is {(!n.Online ? "offline" : n.Standby ? "in standby" : "in maintenance")}.");
            return others.Count > 0 ? No(string.Join(' ', states), facts.BringBack(others[0]))
                : facts.UnknownVoters.FirstOrDefault() is { } voter
                    ? No($"{ClusterOverview.UnknownVoter(voter)}.", facts.BringBack(voter))
                : No("The cluster has no other node.", facts.AddNode());
        }

        if (view.Nodes.Any(n => n.Name == holder && n.Maintenance))
        {
            return No($"{holder} is in maintenance.", $"crm node ready {holder}");
        }

        if (view.Status.FencingEnabled && facts.Cib.Property("stonith-watchdog-timeout") is null or "0"
            && !view.Resources.SelectMany(static r => r.Primitives()).Any(IsFenceDevice))
        {
            return No("stonith-enabled is on, but no fence device is configured.",
                "Configure one, or: crm configure property stonith-enabled=no");
        }

        return facts.Membership.Witness is { } witness
            && (witness.State == "together"
                || (witness.State == "absent" && facts.Cib.Property("quorum-witness-lost") == "stop"))
            && !witness.Members.Any(m => m.Node != holder && m.Reaches)
            ? No($"{others[0].Name} does not reach the witness {witness.Host}.",
                "Check the witness, and the network between the two.") : null;
    }

    /// <summary>The command that removes one obstacle of resources that would not start on another node.</summary>
    private string Release(List<ResourceView> stuck, string holder)
    {
        var all = view.Resources.Where(r => r.Primitives().Any(stuck.Contains)).Concat(stuck).ToList();
        var unmanaged = from r in all
                        where r.Maintenance || !r.Managed
                        select r.Maintenance ? $"crm resource maintenance {r.Id} off" : $"crm resource manage {r.Id}";
        var banned = from ban in facts.Cib.Section("constraints")?.Elements("rsc_location") ?? []
                     let id = (string?)ban.Attribute("id") ?? ""
                     let resource = (string?)ban.Attribute("rsc")
                     where all.Exists(r => r.Id == resource) && (string?)ban.Attribute("node") != holder
                         && (id.StartsWith("cli-ban", StringComparison.Ordinal)
                             || (string?)ban.Attribute("score") == "-INFINITY")
                     select $"If the ban is not intended: crm configure delete {id}";
        var failed = from state in facts.Cib.Root.Descendants("node_state")
                     where (string?)state.Attribute("uname") != holder
                     from name in NodeLack.AttributesOf(state).Keys
                     join r in stuck on name.Split('#')[0] equals $"fail-count-{r.Id}"
                     select $"Once the cause is gone: crm resource cleanup {r.Id}";
        return unmanaged.Concat(failed).Concat(banned).FirstOrDefault($"For the reason: buoy explain {stuck[0].Id}");
    }

    /// <summary>Each resource's reason: one is often stuck only because another is.</summary>
    private string Why(CibDocument cib, List<ResourceView> stuck, string holder) =>
        string.Join(' ', stuck.Take(MostReasons).Select(r =>
        {
            var explained = Explain.Of(cib.Root, now, PosixRegex.Match, r.Id) ?? [];
            var reasons = explained.SelectMany(static e => e.Nodes)
                .Where(n => n.Node != holder && n is { Verdict: "impossible", Reasons.Count: > 0 })
                .Select(static n => $"on {n.Node}: {string.Join(", ", n.Reasons)}")
                .DefaultIfEmpty(string.Join(": ", explained.SelectMany(static e => e.Blocks).Prepend("elsewhere")));
            return $"{r.Id} would not start {string.Join("; ", reasons)}.";
        }));
}
