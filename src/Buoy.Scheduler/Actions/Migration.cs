using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Actions;

/// <summary>Live migration of a primitive (scheduler.md, "Migration").</summary>
internal sealed class Migration(ActionFactory actions, OrderingTable orders)
{
    /// <summary>
    /// Returns whether the resource can migrate. The connection to a guest node cannot: it is made again wherever its
    /// virtual machine moves.
    /// </summary>
    public bool IsPossible(Resource leaf, Node current, Node target) =>
        leaf.Connects is not { Kind: NodeKind.Guest }
        && leaf is { AllowMigrate: true, Managed: true, Failed: false, StartPending: false } && !current.Unclean
        && !target.Unclean;

    public void Create(Resource leaf, Node current, Node target)
    {
        PlannedAction start = actions.Plan(leaf, "start", target, optional: true);
        PlannedAction stop = actions.Plan(leaf, "stop", current, optional: true);
        PlannedAction? to = null;
        if (leaf.PartialTarget is null)
        {
            to = actions.Plan(leaf, "migrate_to", current, start.Optional);
        }

        PlannedAction from = actions.Plan(leaf, "migrate_from", target, start.Optional);
        foreach (PlannedAction? action in (PlannedAction?[])[to, from])
        {
            if (action is not null)
            {
                action.Migratable = true;
                action.Meta["migrate_source"] = current.Name;
                action.Meta["migrate_target"] = target.Name;
            }
        }

        start.Pseudo = true;
        start.Migratable = true;
        stop.Migratable = true;
        if (to is not null)
        {
            orders.Add(OrderSide.Of(leaf, "monitor"), OrderSide.Of(to), OrderKinds.Sequence);
            orders.Add(OrderSide.Of(to), OrderSide.Of(from), OrderKinds.Sequence | OrderKinds.Unmigratable);
        }
        else
        {
            orders.Add(OrderSide.Of(leaf, "monitor"), OrderSide.Of(from), OrderKinds.Sequence);
        }

        orders.Add(OrderSide.Of(from), OrderSide.Of(leaf, "stop"), OrderKinds.Sequence | OrderKinds.Unmigratable);
        orders.Add(
            OrderSide.Of(from), OrderSide.Of(leaf, "start"),
            OrderKinds.Sequence | OrderKinds.Unmigratable | OrderKinds.Else);
    }
}
