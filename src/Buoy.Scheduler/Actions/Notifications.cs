using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Actions;

/// <summary>
/// The four pseudo actions around one task of a clone with notifications (scheduler.md, "Notifications").
/// </summary>
internal sealed record NotifyEvents(
    string Task, PlannedAction Pre, PlannedAction ConfirmedPre, PlannedAction Post, PlannedAction ConfirmedPost)
{
    public IEnumerable<PlannedAction> All => [Pre, ConfirmedPre, Post, ConfirmedPost];
}

/// <summary>
/// Plans the notifications of clones. The pseudo actions are created with the other actions, and the instances' notify
/// operations once everything is decided.
/// </summary>
internal sealed class Notifications(Cluster cluster, ActionFactory actions, OrderingTable orders)
{
    private static readonly string[] Tasks = ["start", "stop", "promote", "demote"];

    /// <summary>
    /// Creates the notification pseudo actions around a clone's action, such as start, and its completion, such as
    /// running.
    /// </summary>
    public void AddEvents(Resource clone, PlannedAction action, PlannedAction done)
    {
        PlannedAction Event(string when, string task, PlannedAction like, int priority)
        {
            PlannedAction made = actions.PlanNotify(
                clone, when.StartsWith("confirmed", StringComparison.Ordinal) ? "notified" : "notify",
                $"{clone.Id}_{when}_notify_{task}_0", null);
            made.Optional = like.Optional;
            made.Runnable = like.Runnable;
            made.Pseudo = true;
            made.Priority = priority;
            made.Meta["notify_type"] = when[^3..] == "pre" ? "pre" : "post";
            made.Meta["notify_operation"] = action.Task;
            made.Meta["notify_key_type"] = when;
            made.Meta["notify_key_operation"] = task;
            return made;
        }

        var events = new NotifyEvents(
            action.Task, Event("pre", action.Task, action, 0), Event("confirmed-pre", action.Task, action, 0),
            Event("post", done.Task, done, Score.Infinity), Event("confirmed-post", done.Task, done, Score.Infinity));
        events.ConfirmedPre.Confirms = action.Task;
        events.Pre.Confirms = action.Task;
        events.ConfirmedPost.Confirms = done.Task;
        events.Post.Confirms = done.Task;
        clone.Notifications.Add(events);
        orders.Relate(events.Pre, events.ConfirmedPre, OrderKinds.Sequence);
        orders.Relate(events.ConfirmedPre, action, OrderKinds.Sequence);
        orders.Relate(done, events.Post, OrderKinds.NeedThen);
        orders.Relate(events.Post, events.ConfirmedPost, OrderKinds.NeedThen);
        orders.Relate(events.ConfirmedPre, events.Post, OrderKinds.Sequence);
    }

    /// <summary>Orders the events of different tasks.</summary>
    public void OrderEvents(Resource clone)
    {
        void Order(string first, string then)
        {
            if (clone.Notified(first) is { } a && clone.Notified(then) is { } b)
            {
                orders.Relate(a.ConfirmedPost, b.Pre, OrderKinds.Sequence);
            }
        }

        Order("stop", "start");
        Order("stop", "promote");
        Order("start", "promote");
        Order("demote", "promote");
        Order("demote", "start");
        Order("demote", "stop");
    }

    /// <summary>
    /// Decides which notifications are needed, and adds each instance's notify operations. Called once the flags of all
    /// actions are final.
    /// </summary>
    public void Complete(Resource clone)
    {
        if (clone.Notifications.Count == 0)
        {
            return;
        }

        var facts = new NotifyFacts(cluster, clone);
        foreach (NotifyEvents events in clone.Notifications)
        {
            events.Pre.Optional &= events.ConfirmedPre.Optional;
            events.Pre.Runnable &= events.ConfirmedPre.Runnable;
            if (facts.Happens(events.Task))
            {
                foreach (PlannedAction e in events.All)
                {
                    e.Optional = false;
                }
            }

            foreach (PlannedAction e in events.All)
            {
                facts.AddTo(e);
            }
        }

        foreach (string task in Tasks)
        {
            foreach (Resource leaf in clone.Leafs())
            {
                foreach (PlannedAction action in leaf.Actions.Where(a => a.Task == task && !a.Optional))
                {
                    facts.AddTo(action);
                }
            }
        }

        foreach (string task in (string[])["start", "promote", "stop", "demote"])
        {
            if (clone.Notified(task) is { } events && facts.Happens(task))
            {
                foreach (Resource leaf in clone.Leafs().ToArray())
                {
                    AddOperations(leaf, events);
                }
            }
        }

        FollowFencing(clone);
    }

    /// <summary>
    /// An instance that is stopped by fencing cannot report its stop. A pseudo action stands in for it, and the other
    /// instances are notified of that.
    /// </summary>
    private void FollowFencing(Resource clone)
    {
        if (clone.Notified("stop") is not { } events)
        {
            return;
        }

        Resource[] staying = [.. clone.Leafs().Where(l => l.Assigned == l.CurrentNode
            && l is { Failed: false, Assigned: { Online: true, Unclean: false, NeedsReset: false } })];
        foreach (Resource leaf in clone.Leafs())
        {
            foreach (PlannedAction stop in leaf.Actions.Where(a => a is { Task: "stop", Pseudo: true, Optional: false })
                .ToArray())
            {
                if (cluster.Actions.Find(a => a.IsFencing && a.Node == stop.Node && !a.Optional) is not { } fence)
                {
                    continue;
                }

                PlannedAction post = Event(leaf, "notify", $"{leaf.Id}_post_notify_stonith_0");
                PlannedAction confirmed = Event(leaf, "notified", $"{leaf.Id}_confirmed-post_notify_stonith_0");
                orders.Relate(fence, post, OrderKinds.Sequence);
                orders.Relate(post, confirmed, OrderKinds.Sequence);
                foreach (PlannedAction other in staying.Select(StopNotificationOf))
                {
                    orders.Relate(post, other, OrderKinds.Sequence);
                    orders.Relate(other, confirmed, OrderKinds.Sequence);
                }

                foreach (PlannedAction recurring in staying.SelectMany(l => l.Actions)
                    .Where(a => a is { IntervalMs: > 0, Task: not "cancel", Node: not null }).ToArray())
                {
                    orders.Relate(confirmed, recurring, OrderKinds.Sequence);
                }
            }
        }

        // An instance that restarts is not notified of other stops, but it is notified of a fencing.
        PlannedAction StopNotificationOf(Resource leaf) =>
            leaf.Actions.Find(a => a.Key == $"{leaf.Id}_post_notify_stop_0")
            ?? Notify(leaf, leaf.CurrentNode!, "stop", events.Post);

        PlannedAction Event(Resource leaf, string task, string key)
        {
            PlannedAction made = actions.PlanNotify(leaf, task, key, null);
            made.Optional = false;
            made.Runnable = true;
            made.Pseudo = true;
            made.Priority = events.Post.Priority;
            return made;
        }
    }

    private void AddOperations(Resource leaf, NotifyEvents events)
    {
        if (leaf.Actions.Count == 0)
        {
            return;
        }

        bool starting = Required(leaf, "start");
        bool IsGone(Node node) => node is { Unclean: true } or { Online: false } or { NeedsReset: true }
            && leaf.Actions.Exists(a => a is { Task: "stop", Pseudo: true } && a.Node == node);
        if (!events.ConfirmedPost.Optional
            && !(starting && (events.Task == "stop" || (events.Task == "demote" && leaf.ActiveOn.TrueForAll(IsGone)))))
        {
            foreach (PlannedAction recurring in leaf.Actions.Where(a => a.IntervalMs > 0 && a.Task != "cancel")
                .ToArray())
            {
                orders.Relate(events.ConfirmedPost, recurring, OrderKinds.Sequence);
            }
        }

        if (events.Task is "stop" or "demote")
        {
            foreach (Node node in leaf.ActiveOn)
            {
                if (IsGone(node))
                {
                    continue;
                }

                Operation(leaf, node, events.Task, events.Pre, events.ConfirmedPre);
                if (events.Task == "demote" || !leaf.Actions.Exists(a => a is { Task: "stop", Optional: false }))
                {
                    Operation(leaf, node, events.Task, events.Post, events.ConfirmedPost);
                }
            }

            return;
        }

        if (leaf.Assigned is { } at
            && !(at.IsRemote && ActionFactory.Find(leaf, "start", at) is { Runnable: false }))
        {
            if (events.Task == "promote" || !leaf.Actions.Exists(a => a is { Task: "start", Optional: false }))
            {
                Operation(leaf, at, events.Task, events.Pre, events.ConfirmedPre);
            }

            Operation(leaf, at, events.Task, events.Post, events.ConfirmedPost);
        }
    }

    private PlannedAction Notify(Resource leaf, Node node, string task, PlannedAction round)
    {
        PlannedAction operation = actions.PlanNotify(
            leaf, "notify", $"{leaf.Id}_{round.Meta["notify_type"]}_notify_{task}_0", node);
        operation.Optional = false;
        operation.Priority = round.Priority;
        foreach ((string name, string value) in
            round.Meta.Where(m => m.Key.StartsWith("notify_", StringComparison.Ordinal)))
        {
            operation.Meta[name] = value;
        }

        return operation;
    }

    private static bool Required(Resource leaf, string task) =>
        leaf.Actions.Any(a => a.Task == task && a is { Optional: false, Runnable: true });

    private void Operation(Resource leaf, Node node, string task, PlannedAction from, PlannedAction to)
    {
        bool isResetByStop = node is { Kind: NodeKind.Guest, NeedsReset: true } && task is "stop" or "demote";
        bool isReachable = node.Online && !node.Pending && !isResetByStop;
        if (from.Optional || !from.Runnable || !isReachable)
        {
            return;
        }

        PlannedAction operation = Notify(leaf, node, task, from);
        orders.Relate(from, operation, OrderKinds.Sequence);
        orders.Relate(operation, to, OrderKinds.Sequence);
    }
}

/// <summary>
/// The variables notify_* that agents get with a notification: which instances have which role, and which will start,
/// stop, be promoted or be demoted.
/// </summary>
internal sealed class NotifyFacts
{
    private readonly SortedDictionary<string, string> _values = new(StringComparer.Ordinal);
    private readonly HashSet<string> _tasks = [];

    public NotifyFacts(Cluster cluster, Resource clone)
    {
        Resource[] leafs = [.. clone.Leafs()];
        foreach (string task in (string[])["start", "stop", "promote", "demote"])
        {
            var happening = new List<(string, string)>();
            foreach (Resource leaf in leafs)
            {
                foreach (PlannedAction action in
                    leaf.Actions.Where(a => a.Task == task && !a.Optional && a.Node is not null))
                {
                    if (action.Runnable || task == "stop")
                    {
                        happening.Add((leaf.Id, action.Node!.Name));
                        _tasks.Add(task);
                    }
                }
            }

            Pairs(task, happening);
        }

        List<(string, string)> In(Func<Resource, bool> filter) =>
            [.. leafs.Where(l => l.CurrentNode is not null && filter(l)).Select(l => (l.Id, l.CurrentNode!.Name))];
        Pairs("active", In(l => l.Role is ResourceRole.Started));
        if (clone.IsPromotable)
        {
            Pairs("active", In(l => l.Role > ResourceRole.Stopped));
            Pairs("promoted", In(l => l.Role == ResourceRole.Promoted));
            Pairs("master", In(l => l.Role == ResourceRole.Promoted));
            Pairs("unpromoted", In(l => l.Role is ResourceRole.Unpromoted or ResourceRole.Started));
            Pairs("slave", In(l => l.Role is ResourceRole.Unpromoted or ResourceRole.Started));
        }

        Set("inactive_resource", leafs.Where(l => l.Role <= ResourceRole.Stopped).Select(l => l.Id)
            .Order(StringComparer.Ordinal));
        Set("available_uname", cluster.Nodes.Where(n => clone.Scores.Contains(n)).Select(n => n.Name));
        Set("all_uname", cluster.Nodes.Select(n => n.Name));
    }

    /// <summary>Returns whether some instance is going to carry out this task.</summary>
    public bool Happens(string task) => _tasks.Contains(task);

    public void AddTo(PlannedAction action)
    {
        foreach ((string name, string value) in _values)
        {
            action.Meta[name] = value;
        }
    }

    private void Pairs(string name, List<(string Resource, string Node)> pairs)
    {
        pairs.Sort((a, b) => string.CompareOrdinal(a.Resource, b.Resource));
        Set(name + "_resource", pairs.Select(p => p.Resource));
        Set(name + "_uname", pairs.Select(p => p.Node));
    }

    private void Set(string name, IEnumerable<string> words)
    {
        string text = string.Join(' ', words);
        _values["notify_" + name] = text.Length == 0 ? " " : text;
    }
}
