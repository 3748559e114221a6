using Buoy.Scheduler.Graph;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler;

/// <summary>How an action is carried out (scheduler.md, "Graph formats").</summary>
public enum ActionKind
{
    /// <summary>Nothing is executed. The action is confirmed as soon as its inputs are.</summary>
    Pseudo,

    /// <summary>The cluster itself carries it out: stonith, do_shutdown, clear_failcount, lrm_delete.</summary>
    Cluster,

    /// <summary>The executor of <see cref="GraphAction.Node"/> carries it out with a resource agent.</summary>
    Resource,
}

/// <summary>The resource an action works on.</summary>
/// <param name="Id">
/// The id of the primitive as used in operation keys and the history. An anonymous clone's instance has no number in
/// it.
/// </param>
/// <param name="LongId">Id with the instance number, where it differs.</param>
/// <param name="Class">ocf, systemd, lsb, service, stonith.</param>
/// <param name="Provider">Only for ocf.</param>
/// <param name="Type">The agent.</param>
public sealed record GraphResource(string Id, string? LongId, string Class, string? Provider, string Type);

/// <summary>One action of a transition.</summary>
public sealed record GraphAction
{
    /// <summary>The action's number within the transition. A synapse's inputs refer to it.</summary>
    public required int Id { get; init; }
    public required ActionKind Kind { get; init; }

    /// <summary>start, stop, monitor, promote, demote, notify, migrate_to, migrate_from, cancel, stonith …</summary>
    public required string Task { get; init; }

    /// <summary>RSC_TASK_INTERVALMS.</summary>
    public required string Key { get; init; }

    /// <summary>The key with the scheduler's own instance id, where <see cref="Key"/> uses the history's.</summary>
    public string? InternalKey { get; init; }

    /// <summary>
    /// The key by which a node records and cancels it. <see cref="Key"/> has an instance's number while the instance
    /// has no history, and the next transition may number it otherwise.
    /// </summary>
    public string KeyOnNode()
    {
        if (Resource is null || Task == "notify")
        {
            return Key;
        }

        return string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{Resource.Id}_{Task}_{IntervalMs}");
    }

    /// <summary>How people see the resource's name; null for actions of no resource.</summary>
    public string? DisplayName { get; init; }

    /// <summary>The interval in ms, or 0 for an operation that runs once.</summary>
    public long IntervalMs { get; init; }

    /// <summary>Name of the node where it runs; null for most pseudo actions.</summary>
    public string? Node { get; init; }
    public string? NodeId { get; init; }

    /// <summary>For an action on a remote node: the cluster node that keeps the connection then.</summary>
    public string? Router { get; init; }
    public GraphResource? Resource { get; init; }

    /// <summary>The return code that counts as success (CRM_meta_op_target_rc). The default is 0.</summary>
    public int TargetRc { get; init; }

    public int TimeoutMs { get; init; } = 20000;

    /// <summary>Resource parameters and CRM_meta_*, as in the graph's <c>attributes</c> element.</summary>
    public IReadOnlyDictionary<string, string> Attributes
    {
        get => _attributes ??= Planned is null ? _none : GraphActions.Attributes(Planned, Kind);
        init => _attributes = value;
    }

    /// <summary>
    /// The source from which <see cref="Attributes"/> is computed on demand. For most actions it is never needed.
    /// </summary>
    internal PlannedAction? Planned { get; init; }

    private static readonly Dictionary<string, string> _none = [];
    private IReadOnlyDictionary<string, string>? _attributes;

    /// <summary>Ids of the nodes that are down after it (fencing, shutdown).</summary>
    public IReadOnlyList<string> Downed { get; init; } = [];

    /// <summary>
    /// The ids of the remote nodes that this action notifies of their maintenance, each with whether that begins or
    /// ends.
    /// </summary>
    public IReadOnlyList<(string Node, bool Begins)> Maintenance { get; init; } = [];

    /// <summary>Why the action is planned, for people, or null if there is no reason to show.</summary>
    public string? Reason { get; init; }
}

/// <summary>An action and what must be confirmed before it fires.</summary>
public sealed record Synapse(int Id, int Priority, GraphAction Action, IReadOnlyList<int> Inputs);

/// <summary>A placement score, kept for "why is it there?".</summary>
public sealed record ScoreLine(string Function, string Resource, string Node, string Score);

/// <summary>A decision of the scheduler: what is to be done, in which order, and why.</summary>
public sealed record Transition
{
    public required IReadOnlyList<Synapse> Synapses { get; init; }
    public IReadOnlyList<ScoreLine> Scores { get; init; } = [];

    /// <summary>Lines of the Transition Summary, without bullet.</summary>
    public IReadOnlyList<string> Summary { get; init; } = [];

    /// <summary>Errors and warnings of the configuration found on the way.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Earliest time at which a rule, an expiry or a limit changes the decision.</summary>
    public DateTimeOffset? RecheckBy { get; init; }

    /// <summary>The maximum number of actions in flight at once, or 0 for no limit.</summary>
    public int BatchLimit { get; init; }

    /// <summary>Cluster option <c>cluster-delay</c>, as configured.</summary>
    public string ClusterDelay { get; init; } = "60s";

    /// <summary>Cluster option <c>fencing-timeout</c>, as configured.</summary>
    public string FencingTimeout { get; init; } = "60s";

    /// <summary>A failed start sets the fail count to INFINITY.</summary>
    public bool StartFailureIsFatal { get; init; } = true;

    /// <summary>The maximum number of migrations in flight at once, or -1 for no limit.</summary>
    public int MigrationLimit { get; init; } = -1;
}
