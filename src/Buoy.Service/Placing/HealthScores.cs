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
/// 7. A node is banned if a better node has passed the checks that it fails. Restarts and stalls need no such proof.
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

    /// <param name="serverOf">Returns the id of the member that serves a resource's address.</param>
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

        var finder = new CandidateFinder(cib, resources, impairments, states, hasNever);
        var colocations = new ResourceDependencies(cib, onOneNode: true);

        // Rule 1.
        var groups = resources.Primitives
            .Where(static p => p is { IsBuiltInFloatingIp: true, IsSharedFloatingIp: false })
            .GroupBy(p => colocations.Of(p.Id));
        foreach (var addresses in groups)
        {
            string first = addresses.First().Id;
            var ownerState = OwnerState(cib, first, states.Keys, serverOf);
            var nodes = finder.For([.. addresses], ownerState);
            var owner = nodes.Find(n => n.State == ownerState);

            // Rule 2.
            bool isColdStart = owner is null && impairments.Count == 0
                && nodes.TrueForAll(static n => n.IsRecovering || !n.IsOnline);
            if (isColdStart || !nodes.Exists(static n => n.IsImpaired))
            {
                continue;
            }

            foreach (var score in nodes.SelectMany(node => ScoresOf(first, node, owner, nodes)))
            {
                yield return score;
            }
        }
    }

    /// <summary>
    /// Returns the node_state of the one node on which the CIB has the address. If it has none or several, the node
    /// that really serves the address counts.
    /// </summary>
    private static XElement? OwnerState(
        XElement cib, string address, IEnumerable<XElement> states, Func<string, uint?> serverOf)
    {
        var owners = LrmHistory.OwnersOf(cib, address).ToList();
        if (owners.Count == 1)
        {
            return owners[0];
        }

        return states.FirstOrDefault(s => s.Id == $"{serverOf(address)}");
    }

    private static IEnumerable<AddedScore> ScoresOf(
        string address, Candidate node, Candidate? owner, List<Candidate> nodes)
    {
        var better = nodes.FindAll(other => other is { IsOnline: true, CanServe: true } && other.ServesMoreThan(node));
        var (score, reason) = Preference(node, owner, hasBetter: better.Count > 0);
        if (score > 0)
        {
            yield return new(address, node.State, score, reason);
        }

        // Rule 7.
        if (node.IsChecked && better.Exists(node.HasProofOf))
        {
            yield return new(address, node.State, Ban, ScoreReason.ServesNobody);
        }
    }

    private static (int Score, ScoreReason Reason) Preference(Candidate node, Candidate? owner, bool hasBetter)
    {
        // Rule 3.
        if (node == owner)
        {
            return (HealthyScore, ScoreReason.Active);
        }

        // Rule 4.
        if (!node.CanServe)
        {
            return default;
        }

        // Rules 5 and 6.
        int ownScore = node.IsImpaired ? 0 : HealthyScore;
        bool isHealthier = owner is null ? !hasBetter : owner.YieldsTo(node);
        if (isHealthier)
        {
            return (HealthierScore + ownScore, ScoreReason.Healthier);
        }

        return (ownScore, ScoreReason.Healthy);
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
