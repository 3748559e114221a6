using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Actions;

/// <summary>
/// Orders the actions on a remote or guest node so that they run while its connection is up (scheduler.md, "Fencing").
/// </summary>
internal sealed class RemoteOrders(Cluster cluster, Fencing fencing, OrderingTable orders)
{
    private enum Connection
    {
        /// <summary>It is up and will be, perhaps after a restart or a move.</summary>
        Alive,

        /// <summary>It has to come up, or to end its migration, before it can be used.</summary>
        Coming,

        /// <summary>It is up and will be taken down.</summary>
        Going,

        /// <summary>It is lost and will not come back.</summary>
        Failed,
    }

    public void AddAll()
    {
        if (!cluster.Nodes.Exists(n => n.IsRemote))
        {
            return;
        }

        foreach (PlannedAction action in Enumerable.Reverse(cluster.Actions).ToArray())
        {
            if (action is { Task: "clear_failcount", Resource.Connects: not null })
            {
                orders.Add(OrderSide.Of(action), OrderSide.Of(action.Resource, "start"), OrderKinds.Sequence);
            }
            else if (action is { Pseudo: false, Resource: { IsLeaf: true, Connects: null },
                Node: { IsRemote: true, Connection: { } connection } node })
            {
                if (node.Container is not null)
                {
                    OrderOnGuest(action, connection);
                }
                else
                {
                    OrderOnRemote(action, node, connection);
                }
            }
        }
    }

    private static Connection StateOf(Resource connection)
    {
        Node? host = connection.CurrentNode;
        if (connection.Assigned is null || connection.NextRole == ResourceRole.Stopped)
        {
            if (connection.Failed || host is { Unclean: true } or { Online: false })
            {
                return Connection.Failed;
            }

            return Connection.Going;
        }

        if (host is { Online: true, Unclean: false } && connection.PartialTarget is null)
        {
            return Connection.Alive;
        }

        return Connection.Coming;
    }

    private void OrderOnRemote(PlannedAction action, Node node, Resource connection)
    {
        Connection state = StateOf(connection);
        switch (action.Task)
        {
            case "start" or "promote":
                After(connection, action,
                    state == Connection.Failed ? OrderKinds.NeedThen | OrderKinds.Gate : OrderKinds.Gate);
                MoveAfter(connection, action);
                break;
            case "stop" or "migrate_to" or "migrate_from":
                if (state == Connection.Failed)
                {
                    fencing.FenceNode(node, PacemakerTexts.FenceActiveRemote);
                }

                if (state is Connection.Alive or Connection.Going)
                {
                    Before(action, connection, OrderKinds.NeedFirst);
                }
                else
                {
                    After(connection, action, OrderKinds.Sequence);
                }

                break;
            case "demote" when state != Connection.Coming:

                break;
            default:
                OrderOther(action, node, connection, state);
                break;
        }
    }

    private void OrderOther(PlannedAction action, Node node, Resource connection, Connection state)
    {
        if (action is { IntervalMs: > 0, Task: not "cancel" })
        {
            After(connection, action, OrderKinds.NeedThen | OrderKinds.Gate);
            return;
        }

        if (action.Task == "monitor" && state == Connection.Failed)
        {
            fencing.FenceNode(node, PacemakerTexts.FenceUnknownRemote);
        }

        if (connection.NextRole == ResourceRole.Stopped && connection.CurrentNode is not null)
        {
            Before(action, connection, OrderKinds.Gate);
        }
        else
        {
            After(connection, action, OrderKinds.Sequence | OrderKinds.Gate);
        }
    }

    /// <summary>
    /// Orders an action on a guest node. The connection dies with the virtual machine, so stops there are not waited
    /// for once the machine has failed.
    /// </summary>
    private void OrderOnGuest(PlannedAction action, Resource connection)
    {
        Resource container = connection.Container!;
        switch (action.Task)
        {
            case "start" or "promote":
                orders.Add(
                    OrderSide.Of(container, "start"), OrderSide.Of(action), OrderKinds.NeedThen | OrderKinds.Gate);
                After(connection, action, OrderKinds.Gate);
                MoveAfter(connection, action);
                break;
            case "stop" or "demote" or "migrate_to" or "migrate_from":
                if (!container.Failed)
                {
                    // With GuestAllowed the ordering also applies to the stop that ends a migration.
                    Before(action, connection, OrderKinds.Sequence | OrderKinds.GuestAllowed);
                }

                break;
            case "cancel":
                break;
            default:
                After(connection, action,
                    (action.IntervalMs > 0 ? OrderKinds.NeedThen : OrderKinds.Sequence) | OrderKinds.Gate);
                break;
        }
    }

    /// <summary>
    /// Makes a resource that moves to a remote node stop on its old node only after the new node's connection has
    /// started.
    /// </summary>
    private void MoveAfter(Resource connection, PlannedAction start)
    {
        if (start.Task == "start")
        {
            foreach (PlannedAction stop in start.Resource!.Actions.Where(a => a.Task == "stop" && a.Node != start.Node)
                .ToArray())
            {
                After(connection, stop, OrderKinds.Sequence);
            }
        }
    }

    private void After(Resource connection, PlannedAction action, OrderKinds kinds) =>
        orders.Add(OrderSide.Of(connection, "start"), OrderSide.Of(action), kinds);

    private void Before(PlannedAction action, Resource connection, OrderKinds kinds) =>
        orders.Add(OrderSide.Of(action), OrderSide.Of(connection, "stop"), kinds);
}
