using System.Xml.Linq;

namespace Buoy.Service.Placing;

/// <summary>A node with what it lacks for one floating IP, to be compared with the other nodes.</summary>
internal sealed class Candidate(XElement state, string balancer, List<NodeLack> lacks, bool isRecovering)
{
    /// <summary>A broken file does not harm a running balancer, so that is no reason to leave a node.</summary>
    private readonly HashSet<(string Resource, string Kind)> _total = [.. lacks
        .Where(static l => l.ServesNobody).Select(static l => (l.Check ?? l.Resource.Split(':')[0], l.Kind))
        .Where(l => l != (balancer, NodeLack.Start))];

    public XElement State => state;

    public bool IsOnline => (string?)state.Attribute("in_ccm") is not "false";

    /// <summary>It has a balancer or can start one, and no move to it was taken back.</summary>
    public bool CanServe => !lacks.Exists(l => l.Kind == NodeLack.Clients
        || (l.ServesNobody && (l.Resource.Split(':')[0], l.Kind) == (balancer, NodeLack.Start)));

    /// <summary>Another node has proved to be healthier, now or a short while ago, or it has just returned.
    /// </summary>
    public bool IsRecovering => isRecovering;

    public bool IsImpaired =>
        _total.Count > 0 || lacks.Exists(static l => l.Kind != NodeLack.Start) || isRecovering;

    /// <summary>A check has shown that it serves nobody.</summary>
    public bool IsChecked => _total.Any(static l => l.Kind != NodeLack.Start);

    private string? Id => (string?)state.Attribute("id");

    public bool LacksPart => lacks.Exists(static l => l is { Partial: not null, IsMinor: false }
        && l.Kind != NodeLack.Start);

    /// <summary>What both lack decides nothing: without a gateway, clients on the segment are left.</summary>
    public bool ServesMoreThan(Candidate other) => _total.IsProperSubsetOf(other._total);

    public bool YieldsTo(Candidate other) => (other.ServesMoreThan(this) && HasProofOf(other))
        || lacks.Exists(l => l.Partial?.Contains(other.Id) == true
            && (l.Kind == NodeLack.Clients || (other._total.IsSubsetOf(_total) && !other.LacksPart)));

    /// <summary>Whether it can announce is each node's own finding, also in earlier releases.</summary>
    public bool HasProofOf(Candidate other) => lacks.Exists(l => l.ServesNobody && l.Fitter.Contains(other.Id))
        || _total.Except(other._total)
            .Any(static l => l.Kind is NodeLack.Start or NodeLack.Restarts or NodeLack.Stalls);
}
