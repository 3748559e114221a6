using System.Text;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;

namespace Buoy.Scheduler.Output;

/// <summary>Selects the resources that a status shows.</summary>
/// <param name="Inactive">Whether to include resources that are not active anywhere.</param>
/// <param name="Detail">Whether each instance of a clone gets a line of its own.</param>
/// <param name="Node">If not null, only resources that are active on this node are shown.</param>
/// <param name="Only">If not null, only the resources with these ids are shown, with their children.</param>
public sealed record ResourceSelection(
    bool Inactive = true, bool Detail = false, string? Node = null, IReadOnlySet<string>? Only = null);

/// <summary>
/// The status blocks that crm_simulate and crm_mon share (scheduler.md, "Status text"). Lines come without the outer
/// indent.
/// </summary>
public static class StatusText
{
    /// <summary>The lines below "Node List:", each beginning with its bullet.</summary>
    public static IReadOnlyList<string> NodeList(ClusterStatus status)
    {
        Cluster cluster = status.Cluster;
        var lines = new List<string>();
        List<string> online = [], offline = [], remoteOnline = [], remoteOffline = [], guestOnline = [];
        foreach (Node node in cluster.Nodes)
        {
            string state = StateOf(node);
            string? health = Health.Text(cluster.Options, node);
            (List<string> up, List<string>? down) = node.Kind switch
            {
                NodeKind.Remote => (remoteOnline, remoteOffline),
                NodeKind.Guest => (guestOnline, null),
                _ => (online, (List<string>?)offline),
            };
            if (health is null && state == "online")
            {
                up.Add(node.Name);
            }
            else if (health is null && state == "OFFLINE")
            {
                down?.Add(node.Name);
            }
            else
            {
                string kind = node.Kind switch
                {
                    NodeKind.Remote => "RemoteNode",
                    NodeKind.Guest => "GuestNode",
                    _ => "Node",
                };
                lines.Add($"* {kind} {node.Name}: {state}{(health is null ? "" : $" ({health})")}");
            }
        }

        AddList(lines, "Online", online);
        AddList(lines, "OFFLINE", offline);
        AddList(lines, "RemoteOnline", remoteOnline);
        AddList(lines, "RemoteOFFLINE", remoteOffline);
        AddList(lines, "GuestOnline", guestOnline);
        return lines;
    }

    /// <summary>The lines below "Full List of Resources:"; deeper ones are indented by two blanks per level.</summary>
    /// <param name="inactive">Whether inactive resources are shown.</param>
    public static IReadOnlyList<string> Resources(ClusterStatus status, bool inactive = true) =>
        Resources(status, new ResourceSelection(inactive));

    /// <summary>The lines of the resources that are selected.</summary>
    public static IReadOnlyList<string> Resources(ClusterStatus status, ResourceSelection selection) =>
        [.. ResourceLines(status, selection).Select(static line => line.Text)];

    /// <summary>The same lines, each with the condition of its primitive.</summary>
    public static IReadOnlyList<StatusLine> ResourceLines(ClusterStatus status, ResourceSelection selection)
    {
        var lines = new List<StatusLine>();
        foreach (Resource resource in status.Cluster.Resources)
        {
            if ((resource.Removed && !resource.ActiveNodes().Any(n => n.Online || n.Unclean || !resource.Managed))
                || resource is { Connects.Kind: NodeKind.Guest, Removed: false })
            {
                continue;
            }

            if ((selection.Inactive || IsActive(resource, selection)) && IsSelected(resource, selection))
            {
                Add(lines, status.Cluster, resource, "", selection);
            }
        }

        if (lines.Count == 0)
        {
            lines.Add(NoResources(selection.Inactive));
        }

        return lines;
    }

    /// <summary>The line that stands for an empty list.</summary>
    public static StatusLine NoResources(bool inactive) => inactive ? "* No resources" : "* No active resources";

    private static bool IsActive(Resource resource, ResourceSelection selection) =>
        resource.ActiveNodes().Any(n => selection.Node is null || n.Name == selection.Node);

    /// <summary>
    /// Returns whether the selection names a resource, one of its ancestors or one of its descendants.
    /// </summary>
    private static bool IsSelected(Resource resource, ResourceSelection selection)
    {
        if (selection.Only is not { } only)
        {
            return true;
        }

        for (Resource? r = resource; r is not null; r = r.Parent)
        {
            if (only.Contains(r.Id) || only.Contains(r.XmlId))
            {
                return true;
            }
        }

        return resource.Children.Any(c => IsBelow(c, only));

        static bool IsBelow(Resource r, IReadOnlySet<string> only) =>
            only.Contains(r.Id) || only.Contains(r.XmlId) || r.Children.Any(c => IsBelow(c, only));
    }

    internal static string StateOf(Node node)
    {
        if (node.Unclean)
        {
            if (node.Online)
            {
                return "UNCLEAN (online)";
            }

            if (node.Pending)
            {
                return "UNCLEAN (pending)";
            }

            return "UNCLEAN (offline)";
        }

        if (node.Pending)
        {
            return "pending";
        }

        if (node.StandbyOnFail && node.Online)
        {
            return "standby (on-fail)";
        }

        if (node.Standby)
        {
            if (!node.Online)
            {
                return "OFFLINE (standby)";
            }

            if (node.Active.Count > 0)
            {
                return "standby (with active resources)";
            }

            return "standby";
        }

        if (node.Maintenance)
        {
            return node.Online ? "maintenance" : "OFFLINE (maintenance)";
        }

        return node.Online ? "online" : "OFFLINE";
    }

    private static void AddList(List<string> lines, string title, List<string> names)
    {
        if (names.Count > 0)
        {
            lines.Add($"* {title}: [ {string.Join(' ', names)} ]");
        }
    }

    private static void Add(
        List<StatusLine> lines, Cluster cluster, Resource resource, string indent, ResourceSelection selection)
    {
        switch (resource.Kind)
        {
            case ResourceKind.Leaf:
                lines.Add(new(indent + "* " + Leaf(resource)) { Condition = ConditionOf(resource) });
                break;
            case ResourceKind.Group:
                lines.Add($"{indent}* Resource Group: {resource.Id}{Flags(GroupFlags(resource))}:");
                foreach (Resource member in resource.Children)
                {
                    if ((selection.Inactive || IsActive(member, selection)) && IsSelected(member, selection))
                    {
                        Add(lines, cluster, member, indent + "  ", selection);
                    }
                }

                break;
            case ResourceKind.Bundle:
                AddBundle(lines, resource, indent, selection.Inactive);
                break;
            default:
                AddClone(lines, cluster, resource, indent, selection);
                break;
        }
    }

    /// <summary>
    /// Adds one line for each replica, which shows the resource inside with the node of its container.
    /// </summary>
    private static void AddBundle(List<StatusLine> lines, Resource bundle, string indent, bool inactive)
    {
        BundleOptions options = bundle.Bundle!;
        string set = options.Replicas.Count > 1 ? " set" : "";
        string unique = bundle.Unique ? " (unique)" : "";
        string flags = "";
        if (bundle.Maintenance)
        {
            flags = " (maintenance)";
        }
        else if (!bundle.Managed)
        {
            flags = " (unmanaged)";
        }

        lines.Add($"{indent}* Container bundle{set}: {bundle.Id} [{options.Image}]{unique}{flags}:");
        foreach (BundleReplica replica in options.Replicas)
        {
            if (!inactive && replica.Container.ActiveOn.Count == 0)
            {
                continue;
            }

            string name = replica.Connection?.Id ?? replica.Container.Id;
            Resource shown = replica.Child ?? replica.Container;
            string text = Leaf(shown, name + (replica.Ip is null ? "" : $" ({replica.Ip})"), replica.Container);
            lines.Add(new($"{indent}  * {text}") { Condition = ConditionOf(shown) });
        }
    }

    /// <summary>Returns a primitive's status line, without the bullet.</summary>
    /// <param name="name">A name to show instead of the primitive's own.</param>
    /// <param name="at">The resource whose node is shown, or null for the primitive itself.</param>
    internal static string Leaf(Resource leaf, string? name = null, Resource? at = null)
    {
        at ??= leaf;
        const int UsualLength = 64;
        var text = new StringBuilder(UsualLength);
        text.Append(name ?? leaf.DisplayId).Append("\t(").Append(leaf.Class);
        if (leaf is { Class: "ocf", Provider: { } provider })
        {
            text.Append(':').Append(provider);
        }

        text.Append(':').Append(leaf.Type).Append("):\t");
        if (leaf.Removed)
        {
            text.Append(" ORPHANED");
        }

        Node? node = at.ActiveOn.Count > 0 ? at.CurrentNode : leaf.LockedTo ?? at.PendingNode;
        ResourceRole role = leaf.Role == ResourceRole.Started && leaf.IsPromotable
            ? ResourceRole.Unpromoted : leaf.Role;
        if (role == ResourceRole.Unknown)
        {
            role = ResourceRole.Stopped;
        }

        if (leaf.Failed && role > ResourceRole.Unpromoted)
        {
            text.Append(" FAILED Promoted");
        }
        else if (leaf.Failed)
        {
            text.Append(" FAILED");
        }
        else
        {
            text.Append(' ').Append(PendingLabel(leaf) ?? role.ToString());
        }

        if (at.ActiveOn.Count <= 1 && node is not null)
        {
            text.Append(' ').Append(node.Name);
        }

        if (role == ResourceRole.Stopped && !leaf.Failed && leaf.ActiveOn.Count == 0
            && leaf.MaskedProbes.Values.FirstOrDefault(p => p.Shown) is { Shown: true } masked)
        {
            text.Append($" ({RcText(masked.Rc)}) ");
        }

        text.Append(Flags(LeafFlags(leaf, leaf.ActiveOn.Count > 1 ? null : node)));
        if (leaf.ActiveOn.Count > 1)
        {
            text.Append(" [ ").AppendJoin(' ', leaf.ActiveOn.Select(n => n.Name)).Append(" ]");
        }

        return text.ToString();
    }

    private static ResourceCondition ConditionOf(Resource leaf)
    {
        bool isStopped = leaf.Role is ResourceRole.Stopped or ResourceRole.Unknown && PendingLabel(leaf) is null;
        return leaf switch
        {
            { FailureIgnored: true } => ResourceCondition.FailureIgnored,
            _ when leaf.Failed || isStopped => ResourceCondition.FailedOrStopped,
            { Blocked: false, Maintenance: false, Managed: false } => ResourceCondition.Unmanaged,
            { ActiveOn.Count: > 1 } => ResourceCondition.MultipleActive,
            _ => ResourceCondition.Ok,
        };
    }

    /// <summary>Returns the label for a primitive's pending operation, or null if it has none.</summary>
    private static string? PendingLabel(Resource leaf) => leaf.PendingTask switch
    {
        "start" => "Starting",
        "stop" => "Stopping",
        "migrate_to" or "migrate_from" => "Migrating",
        "promote" => "Promoting",
        "demote" => "Demoting",
        _ => null,
    };

    private static List<string> LeafFlags(Resource leaf, Node? node)
    {
        var flags = new List<string>();
        if (node is { Online: false, Unclean: true })
        {
            flags.Add("UNCLEAN");
        }

        if (leaf.LockedTo is not null)
        {
            flags.Add("LOCKED");
        }

        if (leaf.PendingTask == "monitor")
        {
            flags.Add("Monitoring");
        }

        ResourceRole? target = leaf.TargetRole;
        if (target == ResourceRole.Stopped)
        {
            flags.Add("disabled");
        }
        else if (target == ResourceRole.Unpromoted && leaf.IsPromotable)
        {
            flags.Add("target-role:Unpromoted");
        }

        if (leaf.Blocked)
        {
            flags.Add("blocked");
        }
        else if (leaf.Maintenance)
        {
            flags.Add("maintenance");
        }
        else if (!leaf.Managed)
        {
            flags.Add("unmanaged");
        }

        if (leaf.FailureIgnored)
        {
            flags.Add("failure ignored");
        }

        return flags;
    }

    private static List<string> GroupFlags(Resource resource)
    {
        var flags = new List<string>();
        ResourceRole? target = resource.TargetRole;
        if (target == ResourceRole.Stopped || (target == ResourceRole.Unpromoted && resource.IsPromotable))
        {
            flags.Add("disabled");
        }

        if (resource.Maintenance)
        {
            flags.Add("maintenance");
        }
        else if (!resource.Managed)
        {
            flags.Add("unmanaged");
        }

        return flags;
    }

    private static string Flags(List<string> flags) => flags.Count == 0 ? "" : $" ({string.Join(", ", flags)})";

    /// <summary>Texts of return codes.</summary>
    public static string RcText(int rc) => rc switch
    {
        0 => "OK",
        1 => "Error occurred",
        2 => "Invalid parameter",
        3 => "Unimplemented",
        4 => "Insufficient privileges",
        5 => "Not installed",
        6 => "Not configured",
        7 => "Not running",
        8 => "Promoted",
        9 => "Failed in promoted role",
        _ => "Unknown exit status",
    };

    private static void AddClone(
        List<StatusLine> lines, Cluster cluster, Resource clone, string indent, ResourceSelection selection)
    {
        bool inactive = selection.Inactive;
        var flags = new List<string>();
        if (clone.Clone!.Promotable)
        {
            flags.Add("promotable");
        }

        if (clone.Unique)
        {
            flags.Add("unique");
        }

        flags.AddRange(GroupFlags(clone));
        lines.Add($"{indent}* Clone Set: {clone.Id} [{clone.Children.FirstOrDefault()?.XmlId}]{Flags(flags)}:");
        string inner = indent + "  ";
        List<string> promoted = [], started = [];
        var stopped = new SortedDictionary<string, List<string>>(StringComparer.Ordinal);
        var activeNodes = new HashSet<Node>();
        int active = 0;
        foreach (Resource instance in clone.Children)
        {
            // An unmanaged instance on an offline cluster node is not counted as active there, because nothing confirms
            // it.
            activeNodes.UnionWith(
                instance.ActiveNodes().Where(n => n.Online || n.Unclean || n.IsRemote
                    || instance.Leafs().All(l => l.Managed)));

            // An instance that ran on a remote or guest node which is gone does not count as active.
            bool isActive = instance.ActiveNodes()
                .Any(n => !n.IsRemote || n.Online || n.Unclean || !instance.Managed
                    || instance.Leafs().Any(l => l.Blocked));
            if (instance.Removed && !isActive)
            {
                continue;
            }

            if (selection.Detail || InFull(clone, instance, isActive))
            {
                if (selection.Detail || inactive || IsActive(instance, selection))
                {
                    Add(lines, cluster, instance, inner, selection);
                }

                continue;
            }

            if (!isActive || !IsActive(instance, selection))
            {
                continue;
            }

            // Instances that have a line of their own are not counted here.
            active++;
            if (instance.ActiveNodes().First() is not { Online: true, Name: string name })
            {
                continue;
            }

            (instance.CurrentRole() == ResourceRole.Promoted ? promoted : started).Add(name);
        }

        AddNodes(lines, inner, "Promoted", promoted);
        string word = "Started";
        if (clone.Clone.Promotable)
        {
            word = TargetRole(clone) == ResourceRole.Unpromoted ? "Unpromoted (target-role)" : "Unpromoted";
        }

        AddNodes(lines, inner, word, started);
        if (!clone.Unique && inactive && !selection.Detail && active < clone.Clone.Max)
        {
            List<Node> nodes = [.. cluster.Nodes.Where(n => selection.Node is null || n.Name == selection.Node)];
            AddStopped(stopped, cluster, clone, activeNodes, nodes);
            foreach ((string title, List<string> names) in stopped)
            {
                AddNodes(lines, inner, title, names);
            }
        }
    }

    private static void AddStopped(
        SortedDictionary<string, List<string>> stopped, Cluster cluster, Resource clone, HashSet<Node> active,
        List<Node> all)
    {
        bool disabled = TargetRole(clone) == ResourceRole.Stopped;
        IEnumerable<Node> nodes = all;
        if (clone.Scores.Entries.Any())
        {
            nodes = clone.Scores.Entries.Select(e => e.Node);
        }
        else if (!cluster.Options.Symmetric)
        {
            nodes = all.Where(clone.KnownOn.Contains);
        }

        foreach (Node node in nodes)
        {
            if (active.Contains(node))
            {
                continue;
            }

            string title = disabled ? "Stopped (disabled)" : "Stopped";
            foreach (Resource leaf in clone.Leafs())
            {
                if (leaf.MaskedProbes.TryGetValue(node, out MaskedProbe masked) && masked.Shown)
                {
                    title = $"Stopped ({RcText(masked.Rc)})";
                    break;
                }
            }

            if (!stopped.TryGetValue(title, out List<string>? names))
            {
                names = [];
                stopped[title] = names;
            }

            names.Add(node.Name);
        }
    }

    private static ResourceRole? TargetRole(Resource clone) =>
        clone.TargetRole ?? clone.Children.FirstOrDefault()?.TargetRole;

    private static bool InFull(Resource clone, Resource instance, bool active)
    {
        if (clone.Unique)
        {
            return true;
        }

        Resource[] leafs = [.. instance.Leafs()];
        if (!active)
        {
            // An inactive instance gets its own line only while an operation is pending, such as a stop.
            return instance.PendingTask is not null;
        }

        if (instance.Removed || instance.PendingTask is not null)
        {
            return true;
        }

        if (leafs.Any(l => !l.Managed || l.Failed || l.ActiveOn.Count == 0))
        {
            return true;
        }

        return instance.ActiveNodes().Count() > 1
            || instance.ActiveNodes().Any(n => n is { Online: false, Unclean: true });
    }

    private static void AddNodes(List<StatusLine> lines, string indent, string title, List<string> names)
    {
        if (names.Count > 0)
        {
            lines.Add($"{indent}* {title}: [ {string.Join(' ', names.Order(NodeNameComparer.Instance))} ]");
        }
    }
}
