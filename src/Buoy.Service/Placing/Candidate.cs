using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Placing;

/// <summary>A node and its impairments for one floating IP, for comparison with the other nodes.</summary>
internal sealed class Candidate(XElement state, string balancer, List<NodeImpairment> impairments, bool isRecovering)
{
    /// <summary>
    /// The impairments with which the node serves no clients. A balancer that could not start is left out: a broken
    /// file does not harm a running balancer, so it is no reason to leave a node.
    /// </summary>
    private readonly HashSet<(string Resource, string Kind)> _totalImpairments = [.. impairments
        .Where(static l => l.ServesNobody)
        .Select(static l => (l.Check ?? ResourceIds.WithoutInstance(l.Resource), l.Kind))
        .Where(l => l != (balancer, NodeImpairment.Start))];

    public XElement State => state;

    public bool IsOnline => (string?)state.Attribute("in_ccm") is not "false";

    /// <summary>Whether the node runs a balancer or can start one, and no move to it has been reverted.</summary>
    public bool CanServe => !impairments.Exists(l => l.Kind == NodeImpairment.Clients
        || (l.ServesNobody && (ResourceIds.WithoutInstance(l.Resource), l.Kind) == (balancer, NodeImpairment.Start)));

    /// <summary>
    /// Whether another node has proved to be healthier, now or a short while ago, or this node has just returned.
    /// </summary>
    public bool IsRecovering => isRecovering;

    public bool IsImpaired =>
        _totalImpairments.Count > 0 || impairments.Exists(static l => l.Kind != NodeImpairment.Start) || isRecovering;

    /// <summary>Whether a check has shown that the node serves no clients.</summary>
    public bool IsChecked => _totalImpairments.Any(static l => l.Kind != NodeImpairment.Start);

    private string? Id => state.Id;

    public bool IsPartlyImpaired => impairments.Exists(static l => l is { Partial: not null, IsMinor: false }
        && l.Kind != NodeImpairment.Start);

    /// <summary>
    /// Whether this node's total impairments are a proper subset of the other's. One that both have decides nothing:
    /// without a gateway, for example, both still serve the clients on the local segment.
    /// </summary>
    public bool ServesMoreThan(Candidate other) => _totalImpairments.IsProperSubsetOf(other._totalImpairments);

    public bool YieldsTo(Candidate other)
    {
        if (other.ServesMoreThan(this) && HasProofOf(other))
        {
            return true;
        }

        return impairments.Exists(l => l.Partial?.Contains(other.Id) == true
            && (l.Kind == NodeImpairment.Clients
                || (other._totalImpairments.IsSubsetOf(_totalImpairments) && !other.IsPartlyImpaired)));
    }

    /// <summary>
    /// Whether the other node is proved to be healthier. Failed starts (such as a floating IP that cannot be
    /// announced), restarts and stalls need no proof from the other node, because each node detects its own. Earlier
    /// releases also report a failed announcement themselves.
    /// </summary>
    public bool HasProofOf(Candidate other) => impairments.Exists(l => l.ServesNobody && l.Fitter.Contains(other.Id))
        || _totalImpairments.Except(other._totalImpairments)
            .Any(static l => l.Kind is NodeImpairment.Start or NodeImpairment.Restarts or NodeImpairment.Stalls);
}
