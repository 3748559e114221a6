using Buoy.Cib;

namespace Buoy.Service.Verdicts;

/// <summary>A node of an active/active cluster. These properties appear in the JSON of <c>buoy status</c>.</summary>
/// <param name="Share">
/// Its share of the last minute's new TCP clients, from 0 to 1. Null if that is unknown or there were none.
/// </param>
/// <param name="Open">
/// The number of its open TCP connections. Null if they are not counted because connection protection is off.
/// </param>
/// <param name="WouldEnd">How many of those connections would be lost if the node crashed.</param>
public sealed record ActiveNode(string Name, bool Serves, double? Share, int? Open, int? WouldEnd)
{
    /// <summary>A description of the node's state, printed after its name.</summary>
    public string Text { get; init; } = "";

    /// <summary>
    /// What would make the node serve clients or protect its connections. Null if nothing is missing.
    /// </summary>
    public string? Advice { get; init; }
}

/// <summary>Which nodes serve, each one's share of the clients, and what its loss would cost.</summary>
public sealed class ActiveNodes
{
    private const string Command = "buoy scale out IP";
    private readonly ClusterFacts _facts;
    private readonly AllActive _layout;
    private readonly ILookup<string, string> _held;
    private readonly ServiceModel _model;

    private ActiveNodes(ClusterFacts facts, StatusView view, ServiceModel model)
    {
        _facts = facts;
        _layout = model.Layout!;
        _model = model;
        _held = (from r in view.Resources.SelectMany(static r => r.Primitives())
                 from place in r.On
                 where place.Node.Online
                 select (place.Node.Name, Id: ResourceIds.WithoutInstance(r.Id)))
                     .ToLookup(static p => p.Name, static p => p.Id);
    }

    /// <summary>The floating IPs that clients use.</summary>
    private IEnumerable<string> Fronts =>
        (_layout.Shared.Count > 0 ? _layout.Shared : _layout.Single).Select(static p => p.Id);

    /// <summary>
    /// Describes every node, including those that do not serve now. Returns an empty list for an active/passive
    /// cluster.
    /// </summary>
    internal static IReadOnlyList<ActiveNode> Of(ClusterFacts facts, StatusView view, ServiceModel model)
    {
        if (model.Layout is null)
        {
            return [];
        }

        return [.. view.Nodes.Where(static n => n.Kind == "cluster")
            .Select(new ActiveNodes(facts, view, model).Describe)];
    }

    /// <summary>Returns one sentence for each node, followed by the advice.</summary>
    public static IEnumerable<string> Lines(IReadOnlyList<ActiveNode> nodes) => nodes
        .Select(static n => $"{n.Name} {n.Text}").Concat(nodes.Select(static n => n.Advice).OfType<string>());

    private ActiveNode Describe(NodeView node)
    {
        var counted = _facts.Membership.Protection?.Where(p => p.Node == node.Name).ToList();
        var open = counted?.Sum(static p => p.Open);
        var ending = counted?.Sum(static p => p.Open - p.Protected);
        if (WhyIdle(node) is { } idle)
        {
            (string why, string? advice) = idle;
            return new(node.Name, false, ShareOf(node.Name), open, ending) { Text = why, Advice = advice };
        }

        double? share = ShareOf(node.Name);
        return new(node.Name, true, share, open, ending)
        {
            Text = (share is null ? "serves" : $"serves {100 * share:0} % of the new clients") + open switch
            {
                null => "; a crash would end its connections",
                0 => "; it has no open connection",
                _ => $"; a crash would end {ending} of its {open} connections",
            },
            Advice = LacksReturnAddress(node.Name)
                ? $"{node.Name} protects no connection until it has a return address: {Command}" : null,
        };
    }

    /// <summary>Returns why a node serves no clients, or null if it serves some.</summary>
    private (string Why, string? Advice)? WhyIdle(NodeView node)
    {
        var impairments = _model.Impairments.Where(l => l.Node == node.Name && !l.IsMinor).ToList();
        if (_held[node.Name].Intersect(Fronts).Any())
        {
            bool isUnannounced = _held[node.Name].Intersect(Fronts)
                .All(id => impairments.Exists(
                    l => l.Kind == NodeImpairment.Start && ResourceIds.WithoutInstance(l.Resource) == id));
            return isUnannounced ? ("cannot announce its route", null) : null;
        }

        if (node.Absence is { } absence)
        {
            return ($"is {absence}", null);
        }

        if (impairments.Count > 0)
        {
            return ("gets no new clients while it is impaired", null);
        }

        if (_model.Recovering.Contains(node.Name))
        {
            return ("has recovered, and gets clients again once it has stayed healthy", null);
        }

        bool lacksAddress = _layout.Shared.Count == 0 && _layout.Single.Count < _facts.Cib.Nodes().Count();
        if (lacksAddress)
        {
            return ("has no floating IP", $"{node.Name} serves once it has one of its own: {Command}");
        }

        return ("has no floating IP", $"For the reason: buoy explain {Fronts.Last()}");
    }

    private double? ShareOf(string node)
    {
        var reports = (_facts.Membership.Traffic ?? []).Where(r => Fronts.Contains(r.Resource)).ToList();
        double all = reports.Sum(static r => r.ClientRate ?? 0);
        bool isKnown = all > 0 && reports.TrueForAll(static r => r.ClientRate is not null);
        if (!isKnown)
        {
            return null;
        }

        return Math.Round(reports.Where(r => r.Node == node).Sum(static r => r.ClientRate ?? 0) / all, 3);
    }

    /// <summary>
    /// Whether the node's balancer has a backend whose connections it would protect if the node had a return address.
    /// </summary>
    private bool LacksReturnAddress(string node)
    {
        var details = _facts.Membership.ProtectionDetails;
        var found = (details?.Reasons ?? []).Select(static r => (r.Node, r.Reason))
            .Concat((details?.Backends ?? []).Select(static b => (b.Node, b.Reason)));
        return found.Contains((node, "no_return_address")) && !_layout.Single.Any(p => _held[node].Contains(p.Id));
    }
}
