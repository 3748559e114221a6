using Buoy.Cib;
using Buoy.Control;
using Buoy.Scheduler;

namespace Buoy.Service.Verdicts;

/// <summary>
/// What would happen if a node failed now. The scheduler decides on a copy of the CIB in which that node is lost, so
/// bans, fail counts, quorum and fencing count as they will in the real failover.
/// </summary>
internal sealed class TakeoverForecast(ClusterOverview overview)
{
    public const string Impossible = "No node can take over", Partial = "Partly ready";
    public const string Unproved = "A failover is in doubt", FollowsRole = "It follows the primary";
    public const string EndMaintenance = "crm configure property maintenance-mode=false";
    public const string CorrectFiles = "Correct that, so that the files fit all nodes, and apply them.";

    /// <summary>Each reason costs a run of the scheduler, and a card has room for few.</summary>
    private const int MostReasons = 3;

    private readonly ClusterFacts _facts = overview.Facts;
    private readonly StatusView _view = overview.View;
    private readonly ServiceModel _model = overview.Model;

    /// <param name="holder">The node that fails.</param>
    public Finding Without(string holder)
    {
        var others = _view.Nodes.Where(n => n.Name != holder && n.Kind == "cluster").ToList();
        if (Obstacle(holder, others) is { } obstacle)
        {
            return obstacle;
        }

        var ring = _facts.Membership;
        int votes = ring.TotalVotes - ring.Members.Where(m => m.Name == holder).Sum(static m => m.Votes);
        bool quorate = votes >= ring.Quorum || ring.Witness?.State == "together"
            || (ring.Witness?.State == "absent" && _facts.Cib.Property("no-quorum-policy") == "ignore");
        bool tie = !quorate && 2 * votes == ring.ExpectedVotes && ring.Flags.Contains("AutoTieBreaker");
        var cib = FailureScenario.Without(_facts.Cib, _model, holder, quorate || tie);
        var actions = Actions(cib);
        var starts = actions["start"].ToList();

        // A clone's instance has no need to move: its siblings run already.
        var moving = _view.Resources.Where(static r => r.Kind is "primitive" or "group")
            .SelectMany(static r => r.Primitives())
            .Where(r => r.On.Any(o => o.Node.Name == holder) && !IsFenceDevice(r)).ToList();
        var stuck = moving.FindAll(r => !starts.Exists(s => s.Id == r.Id));
        var instances = _view.Resources.SelectMany(static r => r.Primitives())
            .Where(r => overview.Shared.Contains(r.Id.Split(':')[0])).ToList();
        var announcing = instances.SelectMany(static r => r.On, static (r, o) => (Id: r.Id.Split(':')[0], o.Node))
            .Where(p => p.Node.Online && p.Node.Name != holder).Select(static p => (p.Id, Node: p.Node.Name))
            .Except(actions["stop"]).Union(starts.Where(s => overview.Shared.Contains(s.Id))).ToList();
        stuck.AddRange(instances.Where(r =>
            r.On.Any(o => o.Node.Name == holder) && !announcing.Exists(a => a.Id == r.Id.Split(':')[0])));
        var failures = _model.FailedChecks.ToList();
        if (stuck.Exists(ClusterOverview.IsAddress))
        {
            return AfterPromotion(cib, stuck, holder) ?? No(Why(cib, stuck, holder),
                !quorate && !tie && _facts.Cib.Property("no-quorum-policy") != "ignore"
                    ? ring.TotalVotes < ring.ExpectedVotes ? "Bring the missing nodes back."
                        : "Add a witness or a node, so that the others keep quorum."
                : failures.Find(c => c.Node != holder) is ({ } node, var check)
                    ? $"The check {check} fails on {node}. {CheckFindings.Advice(check)}"
                : Release(stuck, holder));
        }

        // A node that only cannot serve would pass the floating IP on to a third one.
        var lacks = _model.Lacks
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
            return No($"{LackText.Title(lack)}.", LackText.Advice(lack)) with { Quote = lack.Reason };
        }

        List<string> heirs = sharing.Count > 0 ? [.. sharing.Order(StringComparer.Ordinal)]
            : [.. starts.Where(s => moving.Exists(r => r.Id == s.Id)).Select(static s => s.Node).Distinct()];
        string names = string.Join(" and ", heirs);

        // A preference with a weight bans no node.
        string failing = string.Concat(failures.Where(c => heirs.Contains(c.Node)).Take(1)
            .Select(static c => $", but the check {c.Check} fails on {c.Node}"));
        if (stuck.Count > 0)
        {
            return Finding.Warning(Reason.NoFailover, Partial, Why(cib, stuck, holder));
        }

        if (tie)
        {
            return Finding.Warning(
                Reason.NoFailover, "Uncertain", $"Without {holder}, auto_tie_breaker decides about quorum.");
        }

        return heirs.Count == 0 ? new(Health.Neutral, "Nothing would move", $"{holder} runs only clones.")
            : WithoutBalancer(starts, heirs) ?? WithUnknownCheck(starts)
                ?? new(Health.Good, $"{names} {(heirs.Count == 1 ? "is" : "are")} ready",
                    $"to take over if {holder} fails{failing}");
    }

    private static bool IsFenceDevice(ResourceView r) => r.Agent.StartsWith("stonith:", StringComparison.Ordinal);

    private static Finding No(string why, string? advice) =>
        Finding.Warning(Reason.NoFailover, Impossible, why, advice);

    private ILookup<string, (string Id, string Node)> Actions(CibDocument cib) =>
        Scheduler.Scheduler.Compute(cib.Root, overview.Now, _facts.Readers.Patterns).Synapses
            .Select(static s => s.Action).Where(static a => a.Kind == ActionKind.Resource)
            .ToLookup(static a => a.Task, static a => (a.Resource!.Id, a.Node!));

    /// <summary>The real start of a waiting balancer knows more than any check of its files.</summary>
    private Finding? WithoutBalancer(List<(string Id, string Node)> starts, List<string> heirs)
    {
        var balancers = new BalancerFindings(overview);
        var failed = from start in starts
                     let error = heirs.Contains(start.Node) ? balancers.Obstacle(start.Node, start.Id) : null
                     where error is not null
                     select No($"{start.Node} cannot run {start.Id}.", CorrectFiles) with { Quote = error };
        var missing = from t in _facts.Membership.Takeovers ?? []
                      where t.LacksBalancer && starts.Contains((t.Resource, t.Node))
                          && !balancers.IsExpected(t.Obstacle!)
                      select No($"{t.Node} has no waiting balancer.", null) with { Quote = t.Obstacle };
        return failed.Concat(missing).FirstOrDefault();
    }

    private Finding? WithUnknownCheck(List<(string Id, string Node)> starts) => (
        from check in _model.Checks
        where check is { Kind: null, Resource.IsDisabled: false }
        from node in check.FailsOn
        where check.Addresses.Any(ip => starts.Contains((ip, node)))
        select Finding.Warning(Reason.CheckFails, Unproved, $"The check {check.Id} fails on {node}, and has no kind.",
            CheckFindings.AskForKind(check.Id))).FirstOrDefault();

    /// <summary>Null: more than a check of the role keeps these resources off the other nodes.</summary>
    private Finding? AfterPromotion(CibDocument cib, List<ResourceView> stuck, string holder)
    {
        var roles = _model.Checks.Where(c => c is { Kind: CheckKind.Role, Resource.IsDisabled: false }
            && c.Results.GetValueOrDefault(holder) && c.FailsOn.Any()).Select(static c => c.Id).ToList();
        var starts = roles.Count == 0 ? [] : Actions(FailureScenario.Passing(cib, roles))["start"]
            .Where(s => !_model.Lacks.Any(l => l.Node == s.Node && l.PreventsTakeover)).ToList();
        return !stuck.TrueForAll(r => starts.Exists(s => s.Id == r.Id)) ? null
            : new(Health.Neutral, FollowsRole, $"A node takes over once {Finding.And(roles)} passes there.");
    }

    /// <summary>Reasons that need no scheduler, and the witness, of which the scheduler knows nothing.</summary>
    private Finding? Obstacle(string holder, List<NodeView> others)
    {
        if (_view.Status.MaintenanceMode)
        {
            return No("The cluster is in maintenance mode.", EndMaintenance);
        }

        if (!others.Exists(static n => n is { Online: true, Standby: false, Maintenance: false }))
        {
            var states = others.Select(static n =>
                $"{n.Name} is {(!n.Online ? "offline" : n.Standby ? "in standby" : "in maintenance")}.");
            return others.Count > 0 ? No(string.Join(' ', states), _facts.BringBack(others[0]))
                : _facts.UnknownVoters.FirstOrDefault() is { } voter
                    ? No($"{RingFindings.UnknownVoter(voter)}.", _facts.BringBack(voter))
                : No("The cluster has no other node.", _facts.AddNode());
        }

        if (_view.Nodes.Any(n => n.Name == holder && n.Maintenance))
        {
            return No($"{holder} is in maintenance.", $"crm node ready {holder}");
        }

        if (_view.Status.FencingEnabled && _facts.Cib.Property("stonith-watchdog-timeout") is null or "0"
            && !_view.Resources.SelectMany(static r => r.Primitives()).Any(IsFenceDevice))
        {
            return No("stonith-enabled is on, but no fence device is configured.",
                "Configure one, or: crm configure property stonith-enabled=no");
        }

        return _facts.Membership.Witness is { } witness
            && (witness.State == "together"
                || (witness.State == "absent" && _facts.Cib.Property("quorum-witness-lost") == "stop"))
            && !witness.Members.Any(m => m.Node != holder && m.Reaches)
            ? No($"{others[0].Name} does not reach the witness {witness.Host}.",
                "Check the witness, and the network between the two.") : null;
    }

    /// <summary>The command that removes one obstacle of resources that would not start on another node.</summary>
    private string Release(List<ResourceView> stuck, string holder)
    {
        var all = _view.Resources.Where(r => r.Primitives().Any(stuck.Contains)).Concat(stuck).ToList();
        var unmanaged = from r in all
                        where r.Maintenance || !r.Managed
                        select r.Maintenance ? $"crm resource maintenance {r.Id} off" : $"crm resource manage {r.Id}";
        var banned = from ban in _model.Locations
                     where all.Exists(r => r.Id == ban.Resource) && ban.Node != holder
                         && (ban.Id.StartsWith("cli-ban", StringComparison.Ordinal) || ban.Score == "-INFINITY")
                     select $"If the ban is not intended: crm configure delete {ban.Id}";
        var failed = from failure in _model.FailCounts
                     where failure.Node != holder && stuck.Exists(r => r.Id == failure.Resource)
                     select $"Once the cause is gone: crm resource cleanup {failure.Resource}";
        return unmanaged.Concat(failed).Concat(banned).FirstOrDefault($"For the reason: buoy explain {stuck[0].Id}");
    }

    /// <summary>Each resource's reason: one is often stuck only because another is.</summary>
    private string Why(CibDocument cib, List<ResourceView> stuck, string holder) =>
        string.Join(' ', stuck.Take(MostReasons).Select(r =>
        {
            var explained = Explain.Of(cib.Root, overview.Now, _facts.Readers.Patterns, r.Id) ?? [];
            var reasons = explained.SelectMany(static e => e.Nodes)
                .Where(n => n.Node != holder && n is { Verdict: "impossible", Reasons.Count: > 0 })
                .Select(static n => $"on {n.Node}: {string.Join(", ", n.Reasons)}")
                .DefaultIfEmpty(string.Join(": ", explained.SelectMany(static e => e.Blocks).Prepend("elsewhere")));
            return $"{r.Id} would not start {string.Join("; ", reasons)}.";
        }));
}
