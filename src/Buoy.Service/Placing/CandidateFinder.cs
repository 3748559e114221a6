using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Placing;

/// <summary>
/// Turns each node into a <see cref="Candidate"/> for floating IPs that move together: it selects the impairments that
/// count for them, and decides whether the node is still recovering.
/// </summary>
/// <param name="states">Each node_state with its transient attributes.</param>
/// <param name="hasNever">Whether any floating IP has <c>preempt-delay=never</c> for a node.</param>
internal sealed class CandidateFinder(
    XElement cib, CibResources resources, List<NodeImpairment> impairments,
    Dictionary<XElement, Dictionary<string, string>> states, bool hasNever)
{
    private readonly ResourceDependencies _dependencies = new(cib);
    private readonly BannedNodes _bannedNodes = new(cib);
    private readonly List<string> _delayed = [.. Preemption.Of(cib, resources).Select(static p => p.Address)];

    /// <param name="owner">The node_state of the node that has the addresses, or null if none does.</param>
    public List<Candidate> For(List<CibPrimitive> addresses, XElement? owner)
    {
        string first = addresses[0].Id;
        bool mayMove = addresses.TrueForAll(static p => EarlyTakeoverRules.IsOn(p, HealthScores.Parameter));
        string? refusal = EarlyTakeoverRules.Refusal(cib, resources, _dependencies.Of(first), out string balancer);
        bool allCount = refusal is null && mayMove && addresses.TrueForAll(EarlyTakeoverRules.IsWanted);
        HashSet<string> concerned = [.. addresses.Select(static p => p.Id)];
        if (allCount)
        {
            // An impairment of the whole node has an empty resource id.
            concerned.Add("");
            concerned.Add(balancer);
        }

        var awaited = concerned.Where(r => allCount || _delayed.Contains(r)).ToList();
        var banned = _bannedNodes.Of(first);
        List<string> exempt = owner is null ? [] : [.. Preemption.Exempt(cib, resources, addresses, owner)];
        var withoutService = Preemption.WithoutService(cib, resources, addresses, owner);
        var candidates = new List<Candidate>();
        foreach (var (state, attributes) in states)
        {
            var counted = impairments.FindAll(l => l.Node == state.NodeName && Counts(l, allCount, mayMove)
                && concerned.Contains(ResourceIds.WithoutInstance(l.Resource)));
            string name = state.NodeName ?? "";
            bool mustWait = NodeImpairment.Waits(attributes).Any(awaited.Contains)
                || NeverPreempts(state, owner, addresses)
                || withoutService.Contains(name);
            bool isRecovering = mustWait && !banned.Contains(name) && !exempt.Contains(state.Id ?? "");
            candidates.Add(new Candidate(state, balancer, counted, isRecovering));
        }

        return candidates;
    }

    private static bool Counts(NodeImpairment impairment, bool allCount, bool mayMove)
    {
        if (allCount || impairment.Kind == NodeImpairment.Start)
        {
            return true;
        }

        // A check's meta attribute declares that the service is stateless, whatever else is tied to the floating IP.
        return mayMove && impairment.Kind == NodeImpairment.Service;
    }

    private bool NeverPreempts(XElement state, XElement? owner, List<CibPrimitive> addresses) =>
        hasNever && owner is not null && state != owner
        && addresses.Exists(p => Preemption.IsNever(p, state.NodeName ?? ""));
}
