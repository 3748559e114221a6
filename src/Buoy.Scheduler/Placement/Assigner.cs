using System.Runtime.CompilerServices;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Placement;

/// <summary>Decides node and role of every resource (scheduler.md, "Placement").</summary>
internal sealed class Assigner
{
    private readonly Cluster _cluster;
    private readonly ColocationApplier _applier;
    private readonly DependentMerger _merger;
    private readonly CloneAssigner _clones;
    private Resource? _tried;

    public Assigner(Cluster cluster, Locations locations)
    {
        _cluster = cluster;
        _applier = new ColocationApplier(cluster);
        _merger = new DependentMerger();
        _clones = new CloneAssigner(cluster, this, _applier, _merger, locations);
    }

    public void AssignAll()
    {
        if (_cluster.Options.Placement != "default")
        {
            SortByScores();
        }

        // Assign the connections first, because a remote node can be used only if its connection has a node.
        foreach (Resource connection in _cluster.Resources.Where(r => r.Connects is not null).ToArray())
        {
            Assign(connection, connection.PartialTarget);
        }

        foreach (Resource resource in _cluster.Resources.ToArray())
        {
            if (resource is { Kind: ResourceKind.Bundle, IsAssigned: true })
            {
                // The bundle was already assigned for a colocated resource. Pacemaker then lists its scores once more.
                _clones.LogBundle(resource);
            }

            Assign(resource, null);
        }
    }

    /// <summary>
    /// Sorts the resources into the order of assignment: by priority, then by the score on their current node, then by
    /// their scores on each node in turn.
    /// </summary>
    private void SortByScores()
    {
        Dictionary<Resource, ScoreTable> scores = _cluster.Resources.ToDictionary(r => r, _merger.WithPrimaries);

        // Unavailable nodes count too, after the others.
        bool balanced = _cluster.Options.Placement == "balanced";
        Node[] nodes = [.. _cluster.Nodes.OrderBy(n => !n.Available)
            .ThenBy(n => n, Comparer<Node>.Create((a, b) => balanced ? Utilization.CompareCapacity(b, a) : 0))];
        int Compare(Resource a, Resource b)
        {
            if (a.Priority != b.Priority)
            {
                return b.Priority.CompareTo(a.Priority);
            }

            int ScoreOn(Resource r, Node? node) => node is null ? -Score.Infinity : scores[r][node] ?? -Score.Infinity;
            int c = ScoreOn(b, FirstNode(b)).CompareTo(ScoreOn(a, FirstNode(a)));
            for (int i = 0; c == 0 && i < nodes.Length; i++)
            {
                c = ScoreOn(b, nodes[i]).CompareTo(ScoreOn(a, nodes[i]));
            }

            return c;
        }

        Resource[] sorted = [.. _cluster.Resources.Order(Comparer<Resource>.Create(Compare))];
        _cluster.Resources.Clear();
        _cluster.Resources.AddRange(sorted);
    }

    /// <summary>
    /// Returns the node where a resource is active. For a clone, that is the node whose history was read first.
    /// </summary>
    private static Node? FirstNode(Resource resource)
    {
        if (resource.Kind != ResourceKind.Clone)
        {
            return resource.CurrentNode;
        }

        return resource.ActiveNodes().MinBy(n => n.ReadAs);
    }

    /// <summary>
    /// Assigns a resource, after the resources that it depends on. Returns its node, which for a group is that of its
    /// first assigned member. Returns null for a clone or bundle.
    /// </summary>
    public Node? Assign(Resource resource, Node? prefer) => resource.Kind switch
    {
        ResourceKind.Leaf => AssignLeaf(resource, prefer),
        ResourceKind.Group => AssignGroup(resource, prefer),
        ResourceKind.Bundle => _clones.AssignBundle(resource),
        _ => _clones.Assign(resource),
    };

    /// <summary>
    /// Assigns an instance tentatively. If no node is found, neither its role nor its actions change.
    /// </summary>
    public Node? Try(Resource instance, Node prefer)
    {
        Resource? outer = _tried;
        _tried = instance;
        Node? node = Assign(instance, prefer);
        _tried = outer;
        return node;
    }

    /// <summary>Assigns a primitive to a node. Without a usable node, the primitive is planned to stop.</summary>
    public void Settle(Resource leaf, Node? node, bool force = false)
    {
        if (leaf.IsAssigned)
        {
            Undo(leaf);
        }

        leaf.IsAssigned = true;
        // A guest node can be chosen even while it is offline. Its resources then wait for its connection.
        if (node is not null && !force
            && (leaf.Scores[node] is < 0 or null || node is { Available: false, Kind: not NodeKind.Guest }))
        {
            node = null;
        }

        if (leaf.Connects is { } remote)
        {
            Connect(remote, node is not null);
        }

        if (node is null)
        {
            if (_tried is null || !leaf.HasAncestor(_tried))
            {
                if (!force)
                {
                    leaf.NextRole = ResourceRole.Stopped;
                }

                MarkActionsOfUnassigned(leaf);
            }

            return;
        }

        leaf.Assigned = node;
        node.AssignedCount++;
        Utilization.Take(node, leaf);
    }

    /// <summary>
    /// Marks a remote node as online if its connection has been assigned a node, and otherwise as shutting down.
    /// </summary>
    private static void Connect(Node remote, bool up)
    {
        if (!up)
        {
            remote.ShuttingDown = true;
            return;
        }

        remote.Online = true;
        remote.ShuttingDown = false;
        if (remote is { FenceReason: null, Connection: { Failed: false } or { Managed: false } })
        {
            remote.Unclean = false;
        }
    }

    public static void Undo(Resource resource)
    {
        foreach (Resource leaf in resource.Leafs())
        {
            if (leaf.Assigned is { } node)
            {
                node.AssignedCount--;
                Utilization.Take(node, leaf, -1);
            }

            leaf.Assigned = null;
            leaf.IsAssigned = false;
        }

        resource.IsAssigned = false;
    }

    public void Log(string function, Resource resource)
    {
        if (resource.Removed)
        {
            return;
        }

        _cluster.Scores.Add(function, resource);
    }

    private Node? AssignGroup(Resource group, Node? prefer)
    {
        if (group.IsAssigned)
        {
            return group.Assigned;
        }

        if (group.IsAssigning)
        {
            return null;
        }

        if (group.Children.Count == 0)
        {
            group.IsAssigned = true;
            return null;
        }

        group.IsAssigning = true;
        Log("pcmk__group_assign", group);
        foreach (Resource member in group.Children)
        {
            Log("pcmk__group_assign", member);
        }

        group.Role = group.Children[0].Role;
        Node? first = null;
        foreach (Resource member in group.Children)
        {
            Node? node = Assign(member, prefer);
            first ??= node;
        }

        group.NextRole = group.Children[0].NextRole;
        group.IsAssigning = false;
        group.IsAssigned = true;
        group.Assigned = first;
        return first;
    }

    private Node? AssignLeaf(Resource leaf, Node? prefer)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (leaf.Parent is { IsAssigned: false, IsAssigning: false } parent)
        {
            Assign(parent, prefer);
        }

        if (leaf.IsAssigned)
        {
            return leaf.Assigned;
        }

        if (leaf.IsAssigning)
        {
            return null;
        }

        leaf.IsAssigning = true;
        List<Colocation> with = ColocationLists.With(leaf), withThis = ColocationLists.WithThis(leaf);
        foreach (Colocation c in with.Where(c => c.IsMandatory))
        {
            ApplyWith(leaf, c);
        }

        MergeDependents(leaf, withThis.Where(c => c.IsMandatory));
        foreach (Colocation c in with.Where(c => !c.IsMandatory))
        {
            ApplyWith(leaf, c);
        }

        MergeDependents(leaf, withThis.Where(c => !c.IsMandatory));
        if (leaf.NextRole == ResourceRole.Stopped)
        {
            // Also ban it from nodes for which it had no score: guest nodes, and those of an asymmetric cluster.
            foreach (Node node in _cluster.Nodes)
            {
                leaf.Scores[node] = -Score.Infinity;
            }
        }
        else if (leaf.NextRole > leaf.Role && !_cluster.HasQuorum && _cluster.Options.Quorum == QuorumPolicy.Freeze)
        {
            leaf.NextRole = leaf.Role;
        }

        Log("pcmk__primitive_assign", leaf);
        Choose(leaf, prefer);
        leaf.IsAssigning = false;
        return leaf.Assigned;
    }

    private void Choose(Resource leaf, Node? prefer)
    {
        if (!leaf.Managed || (_cluster.FencingOn && !_cluster.HasFenceDevice))
        {
            // If fencing is enabled but there is no fence device, nothing is started, stopped or moved.
            Node? keep = leaf.CurrentNode;
            leaf.Managed = false;
            leaf.NextRole = leaf.Role;
            Settle(leaf, keep, force: true);
        }
        else if (_cluster.Options.StopAll)
        {
            Settle(leaf, null, force: true);
            leaf.NextRole = ResourceRole.Stopped;
        }
        else
        {
            if (_cluster.Options.Placement != "default")
            {
                prefer = Utilization.BanSmallNodes(leaf, _cluster.Notes) ?? prefer;
            }

            Settle(leaf, NodeChoice.Choose(_cluster, leaf, prefer));
        }
    }

    private void ApplyWith(Resource leaf, Colocation c)
    {
        Assign(c.Primary, null);
        bool restorable = c.DependentRole == ResourceRole.Promoted || (c.Score < 0 && c.Score > -Score.Infinity);
        ScoreTable? before = restorable ? leaf.Scores.Copy() : null;
        _applier.Apply(leaf, c.Primary, c);
        if (before is not null && !leaf.Scores.AnyAvailable())
        {
            leaf.Scores = before;
        }
    }

    private void MergeDependents(Resource leaf, IEnumerable<Colocation> dependents)
    {
        foreach (Colocation c in dependents.ToArray())
        {
            if (c.HasInfluence(c.Dependent))
            {
                _merger.Merge(leaf, c, c.Score / (float)Score.Infinity, onlyNonNegative: false);
            }
            else if (c is { Score: >= Score.Infinity, Dependent.Guest: { } guest } && !HasInstanceOnHost(leaf))
            {
                // Even without influence, a dependent virtual machine cannot follow the resource onto its own guest
                // node.
                leaf.Scores[guest] = -Score.Infinity;
            }
        }
    }

    /// <summary>
    /// Returns whether another instance of the primitive's clone is assigned to a cluster node, where a virtual machine
    /// can join it.
    /// </summary>
    private static bool HasInstanceOnHost(Resource leaf) => leaf.Top.Kind == ResourceKind.Clone
        && leaf.Top.Children.Exists(i => i.Leafs().All(l => l.Assigned is { IsRemote: false }));

    /// <summary>
    /// Makes the stops of a primitive without a node required, and its starts and recurring monitors unrunnable.
    /// </summary>
    public static void MarkActionsOfUnassigned(Resource leaf)
    {
        foreach (PlannedAction action in leaf.Actions)
        {
            if (action.Task == "stop")
            {
                action.Optional = false;
            }
            else if (action.Task == "start" || (action.IntervalMs > 0 && action.ExpectedRc != 7))
            {
                action.Runnable = false;
            }
        }
    }
}
