using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Service.Placing;

/// <summary>A score that the placement gives a node for a floating IP, beside those of the configuration.</summary>
/// <param name="Node">The node's state in the CIB.</param>
internal sealed record AddedScore(string Address, XElement Node, int Score, ScoreReason Reason);

internal enum ScoreReason
{
    AnswersAlready, Active, Healthier, Healthy, Withdrawn, ServesNobody,
}

/// <param name="Cib">What the scheduler got, without the scores.</param>
internal sealed record Plan(Transition Transition, XElement Cib, List<AddedScore> Scores);

/// <summary>
/// Runs the scheduler with the scores of <see cref="HealthScores"/>, the bans of <see cref="RouteWithdrawals"/>, and
/// the results of <see cref="CheckAssumptions"/>. It also breaks a tie in favour of the node that serves a floating IP
/// already: after a crash or a split brain, the first node by name would get it in a needless move.
/// </summary>
internal sealed class AddressPlacer(PlacementFacts facts)
{
    private readonly XElement _cib = facts.Cib;
    private readonly CibResources _resources = new(facts.Cib);

    private IEnumerable<XElement> States => _cib.Elements("status").Elements("node_state");

    public Plan Place()
    {
        if (!_resources.Primitives.Any(static p => p.IsCheck))
        {
            return PlaceWith(_cib);
        }

        var plan = PlaceWithPendingChecks();

        // A failed check of the service stops no floating IP that no other node would start.
        var stranded = CheckAssumptions.WithoutService(_cib, _resources).FindAll(c => !RunsAnywhere(plan, c.Resource));
        if (stranded.Count == 0)
        {
            return plan;
        }

        var kept = PlaceWith(CheckAssumptions.With(plan.Cib, stranded, ServiceChecks.Passed));
        return stranded.Exists(c => RunsAfter(kept, c.Resource, c.Node)) ? kept : plan;
    }

    /// <summary>A copy of the CIB with a location constraint for each score; the CIB itself if there are none.
    /// </summary>
    public static XElement WithScores(XElement cib, List<AddedScore> scores, Func<AddedScore, string>? words = null)
    {
        if (scores.Count == 0)
        {
            return cib;
        }

        var copy = new XElement(cib);
        copy.Element("configuration")?.Element("constraints")?.Add(scores.Select(s => new XElement("rsc_location",
            new XAttribute("id", $"{s.Reason}-{s.Address}-{s.Node.Id}"),
            new XAttribute("rsc", s.Address), new XAttribute("node", s.Node.NodeName ?? ""),
            new XAttribute("score", s.Score),
            words is null ? null : new XAttribute(Explain.ExplanationAttribute, words(s)))));
        return copy;
    }

    /// <summary>A check without a result moves nothing that runs. A rule may reward a failure, so both are tried.
    /// </summary>
    private Plan PlaceWithPendingChecks()
    {
        var pending = CheckAssumptions.WithoutResult(_cib, _resources);
        bool KeepsAll(Plan plan) => pending.TrueForAll(c => RunsAfter(plan, c.Resource, c.Node));
        var passing = PlaceWith(CheckAssumptions.With(_cib, pending, ServiceChecks.Passed));
        if (KeepsAll(passing))
        {
            return passing;
        }

        var failing = PlaceWith(CheckAssumptions.With(_cib, pending, ServiceChecks.Failed));
        return KeepsAll(failing) ? failing : passing;
    }

    /// <param name="input">The CIB, or a copy with assumed results of checks.</param>
    private Plan PlaceWith(XElement input)
    {
        var scores = HealthScores.Scores(_cib, _resources, facts.ServerOf)
            .ToLookup(static s => s.Score == HealthScores.Ban);
        var plan = Schedule(input, [.. TieBreaks(), .. scores[false]]);
        plan = WithBans(plan, RouteWithdrawals.Of(_cib, _resources, (address, node) => RunsAfter(plan, address, node)));

        // A score of INFINITY would keep a floating IP on a node that serves nobody.
        if (scores[true].Any(ban => RunsAfter(plan, ban.Address, ban.Node)))
        {
            return WithBans(plan, [.. scores[true]]);
        }

        return plan;
    }

    /// <summary>Bans apply only if no resource stops for them.</summary>
    private Plan WithBans(Plan plan, List<AddedScore> bans)
    {
        if (bans.Count == 0)
        {
            return plan;
        }

        var stricter = Schedule(plan.Cib, [.. plan.Scores, .. bans]);
        if (_resources.Primitives.Any(p => RunsAnywhere(plan, p.Id) && !RunsAnywhere(stricter, p.Id)))
        {
            return plan;
        }

        return stricter;
    }

    private Plan Schedule(XElement cib, List<AddedScore> scores) =>
        new(facts.Schedule(WithScores(cib, scores), facts.Now), cib, scores);

    private IEnumerable<AddedScore> TieBreaks() =>
        from address in _resources.Primitives
        where address.IsBuiltInFloatingIp
        let server = $"{facts.ServerOf(address.Id)}"
        where server != "" && (LrmHistory.OwnersOf(_cib, address.Id).Count() != 1 || MayPullAway(address.Id, server))
        from state in States
        where state.Id == server
        select new AddedScore(address.Id, state, 1, ScoreReason.AnswersAlready);

    /// <summary>Its balancer does not run on the server, or also on another node, as only a clone should.</summary>
    private bool MayPullAway(string address, string server)
    {
        if (facts.BalancerOf(address) is not { } balancer)
        {
            return false;
        }

        var owners = LrmHistory.OwnersOf(_cib, balancer).Attributes("id").Select(static id => id.Value).ToList();
        bool isCloned = _resources.Find(balancer)?.Element.Ancestors("clone").Any() == true;
        return !owners.Contains(server) || (owners.Count > 1 && !isCloned);
    }

    private bool RunsAnywhere(Plan plan, string resource) => States.Any(node => RunsAfter(plan, resource, node));

    private bool RunsAfter(Plan plan, string resource, XElement node)
    {
        var tasks = plan.Transition.Synapses.Select(static s => s.Action)
            .Where(a => a.Resource?.Id == resource && a.Node == node.NodeName)
            .Select(static a => a.Task).ToList();
        return tasks.Contains("start")
            || (!tasks.Contains("stop") && LrmHistory.OwnersOf(_cib, resource).Contains(node));
    }
}
