namespace Buoy.Scheduler;

/// <summary>
/// Probes come before what stops as a consequence of what they may find (scheduler.md, "Probe orders").
/// </summary>
internal sealed class ProbeOrders(Cluster cluster, OrderBook orders)
{
    public void AddAll()
    {
        foreach (Resource leaf in cluster.AllLeafs())
        {
            BeforeRestarts(leaf);
        }

        foreach (PendingOrder order in cluster.Orders)
        {
            BeforeConsequencesOfStop(order);
        }
    }

    /// <summary>A start that a probe makes needless restarts nothing: so nothing stops for it before the answer.</summary>
    private void BeforeRestarts(Resource leaf)
    {
        var stops = new List<PlannedAction>();
        var seen = new HashSet<PlannedAction>();
        foreach (PlannedAction probe in leaf.Actions.Where(IsProbe))
        {
            stops.Clear();
            seen.Clear();
            foreach (Relation relation in probe.Outputs)
            {
                Follow(leaf, relation.Then, seen, stops);
            }

            foreach (PlannedAction stop in stops)
            {
                orders.Relate(probe, stop, OrderKinds.Sequence);
            }

            if (!probe.Runnable && probe.Node is not null && leaf.IsInClone)
            {
                BeforeNewInstances(probe, leaf.Top);
            }
        }
    }

    /// <summary>A node that cannot be asked may have an instance: no further one starts, and those that run go on.</summary>
    private void BeforeNewInstances(PlannedAction probe, Resource clone)
    {
        foreach (Resource instance in clone.Children.Where(i => !i.ActiveNodes().Any()))
        {
            if (ActionFactory.Find(instance, "start", null, exact: false) is { } start)
            {
                orders.Relate(probe, start, OrderKinds.Gate);
            }
        }
    }

    private void BeforeConsequencesOfStop(PendingOrder order)
    {
        Resource? a = order.First.Resource;
        string? task = order.First.Action?.Task ?? order.First.Task;
        Resource? b = order.Then.Resource;
        if (a is null || task != "stop" || a == b || order.Then.Action is { IsFencing: true }
            || (b is not null && a.Container == b && order.Then.Task != "migrate_to"))
        {
            return;
        }

        OrderKinds kinds = OrderKinds.Sequence
            | (order.Kinds & (OrderKinds.IfUnmigratable | OrderKinds.SameNode | OrderKinds.Anti | OrderKinds.Load));
        PlannedAction[] thens = order.Then.Action is { } single
            ? [single]
            : b is null
            ? [] : [.. b.Actions.Where(x => x.Task == order.Then.Task && x.IntervalMs == order.Then.IntervalMs)];
        foreach (PlannedAction probe in a.Actions.Where(IsProbe).ToArray())
        {
            foreach (PlannedAction then in thens)
            {
                if (then.Task == "do_shutdown" && then.Node != probe.Node)
                {
                    continue;
                }

                orders.Relate(probe, then, kinds);
            }
        }
    }

    /// <summary>Collects what stops because other leafs start as a required consequence of an action.</summary>
    private void Follow(Resource probed, PlannedAction after, HashSet<PlannedAction> seen, List<PlannedAction> stops)
    {
        if (!seen.Add(after))
        {
            return;
        }

        if (after is { Resource: { IsLeaf: true } leaf, Task: "start" or "promote" } && leaf != probed)
        {
            string down = after.Task == "start" ? "stop" : "demote";
            foreach (PlannedAction action in leaf.Actions)
            {
                if (action.Task == down && !action.Pseudo)
                {
                    stops.Add(action);
                }
            }
        }

        // An interleaved instance depends on its neighbour alone.
        bool interleaved = after.Resource?.Clone is { Interleave: true };
        Resource? neighbour = interleaved ? NodeChoice.Partner(cluster, probed, after.Resource!) : null;
        foreach (Relation relation in after.Outputs)
        {
            bool toPart = relation.Then.Resource is { Parent: { } parent } part && parent == after.Resource
                && parent != probed.Parent && (!interleaved || part == neighbour)
                && relation.Then is not { Node: null, Pseudo: false, Optional: true, Shown: false };
            if (toPart || relation.Has(OrderKinds.NeedThen))
            {
                Follow(probed, relation.Then, seen, stops);
            }
        }
    }

    private static bool IsProbe(PlannedAction action) => action.Task == "monitor" && action.IntervalMs == 0;
}
