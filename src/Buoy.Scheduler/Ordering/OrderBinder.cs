using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Ordering;

/// <summary>
/// Binds orderings between keys to the actions that exist, in the order they were made (scheduler.md, "Applying
/// relations").
/// </summary>
internal sealed class OrderBinder(Cluster cluster, ActionFactory actions, OrderingTable orders)
{
    public void BindAll()
    {
        for (int i = 0; i < cluster.Orders.Count; i++)
        {
            Bind(cluster.Orders[i]);
        }
    }

    private void Bind(PendingOrder order)
    {
        if (order.First.Action is { } single)
        {
            BindThen(single, order);
            return;
        }

        foreach (PlannedAction first in FindFirst(order.First.Resource!, order.First))
        {
            BindThen(first, order);
        }
    }

    private PlannedAction[] FindFirst(Resource resource, OrderSide side)
    {
        PlannedAction[] found = Matching(resource, side.Task!);
        if (found.Length > 0)
        {
            return found;
        }

        if (side.Task is "reload-agent" or "delete" or "lrm_delete" or "migrate_to" or "migrate_from")
        {
            // These actions exist only if the check of the definitions or the placement has planned them.
            return [];
        }

        ResourceRole role = resource.CurrentRole();
        if ((side.Task == "stop" && role <= ResourceRole.Stopped)
            || (side.Task == "demote" && role is ResourceRole.Unpromoted))
        {
            return [];
        }

        return [actions.Plan(resource, side.Task!, null, optional: true)];
    }

    private void BindThen(PlannedAction first, PendingOrder order)
    {
        OrderKinds kinds = order.Kinds;
        if (first.MigrationAbort && first.Resource == order.Then.Resource)
        {
            kinds &= ~OrderKinds.NeedThen;
        }

        if (order.Then.Action is { } single)
        {
            orders.Relate(first, single, kinds);
            return;
        }

        List<PlannedAction> all = order.Then.Resource!.Actions;
        for (int i = all.Count - 1; i >= 0; i--)
        {
            if (all[i].IntervalMs == 0 && all[i].Task == order.Then.Task)
            {
                orders.Relate(first, all[i], kinds);
            }
        }
    }

    /// <summary>
    /// Returns the resource's non-recurring actions with this task, newest first. It counts them first, because there
    /// can be hundreds of thousands of orderings, and most match one action or none.
    /// </summary>
    private static PlannedAction[] Matching(Resource resource, string task)
    {
        int count = 0;
        foreach (PlannedAction a in resource.Actions)
        {
            if (a.IntervalMs == 0 && a.Task == task)
            {
                count++;
            }
        }

        if (count == 0)
        {
            return [];
        }

        var found = new PlannedAction[count];
        foreach (PlannedAction a in resource.Actions)
        {
            if (a.IntervalMs == 0 && a.Task == task)
            {
                found[--count] = a;
            }
        }

        return found;
    }
}
