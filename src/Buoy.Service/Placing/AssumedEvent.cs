using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Service.Placing;

/// <summary>Something that has not happened, as the facts that the daemon would have afterwards.</summary>
public sealed record AssumedEvent
{
    /// <summary>This node loses its power.</summary>
    public string? Lost { get; init; }

    public string? Standby { get; init; }

    /// <summary>These checks pass on all nodes, as after a service has promoted another one.</summary>
    public IReadOnlyList<string> Passing { get; init; } = [];

    /// <summary>These nodes no longer wait before they take clients.</summary>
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

        // The members count the votes again only with a new view, so the CIB may not know of one that was added.
        foreach (var state in States(cib).Where(state => ring.Member(NameOf(state)) is { Present: true }))
        {
            NodeState.SetVotes(state, ring.Member(NameOf(state))!.Votes, ring.ExpectedVotes);
        }

        cib.SetAttributeValue("have-quorum", IsQuorateWithout(ring, cib, node) ? "1" : "0");
        var early = (ring.Takeovers ?? []).Where(static t => t.Obstacle is null)
            .ToLookup(static t => t.Resource, t => ring.Member(t.Node)?.NodeId);
        return facts with
        {
            ServerOf = address => facts.ServerOf(address) is { } server && server != ring.Member(node)?.NodeId
                ? server : early[address].FirstOrDefault(),
        };
    }

    /// <summary>
    /// A node that serves nobody passes a floating IP on to one that proves to be healthier. The others give that
    /// proof only when they are asked, after the failover. So each is taken to pass what it does not report as failed.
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

        // The scheduler does not ignore quorum beside a witness. While that does not decide, the daemon claims quorum.
        return ring.IsQuorateWithout(node)
            || (ring.Witness is not null && ClusterProperties.Value(cib, "no-quorum-policy") == "ignore");
    }

    private static IEnumerable<XElement> States(XElement cib) => cib.Elements("status").Elements("node_state");

    private static string NameOf(XElement node) => node.NodeName ?? "";
}
