using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;
using Buoy.Scheduler.Explaining;
using Buoy.Scheduler.Model;

namespace Buoy.Service.Placing;

/// <summary>A location score for a floating IP that Buoy adds to the scores from the configuration.</summary>
/// <param name="Node">The node's node_state element.</param>
internal sealed record AddedScore(string Address, XElement Node, int Score, ScoreReason Reason);

internal enum ScoreReason
{
    AnswersAlready, Active, Healthier, Healthy, Withdrawn, ServesNobody,
}

/// <param name="Cib">The scheduler's input, without the added scores.</param>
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

        // A failed service check must not stop a floating IP that no other node would start.
        var stranded = CheckAssumptions.WithoutService(_cib, _resources).FindAll(c => !RunsAnywhere(plan, c.Resource));
        if (stranded.Count == 0)
        {
            return plan;
        }

        var kept = PlaceWith(CheckAssumptions.With(plan.Cib, stranded, ServiceChecks.Passed));
        return stranded.Exists(c => RunsAfter(kept, c.Resource, c.Node)) ? kept : plan;
    }

    /// <summary>
    /// Returns a copy of the CIB with a location constraint for each score, or the CIB itself if there are no scores.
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

    /// <summary>
    /// Places resources so that a check without a result yet moves nothing that is running. A rule may reward a failed
    /// check, so both possible results are tried.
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

        // Without the bans, a score of INFINITY would keep a floating IP on a node that serves no clients.
        if (scores[true].Any(ban => RunsAfter(plan, ban.Address, ban.Node)))
        {
            return WithBans(plan, [.. scores[true]]);
        }

        return plan;
    }

    /// <summary>Adds bans to a plan, unless they would leave a resource running nowhere.</summary>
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

    /// <summary>
    /// Whether the balancer could pull the floating IP away from the node that serves it: the balancer does not run on
    /// that node, or also runs on another one although it is not a clone.
    /// </summary>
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
