using Buoy.Cib;
using Buoy.Scheduler.Explaining;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Actions;

/// <summary>Fencing and shutdown of nodes, and what waits for them (scheduler.md, "Fencing").</summary>
internal sealed class Fencing(Cluster cluster, ActionFactory actions)
{
    /// <summary>Marks a node unclean and plans its fencing; the first reason stays.</summary>
    public void FenceNode(Node node, string reason, bool priorityDelay = false)
    {
        if (node.Kind == NodeKind.Guest)
        {
            ResetGuest(node);
            return;
        }

        if (node.Connection is { Removed: true })
        {
            // The connection resource was removed, so the node no longer belongs to this cluster.
            return;
        }

        if (node.Unclean && (node.Kind == NodeKind.Cluster || node.FenceReason is not null))
        {
            return;
        }

        node.Unclean = true;
        node.FenceReason = reason;
        node.FenceWithPriorityDelay = priorityDelay;
        if (cluster.FencingOn)
        {
            Plan(node, optional: true, reason);
        }
    }

    /// <summary>Records why a node would be fenced, if it comes to that.</summary>
    public void Explain(Node node, string reason)
    {
        if (cluster.FencingOn)
        {
            Plan(node, optional: true, reason);
        }
    }

    /// <summary>Fences a guest node by restarting its virtual machine.</summary>
    private static void ResetGuest(Node guest)
    {
        if (guest.Container is { Failed: false, Managed: true } container)
        {
            container.Failed = true;
            guest.NeedsReset = true;
        }
    }

    /// <summary>
    /// Returns whether a node can be fenced. Without quorum, only a node that is surely in this partition may be: an
    /// online node, and a remote node only while all nodes that its connection may use are online. A guest node can be
    /// fenced if the lost hosts of its virtual machine can be.
    /// </summary>
    public bool CanFence(Node node) => CanFence(node, inside: null);

    /// <param name="node">The node in question.</param>
    /// <param name="inside">
    /// The guest nodes that the recursion has passed. A history may claim that a virtual machine runs on its own guest
    /// node, and then that cannot be fenced.
    /// </param>
    private bool CanFence(Node node, List<Node>? inside)
    {
        if (node.Kind == NodeKind.Guest)
        {
            return inside?.Contains(node) != true && CanFenceHosts(node, [.. inside ?? [], node]);
        }

        if (!cluster.FencingOn || !cluster.HasFenceDevice)
        {
            return false;
        }

        if (cluster.HasQuorum || cluster.Options.Quorum == QuorumPolicy.Ignore)
        {
            return true;
        }

        if (!node.Online)
        {
            return false;
        }

        if (node.Kind == NodeKind.Cluster || cluster.Options.FenceRemoteWithoutQuorum || node.Connection is null)
        {
            return true;
        }

        return node.Connection.Scores.Entries.Where(e => e.Node.Kind == NodeKind.Cluster && e.Score >= 0)
            .All(e => e.Node.Online);
    }

    private bool CanFenceHosts(Node guest, List<Node> inside) =>
        guest.Container?.ActiveOn.All(host => host.Online || CanFence(host, inside)) ?? false;

    public PlannedAction Plan(Node node, bool optional, string? reason, string? action = null)
    {
        string how = action ?? cluster.Options.FencingAction;
        PlannedAction fence = actions.Single("stonith", $"stonith-{node.Name}-{how}", node, optional);
        fence.Meta["stonith_action"] = how;
        if (reason is not null)
        {
            fence.GiveReason(reason);
        }

        return fence;
    }

    /// <summary>Plans the action that notifies remote nodes when their maintenance begins or ends.</summary>
    private void NotifyOfMaintenance()
    {
        Node[] changed = [.. cluster.Nodes.Where(
            n => n is { IsRemote: true, HasState: true, ReadAs: > 0 } && n.Maintenance != n.WasInMaintenance)];
        if (changed.Length > 0)
        {
            PlannedAction report = actions.Single("maintenance_nodes", "maintenance_nodes", null, optional: false);
            report.Pseudo = true;
            report.Maintenance = changed;
        }
    }

    /// <summary>Step 11: fencing and shutdown actions, with their orderings.</summary>
    public void PlanForNodes(OrderingTable orders)
    {
        // Only top-level resources count, so a managed clone is enough even if its instances are unmanaged.
        bool anyManaged = cluster.Resources.Any(r => r.Managed);
        PlannedAction? dcDown = null;
        PlannedAction? previous = null;
        var fencings = new List<PlannedAction>();
        var shutdowns = new List<PlannedAction>();
        foreach (Node node in cluster.Nodes)
        {
            PlannedAction? fence = null;
            if (node.Kind == NodeKind.Guest)
            {
                if (anyManaged && node.NeedsReset && CanFence(node))
                {
                    PlanGuestReset(node, orders);
                }

                continue;
            }

            if (anyManaged && cluster.FencingOn && node.Unclean && CanFence(node))
            {
                fence = Plan(node, optional: false, "node is unclean");
                AddPriorityDelay(node, fence);
                OrderAfterFencing(node, fence, orders);
                if (node.Connection is { ReconnectInterval: true } connection)
                {
                    // The failure of a lost connection is cleared once its node has been fenced.
                    foreach (PlannedAction clear in connection.Actions.Where(a => a.Task == "clear_failcount")
                        .ToArray())
                    {
                        orders.Relate(fence, clear, OrderKinds.Sequence);
                    }
                }

                if (node.IsDc)
                {
                    dcDown = fence;
                }
                else
                {
                    if (!cluster.Options.ConcurrentFencing && previous is not null)
                    {
                        orders.Relate(previous, fence, OrderKinds.Sequence);
                    }

                    previous = fence;
                    fencings.Add(fence);
                }
            }
            else if (node.Kind == NodeKind.Cluster && node.ShuttingDown && node.Online)
            {
                PlannedAction down = PlanShutdown(node, orders);
                if (node.IsDc)
                {
                    dcDown = down;
                }
                else
                {
                    shutdowns.Add(down);
                }
            }
        }

        NotifyOfMaintenance();
        if (dcDown is null)
        {
            return;
        }

        // The fencing of the DC waits for no other node's shutdown, because the stops on those nodes may wait for the
        // fencing.
        foreach (PlannedAction down in shutdowns.Where(_ => dcDown.Task == "do_shutdown"))
        {
            orders.Relate(down, dcDown, OrderKinds.Sequence);
        }

        if (cluster.Options.ConcurrentFencing)
        {
            foreach (PlannedAction fence in fencings)
            {
                orders.Relate(fence, dcDown, OrderKinds.Sequence);
            }
        }
        else if (previous is not null)
        {
            orders.Relate(previous, dcDown, OrderKinds.Sequence);
        }
    }

    /// <summary>
    /// Plans the fencing of a guest node as a pseudo action. The guest counts as fenced when its virtual machine has
    /// stopped, or that machine's host is fenced.
    /// </summary>
    private void PlanGuestReset(Node guest, OrderingTable orders)
    {
        Resource container = guest.Container!;
        PlannedAction? stop = container.Actions.Find(a => a is { Task: "stop", Optional: false });
        bool startsAgain = container.Actions.Exists(a => a.Task == "start");
        PlannedAction reset = Plan(guest, optional: false, "guest is unclean", startsAgain ? "reboot" : "off");
        reset.Pseudo = true;

        // An unmanaged virtual machine cannot be stopped, and so is not restarted.
        reset.Runnable = container.Managed;
        if (stop is { Pseudo: true, Node: { } host }
            && cluster.Actions.Find(a => a.IsFencing && a.Node == host) is { } hostReset)
        {
            orders.Relate(hostReset, reset, OrderKinds.Gate | OrderKinds.NeedThen);
        }
        else if (stop is not null)
        {
            orders.Relate(stop, reset, OrderKinds.Gate | OrderKinds.NeedThen);
        }

        OrderAfterFencing(guest, reset, orders);
    }

    private PlannedAction PlanShutdown(Node node, OrderingTable orders)
    {
        PlannedAction down = actions.Single("do_shutdown", $"do_shutdown-{node.Name}", node, optional: false);
        down.Meta["op_no_wait"] = "true";
        foreach (PlannedAction stop in cluster.Actions.Where(a => a.Task == "stop" && a.Node == node).ToArray())
        {
            if (stop.Resource is not { } resource || resource.Maintenance || (!resource.Managed && !resource.Blocked))
            {
                continue;
            }

            stop.Optional = false;
            orders.Relate(stop, down, OrderKinds.Sequence | OrderKinds.Gate);
        }

        return down;
    }

    private void AddPriorityDelay(Node node, PlannedAction fence)
    {
        if (cluster.Options.PriorityFencingDelayMs <= 0 || !node.FenceWithPriorityDelay)
        {
            return;
        }

        Node[] members = [.. cluster.Nodes.Where(n => n.Kind == NodeKind.Cluster)];
        int online = members.Count(n => n.Online && !n.Unclean);
        Dictionary<Node, int> priorities = members.ToDictionary(n => n, PriorityOf);
        int top = priorities.Values.Max(), lowest = priorities.Values.Min();
        bool delayed = online * 2 <= members.Length && top != lowest && priorities[node] == top;
        long seconds = delayed ? cluster.Options.PriorityFencingDelayMs / 1000 : 0;
        fence.Meta["priority-fencing-delay"] = seconds.ToString(System.Globalization.CultureInfo.InvariantCulture);
    }

    private static int PriorityOf(Node node) => node.Active.Aggregate(
        0, (sum, leaf) => Score.Add(
            sum,
            leaf.ConfiguredPriority + (leaf.Role == ResourceRole.Promoted && leaf.ConfiguredPriority > 0 ? 1 : 0)));

    private void OrderAfterFencing(Node node, PlannedAction fence, OrderingTable orders)
    {
        foreach (Resource leaf in cluster.AllLeafs().ToArray())
        {
            if (!leaf.Managed)
            {
                continue;
            }

            OrderStarts(node, leaf, fence, orders);
            OrderStops(node, leaf, fence, orders);
        }
    }

    private static void OrderStarts(Node node, Resource leaf, PlannedAction fence, OrderingTable orders)
    {
        foreach (PlannedAction action in leaf.Actions.ToArray())
        {
            if (action.Task is not ("start" or "promote" or "migrate_to"))
            {
                continue;
            }

            if (leaf.Requires >= Requirement.Fencing)
            {
                orders.Relate(fence, action, OrderKinds.Sequence);
            }
            else if (leaf.Requires == Requirement.Quorum && action.Task == "start"
                && leaf.Scores.Contains(node) && !IsKnown(leaf, node))
            {
                orders.Relate(fence, action, OrderKinds.Sequence | OrderKinds.Gate);
            }
        }
    }

    /// <summary>
    /// Returns whether the resource's state on a node is known. For an anonymous clone, one instance's result counts
    /// for all.
    /// </summary>
    private static bool IsKnown(Resource leaf, Node node) => leaf.KnownOn.Contains(node)
        || (leaf.IsInstance && !leaf.IsLeafOfUnique && leaf.Top.KnownOn.Contains(node));

    private void OrderStops(Node node, Resource leaf, PlannedAction fence, OrderingTable orders)
    {
        foreach (PlannedAction action in leaf.Actions.Where(a => a.Node == node).ToArray())
        {
            if (action.Task == "stop")
            {
                action.Pseudo = true;
                action.Runnable = true;
                if (node.Kind != NodeKind.Guest && !leaf.IsInClone
                    && CibBoolean.Parse(leaf.Meta.GetValueOrDefault("notify")) == true)
                {
                    NotifyOfFencing(leaf, fence, orders);
                }

                if (leaf.Requires >= Requirement.Fencing || node.Kind == NodeKind.Guest)
                {
                    if (leaf.InBundle is null || node.Kind != NodeKind.Guest)
                    {
                        orders.Relate(fence, action, OrderKinds.GuestAllowed);
                    }

                    if (ActionFactory.Find(leaf.Top, "stop", null, exact: false) is { } topStop)
                    {
                        orders.Relate(fence, topStop, OrderKinds.GuestAllowed);
                    }
                }
            }
            else if (action.Task == "demote" && (!node.Online || node.Unclean || leaf.Failed))
            {
                action.Pseudo = true;
                action.Runnable = true;

                // Whatever a promotable resource requires, no other instance is promoted before the fencing.
                bool waitsForFencing = node.Kind == NodeKind.Guest
                    ? leaf.InBundle is null
                    : leaf.Requires >= Requirement.Fencing || leaf.IsPromotable;
                if (waitsForFencing)
                {
                    orders.Relate(fence, action, OrderKinds.Sequence);
                }
            }
        }
    }

    /// <summary>
    /// Plans the notification pseudo actions for a resource that has <c>notify=true</c> but is not in a clone. There is
    /// no instance to notify, but the pseudo actions are created all the same.
    /// </summary>
    private void NotifyOfFencing(Resource leaf, PlannedAction fence, OrderingTable orders)
    {
        PlannedAction Event(string task, string when)
        {
            PlannedAction made = actions.PlanNotify(leaf, task, $"{leaf.Id}_{when}_notify_stonith_0", null);
            made.Optional = false;
            made.Runnable = true;
            made.Pseudo = true;
            made.Priority = Score.Infinity;
            return made;
        }

        PlannedAction post = Event("notify", "post"), confirmed = Event("notified", "confirmed-post");
        orders.Relate(fence, post, OrderKinds.Sequence);
        orders.Relate(post, confirmed, OrderKinds.Sequence);
    }
}
