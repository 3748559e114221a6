using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Ordering;

/// <summary>
/// An action's flags as an ordering sees them. Those of a group's or clone's action summarise its children's actions.
/// </summary>
internal readonly record struct ActionState(bool Optional, bool Runnable);

/// <summary>Sums up the actions of a collection's parts.</summary>
internal static class ActionStates
{
    /// <summary>
    /// Returns an action's own flags. For a group, clone or bundle it returns the summary of the children's actions,
    /// and updates the action's flags from it (scheduler.md, "Collections").
    /// </summary>
    public static ActionState StateOf(PlannedAction action, Node? node)
    {
        switch (action.Resource?.Kind)
        {
            case ResourceKind.Group:
                return StateOfGroup(action, action.Resource, null);
            case ResourceKind.Clone or ResourceKind.Bundle:
                ActionState anywhere = StateOfClone(action, action.Resource, null);
                if (node is null)
                {
                    return anywhere;
                }

                return StateOfClone(action, action.Resource, node) with { Runnable = anywhere.Runnable };
            default:
                return new ActionState(action.Optional, action.Runnable);
        }
    }

    private static ActionState StateOfGroup(PlannedAction action, Resource group, Node? node)
    {
        bool optional = true, runnable = true;
        string task = PartTask(action.Task);
        foreach (Resource member in group.Children)
        {
            if (ActionFactory.Find(member, task, node, 0, exact: false) is { } part)
            {
                if (!part.Optional)
                {
                    optional = false;
                    action.Optional = false;
                }

                if (task != action.Task && !part.Runnable)
                {
                    runnable = false;
                    action.Runnable = false;
                }
            }
            else if (task is not ("stop" or "demote"))
            {
                runnable = false;
            }
        }

        return new ActionState(optional, runnable);
    }

    private static ActionState StateOfClone(PlannedAction action, Resource clone, Node? node)
    {
        bool optional = true, runnable = false;
        string happened = action.Confirms ?? action.Task;
        string task = PartTask(happened);
        foreach (Resource instance in PartsFor(clone, happened))
        {
            Node? here = instance.IsLeaf && instance.Container is null
                && instance.InBundle is null ? node : null;
            string partTask = instance.IsLeaf ? task : happened;
            if (ActionFactory.Find(instance, partTask, here, 0, exact: false) is not { } part)
            {
                continue;
            }

            Node? partNode = instance.IsLeaf ? null : node;
            ActionState state = instance.Kind == ResourceKind.Group
                ? StateOfGroup(part, instance, partNode)
                : StateOf(part, partNode);
            if (!state.Optional)
            {
                // A bundle's promote or demote is required only if a role change was planned, and not if a restart
                // causes one.
                optional = false;
                action.Optional &= clone.Bundle is not null && task is "promote" or "demote";
            }

            runnable |= state.Runnable;
        }

        if (!runnable && node is null)
        {
            action.Runnable = false;
        }

        return new ActionState(optional, runnable);
    }

    public static string PartTask(string task) => task switch
    {
        "running" => "start",
        "stopped" => "stop",
        "promoted" => "promote",
        "demoted" => "demote",
        _ => task,
    };

    /// <summary>
    /// The parts whose actions make up a collection's task: roles belong to what is inside a bundle's containers.
    /// </summary>
    public static IEnumerable<Resource> PartsFor(Resource collection, string task)
    {
        if (PartTask(task) is "promote" or "demote" && collection.Bundle is { } bundle)
        {
            return bundle.Replicas.Select(r => r.Child).OfType<Resource>();
        }

        return collection.Instances;
    }
}
