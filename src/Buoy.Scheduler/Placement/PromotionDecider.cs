using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Promotion scores, and which instances of a promotable clone get the Promoted role (scheduler.md, "Promotion").
/// </summary>
internal sealed class PromotionDecider(
    Cluster cluster, ColocationApplier applier, DependentMerger merger, Locations locations)
{
    /// <summary>Adds the promotion scores to the node scores. Called before assignment.</summary>
    public void AddScores(Resource clone)
    {
        foreach (Resource instance in clone.Children)
        {
            foreach ((Node node, int score) in instance.Scores.Entries.ToArray())
            {
                if (!node.Available)
                {
                    continue;
                }

                int promotion = ScoreOn(instance, node) ?? 0;
                if (promotion <= 0)
                {
                    continue;
                }

                instance.Scores[node] = Score.Add(score, promotion);
                instance.Priority = Math.Max(instance.Priority, promotion);
            }
        }
    }

    /// <summary>
    /// Decides which instances are promoted, and returns them all in the order in which they were considered. Called
    /// after assignment.
    /// </summary>
    public List<Resource> Decide(Resource clone, List<Resource> instances)
    {
        foreach (Resource instance in clone.Children)
        {
            // A started instance counts as unpromoted.
            if (instance.CurrentRole() == ResourceRole.Started)
            {
                foreach (Resource leaf in instance.Leafs().Where(l => l.Role == ResourceRole.Started))
                {
                    leaf.Role = ResourceRole.Unpromoted;
                }
            }

            instance.AssignmentValue = Value(clone, instance);
        }

        foreach (Resource instance in clone.Children)
        {
            if (NodeOf(instance) is { } node && instance.AssignmentValue >= 0)
            {
                clone.Scores[node] = Score.Add(clone.Scores[node] ?? 0, instance.AssignmentValue);
            }
        }

        foreach (Colocation c in ColocationLists.WithThis(clone).Where(c => c.PrimaryRole == ResourceRole.Promoted))
        {
            if (c.HasInfluence(c.Dependent))
            {
                merger.Merge(clone, c, c.Score / (float)Score.Infinity, onlyNonNegative: true);
            }
        }

        if (clone.PromotionTickets.Any(t => !t.Granted || t.Standby))
        {
            clone.Scores.AddAll(-Score.Infinity);
        }

        foreach (Resource instance in clone.Children)
        {
            if (instance.AssignmentValue < 0)
            {
                continue;
            }

            bool stays = !instance.Managed && instance.PlannedRole() == ResourceRole.Promoted;
            if (NodeOf(instance) is not { } node)
            {
                instance.AssignmentValue = -Score.Infinity;
            }
            else if (stays)
            {
                instance.AssignmentValue = Score.Infinity;
            }
            else
            {
                instance.AssignmentValue = clone.Scores[node] ?? 0;
            }
        }

        var ordered = instances.OrderByDescending(i => i.AssignmentValue)
            .ThenByDescending(i => i.CurrentRole()).ToList();
        Promote(clone, ordered);
        return ordered;
    }

    private void Promote(Resource clone, List<Resource> ordered)
    {
        var placed = new Dictionary<Node, int>();
        int promoted = 0;
        foreach (Resource instance in ordered)
        {
            cluster.Scores.Add("promotion", instance, NodeOf(instance), instance.AssignmentValue);
            bool promote = instance.AssignmentValue >= 0
                && (promoted < clone.Clone!.PromotedMax || !clone.Managed) && MayPromote(clone, instance, placed);
            foreach (Resource leaf in instance.Leafs())
            {
                if (promote)
                {
                    // A group member keeps a next role that was already set by its target-role or because it is
                    // unmanaged.
                    if (leaf.NextRole == ResourceRole.Unknown || instance.IsLeaf)
                    {
                        leaf.NextRole = ResourceRole.Promoted;
                    }
                }
                else if (leaf.NextRole != ResourceRole.Stopped || leaf.Assigned is not null)
                {
                    leaf.NextRole = leaf.Assigned is null ? ResourceRole.Stopped : ResourceRole.Unpromoted;
                }
            }

            instance.NextRole = instance.Leafs().First().NextRole;
            if (promote)
            {
                Node node = NodeOf(instance)!;
                placed[node] = placed.GetValueOrDefault(node) + 1;
                promoted++;
            }
        }
    }

    private bool MayPromote(Resource clone, Resource instance, Dictionary<Node, int> placed)
    {
        if (instance.Leafs().Any(l => l.Assigned is null) || NodeOf(instance) is not { } node
            || instance is { Managed: true, Priority: < 0 })
        {
            return false;
        }

        if (instance.Leafs().Any(l => !l.Managed))
        {
            return instance.Leafs().All(l => l.Managed || l.Role == ResourceRole.Promoted);
        }

        if (instance.Leafs().Any(l => l.Priority < 0)
            || !node.Available || node.Container is { Assigned: null }
            || placed.GetValueOrDefault(node) >= clone.Clone!.PromotedNodeMax)
        {
            return false;
        }

        return cluster.HasQuorum || cluster.Options.Quorum != QuorumPolicy.Freeze
            || instance.CurrentRole() == ResourceRole.Promoted;
    }

    private int Value(Resource clone, Resource instance)
    {
        if (NodeOf(instance) is not { } node)
        {
            return -Score.Infinity;
        }

        ResourceRole next = instance.PlannedRole();
        int priority = next switch
        {
            ResourceRole.Unknown or ResourceRole.Started => ScoreOn(instance, node) ?? -1,
            ResourceRole.Unpromoted or ResourceRole.Stopped => -Score.Infinity,
            _ => instance.Priority,
        };
        foreach (Resource r in new[] { instance, clone, clone.InBundle }.OfType<Resource>())
        {
            foreach (RoleLocation location in locations.ByRole.GetValueOrDefault(r) ?? [])
            {
                if (location.Role == ResourceRole.Promoted && location.Node == node)
                {
                    priority = Score.Add(priority, location.Score);
                }
            }
        }

        instance.Priority = priority;
        // An instance that must run with a bundle or an interleaved clone, and finds no partner, loses its node here.
        foreach (Colocation c in ColocationLists.With(clone)
            .Where(c => c.DependentRole >= ResourceRole.Unpromoted || c.Primary.Bundle is not null
                || (clone.Clone!.Interleave && c is { Score: >= Score.Infinity, Primary.Clone: not null })))
        {
            Resource leaf = instance.Leafs().First();
            int saved = leaf.Priority;
            leaf.Priority = instance.Priority;
            applier.Apply(leaf, c.Primary, c);
            instance.Priority = leaf.Priority;
            if (leaf != instance)
            {
                // The colocation is also applied to the member's own priority, which can block the promotion by itself.
                leaf.Priority = saved;
                applier.Apply(leaf, c.Primary, c);
            }
        }

        return next == ResourceRole.Promoted ? Score.Infinity : instance.Priority;
    }

    private static Node? NodeOf(Resource instance) =>
        instance.Leafs().Select(l => l.Assigned).FirstOrDefault(n => n is not null);

    /// <summary>
    /// Returns an instance's promotion score on a node, or null if the attribute is missing or does not count there.
    /// </summary>
    private int? ScoreOn(Resource instance, Node node)
    {
        if (!instance.IsLeaf)
        {
            int sum = 0;
            bool any = false;
            foreach (Resource leaf in instance.Children)
            {
                if (ScoreOn(leaf, node) is int s)
                {
                    sum = Score.Add(sum, s);
                    any = true;
                }
            }

            return any ? sum : null;
        }

        bool here = instance.ActiveOn.Contains(node) || instance.KnownOn.Contains(node);
        if (!here && !instance.IsLeafOfUnique)
        {
            Resource clone = instance.Top;
            here = clone.KnownOn.Contains(node)
                && !clone.Leafs().Any(l => l.XmlId == instance.XmlId && l.ActiveOn.Contains(node));
        }

        here |= instance.ActiveOn.Count == 0 && instance.KnownOn.IsEmpty;
        if (!here || instance.Scores[node] is not >= 0)
        {
            return null;
        }

        // A guest node's attributes may be stored on its host.
        Node? at = node;
        if (node.Container is { } container
            && instance.Meta.GetValueOrDefault("container-attribute-target") == "host")
        {
            at = container.Assigned;
        }

        if (at is null)
        {
            return null;
        }

        return Read(instance.HistoryName, at)
            ?? (instance.IsLeafOfUnique ? null : Read(instance.XmlId, at));
    }

    private static int? Read(string name, Node node) =>
        Score.Parse(node.Attributes.GetValueOrDefault("master-" + name));
}
