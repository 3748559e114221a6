namespace Buoy.Scheduler.Model;

/// <summary>
/// An action of the plan; its flags are cleared and set until the orderings are stable (scheduler.md, "Actions",
/// "Ordering").
/// </summary>
internal sealed class PlannedAction(
    int id, Resource? resource, string task, string key, long intervalMs, Node? node,
    IReadOnlyDictionary<string, string>? meta = null)
{
    /// <summary>Number by creation, from 1.</summary>
    public int Id { get; } = id;
    public Resource? Resource { get; } = resource;
    public string Task { get; private set; } = task;

    /// <summary>
    /// The task by which the action is found. It stays the same when <see cref="TurnIntoCancel"/> changes
    /// <see cref="Task"/>.
    /// </summary>
    public string PlannedTask { get; } = task;
    public string Key { get; } = key;
    public long IntervalMs { get; } = intervalMs;
    public Node? Node { get; set; } = node;
    public bool Optional { get; set; } = true;
    public bool Runnable { get; set; } = true;
    public bool Pseudo { get; set; }
    public bool Migratable { get; set; }

    /// <summary>Whether the action enters the graph even if it is optional.</summary>
    public bool Shown { get; set; }

    /// <summary>A running recurring operation whose definition changed.</summary>
    public bool Reschedule { get; set; }

    /// <summary>
    /// Whether this is a running recurring operation whose failure has expired, so that it is scheduled again.
    /// </summary>
    public bool Expired { get; set; }
    public bool MigrationAbort { get; set; }

    /// <summary>
    /// Whether the cluster itself carries the action out and not an agent, although it names a resource
    /// (clear_failcount, lrm_delete).
    /// </summary>
    public bool ByCluster { get; set; }
    public int Priority { get; set; }
    public ActionReason? Cause { get; set; }
    public string? Reason => Cause?.Text;
    public ActionMeta Meta => field ??= new(meta);

    /// <summary>The configured timeout, in milliseconds.</summary>
    public string? Timeout => meta?.GetValueOrDefault("timeout");
    public int? ExpectedRc { get; set; }

    /// <summary>
    /// For the pseudo action that notifies remote nodes of their maintenance: the nodes for which it begins or ends.
    /// </summary>
    public IReadOnlyList<Node> Maintenance { get; set; } = [];

    public List<Relation> Inputs { get; } = [];
    public List<Relation> Outputs { get; } = [];

    /// <summary>Runnable inputs counted for <see cref="OrderKinds.Minimum"/>.</summary>
    public int RunnableBefore { get; set; }
    public int RequiredBefore { get; set; }
    public bool InGraph { get; set; }

    /// <summary>Numbers of the actions that it waits for in the graph.</summary>
    public IReadOnlyList<int> GraphInputs { get; set; } = [];
    public int SynapseId { get; set; } = -1;

    public bool IsFencing => Task == "stonith";

    /// <summary>
    /// For a notification's pseudo action: the clone's task that it is about ("start", "running", ...).
    /// </summary>
    public string? Confirms { get; set; }

    /// <summary>The action's name in the reasons of the transition summary.</summary>
    public string Name
    {
        get
        {
            if (Resource is not null)
            {
                return $"{Resource.Id} {Task}";
            }

            if (Task == "stonith")
            {
                return "stonith";
            }

            return Task;
        }
    }

    /// <summary>Turns the action into the cancellation of its recurring operation.</summary>
    public void TurnIntoCancel() => Task = "cancel";

    /// <summary>Gives a reason that is only shown.</summary>
    public void GiveReason(string text, bool overwrite = false) =>
        GiveReason(new ActionReason(ReasonKind.Other, text), overwrite);

    public void GiveReason(ActionReason reason, bool overwrite = false)
    {
        if (overwrite || Cause is null)
        {
            Cause = reason;
        }
    }

    public override string ToString() => $"{Key} {Node?.Name}";
}
