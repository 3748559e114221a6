using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Placing;

namespace Buoy.Service.Verdicts;

/// <summary>
/// Predicts what would happen if a node failed now, from the <see cref="Placement"/> after its loss. The first step
/// that finds something gives the result:
/// 1. Report a state that rules out a failover: maintenance, no other available node, or fencing that would fail.
/// 2. Compute the placement without the node, and find its resources that would then run nowhere. Fence devices do
///    not count, nor do clones other than a shared floating IP.
/// 3. If a floating IP is among them, report that quorum is missing, or that it follows the service's primary, or else
///    the scheduler's reasons.
/// 4. If a floating IP would run only on nodes that cannot serve its clients, report the impairment.
/// 5. If other resources would run nowhere, the failover is only partly ready.
/// 6. If no node would take anything over, or would serve a shared floating IP, report that.
/// 7. Report a successor that cannot run the balancer, has a stopped service unit, fails a check of unknown kind,
///    or has another fault than the impaired node.
/// 8. Otherwise the successors are ready.
/// </summary>
internal sealed class TakeoverForecast(ClusterOverview overview)
{
    public const string EndMaintenance = "crm configure property maintenance-mode=false";
    public const string CorrectFiles = "Correct that, so that the files fit all nodes. Then: buoy apply";

    /// <summary>
    /// The number of resources whose reasons are explained. Each costs a scheduler run, and a card in the console has
    /// space for only a few.
    /// </summary>
    private const int MaxReasons = 3;

    private readonly ClusterFacts _facts = overview.Facts;
    private readonly StatusView _view = overview.View;
    private readonly ServiceModel _model = overview.Model;

    /// <param name="owner">The node that fails.</param>
    public Finding Without(string owner)
    {
        // Step 1: states that rule out any failover.
        if (Obstacle(owner) is { } obstacle)
        {
            return obstacle;
        }

        // Step 2: the placement without the node.
        var after = Placement.Of(overview.PlacementFacts, new() { Lost = owner });
        var needed = NeededElsewhere(owner);
        var stuck = needed.FindAll(r => !after.NodesOf(r.Name).Any());

        // Step 3: a floating IP would run nowhere.
        if (stuck.Exists(ClusterOverview.IsAddress))
        {
            return WithoutQuorum(after, owner)
                ?? AfterPromotion(stuck, owner)
                ?? NoTakeover(WhyStuck(after, stuck, owner), AdviceForStuck(stuck, owner));
        }

        // Step 4: a floating IP would run only on impaired nodes. If there is a shared floating IP, only that counts,
        // because the others just receive the servers' responses.
        var shared = needed.FindAll(r => overview.Shared.Contains(r.Name));
        if (WithImpairedSuccessor(after, shared.Count > 0 ? shared : needed) is { } impaired)
        {
            return impaired;
        }

        // Step 5: other resources would run nowhere.
        if (stuck.Count > 0)
        {
            return Finding.Warning(
                Reason.NoFailover, "Partly ready", WhyStuck(after, stuck, owner), AdviceForStuck(stuck, owner));
        }

        // Step 6: nothing would move.
        var successors = Successors(after, needed, shared);
        if (successors.Count == 0)
        {
            return new(Health.Neutral, "Nothing would move", $"{owner} runs only clones.");
        }

        // Step 7: problems of the successors that the placement does not show.
        List<(string Id, string Node)> starts = [.. after.Actions["start"]];
        var problem = WithoutBalancer(starts, successors) ?? WithStoppedUnit(successors) ?? WithUnknownCheck(starts)
            ?? WithAnotherFault(after, successors, owner);
        if (problem is not null)
        {
            return problem;
        }

        // Step 8: the successors are ready.
        return Ready(successors, owner);
    }

    private static bool Serves(Placement after, ResourceView resource, string node) =>
        after.ReasonFor(resource.Name, node) == NodeReason.Serves;

    /// <summary>Returns the nodes that would take over. With shared floating IPs, those that would serve one.</summary>
    private static List<string> Successors(Placement after, List<ResourceView> needed, List<ResourceView> shared)
    {
        if (shared.Count == 0)
        {
            return [.. needed.SelectMany(r => after.NodesOf(r.Name)).Distinct()];
        }

        return [.. shared.SelectMany(r => after.NodesOf(r.Name).Where(node => Serves(after, r, node))).Distinct()
            .Order(StringComparer.Ordinal)];
    }

    /// <summary>
    /// Returns the node's resources that must run on another node after its loss. Fence devices are left out, and so
    /// are clones, except for shared floating IPs.
    /// </summary>
    private List<ResourceView> NeededElsewhere(string owner) =>
    [
        .. from top in _view.Resources
           from resource in top.Primitives()
           where top.Kind is "primitive" or "group" || overview.Shared.Contains(resource.Name)
           where resource.On.Any(at => at.Node.Name == owner) && !FencingForecast.IsDevice(resource)
           select resource,
    ];

    private Finding? WithImpairedSuccessor(Placement after, List<ResourceView> resources)
    {
        var unserved = resources.Find(
            r => ClusterOverview.IsAddress(r) && after.NodesOf(r.Name).All(node => !Serves(after, r, node)));
        if (unserved is null)
        {
            return null;
        }

        string successor = after.NodesOf(unserved.Name).First();
        if (after.ImpairmentOf(unserved.Name, successor) is not { } impairment)
        {
            return null;
        }

        return NoTakeover($"{ImpairmentText.Title(impairment)}.", ImpairmentText.StandbyAdvice(impairment, _model))
            with { Quote = impairment.Reason, LacksServers = impairment.Kind == "servers" };
    }

    private Finding Ready(List<string> successors, string owner)
    {
        // A failing check that only has a weight bans no node, so it is merely mentioned.
        string failing = string.Concat(_model.FailedChecks.Where(c => successors.Contains(c.Node)).Take(1)
            .Select(static c => $", but the check {c.Check} fails on {c.Node}"));
        string verb = successors.Count == 1 ? "is" : "are";
        return new(Health.Good, $"{Finding.And(successors)} {verb} ready", $"to take over if {owner} fails{failing}");
    }

    private static Finding NoTakeover(string why, string? advice) =>
        Finding.Warning(Reason.NoFailover, "No node can take over", why, advice)
            with { Forecast = Forecast.Impossible };

    private Finding? WithoutQuorum(Placement after, string owner)
    {
        if (after.MayServe)
        {
            return null;
        }

        var ring = _facts.Membership;
        if (ring.Witness is { State: "together" or "absent" } witness)
        {
            return NoTakeover(
                $"{_view.Nodes.First(n => n.Name != owner).Name} does not reach the witness {witness.Host}.",
                _facts.ReachWitness());
        }

        string why = $"Without {owner} the others would have no quorum";
        if (_facts.AbsentVoters.FirstOrDefault() is { } absent)
        {
            return NoTakeover($"{why}, because the vote of {absent} is missing.", _facts.BringBack(absent));
        }

        return NoTakeover($"{why}.", $"They need a witness or another node. {_facts.AddNode()}");
    }

    /// <summary>
    /// Reports a successor whose standby balancer has failed to start or is missing. That real start is better evidence
    /// than any check of its files.
    /// </summary>
    private Finding? WithoutBalancer(List<(string Id, string Node)> starts, List<string> successors)
    {
        var balancers = new BalancerFindings(overview);
        var failed = from start in starts
                     let error = successors.Contains(start.Node) ? balancers.Obstacle(start.Node, start.Id) : null
                     where error is not null
                     select NoTakeover($"{start.Node} cannot run {start.Id}.", CorrectFiles) with { Quote = error };
        var missing = from t in _facts.Membership.Takeovers ?? []
                      where t.Kind == TakeoverObstacle.NoBalancer && starts.Contains((t.Resource, t.Node))
                          && !balancers.IsExpected(t.Obstacle!)
                      select NoTakeover($"{t.Node} has no waiting balancer.", null) with { Quote = t.Obstacle };
        return failed.Concat(missing).FirstOrDefault();
    }

    private Finding? WithStoppedUnit(List<string> successors) => successors.Except(overview.ActiveNames)
        .SelectMany(node => MachineFindings.StoppedServices(overview, node))
        .Select(static stopped => NoTakeover(stopped.Sentence, stopped.Advice)).FirstOrDefault();

    private Finding? WithUnknownCheck(List<(string Id, string Node)> starts) => (
        from check in _model.Checks
        where check is { Kind: null, Resource.IsDisabled: false }
        from node in check.FailsOn
        where check.Addresses.Any(ip => starts.Contains((ip, node)))
        select Finding.Warning(Reason.CheckFails, "A failover is in doubt",
            $"The check {check.Id} fails on {node}, and has no kind.", CheckFindings.AskForKind(check.Id))
            with { Forecast = Forecast.Unproved }).FirstOrDefault();

    /// <summary>
    /// A fault bans a node only if a healthier one proves it, and an impaired node proves nothing. A fault that both
    /// have is reported for the active node already.
    /// </summary>
    private Finding? WithAnotherFault(Placement after, List<string> successors, string owner)
    {
        var total = _model.Impairments.Where(static l => l.ServesNobody).ToList();
        var ownersKinds = total.Where(l => l.Node == owner).Select(static l => l.Kind).ToHashSet();
        var other = total.Find(l => successors.Contains(l.Node) && !ownersKinds.Contains(l.Kind) && WouldMatter(l));
        if (ownersKinds.Count == 0 || other is null)
        {
            return null;
        }

        return Finding.Warning(Reason.NoFailover, "A failover is in doubt", $"{ImpairmentText.Title(other)}.",
            ImpairmentText.Advice(other)) with { Quote = other.Reason, Forecast = Forecast.Unproved };

        bool WouldMatter(NodeImpairment l) =>
            l.Resource == "" || after.NodesOf(ResourceIds.WithoutInstance(l.Resource)).Contains(l.Node);
    }

    /// <summary>
    /// Reports that the floating IP follows the service's primary. Returns null if anything other than a role check
    /// keeps these resources off the other nodes.
    /// </summary>
    private Finding? AfterPromotion(List<ResourceView> stuck, string owner)
    {
        var roles = _model.Checks.Where(c => c is { Kind: CheckKind.Role, Resource.IsDisabled: false }
            && c.Results.GetValueOrDefault(owner) && c.FailsOn.Any()).Select(static c => c.Id).ToList();
        if (roles.Count == 0)
        {
            return null;
        }

        var after = Placement.Of(overview.PlacementFacts, new() { Lost = owner, Passing = roles });
        if (!stuck.TrueForAll(r => after.NodesOf(r.Name).Any(node => after.ImpairmentOf(r.Name, node) is null)))
        {
            return null;
        }

        return new(Health.Neutral, "It follows the primary",
            $"A node takes over once {Finding.And(roles)} passes there.") { Forecast = Forecast.FollowsRole };
    }

    /// <summary>
    /// Returns a setting or node state that rules out a failover, or null. The scheduler's explanation would not state
    /// these clearly.
    /// </summary>
    private Finding? Obstacle(string owner)
    {
        if (_view.Status.MaintenanceMode)
        {
            return NoTakeover("The cluster is in maintenance mode.", EndMaintenance);
        }

        var others = _view.Nodes.Where(n => n.Name != owner && n.Kind == "cluster").ToList();
        if (others.Count == 0)
        {
            if (_facts.UnknownVoters.FirstOrDefault() is { } voter)
            {
                return NoTakeover($"{RingFindings.UnknownVoter(voter)}.", _facts.BringBack(voter));
            }

            return NoTakeover("The cluster has no other node.", _facts.AddNode());
        }

        if (others.TrueForAll(static n => n.Absence is not null))
        {
            return NoTakeover(string.Join(' ', others.Select(static n => $"{n.Name} is {n.Absence}.")),
                _facts.BringBack(others[0]));
        }

        if (_view.Nodes.Any(n => n.Name == owner && n.Maintenance))
        {
            return NoTakeover($"{owner} is in maintenance.", $"crm node ready {owner}");
        }

        if (new FencingForecast(overview).Obstacle(owner) is { } fencing)
        {
            return NoTakeover(fencing.Why, fencing.Advice);
        }

        return null;
    }

    /// <summary>
    /// Returns a command that removes one reason why these resources would not start on another node.
    /// </summary>
    private string AdviceForStuck(List<ResourceView> stuck, string owner)
    {
        if (_model.FailedChecks.FirstOrDefault(c => c.Node != owner) is ({ } node, var check))
        {
            return $"The check {check} fails on {node}. {CheckFindings.Advice(check)}";
        }

        var all = _view.Resources.Where(r => r.Primitives().Any(stuck.Contains)).Concat(stuck).ToList();
        var unmanaged = from r in all
                        where r.Maintenance || !r.Managed
                        select r.Maintenance ? $"crm resource maintenance {r.Id} off" : $"crm resource manage {r.Id}";
        var banned = from ban in _model.Locations
                     where all.Exists(r => r.Id == ban.Resource) && ban.Node != owner
                         && (ban.Id.StartsWith("cli-ban", StringComparison.Ordinal) || ban.Score == "-INFINITY")
                     select $"If the ban is not intended: crm configure delete {ban.Id}";
        var failed = from failure in _model.FailCounts
                     where failure.Node != owner && stuck.Exists(r => r.Id == failure.Resource)
                     select $"Once the cause is gone: crm resource cleanup {failure.Resource}";
        return unmanaged.Concat(failed).Concat(banned).FirstOrDefault($"For the reason: buoy explain {stuck[0].Id}");
    }

    /// <summary>
    /// Returns why a floating IP has failed permanently on a node, such as a link without carrier. Returns null if it
    /// has not, or if the message may come from another program, because not everyone who sees the status line may see
    /// that.
    /// </summary>
    private string? LastingFailure(string resource, string node)
    {
        var primitive = _model.Resources.Find(resource);
        bool hasOwnMessages = primitive is { IsBuiltInFloatingIp: true } && primitive.Value("announce") is null;
        bool isLasting = _model.FailCounts.Contains((node, resource, double.PositiveInfinity));
        if (!hasOwnMessages || !isLasting)
        {
            return null;
        }

        return _view.Failures.Where(f => f.Node == node && f.Resource == resource && f.ExitReason != "")
            .MaxBy(static f => f.CallId)?.ExitReason;
    }

    /// <summary>
    /// Explains each stuck resource separately, because one is often stuck only as a result of another.
    /// </summary>
    private string WhyStuck(Placement after, List<ResourceView> stuck, string owner) =>
        string.Join(' ', stuck.Take(MaxReasons).Select(r =>
        {
            var explained = PlacementExplainer.Scores(after, r.Id, overview.Now, _facts.Readers.Patterns) ?? [];
            var reasons = explained.SelectMany(static e => e.Nodes)
                .Where(n => n.Node != owner && n is { Verdict: "impossible", Reasons.Count: > 0 })
                .Select(n => $"on {n.Node}: {LastingFailure(r.Name, n.Node) ?? string.Join(", ", n.Reasons)}")
                .DefaultIfEmpty(string.Join(": ", explained.SelectMany(static e => e.Blocks).Prepend("elsewhere")));
            return $"{r.Id} would not start {string.Join("; ", reasons)}.";
        }));
}
