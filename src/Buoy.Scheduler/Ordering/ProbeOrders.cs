using System.Runtime.CompilerServices;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;

namespace Buoy.Scheduler.Ordering;

/// <summary>Orders probes before the stops that depend on their results (scheduler.md, "Probe orders").</summary>
internal sealed class ProbeOrders(Cluster cluster, OrderingTable orders)
{
    private readonly List<PlannedAction> _stops = [];
    private readonly HashSet<PlannedAction> _seen = [];

    public void AddAll()
    {
        foreach (Resource leaf in cluster.AllLeafs())
        {
            BeforeRestarts(leaf);
        }

        foreach (PendingOrder order in cluster.Orders.Where(o => (o.First.Task ?? o.First.Action!.Task) == "stop"))
        {
            BeforeConsequencesOfStop(order);
        }
    }

    /// <summary>
    /// Orders a resource's probes before the restarts that its start would cause. A probe may show that the start is
    /// needless, so nothing stops for it before the result.
    /// </summary>
    private void BeforeRestarts(Resource leaf)
    {
        foreach (PlannedAction probe in leaf.Actions.Where(IsProbe))
        {
            _stops.Clear();
            _seen.Clear();
            foreach (Relation relation in probe.Outputs)
            {
                Follow(leaf, relation.Then);
            }

            foreach (PlannedAction stop in _stops)
            {
                orders.Relate(probe, stop, OrderKinds.Sequence);
            }

            if (!probe.Runnable && probe.Node is not null && leaf.IsInClone)
            {
                BeforeNewInstances(probe, leaf.Top);
            }
        }
    }

    /// <summary>
    /// Keeps further instances of a clone from starting, because a node that cannot be probed may already run one.
    /// Running instances continue.
    /// </summary>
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
        Resource? b = order.Then.Resource;
        if (a is null || ActionFactory.Find(a, "monitor", null, exact: false) is null)
        {
            return;
        }

        bool isOwnContainer = b is not null && a.Container == b && order.Then.Task != "migrate_to";
        if (a == b || order.Then.Action is { IsFencing: true } || isOwnContainer)
        {
            return;
        }

        OrderKinds kinds = (order.Kinds == OrderKinds.Anti ? OrderKinds.None : OrderKinds.Sequence)
            | (order.Kinds & (OrderKinds.IfUnmigratable | OrderKinds.SameNode | OrderKinds.Anti | OrderKinds.Load));
        PlannedAction[] thens = [];
        if (order.Then.Action is { } single)
        {
            thens = [single];
        }
        else if (b is not null)
        {
            thens = [.. b.Actions.Where(x => x.Task == order.Then.Task && x.IntervalMs == 0)];
        }

        foreach (PlannedAction probe in a.Actions.Where(IsProbe))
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

    /// <summary>
    /// Collects the stops and demotes of other primitives that restart as a required consequence of an action.
    /// </summary>
    private void Follow(Resource probed, PlannedAction after)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (!_seen.Add(after))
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
                    _stops.Add(action);
                }
            }
        }

        // An interleaved instance depends only on its partner in the other clone.
        bool interleaved = after.Resource?.Clone is { Interleave: true };
        Resource? neighbour = interleaved ? NodeChoice.Partner(cluster, probed, after.Resource!) : null;
        foreach (Relation relation in after.Outputs)
        {
            if (IsFollowedPart(relation.Then) || relation.Has(OrderKinds.NeedThen))
            {
                Follow(probed, relation.Then);
            }
        }

        bool IsFollowedPart(PlannedAction then)
        {
            if (then.Resource is not { Parent: { } parent } part || parent != after.Resource)
            {
                return false;
            }

            // The resource inside a bundle is reached through its container.
            if (part == parent.Bundle?.Inner || parent == probed.Parent || (interleaved && part != neighbour))
            {
                return false;
            }

            return then is not { Node: null, Pseudo: false, Optional: true, Shown: false };
        }
    }

    private static bool IsProbe(PlannedAction action) => action.Task == "monitor" && action.IntervalMs == 0;
}
