using System.Globalization;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Actions;

/// <summary>
/// Creates actions and decides, again on every request, whether they are runnable (scheduler.md, "Actions").
/// </summary>
internal sealed class ActionFactory(Cluster cluster)
{
    private readonly Dictionary<string, PlannedAction> _singles = new(StringComparer.Ordinal);

    /// <summary>Set once after construction, because this class and fencing need each other.</summary>
    public Fencing Fencing { get; set; } = null!;

    /// <summary>
    /// Returns the resource's action with this task and node, and creates it if needed. A request with
    /// <paramref name="optional"/> false makes it required.
    /// </summary>
    public PlannedAction Plan(Resource resource, string task, Node? node, bool optional, long intervalMs = 0)
    {
        PlannedAction? newest = Find(resource, task, null, intervalMs, exact: false);
        PlannedAction? action = newest;
        if (newest is not null && node is not null)
        {
            action = Find(resource, task, node, intervalMs) ?? Find(resource, task, null, intervalMs);
        }

        if (action is null)
        {
            action = Create(resource, task, newest?.Key ?? Key(resource, task, intervalMs), intervalMs, node);
            action.Optional = optional;
        }
        else
        {
            action.Node ??= node;
            if (!optional)
            {
                action.Optional = false;
            }
        }

        if (!resource.Managed && node is not null && intervalMs == 0)
        {
            action.Optional = true;
        }

        if (!action.Pseudo)
        {
            DecideRunnable(action);
        }

        return action;
    }

    /// <summary>Plans a pseudo action of a group, clone or bundle, which nobody executes.</summary>
    public PlannedAction PlanPseudo(Resource resource, string task, bool optional, bool runnable)
    {
        PlannedAction? known = Find(resource, task, null, 0, exact: false);
        PlannedAction action = known ?? Create(resource, task, Key(resource, task, 0), 0, null);
        if (known is null)
        {
            action.Optional = optional;
        }
        else if (!optional)
        {
            action.Optional = false;
        }

        action.Pseudo = true;
        action.Runnable = runnable;
        return action;
    }

    /// <summary>
    /// Plans a notification: a pseudo action of a clone, or a primitive's operation on a node. The key distinguishes
    /// them.
    /// </summary>
    public PlannedAction PlanNotify(Resource resource, string task, string key, Node? node) =>
        Create(resource, task, key, 0, node);

    /// <summary>An action that belongs to no resource and exists once (pseudo gates, fencing, shutdown).</summary>
    public PlannedAction Single(string task, string key, Node? node, bool optional)
    {
        string identity = key + "@" + node?.Name;
        if (!_singles.TryGetValue(identity, out PlannedAction? action))
        {
            action = Register(new PlannedAction(cluster.Actions.Count + 1, null, task, key, 0, node));
            action.Optional = optional;
            _singles[identity] = action;
        }
        else if (!optional)
        {
            action.Optional = false;
        }

        return action;
    }

    public PlannedAction Cancel(Resource resource, string task, long intervalMs, Node node, int? callId)
    {
        PlannedAction action = Plan(resource, task, node, optional: false, intervalMs);
        action.TurnIntoCancel();
        action.Optional = false;
        action.Meta["interval"] = intervalMs.ToString(CultureInfo.InvariantCulture);
        action.Meta["operation"] = task;
        if (callId is int id)
        {
            action.Meta["call-id"] = id.ToString(CultureInfo.InvariantCulture);
        }

        // A guest node on a healthy virtual machine stays reachable while its connection is unmanaged and active.
        if (!node.Online && node is not
            { Container: { Failed: false, ActiveOn.Count: > 0 }, Connection: { Managed: false, ActiveOn.Count: > 0 } })
        {
            action.Runnable = false;
        }

        return action;
    }

    public PlannedAction ClearFailCount(Resource leaf, Node node, string reason)
    {
        PlannedAction action = Plan(leaf, "clear_failcount", node, optional: false);
        action.Optional = false;
        action.ByCluster = true;
        action.Meta["op_no_wait"] = "true";
        action.GiveReason(reason);
        return action;
    }

    /// <summary>
    /// Returns the newest matching action, or null. With <paramref name="exact"/>, a null node matches only actions
    /// without a node. Otherwise it matches any node.
    /// </summary>
    public static PlannedAction? Find(
        Resource resource, string task, Node? node, long intervalMs = 0, bool exact = true)
    {
        for (int i = resource.Actions.Count - 1; i >= 0; i--)
        {
            PlannedAction a = resource.Actions[i];
            if (a.PlannedTask != task || a.IntervalMs != intervalMs)
            {
                continue;
            }

            if (exact ? a.Node == node : node is null || a.Node == node)
            {
                return a;
            }
        }

        return null;
    }

    public static string Key(Resource resource, string task, long intervalMs) =>
        string.Create(CultureInfo.InvariantCulture, $"{resource.Id}_{task}_{intervalMs}");

    private PlannedAction Create(Resource resource, string task, string key, long intervalMs, Node? node)
    {
        PlannedAction action = Register(new PlannedAction(
            cluster.Actions.Count + 1, resource, task, key, intervalMs, node,
            resource.Operations.Meta(task, intervalMs)));
        resource.Actions.Add(action);
        return action;
    }

    private PlannedAction Register(PlannedAction action)
    {
        cluster.Actions.Add(action);
        return action;
    }

    private void DecideRunnable(PlannedAction action)
    {
        Resource resource = action.Resource!;
        if (action.Node is not { } node)
        {
            action.Runnable = false;
            return;
        }

        if (node.Kind == NodeKind.Guest)
        {
            // The resources of a lost guest node died with its virtual machine, so nothing is stopped there, and
            // nothing is fenced for that. Nor does anything start there while no node is left to run its connection.
            if (node.NeedsReset && (action.Task is "stop" or "demote"
                || node is { Online: false, Connection: { IsAssigned: true, Assigned: null } }))
            {
                action.Runnable = false;
                return;
            }
        }
        else if (!node.Online && action.Task != "lrm_delete")
        {
            action.Runnable = false;
            if (resource.Managed && action.Task == "stop" && !node.Unclean)
            {
                Fencing.FenceNode(node, "stop is unrunnable");
            }

            return;
        }

        if (node.Pending && action.Task != "lrm_delete")
        {
            action.Runnable = false;
            return;
        }

        if (action.Task is not ("start" or "promote") || resource.Requires == Requirement.Nothing)
        {
            action.Cause = null;
            action.Runnable = true;
            return;
        }

        DecideByQuorum(action, resource);
    }

    private void DecideByQuorum(PlannedAction action, Resource resource)
    {
        if (cluster.HasQuorum)
        {
            action.Runnable = true;
            return;
        }

        // One that was started and not promoted since is unpromoted.
        ResourceRole role = resource is { Role: ResourceRole.Started, IsPromotable: true }
            ? ResourceRole.Unpromoted : resource.Role;
        switch (cluster.Options.Quorum)
        {
            case QuorumPolicy.Freeze when resource.ActiveOn.Count == 0 || resource.NextRole > role:
                action.Runnable = false;
                action.GiveReason(ActionReason.QuorumFreeze, overwrite: true);
                break;
            case QuorumPolicy.Demote when resource.IsPromotable && resource.Role >= ResourceRole.Unpromoted:
                // Roles were chosen as if there were quorum. A running instance may continue, but not as promoted.
                if (resource.NextRole > ResourceRole.Unpromoted)
                {
                    resource.NextRole = ResourceRole.Unpromoted;
                }

                action.Runnable = true;
                break;
            case QuorumPolicy.Stop or QuorumPolicy.Demote:
                action.Runnable = false;
                action.GiveReason(ActionReason.NoQuorum, overwrite: true);
                break;
            default:
                action.Runnable = true;
                break;
        }
    }
}
