using Buoy.Scheduler.Model;
using Buoy.Scheduler.Output;
using Buoy.Scheduler.Placement;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Explaining;

/// <summary>Turns the scheduler's decision about one primitive into sentences.</summary>
internal sealed class LeafExplainer(Cluster cluster, Resource leaf)
{
    private string Name => leaf.DisplayId;
    private string Command => leaf.Top.XmlId;
    private Node? Current => leaf.ActiveOn.Count > 0 ? leaf.CurrentNode : null;

    /// <summary>
    /// The node where the resource will run, or null if it has none or its start there is unrunnable.
    /// </summary>
    private Node? Next
    {
        get
        {
            if (leaf.Assigned is { } node && !(BlockedStart is not null && (Current != node || Stops)))
            {
                return node;
            }

            return null;
        }
    }

    private bool Stops => leaf.Actions.Exists(a => a is { Task: "stop", Optional: false, Runnable: true });

    /// <summary>
    /// Whether the resource runs inside a bundle. It can then be in its own container, and nowhere else.
    /// </summary>
    private bool IsInContainer => leaf.InBundle?.Bundle?.Inner == leaf.Top;

    private PlannedAction? BlockedStart =>
        leaf.Actions.Find(a => a is { Task: "start", Runnable: false, Optional: false } && a.Node == leaf.Assigned)
        ?? leaf.Actions.Find(
            a => a is { Task: "start", Runnable: false } && a.Node == leaf.Assigned && Current is null);

    public Explanation Explain() => new()
    {
        Resource = Name,
        Headline = Headline(),
        Current = Current?.Name,
        Next = Next?.Name,
        Role = leaf.IsPromotable && Next is not null ? leaf.NextRole.ToString() : "",
        Why = [.. Why().Distinct()],
        Blocks = [.. Blocks().Distinct()],
        Top = Command, IsInClone = leaf.IsInClone, CanMove = leaf.Managed && Next?.Kind == NodeKind.Cluster,
        Nodes = [.. cluster.Nodes.Where(n => IsInContainer ? n.InBundle && leaf.Scores[n] is >= 0 : !n.InBundle)
            .Select(Judge)],
    };

    private string Headline()
    {
        string role = "";
        if (leaf.IsPromotable && Next is not null)
        {
            role = leaf.NextRole == ResourceRole.Promoted ? " as the promoted one" : " as an unpromoted one";
        }

        if (leaf.ActiveOn.Count > 1)
        {
            return $"{Name} runs on several nodes at once ({string.Join(", ", leaf.ActiveOn.Select(n => n.Name))}), "
                + $"which must not be.";
        }

        return (Current, Next) switch
        {
            (null, null) => $"{Name} is stopped and stays so.",
            (null, { } to) => $"{Name} is stopped and is about to start on {Place(to)}{role}.",
            ({ } from, null) => $"{Name} runs on {Place(from)} and is about to stop.",
            ({ } from, { } to) when from != to =>
                $"{Name} runs on {Place(from)} and is about to move to {Place(to)}{role}.",
            ({ } at, _) => Stops
                ? $"{Name} runs on {Place(at)} and is about to be restarted there{role}."
                : $"{Name} runs on {Place(at)} and stays there{role}.",
        };
    }

    /// <summary>
    /// Returns a node's name. For a guest node it adds the host, because the name alone does not show where that is.
    /// </summary>
    private static string Place(Node node)
    {
        if ((node.Container?.CurrentNode ?? node.Container?.Assigned) is { } host)
        {
            return $"{node.Name} (a guest on {host.Name})";
        }

        return node.Name;
    }

    private IEnumerable<string> Why()
    {
        foreach (Colocation c in ColocationLists.With(leaf).Where(c => c.Score > 0))
        {
            string primary = Display(c.Primary);
            Node? at = c.Primary.Leafs().Select(l => l.Assigned).FirstOrDefault(n => n is not null);
            if (c.Score < Score.Infinity)
            {
                if (at is not null && at == leaf.Assigned)
                {
                    yield return $"it would rather be with {primary}, which is on {at.Name}";
                }
            }
            else if (c.Primary.IsLeaf || c.Primary.Kind == ResourceKind.Group)
            {
                yield return at is null
                    ? $"it must be where {primary} is, and that is nowhere"
                    : $"it must be where {primary} is, and that is {at.Name}";
            }
            else
            {
                yield return $"it must be on a node where {primary} runs";
            }
        }

        if (leaf.Assigned is not { } node)
        {
            yield break;
        }

        foreach (PlacementNote note in cluster.Notes!.For(leaf, node).Where(n => n.Score > 0))
        {
            yield return note.Text;
        }

        if (Sticks(node))
        {
            yield return $"it is there already, and prefers not to move (stickiness {Score.Format(leaf.Stickiness)})";
        }

        foreach (Colocation c in ColocationLists.WithThis(leaf)
            .Where(c => c.Score > 0 && c.Dependent.CurrentNode == node))
        {
            yield return $"{Display(c.Dependent)}, which goes with it, is there";
        }

        foreach (PlannedAction action in
            leaf.Actions.Where(a => a is { Optional: false, Runnable: true, Reason: not null }))
        {
            if (Reason(action) is { } reason)
            {
                yield return reason;
            }
        }

        int others = leaf.Scores.Entries.Count(e => e.Node != node && e.Node.Available && e.Score >= 0);
        var leader = ColocationLists.With(leaf).FirstOrDefault(c => c.Score >= Score.Infinity && c.Primary.IsLeaf);
        if (others == 0 && leader is not null)
        {
            // The other nodes are ruled out only for as long as the colocation's primary stays where it is.
            yield return $"to see why {Display(leader.Primary)} is there: buoy explain {leader.Primary.XmlId}";
        }
        else if (others == 0)
        {
            yield return $"{node.Name} is the only node that can run it";
        }
        else if (Current is null && !cluster.Notes.For(leaf, node).Any(n => n.Score > 0))
        {
            yield return $"no rule prefers another node, and {node.Name} had the least to do";
        }
    }

    private IEnumerable<string> Blocks()
    {
        if (leaf.Blocked)
        {
            yield return $"it failed in a way that the cluster cannot repair, so it is left alone; when that is "
                + $"repaired: crm resource cleanup {Command}";
        }
        else if (leaf.Maintenance)
        {
            yield return cluster.Options.MaintenanceMode
                ? "the cluster is in maintenance mode and touches nothing: crm maintenance off"
                : $"it is in maintenance, so the cluster does not touch it: crm resource maintenance {Command} off";
        }
        else if (!leaf.Managed)
        {
            yield return cluster.FencingOn && !cluster.HasFenceDevice
                ? "fencing is asked for and no fence device is configured, so nothing may be started or moved: "
                    + "configure one, or crm configure property stonith-enabled=false"
                : $"it is not managed, so the cluster does not touch it: crm resource manage {Command}";
        }

        if (Roles.Parse(leaf.Meta.GetValueOrDefault("target-role")) == ResourceRole.Stopped)
        {
            yield return $"it is switched off (target-role is Stopped): crm resource start {Command}";
        }

        if (cluster.Options.StopAll)
        {
            yield return "all resources are switched off (stop-all-resources): crm configure property "
                + "stop-all-resources=false";
        }

        if (!cluster.HasQuorum && cluster.Options.Quorum != QuorumPolicy.Ignore)
        {
            yield return "this part of the cluster has no quorum: too few nodes are here to be sure that the others do "
                + "not run it as well. If they are off: corosync-quorumtool -e "
                + cluster.Nodes.Count(static n => n is { Kind: NodeKind.Cluster, Online: true });
        }

        if (BlockedStart is { Cause: { } reason })
        {
            yield return DescribeReason(reason) ?? reason.Text;
        }
    }

    private NodeVerdict Judge(Node node)
    {
        var reasons = new List<string>();
        if (Unavailable(node) is { } why)
        {
            reasons.Add(why);
        }

        PlacementNote[] notes = [.. cluster.Notes!.For(leaf, node)];
        reasons.AddRange(
            notes.Where(n => n.Score < 0).Select(n => n.Remedy is null ? n.Text : $"{n.Text} ({n.Remedy})"));
        if (leaf.MaskedProbes.TryGetValue(node, out MaskedProbe masked))
        {
            reasons.Add($"the resource agent says there: {StatusText.RcText(masked.Rc).ToLowerInvariant()}");
        }

        foreach (Colocation c in ColocationLists.With(leaf).Where(c => c.IsMandatory))
        {
            bool there = c.Primary.Leafs().Any(l => l.Assigned == node);
            bool mustBeTogether = c.Score > 0;
            if (mustBeTogether != there)
            {
                reasons.Add(
                    Display(c.Primary) + (there ? " is there, and the two must not be together" : " is not there"));
            }
        }

        int? score = leaf.Scores[node];
        string? text = score is int s ? Score.Format(s) : null;
        if (node == leaf.Assigned)
        {
            return new NodeVerdict(node.Name, Current == node ? "it is here" : "it goes here", Praise(node, notes),
                text);
        }

        if (leaf.IsInClone && leaf.Top.Leafs().Any(l => l != leaf && l.XmlId == leaf.XmlId && l.Assigned == node))
        {
            return new NodeVerdict(node.Name, "taken", ["another instance runs there"], text);
        }

        if (node.Available && score is >= 0)
        {
            return new NodeVerdict(node.Name, "possible, but less wanted", Praise(node, notes), text);
        }

        if (reasons.Count == 0)
        {
            reasons.Add(score is null
                ? "no rule allows it, and the cluster runs resources only where one does"
                : "other rules exclude it");
        }

        return new NodeVerdict(node.Name, "impossible", reasons, text);
    }

    private List<string> Praise(Node node, PlacementNote[] notes)
    {
        List<string> reasons = [.. notes.Select(n => n.Text)];
        if (Sticks(node))
        {
            reasons.Add($"it runs there now (stickiness {Score.Format(leaf.Stickiness)})");
        }

        return reasons;
    }

    private bool Sticks(Node node) => leaf.Managed && leaf.Stickiness > 0 && leaf.ActiveOn is [var at] && at == node;

    private static string? Unavailable(Node node)
    {
        if (!node.Online)
        {
            return "the node is offline";
        }

        if (node.Unclean)
        {
            return "the node is to be fenced";
        }

        if (node.ShuttingDown)
        {
            return "the node is shutting down";
        }

        if (node.StandbyOnFail)
        {
            return "the node is in standby since something failed there";
        }

        if (node.Standby)
        {
            return $"the node is in standby (buoy node online {node.Name})";
        }

        if (node.Maintenance)
        {
            return $"the node is in maintenance (crm node ready {node.Name})";
        }

        if (node.Pending)
        {
            return "the node is still joining the cluster";
        }

        return null;
    }

    private static string? Reason(PlannedAction action) => DescribeReason(action.Cause!);

    /// <summary>
    /// Turns a reason of the transition summary into a sentence. Returns null for reasons that the placement explains
    /// better.
    /// </summary>
    private static string? DescribeReason(ActionReason reason) => reason switch
    {
        { Kind: ReasonKind.DefinitionChange } => "its configuration was changed since it was started",
        { Kind: ReasonKind.NoQuorum } => "without quorum nothing is started",
        { Kind: ReasonKind.Required, Resource: { } other } => $"it follows {other}, which has to {reason.Task}",
        { Kind: ReasonKind.Unrunnable, Resource: { } other } => $"it needs {other}, which cannot {reason.Task}",
        { Kind: ReasonKind.Unrunnable } => "what it needs first cannot be done",
        { Kind: ReasonKind.Colocation } => $"it must be with {reason.Resource}, which cannot start",
        { Kind: ReasonKind.Circle } => "it waits for actions whose orders contradict each other",
        _ => null,
    };

    private static string Display(Resource r) => r.IsLeaf ? r.DisplayId : r.Id;
}
