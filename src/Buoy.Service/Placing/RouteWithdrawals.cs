using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Placing;

/// <summary>
/// Finds the nodes that must not announce the route of a shared floating IP. fitness.md, "All nodes active", has the
/// rules.
/// </summary>
internal static class RouteWithdrawals
{
    /// <param name="wouldRun">Whether the scheduler would run the address on a node without these bans.</param>
    public static List<AddedScore> Of(
        XElement cib, CibResources resources, Func<string, XElement, bool> wouldRun) =>
    [
        .. from address in resources.Primitives
           where address.IsSharedFloatingIp
           from node in Of(Candidates(cib, resources, address).FindAll(n => wouldRun(address.Id, n.State)),
               [.. LrmHistory.OwnersOf(cib, address.Id)])
           select new AddedScore(address.Id, node.State, HealthScores.Ban, ScoreReason.Withdrawn),
    ];

    private static List<Candidate> Of(List<Candidate> nodes, HashSet<XElement> active)
    {
        // A node that only lacks a BGP session has no route to withdraw, and is back sooner if it stays started.
        var leaving = nodes.FindAll(n => (n.IsChecked || n.IsPartlyImpaired) && nodes.Exists(
            other => other != n && other.CanServe && n.YieldsTo(other)));
        var staying = nodes.Except(leaving).Where(n => active.Contains(n.State)).ToList();
        var waiting = nodes.Where(n => !active.Contains(n.State) && staying.Exists(other => WaitsFor(n, other)));
        List<Candidate> withdrawn = [.. leaving.Union(waiting)];
        return withdrawn.Count < nodes.Count ? withdrawn : [];
    }

    /// <summary>
    /// Whether a node's route stays withdrawn. Withdrawing a route requires proof that another node is healthier, but
    /// leaving it withdrawn does not.
    /// </summary>
    private static bool WaitsFor(Candidate node, Candidate active) =>
        (node.IsRecovering && !node.ServesMoreThan(active)) || (node.IsChecked && active.ServesMoreThan(node));

    /// <summary>
    /// Whether the return of one node's address would restart resources on all nodes, as a mandatory order does with a
    /// clone that has interleave=false. Orders form chains, so every order among the tied resources counts.
    /// </summary>
    private static bool RestartsOtherNodes(XElement cib, List<CibPrimitive> tied)
    {
        var constraints = cib.Elements("configuration").Elements("constraints");
        string? byDefault = cib.Elements("configuration").Elements("rsc_defaults").Elements("meta_attributes")
            .ValueOf("interleave");
        var later = from order in constraints.Elements("rsc_order")
                    where (string?)(order.Attribute("kind") ?? order.Attribute("score"))
                        is not ("Optional" or "Serialize" or "0")
                    from id in order.Attributes("first").Concat(order.Attributes("then"))
                        .Concat(order.Descendants("resource_ref").Attributes("id")).Skip(1)
                    from resource in tied
                    where resource.IsWithin(id.Value)
                    select resource;
        var shared = SharedClones.Of(cib);
        return !later.All(IsInterleaved);

        bool IsInterleaved(CibPrimitive resource) => (resource.Meta("interleave") ?? byDefault) is { } value
            ? CibBoolean.IsTrue(value) : shared.Any(resource.IsWithin);
    }

    /// <summary>Returns an empty list if the configuration does not let impairments move this address.</summary>
    private static List<Candidate> Candidates(XElement cib, CibResources resources, CibPrimitive address)
    {
        bool isWanted = EarlyTakeoverRules.IsOn(address, HealthScores.Parameter)
            && EarlyTakeoverRules.IsWanted(address);
        var tied = new ResourceDependencies(cib).Of(address.Id);
        if (!isWanted || EarlyTakeoverRules.Refusal(cib, resources, tied, out string balancer) is not null)
        {
            return [];
        }

        if (RestartsOtherNodes(cib, [.. resources.Primitives.Where(p => p != address && tied.Contains(p.Id))]))
        {
            return [];
        }

        // Impairments of the whole node, such as a full disk, do not keep it from serving clients.
        string[] concerned = balancer.Length > 0 ? [address.Id, balancer] : [address.Id];
        var impairments = NodeImpairment.Certain(cib)
            .Where(l => concerned.Contains(ResourceIds.WithoutInstance(l.Resource)))
            .ToLookup(static l => l.Node);
        return
        [
            .. from state in cib.Elements("status").Elements("node_state")
               let isRecovering = concerned.Select(NodeImpairment.HealthierName)
                   .Any(NodeImpairment.AttributesOf(state).ContainsKey)
               select new Candidate(
                   state, balancer, [.. impairments[state.NodeName ?? ""]], isRecovering),
        ];
    }
}
