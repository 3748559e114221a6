using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Buoy.Scheduler;

/// <summary>
/// Capacities of nodes and what resources take of them (scheduler.md, "Utilization"); only where the strategy is not
/// default.
/// </summary>
internal static class Utilization
{
    /// <summary>Positive when <paramref name="a"/> has more free capacity.</summary>
    public static int CompareCapacity(Node a, Node b)
    {
        int points = 0;
        foreach (string name in a.Capacity.Keys.Union(b.Capacity.Keys))
        {
            points += Math.Sign(a.Capacity.GetValueOrDefault(name) - b.Capacity.GetValueOrDefault(name));
        }

        return points;
    }

    public static void Take(Node node, Resource leaf, int sign = 1)
    {
        foreach ((string name, int amount) in leaf.Utilization)
        {
            ref int free = ref CollectionsMarshal.GetValueRefOrNullRef(node.Capacity, name);
            if (!System.Runtime.CompilerServices.Unsafe.IsNullRef(ref free))
            {
                free -= sign * amount;
            }
        }
    }

    /// <summary>
    /// Bans the leaf from nodes without room for it and all that must be with it; where no node has that much, from
    /// nodes without room for the leaf alone, and then names the most capable node.
    /// </summary>
    /// <param name="leaf">Whom a node is sought for.</param>
    /// <param name="notes">Where people are told of it.</param>
    public static Node? BanSmallNodes(Resource leaf, PlacementNotes? notes)
    {
        var together = new List<Resource>();
        Collect(leaf, together);
        var needed = new Dictionary<string, int>(StringComparer.Ordinal);
        // Of a clone that must follow, one instance comes along.
        foreach (Resource part in together.Where(r => r.Clone is null || !leaf.HasAncestor(r))
            .SelectMany(r => r.Clone is null ? [r] : r.Children.Take(1)).SelectMany(r => r.Leafs()).Distinct()
            .Where(r => !r.IsAssigned))
        {
            foreach ((string name, int amount) in part.Utilization)
            {
                needed[name] = needed.GetValueOrDefault(name) + amount;
            }
        }

        if (needed.Count == 0)
        {
            return null;
        }

        (Node Node, int Score)[] nodes = [.. leaf.Scores.Entries];
        bool anyForAll = nodes.Any(n => n.Node.Available && n.Score >= 0 && Shortfall(n.Node, needed) is null);
        Node? best = null;
        foreach ((Node node, int score) in nodes.Where(n => n.Node.Available))
        {
            if (Shortfall(node, anyForAll ? needed : leaf.Utilization) is var (name, wanted, free))
            {
                leaf.Scores[node] = -Score.Infinity;
                notes?.Add(leaf, node, -Score.Infinity, string.Create(
                    CultureInfo.InvariantCulture, $"the node has no room: {wanted} {name} needed, {free} free"));
            }
            else if (!anyForAll && score >= 0
                && (best is null || CompareCapacity(node, best) >= (node == leaf.CurrentNode ? 0 : 1)))
            {
                best = node;
            }
        }

        return best;
    }

    /// <summary>What the node has too little of; null: it has room.</summary>
    private static (string Name, int Wanted, int Free)? Shortfall(Node node, Dictionary<string, int> needed)
    {
        foreach ((string name, int wanted) in needed)
        {
            int free = node.Capacity.GetValueOrDefault(name);
            if (wanted > free)
            {
                return (name, wanted, free);
            }
        }

        return null;
    }

    private static void Collect(Resource resource, List<Resource> found)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (found.Contains(resource))
        {
            return;
        }

        found.Add(resource);
        if (resource.Clone is not null)
        {
            // A clone is on many nodes: what is with it need not be together.
            return;
        }

        foreach (Colocation c in ColocationLists.With(resource).Where(c => c.Score >= Score.Infinity))
        {
            Collect(c.Primary, found);
        }

        foreach (Colocation c in ColocationLists.WithThis(resource).Where(c => c.Score >= Score.Infinity))
        {
            Collect(c.Dependent, found);
        }
    }
}
