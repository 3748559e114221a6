using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Explaining;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;
using Buoy.Service.Verdicts;

namespace Buoy.Service.Placing;

/// <summary>
/// Explains the daemon's placement to an operator. It adds the nodes' health to the scheduler's explanation.
/// </summary>
public sealed class PlacementExplainer(PlacementFacts facts, PatternMatcher patterns)
{
    private readonly Placement _now = Placement.Of(facts);
    private readonly CibResources _resources = new(facts.Cib);
    private readonly Dictionary<string, (Placement Lost, Placement Standby)> _without = [];

    /// <inheritdoc cref="Explain.Of"/>
    public IReadOnlyList<Explanation>? Of(string id) =>
        Scores(_now, id, facts.Now, patterns)?.Select(Complete).ToList();

    /// <summary>Returns only the scheduler's own explanation of the scores.</summary>
    internal static IReadOnlyList<Explanation>? Scores(
        Placement placement, string id, DateTimeOffset now, PatternMatcher patterns) =>
        Explain.Of(AddressPlacer.WithScores(placement.Plan.Cib, placement.Plan.Scores, DescribeScore), now, patterns,
            id);

    private static string DescribeScore(AddedScore score) =>
        $"{score.Node.NodeName} " + score.Reason switch
    {
        ScoreReason.AnswersAlready => $"answers for {score.Address} already",
        ScoreReason.Active => $"is active, and only a healthier node takes {score.Address} from it",
        ScoreReason.Healthier => "is among the healthiest nodes",
        ScoreReason.Healthy => "is healthy and ready",
        ScoreReason.Withdrawn => "is withdrawn, because another node serves more",
        _ => "serves nobody, and another node can",
    };

    private Explanation Complete(Explanation e)
    {
        string id = ResourceIds.WithoutInstance(e.Resource);
        var together = new ResourceDependencies(facts.Cib, onOneNode: true).Of(id);
        var address = _resources.Primitives.FirstOrDefault(p => p.IsBuiltInFloatingIp && together.Contains(p.Id));
        List<string> Health(string node) => address is null ? [] : HealthOf(address, node);
        var described = e with
        {
            Why = [.. e.Why, .. e.Nodes.Where(n => n.Node != e.Next).SelectMany(n => Health(n.Node))],
            Nodes = [.. e.Nodes.Select(n => n with { Reasons = [.. Health(n.Node), .. n.Reasons] })],
        };
        return e.CanMove ? WithMoves(described, id, address) : described;
    }

    private List<string> HealthOf(CibPrimitive address, string node)
    {
        List<string> impairments =
            [.. _now.Impairments.Where(l => l.Node == node && !l.IsMinor).Select(ImpairmentText.Sentence)];
        return _now.ReasonFor(address.Id, node) switch
        {
            _ when impairments.Count > 0 => impairments,
            NodeReason.Waiting or NodeReason.Constraints when Preemption.IsNever(address, node) =>
                [$"{node} takes it from no healthy node ({Preemption.Attribute})"],
            NodeReason.Waiting => [$"{node} has returned or recovered, so a failback to it waits for its checks, "
                + "notify scripts and delay"],
            _ => [],
        };
    }

    private Explanation WithMoves(Explanation e, string id, CibPrimitive? address)
    {
        string node = e.Next!;
        if (!_without.TryGetValue(node, out var after))
        {
            after = (Placement.Of(facts, new() { Lost = node }), Placement.Of(facts, new() { Standby = node }));
            _without[node] = after;
        }

        string lost = Fate(after.Lost);
        string standby = Fate(after.Standby);
        List<string> lines;
        if (lost == standby || facts.Ring is null)
        {
            lines = [$"if {node} fails or goes to standby, {standby}"];
        }
        else
        {
            lines = [$"if {node} fails, {lost}", $"if {node} goes to standby, {standby}"];
        }

        if (e.IsInClone || Successor(after.Standby) is not { } target)
        {
            return e with { WouldMove = lines };
        }

        if (address is null)
        {
            return e with { WouldMove = [.. lines, $"to move it by hand: crm resource move {e.Top} {target}"] };
        }

        return e with { WouldMove = [.. lines, .. Advice(address, node, target)] };

        string? Successor(Placement p) => p.NodesOf(id).Except(e.IsInClone ? _now.NodesOf(id) : []).FirstOrDefault();

        string Fate(Placement p) => Successor(p) switch
        {
            { } to when address is not null && p.ImpairmentOf(address.Id, to) is { } impairment =>
                $"it goes to {to}, but {ImpairmentText.Sentence(impairment)}",
            { } to => $"it goes to {to}",
            null when !p.MayServe => "the others have no quorum, and it stops",
            null when e.IsInClone => "the other instances go on without it",
            null => "no other node can take it, and it stops",
        };
    }

    /// <summary>
    /// Suggests a command that moves the floating IP. <c>buoy move</c> leaves no constraint behind, so it is suggested
    /// only if the floating IP would stay on the target.
    /// </summary>
    private IEnumerable<string> Advice(CibPrimitive address, string from, string to)
    {
        var pinned = AddressPlacer.WithScores(facts.Cib, [new(address.Id,
            new XElement("node_state", new XAttribute("uname", to)), -HealthScores.Ban, ScoreReason.Healthy)]);
        var moved = Placement.Of(facts with { Cib = pinned });
        if (moved.ReasonFor(address.Id, to) != NodeReason.Serves)
        {
            yield break;
        }

        string option = _resources.Primitives.Count(static p => p.IsFloatingIp) > 1 ? $" --address {address.Id}" : "";
        bool wouldStay = moved.Then(facts.Cib.Element("configuration")!).NodesOf(address.Id).Contains(to);
        yield return wouldStay
            ? $"to move it: buoy move {to}{option}"
            : $"to empty {from}, which it prefers: buoy node standby {from}";
    }
}
