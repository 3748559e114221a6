using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Tracks the capacities of nodes and how much of them resources use (scheduler.md, "Utilization"). Used only if
/// <c>placement-strategy</c> is not <c>default</c>.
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
    /// Bans the leaf from nodes without enough capacity for it and everything that must run with it. If no node has
    /// that much, bans it only from nodes that are too small for the leaf alone, and returns the node with the most
    /// capacity.
    /// </summary>
    /// <param name="leaf">The resource that is being placed.</param>
    /// <param name="notes">Collects the explanations shown to the operator.</param>
    public static Node? BanSmallNodes(Resource leaf, PlacementNotes? notes)
    {
        var together = new List<Resource>();
        Collect(leaf, together);
        var needed = new Dictionary<string, int>(StringComparer.Ordinal);
        // A colocated clone counts with one instance.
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
            if (Shortfall(node, anyForAll ? needed : leaf.Utilization) is { } shortfall)
            {
                (string name, int wanted, int free) = shortfall;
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

    /// <summary>Returns the first capacity that the node has too little of, or null if it has enough of all.</summary>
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
            // A clone runs on many nodes, so resources colocated with it need not share a node.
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
