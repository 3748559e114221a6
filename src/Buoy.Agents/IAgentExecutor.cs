namespace Buoy.Agents;

/// <summary>An agent's name: <c>ocf:heartbeat:IPaddr2</c>, <c>systemd:nginx</c>.</summary>
public sealed record AgentName(string Class, string? Provider, string Type)
{
    /// <inheritdoc/>
    public override string ToString() => Provider is null ? $"{Class}:{Type}" : $"{Class}:{Provider}:{Type}";
}

/// <summary>One operation to run.</summary>
/// <param name="Agent">Which agent.</param>
/// <param name="ResourceId">Instance name as agents see it (OCF_RESOURCE_INSTANCE): <c>rsc</c> or <c>rsc:N</c>.</param>
/// <param name="Task">start, stop, monitor, promote, demote, notify, migrate_to, migrate_from, reload-agent, meta-data,
/// validate-all.</param>
/// <param name="IntervalMs">0 = once; else a recurring operation, run first at once and then this long after each
/// end.</param>
/// <param name="TimeoutMs">The operation is killed after this long.</param>
/// <param name="TargetRc">Expected exit code; a recurring operation reports only changes from it.</param>
/// <param name="Attributes">Resource parameters and CRM_meta_*, each given to the agent as OCF_RESKEY_NAME.</param>
public sealed record AgentRequest(
    AgentName Agent, string ResourceId, string Task, long IntervalMs, int TimeoutMs, int TargetRc,
    IReadOnlyDictionary<string, string> Attributes)
{
    /// <summary>For a balancer's reload; see <see cref="IAgentExecutor.Reload"/>.</summary>
    internal bool RefusesDamagedPem { get; init; }
}

/// <summary>Status of an operation as the CIB's <c>op-status</c> says it.</summary>
public enum OperationStatus
{
    Pending = -1,
    Done = 0,
    Cancelled = 1,
    Timeout = 2,
    NotSupported = 3,
    Error = 4,
    HardError = 5,
    FatalError = 6,
    NotInstalled = 7,
}

/// <summary>How an operation ended.</summary>
/// <param name="Rc">The agent's exit status (OCF: 0 ok, 1 error, 2 arguments, 3 unimplemented, 4 permission, 5 not
/// installed, 6 not configured, 7 not running, 8 promoted, 9 failed promoted).</param>
/// <param name="Status">What became of running it.</param>
/// <param name="ExitReason">The agent's <c>ocf-exit-reason:</c>, or our own words; empty if none.</param>
/// <param name="Started">Wall clock at the start.</param>
/// <param name="ExecMs">Run time.</param>
/// <param name="QueueMs">Time it waited for its turn.</param>
/// <param name="Output">Of meta-data and of a reload, else empty.</param>
public sealed record AgentResult(
    int Rc, OperationStatus Status, string ExitReason, DateTimeOffset Started, long ExecMs, long QueueMs,
        string Output = "")
{
    /// <summary>What the agent's meta-data says of its parameters; null: not asked for, or not known.</summary>
    public AgentDefinition? Definition { get; init; }

    /// <summary>A start that failed did nothing that a stop would have to undo.</summary>
    public bool LeftNothing { get; init; }
}

/// <summary>What became of a reload on this node.</summary>
/// <param name="Rc">As an OCF agent's.</param>
/// <param name="Reason">Where the resource does not run: why the waiting balancer cannot load the files.</param>
/// <param name="Warnings">Lines. Null from a node with 0.6.0 or earlier.</param>
public sealed record ReloadResult(string Resource, int Rc, string Reason, string? Warnings = "");

/// <summary>
/// Runs operations of resource agents on this node. Operations of one resource run one at a time, in order; different
/// resources run side by side. Everything happens on the loop it was made with; results arrive there.
/// </summary>
public interface IAgentExecutor : IDisposable
{
    /// <summary>
    /// A start of this resource failed here for a reason outside its parameters (no carrier, a missing interface, an
    /// unreadable file), and that reason is gone: this node may try again. False: that is only a guess, for nothing
    /// tells.
    /// </summary>
    event Action<string, bool>? ReasonGone
    {
        add { }
        remove { }
    }

    /// <summary>Other processes that listen on the ports of this node's balancers.</summary>
    IEnumerable<(string Resource, string Text)> ForeignListeners => [];

    /// <summary>Whether a resource of ocf:buoy:Notify is active here, or its on_passive has ended so long ago.
    /// One that runs in the background counts as ended after a minute.</summary>
    bool HasBeenPassive(string resource, long ms) => true;

    /// <summary>
    /// This node could not start a resource's program, for this reason (null: it can again), whether or not it runs
    /// here now: known before a failover needs it.
    /// </summary>
    event Action<string, string?>? ReadinessChanged
    {
        add { }
        remove { }
    }

    /// <summary>
    /// Has the programs of a resource (null: of all) that runs here load their changed configuration without losing a
    /// connection.
    /// <paramref name="done"/> gets a result for each resource that this node knows and that can reload: 0 reloaded; 7
    /// it does not run here, and could; else what is wrong, and the former configuration stays in effect.
    /// </summary>
    /// <param name="refusesDamagedPem">True for an operator's reload; false if a node only catches up.</param>
    void Reload(string? resourceId, bool refusesDamagedPem, Action<IReadOnlyList<ReloadResult>> done) => done([]);

    /// <summary>
    /// Queues an operation. <paramref name="done"/> is called once for a single operation. For a recurring one it is
    /// called with the first result and then whenever rc or status changes, also at once when the executor learns of a
    /// failure by other means (the resource's process died, its link went down).
    /// </summary>
    void Execute(AgentRequest request, Action<AgentResult> done);

    /// <summary>Ends a recurring operation; it reports nothing more. False: there was none.</summary>
    bool Cancel(string resourceId, string task, long intervalMs);

    /// <summary>Ends all recurring operations of a resource (before it is stopped).</summary>
    void CancelAll(string resourceId);
}
