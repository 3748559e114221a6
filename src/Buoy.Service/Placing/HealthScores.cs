using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service.Guessing;

namespace Buoy.Service.Placing;

/// <summary>
/// Gives the scheduler scores that move a floating IP from a node that serves nobody to one that serves some clients.
/// design/fitness.md has the reasons.
/// 1. Floating IPs that move together are scored as one, because the sum of many scores would reach INFINITY.
/// 2. In a cold start, and while no node is impaired, there are no scores: the constraints alone decide.
/// 3. The owner gets <see cref="HealthyScore"/>, so the address stays if all nodes have the same impairment.
/// 4. A node that cannot serve gets nothing.
/// 5. A node gets <see cref="HealthierScore"/> if the owner yields to it, or if there is no owner and no better node.
/// 6. Any other node without an impairment gets <see cref="HealthyScore"/>, also on top of rule 5.
/// 7. A node is banned if a better node has passed the checks that it fails.
/// </summary>
public static class HealthScores
{
    /// <summary>
    /// The gaps between these scores exceed any usual stickiness. Their sum is below INFINITY, so bans win.
    /// </summary>
    private const int HealthierScore = 450_000, HealthyScore = 250_000;

    /// <summary>
    /// This score outweighs the constraint of a forgotten <c>crm resource move</c>. So it may apply only if the
    /// floating IP then runs elsewhere.
    /// </summary>
    public const int Ban = -1_000_000;

    public const string Parameter = "move_to_fittest";

    /// <param name="serverOf">The id of the member that serves a resource's address.</param>
    internal static IEnumerable<AddedScore> Scores(XElement cib, CibResources resources, Func<string, uint?> serverOf)
    {
        var impairments = NodeImpairment.Certain(cib).Where(static l => l.Kind != NodeImpairment.Tunnel).ToList();
        var states = cib.Elements("status").Elements("node_state")
            .ToDictionary(static s => s, NodeImpairment.AttributesOf);
        bool hasNever = resources.Primitives.Any(static p => p.IsBuiltInFloatingIp
            && p.Meta(Preemption.Attribute)?.Contains(Preemption.Never) == true);
        bool hasFindings = impairments.Count > 0 || ServiceChecks.Failures(cib).Any()
            || states.Values.Any(static a => a.Keys.Any(NodeImpairment.IsChecked));
        if (!hasFindings && !hasNever)
        {
            yield break;
        }

        var ties = new ResourceDependencies(cib);
        var colocations = new ResourceDependencies(cib, onOneNode: true);
        var bars = new BannedNodes(cib);
        var delayed = Preemption.Of(cib, resources).Select(static p => p.Address).ToList();

        // One score for all addresses that move together: the sum of many would reach INFINITY.
        foreach (var addresses in resources.Primitives
            .Where(static p => p is { IsBuiltInFloatingIp: true, IsSharedFloatingIp: false })
            .GroupBy(p => colocations.Of(p.Id)))
        {
            string first = addresses.First().Id;
            var active = LrmHistory.OwnersOf(cib, first).ToList() is [var one] ? one
                : states.Keys.FirstOrDefault(s => s.Id == $"{serverOf(first)}");
            var nodes = Candidates([.. addresses], active);
            var owner = nodes.Find(n => n.State == active);

            // In a cold start the constraints alone decide.
            bool isColdStart = owner is null && impairments.Count == 0
                && nodes.TrueForAll(static n => n.IsRecovering || !n.IsOnline);
            bool needsScores = !isColdStart && nodes.Exists(static n => n.IsImpaired);
            foreach (var score in needsScores ? nodes.SelectMany(node => ScoresOf(first, node, owner, nodes)) : [])
            {
                yield return score;
            }
        }

        List<Candidate> Candidates(List<CibPrimitive> addresses, XElement? active)
        {
            string first = addresses[0].Id;
            bool mayMove = addresses.TrueForAll(static p => EarlyTakeoverRules.IsOn(p, Parameter));
            bool isOn = EarlyTakeoverRules.Refusal(cib, resources, ties.Of(first), out string balancer) is null
                && mayMove && addresses.TrueForAll(EarlyTakeoverRules.IsWanted);

            // A check's mark declares that the service has no data, whatever else is tied to the floating IP.
            bool Counts(NodeImpairment l) =>
                isOn || l.Kind == NodeImpairment.Start || (mayMove && l.Kind == NodeImpairment.Service);
            HashSet<string> concerned = [.. addresses.Select(p => p.Id), .. isOn ? ["", balancer] : (string[])[]];
            var awaited = concerned.Where(r => isOn || delayed.Contains(r)).ToList();
            var barred = bars.Of(first);
            List<string> exempt = active is null ? [] : [.. Preemption.Exempt(cib, resources, addresses, active)];
            bool NeverPreempts(XElement state) => hasNever && active is not null && state != active
                && addresses.Exists(p => Preemption.IsNever(p, state.NodeName ?? ""));
            var withoutService = Preemption.WithoutService(cib, resources, addresses, active);
            bool LacksService(XElement state) => withoutService.Contains(state.NodeName ?? "");
            bool IsRecovering(XElement state) =>
                (NodeImpairment.Waits(states[state]).Any(awaited.Contains) || NeverPreempts(state)
                    || LacksService(state))
                && !barred.Contains(state.NodeName ?? "")
                && !exempt.Contains(state.Id ?? "");
            return [.. states.Keys.Select(state => new Candidate(state, balancer,
                impairments.FindAll(l => l.Node == state.NodeName && Counts(l)
                    && concerned.Contains(ResourceIds.WithoutInstance(l.Resource))),
                IsRecovering(state)))];
        }
    }

    private static IEnumerable<AddedScore> ScoresOf(
        string address, Candidate node, Candidate? owner, List<Candidate> nodes)
    {
        var better = nodes.FindAll(other => other is { IsOnline: true, CanServe: true } && other.ServesMoreThan(node));
        var (score, reason) = node switch
        {
            _ when node == owner => (HealthyScore, ScoreReason.Active),
            { CanServe: false } => default,
            _ when owner?.YieldsTo(node) ?? better.Count == 0 =>
                (HealthierScore + (node.IsImpaired ? 0 : HealthyScore), ScoreReason.Healthier),
            { IsImpaired: false } => (HealthyScore, ScoreReason.Healthy),
            _ => default,
        };
        if (score > 0)
        {
            yield return new(address, node.State, score, reason);
        }

        if (node.IsChecked && better.Exists(node.HasProofOf))
        {
            yield return new(address, node.State, Ban, ScoreReason.ServesNobody);
        }
    }

    /// <summary>
    /// Whether a floating IP leaves a sick service or a demoted primary for a better node. A drain would then keep
    /// clients there, because only the built-in balancer can send them away.
    /// </summary>
    public static bool LeavesSickService(XElement cib, string address, string? from, string to)
    {
        var failed = ServiceChecks.Failures(cib).ToLookup(static f => f.Node, static f => f.Check);
        var onlyHere = failed[from ?? ""].Except(failed[to]).ToList();
        if (onlyHere.Count == 0)
        {
            return false;
        }

        var resources = new CibResources(cib);
        var together = new ResourceDependencies(cib, onOneNode: true).Of(address);
        bool isSick = ServiceChecks.Marked(resources).Concat(UnclassifiedChecks.AgainstDrain(cib, resources))
            .Any(s => !s.Check.IsDisabled && onlyHere.Contains(s.Check.Id) && together.Contains(s.Address.Id));
        return isSick
            && !new ResourceDependencies(cib).Of(address).Any(id => resources.Find(id) is { IsBalancer: true });
    }
}
