using System.Globalization;
using System.Runtime.CompilerServices;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Graph;

/// <summary>Chooses what enters the graph and which inputs it waits for (scheduler.md, "The graph").</summary>
internal sealed class GraphBuilder(Cluster cluster, Notifications notifications)
{
    private readonly List<Synapse> _synapses = [];
    private readonly Dictionary<PlannedAction, Relation> _merged = [];
    private readonly List<int> _inputs = [];

    public List<Synapse> Build()
    {
        BreakCircles();
        foreach (Resource resource in cluster.Resources)
        {
            AddResource(resource);
        }

        foreach (PlannedAction action in Enumerable.Reverse(cluster.Actions))
        {
            AddAction(action);
        }

        return _synapses;
    }

    /// <summary>
    /// Breaks cycles of migrations that wait for each other to free capacity. The newest one stops waiting, whichever
    /// action enters the graph first.
    /// </summary>
    private void BreakCircles()
    {
        foreach (PlannedAction action in Enumerable.Reverse(cluster.Actions))
        {
            if (action.Task == "migrate_to" && Enters(action))
            {
                foreach (Relation load in action.Inputs.Where(i => i.Has(OrderKinds.Load) && HoldsOnNode(i)))
                {
                    IsInput(load);
                }
            }
        }
    }

    private void AddResource(Resource resource)
    {
        switch (resource.Kind)
        {
            case ResourceKind.Clone:
                notifications.Complete(resource);
                foreach (Resource instance in resource.Children)
                {
                    AddResource(instance);
                }

                AddActions(resource);
                break;
            case ResourceKind.Bundle:
                if (resource.Bundle!.Inner is { } inner)
                {
                    AddResource(inner);
                }

                foreach (BundleReplica replica in resource.Bundle.Replicas)
                {
                    foreach (Resource part in
                        new[] { replica.Address, replica.Container, replica.Connection }.OfType<Resource>())
                    {
                        AddActions(part);
                    }
                }

                break;
            default:
                AddActions(resource);
                foreach (Resource member in resource.Children)
                {
                    AddResource(member);
                }

                break;
        }
    }

    private void AddActions(Resource resource)
    {
        for (int i = resource.Actions.Count - 1; i >= 0; i--)
        {
            AddAction(resource.Actions[i]);
        }
    }

    private void AddAction(PlannedAction action)
    {
        if (action.InGraph || !Enters(action))
        {
            return;
        }

        action.InGraph = true;
        MergeInputs(action);
        action.SynapseId = _synapses.Count;
        _inputs.Clear();
        foreach (Relation relation in action.Inputs)
        {
            if (IsInput(relation))
            {
                _inputs.Add(relation.First.Id);
            }
        }

        action.GraphInputs = _inputs.ToArray();
        _synapses.Add(new Synapse(
            action.SynapseId, Math.Max(Math.Max(0, action.Priority), action.Resource?.ConfiguredPriority ?? 0),
            GraphActions.Describe(cluster, action), action.GraphInputs));
    }

    private bool Enters(PlannedAction action)
    {
        if (!action.Runnable || (action.Optional && !action.Shown))
        {
            return false;
        }

        if (action.Resource is { Managed: false } && action.IntervalMs == 0 && action.Task != "monitor")
        {
            return false;
        }

        if (action.Pseudo || action.IsFencing || action.Task is "do_shutdown" or "lrm_delete")
        {
            return true;
        }

        return action.Node is { Online: true, Unclean: false };
    }

    /// <summary>Merges an action's inputs, so that one relation is left from each action before it.</summary>
    private void MergeInputs(PlannedAction action)
    {
        _merged.Clear();
        foreach (Relation relation in action.Inputs)
        {
            if (relation.Has(OrderKinds.Anti | OrderKinds.Load) && !HoldsOnNode(relation))
            {
                relation.Kinds = OrderKinds.None;
            }

            if (relation.Kinds == OrderKinds.None)
            {
                continue;
            }

            if (_merged.TryGetValue(relation.First, out Relation? known))
            {
                known.Kinds |= relation.Kinds;
                relation.Kinds = OrderKinds.None;
            }
            else
            {
                _merged[relation.First] = relation;
            }
        }
    }

    /// <summary>
    /// Returns whether an Anti or Load relation applies. It does only if the first action is required and both are on
    /// the same node. For a migration, that is the target node.
    /// </summary>
    private static bool HoldsOnNode(Relation relation)
    {
        PlannedAction first = relation.First, then = relation.Then;
        Node? node = then.Task == "migrate_to" ? then.Resource?.Assigned : then.Node;
        if (relation.Has(OrderKinds.Anti) && !relation.Has(OrderKinds.Load) && (first.Node is null || node is null))
        {
            // The pseudo action of a group or clone stands for all its nodes.
            return !first.Optional;
        }

        return !first.Optional && first.Node is not null && first.Node == node;
    }

    private bool IsInput(Relation relation)
    {
        PlannedAction first = relation.First, then = relation.Then;
        OrderKinds kinds = relation.Kinds;
        const OrderKinds Weak = OrderKinds.Sequence | OrderKinds.ShowFirst | OrderKinds.ShowThen;
        if (kinds == OrderKinds.None)
        {
            return false;
        }

        if (!first.Runnable
            && ((kinds & ~Weak) == 0 || relation.Has(OrderKinds.Minimum) || relation.Has(OrderKinds.Unmigratable)))
        {
            return false;
        }

        // A virtual machine never waits for actions on its guest node. Otherwise it could not be stopped once the guest
        // hangs.
        if (first is { Resource: not null, Node.Container: { } machine } && then.Resource == machine)
        {
            return false;
        }

        if (relation.Has(OrderKinds.IfUnmigratable) && first.Migratable && first.Runnable)
        {
            return false;
        }

        if (kinds == OrderKinds.Sequence && first.Migratable && first.Task == "stop")
        {
            return false;
        }

        if (first is { Task: "stop", Resource: { Managed: false, Blocked: true } }
            && then.Resource is { IsInClone: true })
        {
            return false;
        }

        if ((first.Optional && !first.Shown && !first.InGraph) || !Enters(first))
        {
            return false;
        }

        if (relation.Has(OrderKinds.Load) && then.Task == "migrate_to" && WaitsFor(first, then, []))
        {
            // In a cycle of migrations one goes first, whether or not its target has the capacity yet.
            relation.Kinds = OrderKinds.None;
            return false;
        }

        return true;
    }

    private bool WaitsFor(PlannedAction action, PlannedAction other, HashSet<PlannedAction> seen)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        foreach (Relation input in action.Inputs)
        {
            if (input.Has(OrderKinds.Anti | OrderKinds.Load) && !HoldsOnNode(input))
            {
                continue;
            }

            PlannedAction before = input.First;
            bool isInput = input.Kinds != OrderKinds.None
                && (input.Has(OrderKinds.Load) && action.Task == "migrate_to" ? Enters(before) : IsInput(input));
            if (isInput && (before == other || (seen.Add(before) && WaitsFor(before, other, seen))))
            {
                return true;
            }
        }

        return false;
    }
}

/// <summary>Describes a planned action for the graph.</summary>
internal static class GraphActions
{
    public static GraphAction Describe(Cluster cluster, PlannedAction action)
    {
        Resource? resource = action.Resource;
        bool byCluster = action.IsFencing || action.ByCluster
            || action.Task is "do_shutdown" or "lrm_delete" or "clear_failcount";
        ActionKind kind = byCluster ? ActionKind.Cluster : ActionKind.Resource;
        if (action.Pseudo)
        {
            kind = ActionKind.Pseudo;
        }

        string key = action.Key;
        string? internalKey = null;
        if (resource?.HistoryId is { } history)
        {
            internalKey = key;

            // Under the history's id, the notification of a fencing is named like that of a stop.
            key = history + key[resource.Id.Length..] switch
            {
                "_post_notify_stonith_0" => "_post_notify_stop_0",
                "_confirmed-post_notify_stonith_0" => "_notified_0",
                string same => same,
            };
        }

        bool named = kind != ActionKind.Pseudo || action.IsFencing;
        int timeout = (int)Math.Min(
            int.MaxValue, Values.Number(action.Timeout) ?? OperationTable.DefaultTimeoutMs);
        string? displayName = null;
        if (resource is not null)
        {
            displayName = byCluster ? Identity(resource).Id : DisplayName(cluster, resource);
        }

        return new GraphAction
        {
            Id = action.Id,
            Kind = kind,
            Task = action.Task,
            Key = key,
            InternalKey = internalKey,
            IntervalMs = action.IntervalMs,
            Node = named ? action.Node?.Name : null,
            NodeId = named ? action.Node?.Id : null,
            Resource = resource is null || kind == ActionKind.Pseudo ? null : resource.InGraph ??= Identity(resource),
            DisplayName = displayName,
            TargetRc = action.ExpectedRc ?? 0,
            TimeoutMs = timeout,
            Planned = action,
            Downed = action.Task is "stonith" or "do_shutdown" or "stop" ? Downed(cluster, action) : [],
            Maintenance = action.Maintenance.Count == 0
                ? [] : [.. action.Maintenance.Select(n => (n.Id, n.Maintenance))],
            Router = Router(action),
            Reason = action.Reason,
        };
    }

    /// <summary>
    /// Returns the nodes that the action takes down: a fenced or shut down node with the guest nodes on it, or the
    /// remote node of a stopped connection.
    /// </summary>
    private static IReadOnlyList<string> Downed(Cluster cluster, PlannedAction action)
    {
        if ((action.IsFencing && action.Meta.GetValueOrDefault("stonith_action") != "on")
            || action.Task == "do_shutdown")
        {
            return [action.Node!.Id, .. cluster.Nodes
                .Where(n => action.Node.Kind == NodeKind.Cluster && n.Container?.CurrentNode == action.Node)
                .Select(n => n.Id)];
        }

        if (action is not { Task: "stop", Pseudo: false, Migratable: false, Resource.Connects: { } remote })
        {
            return [];
        }

        return [remote.Id];
    }

    /// <summary>
    /// Returns the cluster node through which an action reaches its remote node, which is where the connection runs by
    /// then.
    /// </summary>
    private static string? Router(PlannedAction action)
    {
        if (action.Pseudo || action.IsFencing || action.Node is not { IsRemote: true, Connection: { } connection })
        {
            return null;
        }

        Node? now = connection.CurrentNode, later = connection.Assigned;
        bool before = action.Task is "stop" or "demote" or "cancel" or "migrate_to" or "migrate_from";
        Node? router = before ? now ?? later : later ?? now;
        return router?.Name;
    }

    /// <summary>
    /// Returns the resource's name in the list of executed actions. An anonymous clone's instance goes by its XML id if
    /// a history or another resource uses that.
    /// </summary>
    private static string DisplayName(Cluster cluster, Resource resource)
    {
        if (resource.XmlId == resource.Id)
        {
            return resource.Id;
        }

        bool known = cluster.Find(resource.XmlId) is not null || cluster.HistoryIds.Contains(resource.XmlId);
        bool anonymous = resource.IsInClone && !resource.IsLeafOfUnique;
        if (!anonymous)
        {
            return resource.Id;
        }

        if (known)
        {
            return resource.XmlId;
        }

        if (anonymous)
        {
            return resource.HistoryId ?? resource.Id;
        }

        return resource.Id;
    }

    private static GraphResource Identity(Resource resource)
    {
        bool anonymous = resource.IsInClone && !resource.IsLeafOfUnique;
        string id = anonymous ? resource.XmlId : resource.Id;
        string longId = anonymous ? resource.HistoryId ?? resource.Id : id;
        return new GraphResource(
            id, longId != id ? longId : null, resource.Class, resource.Provider, resource.Type);
    }

    public static SortedDictionary<string, string> Attributes(PlannedAction action, ActionKind kind)
    {
        var attributes = new SortedDictionary<string, string>(StringComparer.Ordinal);
        Resource? resource = action.Resource;
        if (resource is { IsLeaf: true } && kind == ActionKind.Resource && action.Node is not null
            && action.Task is not "cancel")
        {
            foreach ((string name, string value) in resource.Parameters.On(action.Node))
            {
                attributes[name] = value;
            }

            foreach ((string name, string value) in resource.Operations.Parameters(action.Task, action.IntervalMs))
            {
                attributes.TryAdd(name, value);
            }
        }

        foreach ((string name, string value) in action.Meta)
        {
            attributes["CRM_meta_" + name.Replace('-', '_')] = value;
        }

        if (action.ExpectedRc is int rc)
        {
            attributes["CRM_meta_op_target_rc"] = rc.ToString(CultureInfo.InvariantCulture);
        }

        if (kind != ActionKind.Pseudo && action.Node is { } node)
        {
            attributes["CRM_meta_on_node"] = node.Name;
            attributes["CRM_meta_on_node_uuid"] = node.Id;
        }

        if (resource?.Container is { } container && kind == ActionKind.Resource)
        {
            attributes["CRM_meta_container"] = container.Id;
        }

        if (kind == ActionKind.Resource && action.Node?.Container is { } machine
            && (machine.Assigned ?? machine.CurrentNode) is { } host)
        {
            attributes["CRM_meta_physical_host"] = host.Name;
        }

        if (resource is { IsInClone: true, IsLeaf: true } && kind == ActionKind.Resource)
        {
            CloneOptions clone = resource.Top.Clone!;
            int colon = resource.Id.LastIndexOf(':');
            void Meta(string name, string value) => attributes["CRM_meta_" + name] = value;
            string Text(int n) => n.ToString(CultureInfo.InvariantCulture);
            string Bool(bool b) => b ? "true" : "false";
            Meta("clone", resource.Id[(colon + 1)..]);
            Meta("clone_max", Text(clone.Max));
            Meta("clone_node_max", Text(clone.NodeMax));
            Meta("globally_unique", Bool(resource.Top.Unique));
            Meta("notify", Bool(clone.Notify));
            if (clone.Promotable)
            {
                Meta("promoted_max", Text(clone.PromotedMax));
                Meta("promoted_node_max", Text(clone.PromotedNodeMax));
                Meta("master_max", Text(clone.PromotedMax));
                Meta("master_node_max", Text(clone.PromotedNodeMax));
            }
        }

        return attributes;
    }
}
