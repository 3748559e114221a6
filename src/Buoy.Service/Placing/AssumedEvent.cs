using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Service.Placing;

/// <summary>
/// A hypothetical event. It is applied to the placement's inputs to find out what the daemon would do.
/// </summary>
public sealed record AssumedEvent
{
    /// <summary>The name of a node that is assumed to lose power.</summary>
    public string? Lost { get; init; }

    public string? Standby { get; init; }

    /// <summary>
    /// The checks that are assumed to pass on all nodes, as after a service has promoted another node.
    /// </summary>
    public IReadOnlyList<string> Passing { get; init; } = [];

    /// <summary>The nodes that are assumed to have finished waiting before they take clients.</summary>
    public IReadOnlyList<string> Ready { get; init; } = [];

    internal PlacementFacts After(PlacementFacts facts)
    {
        var cib = new XElement(facts.Cib);
        foreach (var state in States(cib))
        {
            var attributes = NodeImpairment.AttributesOf(state).Keys.ToList();
            attributes.FindAll(Passing.Contains).ForEach(name => NodeState.Set(state, name, ServiceChecks.Passed));
            attributes.FindAll(name => Ready.Contains(NameOf(state)) && NodeImpairment.IsWait(name))
                .ForEach(name => NodeState.Set(state, name, null));
        }

        cib.Elements("configuration").Elements("nodes").Elements("node").FirstOrDefault(n => NameOf(n) == Standby)
            ?.AddFirst(XElement.Parse(
                "<instance_attributes id='assumed' score='INFINITY'><nvpair name='standby' value='on'/>"
                + "</instance_attributes>"));
        if (Lost is null)
        {
            return facts with { Cib = cib };
        }

        return AfterLoss(facts with { Cib = cib }, Lost);
    }

    private static PlacementFacts AfterLoss(PlacementFacts facts, string node)
    {
        var cib = facts.Cib;
        var ring = facts.Ring;
        foreach (var state in States(cib).Where(state => NameOf(state) == node))
        {
            NodeState.Gone(state);
        }

        AssumeProofs(cib);
        if (ring is null)
        {
            return facts;
        }

        // Members recount the votes only when the membership changes, so the CIB may not yet have a vote that was
        // added.
        foreach (var state in States(cib).Where(state => ring.Member(NameOf(state)) is { Present: true }))
        {
            NodeState.SetVotes(state, ring.Member(NameOf(state))!.Votes, ring.ExpectedVotes);
        }

        cib.SetAttributeValue("have-quorum", IsQuorateWithout(ring, cib, node) ? "1" : "0");
        var early = (ring.Takeovers ?? []).Where(static t => t.Obstacle is null)
            .ToLookup(static t => t.Resource, t => ring.Member(t.Node)?.NodeId);
        return facts with { ServerOf = ServerAfterLoss };

        uint? ServerAfterLoss(string address)
        {
            if (facts.ServerOf(address) is { } server && server != ring.Member(node)?.NodeId)
            {
                return server;
            }

            return early[address].FirstOrDefault();
        }
    }

    /// <summary>
    /// A node that serves no clients gives a floating IP to a node that proves to be healthier. The other nodes give
    /// that proof only on request, after the failover. So this assumes that each passes every check that it does not
    /// report as failed.
    /// </summary>
    private static void AssumeProofs(XElement cib)
    {
        var impairments = NodeImpairment.Certain(cib).Where(static l => l is { ServesNobody: true, Check: null })
            .ToList();
        foreach (var impairment in impairments.Where(static l => l.Fitter.Count > 0))
        {
            bool SharesIt(XElement state) =>
                impairments.Exists(
                    l => (l.Node, l.Resource, l.Kind) == (NameOf(state), impairment.Resource, impairment.Kind));
            var ids = States(cib).Where(state => !SharesIt(state)).Attributes("id").Select(static id => id.Value);
            NodeState.Set(States(cib).First(state => NameOf(state) == impairment.Node),
                NodeImpairment.HealthierName(impairment.Resource),
                string.Join(' ', ids));
        }
    }

    private static bool IsQuorateWithout(MembershipReport ring, XElement cib, string node)
    {
        bool isStrict = ClusterProperties.Value(cib, "quorum-witness-lost") == "stop";
        if (ring.Witness is { } witness && (witness.State == "together" || (witness.State == "absent" && isStrict)))
        {
            return witness.Members.Any(member => member.Node != node && member.Reaches);
        }

        // With a witness configured, the scheduler does not apply no-quorum-policy=ignore. While the witness is not
        // deciding, the daemon reports quorum instead.
        return ring.IsQuorateWithout(node)
            || (ring.Witness is not null && ClusterProperties.Value(cib, "no-quorum-policy") == "ignore");
    }

    private static IEnumerable<XElement> States(XElement cib) => cib.Elements("status").Elements("node_state");

    private static string NameOf(XElement node) => node.NodeName ?? "";
}
