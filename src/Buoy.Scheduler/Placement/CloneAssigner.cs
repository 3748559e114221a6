using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Placement;

/// <summary>Spreads the instances of a clone over nodes and decides their roles (scheduler.md, "Instances").</summary>
internal sealed partial class CloneAssigner(
    Cluster cluster, Assigner assigner, ColocationApplier applier, DependentMerger merger, Locations locations)
{
    private readonly PromotionDecider _promotion = new(cluster, applier, merger, locations);

    public Node? Assign(Resource clone)
    {
        if (clone.IsAssigned || clone.IsAssigning)
        {
            return null;
        }

        clone.IsAssigning = true;
        if (clone.Clone!.Promotable)
        {
            _promotion.AddScores(clone);
        }

        foreach (Colocation c in ColocationLists.With(clone))
        {
            assigner.Assign(c.Primary, null);
        }

        foreach (Colocation c in ColocationLists.WithThis(clone))
        {
            if (c.HasInfluence(c.Dependent))
            {
                merger.Merge(clone, c, c.Score / (float)Score.Infinity, onlyNonNegative: true);
            }
        }

        LogAll(clone);
        List<Resource> instances = Sort(clone, clone.Children);
        InstanceSwapGuard? swaps = clone.Clone.NodeMax > 1 ? new InstanceSwapGuard(instances) : null;
        AssignInstances(clone, instances);
        swaps?.Undo();
        clone.IsAssigning = false;
        clone.IsAssigned = true;
        if (clone.Clone.Promotable)
        {
            clone.IsDecidingRoles = true;
            instances = _promotion.Decide(clone, instances);
        }

        clone.Children.Clear();
        clone.Children.AddRange(instances);

        return null;
    }

    private void LogAll(Resource resource)
    {
        assigner.Log("pcmk__clone_assign", resource);
        foreach (Resource child in resource.Children)
        {
            LogAll(child);
        }
    }

    /// <summary>Returns the instances in the order in which they are assigned.</summary>
    private List<Resource> Sort(Resource clone, IReadOnlyList<Resource> all)
    {
        var sorted = new List<Resource>();
        foreach (Resource instance in all)
        {
            int at = sorted.Count;
            while (at > 0 && Compare(clone, instance, sorted[at - 1]) < 0)
            {
                at--;
            }

            sorted.Insert(at, instance);
        }

        return sorted;
    }

    private int Compare(Resource clone, Resource a, Resource b)
    {
        Node[] onA = [.. a.ActiveNodes()], onB = [.. b.ActiveNodes()];
        if (onA.Length > 0 && onB.Length > 0 && onA.Length != onB.Length)
        {
            return onA.Length.CompareTo(onB.Length);
        }

        Node? nodeA = a.CurrentNode, nodeB = b.CurrentNode;
        bool allowedA = MayStay(a), allowedB = MayStay(b);
        if (allowedA != allowedB)
        {
            return allowedA ? -1 : 1;
        }

        int priorityA = a.Priority, priorityB = b.Priority;
        if (priorityA != priorityB)
        {
            return priorityB.CompareTo(priorityA);
        }

        if (!allowedA)
        {
            return IsHeldBack(a).CompareTo(IsHeldBack(b));
        }

        if (nodeA is null && nodeB is null)
        {
            return 0;
        }

        if (nodeA is null || nodeB is null)
        {
            return nodeA is not null ? -1 : 1;
        }

        if (nodeA.Available != nodeB.Available)
        {
            return nodeA.Available ? -1 : 1;
        }

        bool failedA = a.Leafs().Any(l => l.Failed), failedB = b.Leafs().Any(l => l.Failed);
        if (failedA != failedB)
        {
            return failedA ? 1 : -1;
        }

        return merger.PreferenceFor(cluster, clone, b, nodeB).CompareTo(merger.PreferenceFor(cluster, clone, a, nodeA));
    }

    private static bool MayStay(Resource instance) => instance.CurrentNode is not { } node
        || (instance.Scores[node] is >= 0 && instance is not { InBundle: not null, TargetRole: ResourceRole.Stopped });

    /// <summary>
    /// Returns whether the instance is a group whose first member would take another node, although a later member
    /// cannot be stopped.
    /// </summary>
    private static bool IsHeldBack(Resource instance) =>
        instance.Children is [{ Blocked: false }, ..] && instance.Children.Exists(m => m.Blocked);

    private void AssignInstances(Resource clone, List<Resource> instances)
    {
        CloneOptions options = clone.Clone!;
        int available = clone.Scores.Entries.Count(e => e.Node.Available && e.Score >= 0);
        int optimum = available > 0 ? Math.Max(1, options.Max / available) : 1;
        var placed = new Dictionary<Node, int>();
        int count = 0;
        foreach (Resource instance in instances)
        {
            if (count >= options.Max)
            {
                break;
            }

            if (instance.IsAssigned || instance.CurrentNode is not { } current || instance.Failed)
            {
                continue;
            }

            bool isAllowedThere = current.Available && instance.Scores[current] is >= 0;
            if (!isAllowedThere || placed.GetValueOrDefault(current) >= optimum)
            {
                continue;
            }

            // Nodes that this instance would prefer are left to the instances that are not assigned yet, one to each.
            if (Keep(clone, instance, current, placed, options.Max - count - 1))
            {
                placed[current] = placed.GetValueOrDefault(current) + 1;
                count++;
            }
        }

        foreach (Resource instance in instances)
        {
            if (instance.IsAssigned || (instance.IsLeaf && instance.Leafs().All(l => l.IsAssigned)))
            {
                continue;
            }

            if (count >= options.Max && instance.Removed)
            {
                // A surplus instance gets no node and counts towards no node's load, even if it cannot be stopped.
                foreach (Resource leaf in instance.Leafs())
                {
                    assigner.Settle(leaf, null);
                }

                continue;
            }

            if (count >= options.Max)
            {
                foreach (Resource r in instance.Leafs().Append(instance))
                {
                    foreach ((Node node, _) in r.Scores.Entries.ToArray())
                    {
                        r.Scores[node] = -Score.Infinity;
                    }
                }
            }

            ForbidFullNodes(clone, instance, placed);
            Node? got = assigner.Assign(instance, null);
            if (got is not null)
            {
                placed[got] = placed.GetValueOrDefault(got) + 1;
                count++;
            }
        }
    }

    /// <summary>
    /// Tries to keep an instance on its current node, by leaving up to <paramref name="spare"/> better nodes to other
    /// instances, one after the other. Returns false if it must move. It is then assigned after the instances that
    /// stay.
    /// </summary>
    private bool Keep(
        Resource clone, Resource instance, Node current, Dictionary<Node, int> placed, int spare)
    {
        Resource[] parts = [.. instance.Leafs().Append(instance)];
        ScoreTable[] saved = [.. parts.Select(r => r.Scores)];
        var taken = new Dictionary<Node, int>(placed);
        for (int left = spare; ; left--)
        {
            foreach (Resource r in parts)
            {
                r.Scores = r.Scores.Copy();
            }

            ForbidFullNodes(clone, instance, taken);
            Node? got = assigner.Try(instance, current);
            if (got == current)
            {
                return true;
            }

            if (got is null && instance.Kind == ResourceKind.Group)
            {
                // The group's members stay assigned to no node, and are not tried again.
                instance.IsAssigned = false;
            }
            else
            {
                Assigner.Undo(instance);
            }

            int i = 0;
            foreach (Resource r in parts)
            {
                r.Scores = saved[i++];
            }

            if (got is null || left <= 0)
            {
                return false;
            }

            taken[got] = taken.GetValueOrDefault(got) + 1;
        }
    }

    private static void ForbidFullNodes(Resource clone, Resource instance, Dictionary<Node, int> placed)
    {
        Resource[] parts = [.. instance.Leafs().Append(instance)];
        foreach ((Node node, _) in parts[0].Scores.Entries.ToArray())
        {
            if (instance.Removed || node is { Available: false, InBundle: false } || clone.Scores[node] is not >= 0
                || placed.GetValueOrDefault(node) >= clone.Clone!.NodeMax)
            {
                foreach (Resource part in parts)
                {
                    part.Scores[node] = -Score.Infinity;
                }
            }
        }
    }
}
