using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Placement;

/// <summary>Chooses the node for a leaf from its score table (scheduler.md, "Choosing a node").</summary>
internal static class NodeChoice
{
    public static Node? Choose(Cluster cluster, Resource leaf, Node? prefer)
    {
        List<(Node Node, int Score)> candidates = Sorted(cluster, leaf, leaf.CurrentNode);
        if (candidates.Count == 0)
        {
            return null;
        }

        Node? current = leaf.CurrentNode;
        (Node best, int score) = candidates[0];
        if (prefer is not null)
        {
            if (leaf.Scores[prefer] is int preferred && preferred >= score && prefer.Available)
            {
                return prefer;
            }
        }

        bool uniqueInstance = leaf.Parent is { Kind: ResourceKind.Clone, Unique: true };
        bool mayStayOnTie = !uniqueInstance && score > 0 && best.Available;
        if (mayStayOnTie && current is { Available: true } && leaf.Scores[current] == score)
        {
            return current;
        }

        return best;
    }

    /// <summary>
    /// Returns the clone's instance on the leaf's node. If the leaf has no node yet, returns the instance on its best
    /// node that has one, even if the leaf cannot run there.
    /// </summary>
    public static Resource? Partner(Cluster cluster, Resource leaf, Resource clone)
    {
        Resource? On(Node node) => clone.Instances.FirstOrDefault(
            i => i.Leafs().First().Assigned == node && !i.Leafs().Any(l => l.Blocked));
        if (leaf.Assigned is { InBundle: true, Container: { IsAssigned: true, Assigned: null } })
        {
            // A resource inside a container that gets no node has no partner.
            return null;
        }

        if (leaf.Assigned is { } assigned)
        {
            return On(assigned.Place);
        }

        return Sorted(cluster, leaf).Select(e => On(e.Node)).FirstOrDefault(p => p is not null);
    }

    /// <summary>Returns the nodes of the leaf's score table, best first. Nodes that it cannot use come last.</summary>
    public static List<(Node Node, int Score)> Sorted(Cluster cluster, Resource leaf, Node? current = null)
    {
        var candidates = new List<(Node Node, int Score)>(cluster.Nodes.Count);
        candidates.AddRange(leaf.Scores.Entries);
        bool minimal = cluster.Options.Placement == "minimal";
        candidates.Sort((a, b) =>
        {
            int c = Effective(b).CompareTo(Effective(a));
            if (c != 0)
            {
                return c;
            }

            if (!minimal)
            {
                if (cluster.Options.Placement == "balanced")
                {
                    c = Utilization.CompareCapacity(b.Node, a.Node);
                    if (c != 0)
                    {
                        return c;
                    }
                }

                c = a.Node.AssignedCount.CompareTo(b.Node.AssignedCount);
                if (c != 0)
                {
                    return c;
                }

                if (current is not null && a.Node != b.Node)
                {
                    if (a.Node == current)
                    {
                        return -1;
                    }

                    if (b.Node == current)
                    {
                        return 1;
                    }
                }
            }

            return string.CompareOrdinal(a.Node.Name, b.Node.Name);
        });
        return candidates;

        static int Effective((Node Node, int Score) entry) => entry.Node.Available ? entry.Score : -Score.Infinity;
    }
}
