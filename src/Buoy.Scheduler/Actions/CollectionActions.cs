using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Actions;

/// <summary>
/// Creates the actions of groups and clones: those of their children, then their own pseudo actions (scheduler.md,
/// "Collections").
/// </summary>
internal sealed class CollectionActions(
    Cluster cluster, ActionFactory actions, OrderingTable orders, Unfencing unfencing)
{
    private readonly Notifications _notifications = new(cluster, actions, orders);
    private readonly LeafActions _leafs = new(cluster, actions, orders, unfencing);

    public void CreateAll()
    {
        foreach (Resource resource in cluster.Resources.ToArray())
        {
            Create(resource);
        }
    }

    private void Create(Resource resource)
    {
        if (resource.IsLeaf)
        {
            _leafs.Create(resource);
            return;
        }

        foreach (Resource child in resource.Children)
        {
            Create(child);
        }

        if (resource.Kind == ResourceKind.Group)
        {
            CreateGroup(resource);
        }
        else
        {
            CreateClone(resource);
        }
    }

    private void CreateGroup(Resource group)
    {
        string[] tasks = group.IsPromotable
            ? ["start", "running", "stop", "stopped", "demote", "demoted", "promote", "promoted"]
            : ["start", "running", "stop", "stopped"];
        foreach (string task in tasks)
        {
            actions.PlanPseudo(group, task, optional: true, runnable: true);
        }

        // The recovery of a member on a node in maintenance shows the group's start, although nobody carries it out.
        if (group.Children.Exists(m => m is { Failed: true, Blocked: false, Assigned.Maintenance: true }
            && m.Role <= m.NextRole && ActionFactory.Find(m, "start", m.Assigned) is { Runnable: true }))
        {
            ActionFactory.Find(group, "start", null)!.Shown = true;
        }
    }

    private void CreateClone(Resource clone)
    {
        bool starting = false, stopping = false, active = false, promoting = false, demoting = false,
        restarting = false;
        IEnumerable<Resource> leafs =
            clone.Bundle is { } bundle ? bundle.Replicas.Select(r => r.Container) : clone.Leafs();
        foreach (Resource leaf in leafs)
        {
            bool leafStops = leaf.Actions.Any(a => a is { Task: "stop", Optional: false });
            bool leafStarts = leaf.Actions.Any(a => a is { Task: "start", Optional: false, Runnable: true });
            starting |= leafStarts;
            stopping |= leafStops;
            restarting |= leafStops && leafStarts;
            active |= leaf.ActiveOn.Count > 0;
            promoting |= leaf.Actions.Any(a => a is { Task: "promote", Optional: false, Runnable: true });
            demoting |= leaf.Actions.Any(a => a is { Task: "demote", Optional: false, Runnable: true });
        }

        foreach (Resource child in clone.Bundle?.Inner?.Children ?? [])
        {
            promoting |= child.Actions.Any(a => a is { Task: "promote", Optional: false, Runnable: true });
            demoting |= child.Actions.Any(a => a is { Task: "demote", Optional: false });
        }

        AddTask(clone, "start", "running", starting, active || starting);
        PlannedAction stop = AddTask(clone, "stop", "stopped", stopping, true);
        stop.Migratable = !restarting;
        if (clone.Clone!.Promotable)
        {
            AddTask(clone, "promote", "promoted", promoting, true);
            AddTask(clone, "demote", "demoted", demoting, true);
        }

        if (clone.Bundle is null)
        {
            _notifications.OrderEvents(clone);
        }
    }

    private PlannedAction AddTask(Resource clone, string task, string doneTask, bool required, bool doneRunnable)
    {
        PlannedAction action = Pseudo(clone, task, !required, true, 0);
        PlannedAction done = Pseudo(clone, doneTask, !required, doneRunnable, Score.Infinity);
        if (clone.Clone!.Notify)
        {
            _notifications.AddEvents(clone, action, done);
        }

        return action;
    }

    private PlannedAction Pseudo(Resource clone, string task, bool optional, bool runnable, int priority)
    {
        PlannedAction action = actions.PlanPseudo(clone, task, optional, runnable);
        action.Priority = Math.Max(action.Priority, priority);
        return action;
    }
}
