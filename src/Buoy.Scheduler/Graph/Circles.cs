namespace Buoy.Scheduler;

/// <summary>
/// Actions of a graph that wait for themselves, so that the transition would never end (scheduler.md, "The graph").
/// </summary>
internal static class Circles
{
    /// <summary>
    /// Ends the waiting for remote nodes where it closes a circle. Returns the leafs whose live migration is in one.
    /// </summary>
    public static IReadOnlyList<string> Open(Cluster cluster, List<Synapse> synapses)
    {
        // Any other circle is one of orders that contradict each other, and only the operator can end that.
        if (!cluster.Nodes.Exists(n => n.IsRemote) && !synapses.Exists(s => s.Action.Task == "migrate_from"))
        {
            return [];
        }

        Dictionary<int, PlannedAction> caught = Caught(synapses);
        foreach (PlannedAction then in caught.Values)
        {
            then.GraphInputs = [.. then.GraphInputs.Where(
                id => !caught.TryGetValue(id, out PlannedAction? first) || !IsForRemote(first, then))];
            synapses[then.SynapseId] = synapses[then.SynapseId] with { Inputs = then.GraphInputs };
        }

        return caught.Count == 0 ? []
            : [.. Caught(synapses).Values.Where(a => a.Task == "migrate_from").Select(a => a.Resource!.Id)];
    }

    /// <summary>A remote node is asked first, and reached before something leaves for it, where that can be.</summary>
    private static bool IsForRemote(PlannedAction first, PlannedAction then) =>
        first is { Task: "monitor", IntervalMs: 0, Node.IsRemote: true }
        || (first is { Task: "start", Resource.Connects: { } remote } && then.Task == "stop" && then.Node != remote);

    /// <summary>What is left when all is taken away that has nothing before it, or nothing after it.</summary>
    private static Dictionary<int, PlannedAction> Caught(List<Synapse> synapses)
    {
        Dictionary<int, PlannedAction> left = synapses.ToDictionary(s => s.Action.Id, s => s.Action.Planned!);
        (int From, int To)[] Edges() =>
            [.. left.Values.SelectMany(a => a.GraphInputs.Where(left.ContainsKey).Select(id => (id, a.Id)))];
        Peel(left, Edges());
        Peel(left, [.. Edges().Select(e => (e.To, e.From))]);
        return left;
    }

    private static void Peel(Dictionary<int, PlannedAction> left, (int From, int To)[] edges)
    {
        ILookup<int, int> followers = edges.ToLookup(e => e.From, e => e.To);
        Dictionary<int, int> waiting = edges.CountBy(e => e.To).ToDictionary();
        var free = new Stack<int>(left.Keys.Where(id => !waiting.ContainsKey(id)));
        while (free.TryPop(out int id))
        {
            left.Remove(id);
            foreach (int follower in followers[id])
            {
                if (--waiting[follower] == 0)
                {
                    free.Push(follower);
                }
            }
        }
    }
}
