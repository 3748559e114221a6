using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Applies one colocation to the dependent's scores, once the primary is assigned (scheduler.md, "Colocation").
/// </summary>
internal sealed class ColocationApplier(Cluster cluster)
{
    public void Apply(Resource dependent, Resource primary, Colocation c)
    {
        switch (dependent.Kind)
        {
            case ResourceKind.Group:
                if (dependent.Children.Count == 0)
                {
                    return;
                }

                if (dependent.Collocated)
                {
                    Apply(dependent.Children[0], primary, c);
                }
                else if (c.Score < Score.Infinity)
                {
                    foreach (Resource member in dependent.Children)
                    {
                        Apply(member, primary, c);
                    }
                }

                return;
            case ResourceKind.Clone or ResourceKind.Bundle:
                // The constraints of a clone are applied to each of its instances separately.
                return;
        }

        switch (primary.Kind)
        {
            case ResourceKind.Leaf:
                ApplyToLeaf(dependent, primary, c);
                break;
            case ResourceKind.Group:
                ApplyGroupPrimary(dependent, primary, c);
                break;
            default:
                ApplyClonePrimary(dependent, primary, c);
                break;
        }
    }

    /// <summary>Whether the constraint does not apply because it names a role that a resource will not have.</summary>
    private static bool RolesDiffer(Resource dependent, Resource primary, Colocation c) =>
        (c.DependentRole != ResourceRole.Unknown && dependent.NextRole != c.DependentRole)
        || (c.PrimaryRole != ResourceRole.Unknown && primary.NextRole != c.PrimaryRole);

    private static void ApplyToLeaf(Resource dependent, Resource primary, Colocation c)
    {
        if (!primary.IsAssigned)
        {
            return;
        }

        if (c.DependentRole >= ResourceRole.Unpromoted && dependent.IsPromotable && dependent.IsAssigned)
        {
            ChangePriority(dependent, primary, c);
            return;
        }

        if (dependent.IsAssigned || RolesDiffer(dependent, primary, c))
        {
            return;
        }

        ScoreTable work = dependent.Scores.Copy();
        if (primary.Assigned is not { } at)
        {
            if (c.Score > 0)
            {
                work.AddAll(-c.Score);
            }
        }
        else
        {
            string wanted = (primary.IsInClone ? at.Place : at).Attribute(c.NodeAttribute);
            foreach ((Node node, int score) in dependent.Scores.Entries)
            {
                if (string.Equals(node.Attribute(c.NodeAttribute), wanted, StringComparison.OrdinalIgnoreCase))
                {
                    if (c.Score < Score.Infinity)
                    {
                        work[node] = Score.Add(score, c.Score);
                    }
                }
                else if (c.Score >= Score.Infinity)
                {
                    work[node] = -Score.Infinity;
                }
            }
        }

        if (c.IsMandatory || work.AnyAvailable())
        {
            dependent.Scores = work;
        }
    }

    /// <summary>Whether two nodes have the same value for the node attribute that the constraint names.</summary>
    private static bool IsSamePlace(Node a, Node b, Colocation c) => string.Equals(
        a.Place.Attribute(c.NodeAttribute), b.Place.Attribute(c.NodeAttribute), StringComparison.OrdinalIgnoreCase);

    private static void ChangePriority(Resource dependent, Resource primary, Colocation c)
    {
        if (dependent.Assigned is not { } here)
        {
            return;
        }

        if (primary.Assigned is not { } at)
        {
            if (c.Score >= Score.Infinity && c.DependentRole == ResourceRole.Promoted)
            {
                dependent.Priority = -Score.Infinity;
            }

            return;
        }

        if (c.PrimaryRole != ResourceRole.Unknown && primary.NextRole != c.PrimaryRole)
        {
            return;
        }

        if (!string.Equals(
            at.Place.Attribute(c.NodeAttribute), here.Place.Attribute(c.NodeAttribute),
            StringComparison.OrdinalIgnoreCase))
        {
            if (c.Score >= Score.Infinity && c.DependentRole == ResourceRole.Promoted)
            {
                dependent.Priority = -Score.Infinity;
            }

            return;
        }

        int change = c.DependentRole == ResourceRole.Unpromoted ? -c.Score : c.Score;
        dependent.Priority = Score.Add(dependent.Priority, change);
    }

    private void ApplyGroupPrimary(Resource dependent, Resource group, Colocation c)
    {
        if (group.Children.Count == 0)
        {
            return;
        }

        if (group.Collocated)
        {
            Apply(dependent, c.Score >= Score.Infinity ? group.Children[^1] : group.Children[0], c);
            return;
        }

        if (c.Score >= Score.Infinity)
        {
            cluster.Problems.Add($"error: Cannot colocate {dependent.Id} with non-colocated group {group.Id}");
            return;
        }

        foreach (Resource member in group.Children)
        {
            Apply(dependent, member, c);
        }
    }

    private void ApplyClonePrimary(Resource dependent, Resource clone, Colocation c)
    {
        if (!clone.IsAssigned)
        {
            return;
        }

        // Instances are placed relative to a bundle's containers, which have no roles.
        bool byContainers = clone.Bundle is not null && dependent.Collection is not null
            && !(dependent.IsAssigned && c.DependentRole >= ResourceRole.Unpromoted);

        // Once the dependent has a node, the primary's role counts only if the constraint also names a role for the
        // dependent.
        if (clone.Clone!.Promotable && c.PrimaryRole != ResourceRole.Unknown && !byContainers
            && !(dependent.IsAssigned && c.DependentRole < ResourceRole.Unpromoted))
        {
            ApplyPromotedPrimary(dependent, clone, c);
            return;
        }

        bool paired;
        if (clone.Kind == ResourceKind.Bundle)
        {
            // A resource that must not run with a bundle avoids all its containers. If it were paired with just one, it
            // would move from one container's node to the next forever.
            paired = dependent.Collection is not null && (c.Score > -Score.Infinity || dependent.IsAssigned);
        }
        else
        {
            paired = dependent.Collection?.Clone is { Interleave: true } mine && mine.NodeMax == clone.Clone.NodeMax;
        }

        if (paired)
        {
            Resource? partner = NodeChoice.Partner(cluster, dependent, clone);
            if (partner is not null)
            {
                Apply(dependent, partner, c);
            }
            else if (c.Score >= Score.Infinity)
            {
                foreach (Resource leaf in dependent.Leafs())
                {
                    leaf.Assigned = null;
                    leaf.IsAssigned = true;
                    leaf.NextRole = ResourceRole.Stopped;
                    Assigner.MarkActionsOfUnassigned(leaf);
                }
            }

            return;
        }

        if (c.Score >= Score.Infinity)
        {
            var nodes = new HashSet<Node>();
            foreach (Resource instance in clone.Instances)
            {
                if (instance.Assigned is { } node && !instance.Leafs().Any(l => l.Blocked))
                {
                    nodes.Add(node);
                }
            }

            ScoreTable target = FirstLeafOf(dependent).Scores;
            foreach ((Node node, _) in target.Entries.ToArray())
            {
                if (!nodes.Contains(node))
                {
                    target[node] = -Score.Infinity;
                }
            }

            return;
        }

        // Surplus instances are skipped, so that they do not count as instances that found no node.
        foreach (Resource instance in clone.Instances.Where(i => !i.Removed))
        {
            Apply(dependent, instance, c);
        }
    }

    private static void ApplyPromotedPrimary(Resource dependent, Resource clone, Colocation c)
    {
        if (dependent.IsAssigned)
        {
            if (c.DependentRole >= ResourceRole.Unpromoted)
            {
                Resource? partner = WithRoles(clone).FirstOrDefault(
                    i => i.PlannedRole() == c.PrimaryRole && i.Assigned is { } at && !i.Leafs().Any(l => l.Blocked)
                    && dependent.Assigned is { } here && IsSamePlace(at, here, c));
                if (partner is not null)
                {
                    ChangePriority(dependent, partner.Leafs().First(), c);
                }
                else if (c.Score >= Score.Infinity && c.DependentRole == ResourceRole.Promoted && clone.Bundle is null)
                {
                    dependent.Priority = -Score.Infinity;
                }
            }

            return;
        }

        // A finite colocation adds its own score. A mandatory one adds the instance's score for its node, except in a
        // bundle, where the instance has no choice, and for an unmanaged instance, which stays on its node even if
        // banned.
        var added = new Dictionary<Node, int>();
        foreach (Resource instance in WithRoles(clone).Where(i => i.PlannedRole() == c.PrimaryRole))
        {
            if (instance.Leafs().First().Assigned is { } node)
            {
                added[node.Place] = ScoreToAdd(clone, instance, node, c);
            }
        }

        foreach ((Node node, int score) in dependent.Scores.Entries.ToArray())
        {
            if (c.Score < Score.Infinity)
            {
                int all = 0;
                foreach ((Node at, int one) in added)
                {
                    if (IsSamePlace(at, node, c))
                    {
                        all = Score.Add(all, one);
                    }
                }

                dependent.Scores[node] = Score.Add(score, all);
            }
            else if (added.TryGetValue(node, out int more))
            {
                dependent.Scores[node] = Score.Add(score, more);
            }
            else
            {
                dependent.Scores[node] = -Score.Infinity;
            }
        }
    }

    private static int ScoreToAdd(Resource clone, Resource instance, Node node, Colocation c)
    {
        if (c.Score < Score.Infinity)
        {
            return c.Score;
        }

        if (clone.Bundle is null && instance.Scores[node] is > -Score.Infinity and int instanceScore)
        {
            return instanceScore;
        }

        return 0;
    }

    /// <summary>The instances that have a role. For a bundle, these are the resources inside the containers.</summary>
    private static List<Resource> WithRoles(Resource clone) => (clone.Bundle?.Inner ?? clone).Children;

    private static Resource FirstLeafOf(Resource r) => r.IsLeaf ? r : r.Leafs().First();
}
