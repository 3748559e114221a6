using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Actions;

/// <summary>
/// All orderings of a run. Those between operation keys wait until the actions exist, and those between actions apply
/// at once.
/// </summary>
internal sealed class OrderingTable(Cluster cluster)
{
    public void Add(Resource first, string firstTask, Resource then, string thenTask, OrderKinds kinds) =>
        Add(OrderSide.Of(first, firstTask), OrderSide.Of(then, thenTask), kinds);

    public void Add(OrderSide first, OrderSide then, OrderKinds kinds)
    {
        cluster.Orders.Add(new PendingOrder(first, then, kinds));
        if (first.Resource is { } a && then.Resource is { AllowMigrate: true } b && !a.HasAncestor(b)
            && !b.HasAncestor(a))
        {
            Double(a, first.Task ?? first.Action!.Task, b, then.Task ?? then.Action!.Task);
        }
    }

    /// <summary>
    /// Extends an ordering of the stop or start of a resource that may migrate to its migration actions (scheduler.md,
    /// "Migration").
    /// </summary>
    private void Double(Resource a, string? firstTask, Resource b, string? thenTask)
    {
        OrderKinds unlessMoved = OrderKinds.Sequence | (a.AllowMigrate ? OrderKinds.IfUnmigratable : OrderKinds.None);
        switch (firstTask, thenTask)
        {
            case ("start", "start"):
                if (a.AllowMigrate)
                {
                    Before(a, "migrate_from", b, "migrate_to", OrderKinds.Sequence);
                }

                Before(a, "start", b, "migrate_to", unlessMoved);
                break;
            case ("stop", "stop"):
                BeforeMigration(a, "stop", b, unlessMoved);
                break;
            case ("promote", "start"):
                Before(a, "promote", b, "migrate_to", OrderKinds.Sequence);
                break;
            case ("demote", "stop"):
                BeforeMigration(a, "demote", b, OrderKinds.Sequence);
                break;
        }
    }

    private void BeforeMigration(Resource a, string task, Resource b, OrderKinds kinds)
    {
        Before(a, task, b, "migrate_to", kinds);
        if (b.PartialTarget is not null)
        {
            Before(a, task, b, "migrate_from", kinds);
        }
    }

    private void Before(Resource a, string firstTask, Resource b, string thenTask, OrderKinds kinds) =>
        cluster.Orders.Add(new PendingOrder(OrderSide.Of(a, firstTask), OrderSide.Of(b, thenTask), kinds));

    /// <summary>
    /// Relates two actions; a second relation of a pair that shares a kind with an existing one is dropped.
    /// </summary>
    public void Relate(PlannedAction first, PlannedAction then, OrderKinds kinds)
    {
        if (first == then || kinds == OrderKinds.None)
        {
            return;
        }

        // Search the shorter list. Some pseudo actions have thousands of relations, but hardly ever both of a pair.
        var shorter = first.Outputs.Count < then.Inputs.Count ? first.Outputs : then.Inputs;
        foreach (Relation known in shorter)
        {
            if (known.First == first && known.Then == then && (known.Kinds & kinds) != 0)
            {
                return;
            }
        }

        var relation = new Relation(first, then, kinds);
        then.Inputs.Add(relation);
        first.Outputs.Add(relation);
    }
}
