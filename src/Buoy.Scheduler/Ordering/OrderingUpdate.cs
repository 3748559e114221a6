using System.Runtime.CompilerServices;
using Buoy.Cib;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Explaining;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;
using static Buoy.Scheduler.Ordering.ActionStates;

namespace Buoy.Scheduler.Ordering;

/// <summary>
/// Applies each ordering between two actions (a relation) again and again, until no action's flags change
/// (scheduler.md, "Applying relations").
/// </summary>
internal sealed class OrderingUpdate(Cluster cluster, OrderingTable orders)
{
    /// <summary>
    /// The pseudo actions of groups and clones whose change is being propagated to their children. <see cref="Update"/>
    /// skips them meanwhile.
    /// </summary>
    private readonly HashSet<PlannedAction> _spreading = [];

    /// <summary>
    /// The actions of children that changed together with their group's or clone's. Their own consequences are applied
    /// after those of the parent.
    /// </summary>
    private readonly List<PlannedAction> _changedParts = [];

    /// <summary>Actions that cannot run because of a colocation.</summary>
    private readonly List<PlannedAction> _blocked = [];

    public void Run()
    {
        foreach (PlannedAction action in Enumerable.Reverse(cluster.Actions))
        {
            if (!action.Runnable)
            {
                BlockDependents(action);
            }
        }

        new ProbeOrders(cluster, orders).AddAll();
        foreach (PlannedAction action in Enumerable.Reverse(cluster.Actions))
        {
            Update(action);
            if (action is { IsFencing: true, Pseudo: true, Runnable: false })
            {
                // Propagate this at once, so that the guest node's impossible reset is the first reason given to all
                // that wait for it.
                UpdateOutputs(action);
            }
        }

        // The start of a bundle's inner clone summarises actions that were updated after it. So if other groups or
        // clones are ordered before the bundle's start, update the inner start once more.
        foreach (Resource bundle in cluster.Resources.Where(r => r.Bundle?.Inner is not null))
        {
            if (ActionFactory.Find(bundle, "start", null) is { } start
                && start.Inputs.Exists(
                    i => i is { Kinds: not OrderKinds.None, First.Resource: { IsLeaf: false } other }
                        && !other.HasAncestor(bundle))
                && ActionFactory.Find(bundle.Bundle!.Inner!, "start", null) is { } inner)
            {
                Update(inner);
            }
        }

        // An action must not run without the blocked action that it needs. It would start alone, and again in every
        // transition.
        for (int i = 0; i < _blocked.Count; i++)
        {
            foreach (Relation output in _blocked[i].Outputs.ToArray())
            {
                if (output.Has(OrderKinds.Gate) && GoesAhead(output.Then))
                {
                    Update(output.Then);
                }
            }
        }
    }

    /// <summary>
    /// Returns whether an action will be executed. For a group's or clone's pseudo action, returns whether a child's
    /// will.
    /// </summary>
    private static bool GoesAhead(PlannedAction action)
    {
        if (action.Resource is { IsLeaf: false } collection)
        {
            return action.Runnable
                && collection.Leafs().Any(l => l.Actions.Exists(a => a.Task == action.Task && GoesAhead(a)));
        }

        return action is { Runnable: true, Optional: false, Pseudo: false };
    }

    private void Update(PlannedAction then)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (_spreading.Contains(then))
        {
            return;
        }

        bool wasRunnable = then.Runnable;
        bool thenChanged = false, moved = false;
        int partsBefore = _changedParts.Count;
        if (then.RequiredBefore > 0)
        {
            then.RunnableBefore = 0;
            then.Runnable = false;
        }

        for (int i = then.Inputs.Count - 1; i >= 0; i--)
        {
            if (i >= then.Inputs.Count)
            {
                continue;
            }

            Relation relation = then.Inputs[i];
            if (relation.Kinds == OrderKinds.None)
            {
                continue;
            }

            if (Disabled(relation))
            {
                relation.Kinds = OrderKinds.None;
                continue;
            }

            PlannedAction first = relation.First;
            PlannedAction done = DoneEvent(first, then);
            if (done != first)
            {
                // The relation has become the newest input, and is applied after those that name an action directly.
                Move(relation, done);
                moved = true;
                continue;
            }

            (bool f, bool t) = Apply(first, then, relation.Kinds, StateOf(first, Place(then)));
            if (f)
            {
                UpdateOutputs(first);
                Update(first);
            }

            thenChanged |= t;
        }

        if (moved && then.RequiredBefore > 0)
        {
            // Not all inputs were counted yet.
            then.Runnable = wasRunnable;
        }

        if (then.RequiredBefore > 0)
        {
            thenChanged = then.Runnable != wasRunnable;
        }

        PlannedAction[] parts = _changedParts.Count == partsBefore ? [] : [.. _changedParts.Skip(partsBefore)];
        _changedParts.RemoveRange(partsBefore, parts.Length);
        if (thenChanged && wasRunnable && !then.Runnable)
        {
            BlockDependents(then);
        }

        foreach (PlannedAction part in parts)
        {
            AfterChange(part);
        }

        if (!thenChanged && !moved)
        {
            return;
        }

        Update(then);
        UpdateOutputs(then);
    }

    /// <summary>Updates the actions that are ordered after an action, the most recently added first.</summary>
    private void UpdateOutputs(PlannedAction action)
    {
        foreach (Relation output in Enumerable.Reverse(action.Outputs).ToArray())
        {
            Update(output.Then);
        }
    }

    private static bool Disabled(Relation r)
    {
        if (!r.Has(OrderKinds.SameNode))
        {
            return false;
        }

        return r.First.Node is { } a && Place(r.Then) is { } b && a != b;
    }

    /// <summary>
    /// Returns an action's node. A group starts where its members do, although its pseudo action has no node.
    /// </summary>
    private static Node? Place(PlannedAction action) =>
        action.Node
        ?? (action is { Task: "start", Resource: { Kind: ResourceKind.Group } group } ? group.Assigned : null);

    /// <summary>
    /// Returns the action that stands for the completion of <paramref name="first"/>. For resources outside a group or
    /// clone, its start is done with "running", its stop with "stopped", and so on.
    /// </summary>
    private static PlannedAction DoneEvent(PlannedAction first, PlannedAction then)
    {
        if (first.Resource is not { IsLeaf: false } collection || then.Resource is null
            || then.Resource.HasAncestor(collection)
            || (collection.Bundle is not null && CibBoolean.Parse(collection.Meta.GetValueOrDefault("notify")) == true))
        {
            return first;
        }

        string? done = first.Task switch
        {
            "start" => "running",
            "stop" => "stopped",
            "promote" => "promoted",
            "demote" => "demoted",
            _ => null,
        };
        if (done is null)
        {
            return first;
        }

        return collection.Notified(first.Task)?.ConfirmedPost ?? ActionFactory.Find(collection, done, null) ?? first;
    }

    private static void Move(Relation relation, PlannedAction to)
    {
        // The relation also stays an output of the original pseudo action. A child that restarts because of that one
        // changes no flag of the completion.
        relation.First = to;
        to.Outputs.Add(relation);
        relation.Then.Inputs.Remove(relation);
        relation.Then.Inputs.Add(relation);
    }

    private (bool First, bool Then) Apply(
        PlannedAction first, PlannedAction then, OrderKinds kinds, ActionState state)
    {
        if (then.Resource is { Kind: ResourceKind.Group } group)
        {
            (bool f, bool t) = ApplyToOne(first, then, kinds, state);
            bool outermost = _spreading.Add(then);
            foreach (Resource member in group.Children)
            {
                if (ActionFactory.Find(member, then.Task, then.Node, 0, exact: false) is { } action && action != first)
                {
                    (bool f2, bool t2) = ApplyToOne(first, action, kinds, state);
                    f |= f2;
                    t |= t2;
                    if (t2)
                    {
                        _changedParts.Add(action);
                    }
                }
            }

            if (outermost)
            {
                _spreading.Remove(then);
            }

            return (f, t);
        }

        if (then.Resource is { Kind: ResourceKind.Clone or ResourceKind.Bundle } clone
            && (first.Resource?.HasAncestor(clone) != true || first is { Task: "monitor", IntervalMs: 0 }
                || (first.Task, then.Task, clone.Children) is ("running", "promote", [{ IsLeaf: false }, ..])))
        {
            return ApplyToClone(first, then, clone, kinds, state);
        }

        return ApplyToOne(first, then, kinds, state);
    }

    private (bool First, bool Then) ApplyToClone(
        PlannedAction first, PlannedAction then, Resource clone, OrderKinds kinds, ActionState state)
    {
        bool outermost = _spreading.Add(then);
        if (kinds is not (OrderKinds.Serial or OrderKinds.Anti) && Interleaves(first, then, clone))
        {
            (bool, bool) changed = ApplyInterleaved(first, then, clone, kinds);
            if (outermost)
            {
                _spreading.Remove(then);
            }

            return changed;
        }

        (bool f, bool t) = ApplyToOne(first, then, kinds, state);
        foreach (Resource instance in PartsFor(clone, then.Task))
        {
            if (ActionFactory.Find(
                instance, instance.IsLeaf ? PartTask(then.Task) : then.Task, then.Node, 0, exact: false)
                is { Runnable: true } action)
            {
                (bool f2, bool t2) = Apply(first, action, kinds, state);
                f |= f2;
                t |= t2;
                if (t2)
                {
                    _changedParts.Add(action);
                }
            }
        }

        if (outermost)
        {
            _spreading.Remove(then);
        }

        return (f, t);
    }

    private static bool Interleaves(PlannedAction first, PlannedAction then, Resource clone)
    {
        if (first.Resource is not { Kind: ResourceKind.Clone or ResourceKind.Bundle } other || other == clone
            || clone.HasAncestor(other))
        {
            return false;
        }

        Resource deciding = then.Task is "stop" or "stopped" or "demote" or "demoted" ? other : clone;
        return deciding.Clone!.Interleave;
    }

    private (bool First, bool Then) ApplyInterleaved(
        PlannedAction first, PlannedAction then, Resource clone, OrderKinds kinds)
    {
        Resource other = first.Resource!;
        string happened = first.Confirms ?? first.Task;
        bool current = happened is "stopped" or "demoted" or "stop" or "demote";
        bool f = false, t = false;
        foreach (Resource instance in clone.Instances)
        {
            // An instance that is yet to start waits for the stops on the node that it is assigned to.
            bool usesCurrentNode = current && (instance.CurrentNode is not null || then.Task != "start");
            Node? node = usesCurrentNode ? instance.CurrentNode : instance.Leafs().First().Assigned;
            Resource? On(Node place) => other.Instances.FirstOrDefault(
                i => (current ? i.CurrentNode : i.Leafs().First().Assigned) == place
                    && !i.Leafs().Any(l => l.Blocked));

            Resource? partner = null;
            if (node is not null)
            {
                partner = On(node);
            }
            else if (!current)
            {
                // An instance without a node still gets a partner: on the first of its nodes that has one.
                partner = NodeChoice.Sorted(cluster, instance).Select(c => On(c.Node))
                    .FirstOrDefault(p => p is not null);
            }

            if (partner is null)
            {
                if (!current && (kinds & (OrderKinds.NeedThen | OrderKinds.Gate)) != 0)
                {
                    t |= instance.Leafs().First().Assigned is not null;
                    foreach (Resource leaf in instance.Leafs())
                    {
                        leaf.Assigned = null;
                        leaf.NextRole = ResourceRole.Stopped;
                        Assigner.MarkActionsOfUnassigned(leaf);
                    }
                }

                continue;
            }

            string firstTask = PartTask(happened), thenTask = PartTask(then.Task);
            Resource? from = PartInBundle(other, partner, firstTask, first: true);
            // The stop of a plain clone's instance comes before the container's, not before what is inside.
            Resource? to = thenTask == "stop" && other.Bundle is null
                ? instance : PartInBundle(clone, instance, thenTask, first: false);
            if (from is null || to is null)
            {
                continue;
            }

            PlannedAction? a = ActionFactory.Find(from, firstTask, node, 0, exact: false)
                ?? ActionFactory.Find(from, firstTask, null, 0, exact: false);
            PlannedAction? b = ActionFactory.Find(to, thenTask, node, 0, exact: false)
                ?? ActionFactory.Find(to, thenTask, null, 0, exact: false);
            if (a is null || b is null)
            {
                continue;
            }

            a = DoneEvent(a, b);
            orders.Relate(a, b, kinds);
            (bool f2, bool t2) = Apply(a, b, kinds, StateOf(a, b.Node));
            if (f2)
            {
                AfterChange(a);
            }

            if (t2)
            {
                AfterChange(b);
            }

            f |= f2;
            t |= t2;
        }

        return (f, t);
    }

    /// <summary>
    /// Returns the part of a bundle's replica to which an ordering applies. A start begins with the container, and is
    /// done when the resource inside has started. A stop goes the other way round, so in a bundle without a primitive
    /// nothing begins it, and the result is null.
    /// </summary>
    private static Resource? PartInBundle(Resource collection, Resource instance, string task, bool first)
    {
        if (collection.Bundle is not { } bundle)
        {
            return instance;
        }

        Resource? child = bundle.Replicas.Find(r => r.Container == instance)?.Child;
        bool inside = task switch
        {
            "start" => first,
            "stop" => !first,
            _ => true,
        };
        if (!inside)
        {
            return instance;
        }

        if (task != "stop")
        {
            return child ?? instance;
        }

        if (child is { ActiveOn.Count: 0 })
        {
            return instance;
        }

        return child;
    }

    /// <summary>
    /// Propagates the change of a child's action. Dependent resources are blocked by the change of its group or clone,
    /// and not here.
    /// </summary>
    private void AfterChange(PlannedAction action)
    {
        Update(action);
        UpdateOutputs(action);
    }

    private (bool First, bool Then) ApplyToOne(
        PlannedAction first, PlannedAction then, OrderKinds kinds, ActionState state)
    {
        var f = new ActionFlags(first);
        var t = new ActionFlags(then);
        bool Has(OrderKinds kind) => (kinds & kind) != 0;
        ActionState thenState = StateOf(then, first.Node);
        if (then is { Task: "stopped", Resource: { Clone: not null, Parent.Bundle: not null } }
            || (then is { Task: "running", Resource: { Bundle: not null } bundle }
                && (!bundle.Managed || cluster is { FencingOn: true, HasFenceDevice: false })))
        {
            // Two changes that StateOf has just made do not count as changes: a late stop of the inner clone does not
            // affect its bundle, and an unmanaged bundle that cannot start does not affect what follows it.
            t = new ActionFlags(then);
        }

        if (Has(OrderKinds.NeedHere) && !StateOf(first, first.Node).Optional)
        {
            Require(then, first);
        }

        bool startsNothing = first.Resource is { StartsNothing: true } && (first.Confirms ?? first.Task) == "running";
        if (Has(OrderKinds.NeedThen) && !state.Optional && !first.Migratable && !startsNothing)
        {
            Require(then, first);
        }

        if (Has(OrderKinds.Restart))
        {
            Restart(first, then);
        }

        if (Has(OrderKinds.NeedFirst) && then is { Optional: false, Resource.Clone: not null })
        {
            // This applies whichever node the clone's instance is on.
            Unmigrate(first, then);
        }

        if (Has(OrderKinds.NeedFirst) && !StateOf(then, first.Node).Optional)
        {
            Unmigrate(first, then);

            if (first.Resource is { IsLeaf: false } && !StateOf(first, then.Node).Optional)
            {
                Require(first, then);
            }
        }

        if (Has(OrderKinds.NeedPromoted) && !then.Optional && then.Resource?.Role == ResourceRole.Promoted)
        {
            Require(first, then);
            Unmigrate(first, then);
        }

        if (Has(OrderKinds.Minimum) && state.Runnable)
        {
            then.RunnableBefore++;
            if (then.RunnableBefore >= then.RequiredBefore)
            {
                then.Runnable = true;
            }
        }

        if (Has(OrderKinds.Gate) && !state.Runnable)
        {
            Unrun(then, first);
        }

        if (Has(OrderKinds.Unmigratable))
        {
            if ((!then.Migratable || !then.Runnable) && first.Runnable)
            {
                first.Runnable = false;
                Explain(first, then, ActionReason.Unmigrateable);
            }

            if (!then.Optional)
            {
                Require(first, then);
            }
        }

        if (Has(OrderKinds.Else) && !state.Runnable)
        {
            then.Migratable = false;
            then.Pseudo = false;
        }

        if (Has(OrderKinds.Asymmetric) && !state.Runnable)
        {
            ApplyAsymmetric(first, then);
        }

        if (Has(OrderKinds.Cancels) && !then.Optional && !first.Optional)
        {
            first.Optional = true;
        }

        if (Has(OrderKinds.ShowFirst) && !thenState.Optional)
        {
            first.Shown = true;
        }

        if (Has(OrderKinds.ShowThen) && !state.Optional && state.Runnable)
        {
            then.Shown = true;
        }

        if (Has(OrderKinds.NeedThen | OrderKinds.NeedFirst | OrderKinds.Restart)
            && first is { Task: "stop", Runnable: false, Resource: { Managed: false, Blocked: true } })
        {
            then.Runnable = false;
        }

        bool thenChanged = !t.Equals(new ActionFlags(then));
        if (thenChanged && then.Resource?.Parent is not null)
        {
            // A child's own stop and start must be consistent before the change reaches the next child.
            Update(then);
        }

        return (!f.Equals(new ActionFlags(first)), thenChanged);
    }

    private readonly record struct ActionFlags(bool Optional, bool Runnable, bool Pseudo, bool Migratable)
    {
        public ActionFlags(PlannedAction a)
            : this(a.Optional, a.Runnable, a.Pseudo, a.Migratable)
        {
        }
    }

    private static void Restart(PlannedAction first, PlannedAction then)
    {
        bool wanted = !then.Optional;
        bool blocked = !then.Runnable && then.Resource is { Managed: true } && first.Resource == then.Resource;
        if (!wanted && !blocked)
        {
            return;
        }

        Require(first, then);
        Unmigrate(first, then);

        if (!first.Optional && !first.Runnable)
        {
            Unrun(then, first);
        }
    }

    private static void ApplyAsymmetric(PlannedAction first, PlannedAction then)
    {
        if (then.Resource is not { } resource)
        {
            return;
        }

        if (then.Optional && then.Task == "stop" && resource.CurrentRole() <= ResourceRole.Stopped)
        {
            return;
        }

        bool isOptionalStart = then.Optional && then.Task == "start";
        if (isOptionalStart && resource.CurrentRole() >= ResourceRole.Started && RunsOnlyOn(resource, then.Node))
        {
            return;
        }

        Require(then, first);
        if (then.Runnable)
        {
            then.Runnable = false;
            Explain(then, first, ActionReason.Unrunnable);
        }
    }

    private static bool RunsOnlyOn(Resource resource, Node? node) =>
        resource.ActiveNodes().Count() == 1 && node is not null && resource.ActiveNodes().First() == node;

    private static void Require(PlannedAction action, PlannedAction because)
    {
        if (action.Optional)
        {
            action.Optional = false;
            Explain(action, because, ActionReason.Required);
        }
    }

    /// <summary>
    /// Turns the migration of <paramref name="first"/> into a stop and a start if <paramref name="then"/> does not
    /// migrate too.
    /// </summary>
    private static void Unmigrate(PlannedAction first, PlannedAction then)
    {
        if (first.Migratable && !then.Migratable && !GoesWithoutRestart(then))
        {
            first.Migratable = false;

            // A connection that moves with its virtual machine needs no reason in the summary.
            if (first.Resource?.Container != then.Resource)
            {
                Explain(first, then, ActionReason.Unmigrateable);
            }
        }
    }

    /// <summary>
    /// Returns whether the action belongs to a clone none of whose instances restarts. A resource that migrates then
    /// finds another instance on its target, so it need not stop for this one (scheduler.md, "Collections").
    /// </summary>
    private static bool GoesWithoutRestart(PlannedAction action)
    {
        for (Resource? r = action.Resource?.Parent; r is not null; r = r.Parent)
        {
            if (r.Kind == ResourceKind.Clone)
            {
                return ActionFactory.Find(r, action.Task, null) is { Migratable: true };
            }
        }

        return false;
    }

    private static void Unrun(PlannedAction action, PlannedAction because)
    {
        if (action.Runnable)
        {
            action.Runnable = false;
            Explain(action, because, ActionReason.Unrunnable);
        }

        action.Migratable = false;
    }

    private static void Explain(PlannedAction action, PlannedAction because, Func<PlannedAction, ActionReason> reason)
    {
        if (action.Resource != because.Resource)
        {
            action.GiveReason(reason(because));
        }
    }

    /// <summary>
    /// Blocks the resources that have a mandatory colocation with a resource that cannot start (scheduler.md,
    /// "Reasons").
    /// </summary>
    private void BlockDependents(PlannedAction action)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (action.Task is not ("start" or "promote") || action.Resource is not { } resource)
        {
            return;
        }

        if ((resource.InBundle ?? resource) is { Bundle: not null } bundle && !IsUnable(bundle, action.Task))
        {
            return;
        }

        for (Resource? part = resource; part is not null; part = part.Parent)
        {
            IEnumerable<Resource> acting = part.Kind == ResourceKind.Clone ? part.Children : part.Leafs();
            if (acting.Any(l => l.Actions.Any(a => a.Task == action.Task && a.Runnable)))
            {
                return;
            }

            BlockDependents(part, action);
        }
    }

    /// <summary>A bundle is judged as a whole: none of its parts can start, nor can the clone inside.</summary>
    private static bool IsUnable(Resource bundle, string task) =>
        (bundle.Bundle!.Inner is null || (bundle.Managed && task == "start"))
        && !bundle.Children.Exists(part => part.Actions.Exists(a => a.Task == task && a.Runnable));

    private void BlockDependents(Resource primary, PlannedAction action)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        foreach (Colocation c in primary.WithThis.ToArray())
        {
            if (c.Score >= Score.Infinity && !c.IsWithinGroup
                && (action.Task == "start"
                    ? c.PrimaryRole != ResourceRole.Promoted : c.PrimaryRole == ResourceRole.Promoted))
            {
                BlockStart(c.Dependent, c, action);
            }
        }
    }

    private void BlockStart(Resource dependent, Colocation c, PlannedAction because)
    {
        string task = c.DependentRole == ResourceRole.Promoted ? "promote" : "start";
        foreach (PlannedAction action in dependent.Actions.Where(a => a.Task == task && a.Runnable).ToArray())
        {
            action.Runnable = false;
            action.GiveReason(ActionReason.Colocation(because.Resource!.Id));

            // The actions after this one are updated last, when all other reasons have been given.
            _blocked.Add(action);
            BlockDependents(action);
            Update(action);
        }

        // Block the children too. Any reasons from the inputs of the group or clone have already reached them.
        foreach (Resource part in dependent.Children)
        {
            BlockStart(part, c, because);
        }

        if (!dependent.IsLeaf
            && ActionFactory.Find(dependent, task == "start" ? "running" : "promoted", null) is { } done)
        {
            // Update the completion and the notifications, so that they do not report what will not happen.
            StateOf(done, null);
            foreach (PlannedAction notification in dependent.Notified(task)?.All ?? [])
            {
                StateOf(notification, null);
            }
        }
    }
}
