namespace Buoy.Agents;

/// <summary>An agent's name: <c>ocf:heartbeat:IPaddr2</c>, <c>systemd:nginx</c>.</summary>
public sealed record AgentName(string Class, string? Provider, string Type)
{
    /// <inheritdoc/>
    public override string ToString() => Provider is null ? $"{Class}:{Type}" : $"{Class}:{Provider}:{Type}";
}

/// <summary>One operation to run.</summary>
/// <param name="Agent">The agent that runs it.</param>
/// <param name="ResourceId">Instance name as agents see it (OCF_RESOURCE_INSTANCE): <c>rsc</c> or <c>rsc:N</c>.</param>
/// <param name="Task">start, stop, monitor, promote, demote, notify, migrate_to, migrate_from, reload-agent, meta-data,
/// validate-all.</param>
/// <param name="IntervalMs">
/// 0 for a single operation. Otherwise the operation recurs: it runs at once, and again this long after each run has
/// finished.
/// </param>
/// <param name="TimeoutMs">The operation is killed after this long.</param>
/// <param name="TargetRc">Expected exit code; a recurring operation reports only changes from it.</param>
/// <param name="Attributes">Resource parameters and CRM_meta_*, each given to the agent as OCF_RESKEY_NAME.</param>
public sealed record AgentRequest(
    AgentName Agent, string ResourceId, string Task, long IntervalMs, int TimeoutMs, int TargetRc,
    IReadOnlyDictionary<string, string> Attributes)
{
    /// <summary>
    /// Whether a balancer's reload refuses a damaged PEM file; see <see cref="IAgentExecutor.Reload"/>.
    /// </summary>
    internal bool RefusesDamagedPem { get; init; }
}

/// <summary>The status of an operation, with the values of the CIB's <c>op-status</c>.</summary>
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
/// <param name="Status">The execution status, such as done or timed out.</param>
/// <param name="ExitReason">
/// The agent's <c>ocf-exit-reason:</c> or Buoy's own message. It is empty if there is none.
/// </param>
/// <param name="Started">Wall clock at the start.</param>
/// <param name="ExecMs">Run time.</param>
/// <param name="QueueMs">The time it waited in the queue.</param>
/// <param name="Output">The output of a meta-data or reload operation. It is empty for other operations.</param>
public sealed record AgentResult(
    int Rc, OperationStatus Status, string ExitReason, DateTimeOffset Started, long ExecMs, long QueueMs,
        string Output = "")
{
    /// <summary>
    /// What the agent's meta-data declares about its parameters, or null if that was not requested or is unknown.
    /// </summary>
    public AgentDefinition? Definition { get; init; }

    /// <summary>Whether a failed start did nothing that a stop would have to undo.</summary>
    public bool LeftNothing { get; init; }
}

/// <summary>The result of a reload on this node.</summary>
/// <param name="Rc">An OCF exit status.</param>
/// <param name="Reason">
/// On a node where the resource does not run, why the standby balancer cannot load the files.
/// </param>
/// <param name="Warnings">The warnings, one per line.</param>
public sealed record ReloadResult(string Resource, int Rc, string Reason, string Warnings = "")
{
    /// <summary>What a commit has printed. Null if there was none.</summary>
    public string? Output { get; init; }

    /// <summary>The files are good, and the reload on another node will commit them.</summary>
    public bool IsPostponed { get; init; }
}

/// <summary>
/// Runs operations of resource agents on this node. Operations of one resource run one at a time, in order; different
/// resources run concurrently. All work and all callbacks run on the executor's event loop.
/// </summary>
public interface IAgentExecutor : IDisposable
{
    /// <summary>
    /// Raised when a resource's start failed here for a reason outside its parameters (no carrier, a missing interface,
    /// an unreadable file) and that reason is gone, so this node may try again. The flag is false if that is only a
    /// guess, because the reason cannot be observed.
    /// </summary>
    event Action<string, bool>? ReasonGone
    {
        add { }
        remove { }
    }

    /// <summary>Other processes that listen on the ports of this node's balancers.</summary>
    IEnumerable<(string Resource, string Text)> ForeignListeners => [];

    /// <summary>
    /// Returns true if a resource of ocf:buoy:Notify is active here, or its on_passive command finished at least
    /// <paramref name="ms"/> milliseconds ago. A command that runs in the background counts as finished after a minute.
    /// </summary>
    bool HasBeenPassive(string resource, long ms) => true;

    /// <summary>
    /// Raised with the reason why this node could not start a resource's program, or with null when it can again. This
    /// does not depend on whether the resource runs here, so that a problem is known before a failover.
    /// </summary>
    event Action<string, string?>? ReadinessChanged
    {
        add { }
        remove { }
    }

    /// <summary>
    /// Makes the running programs of a resource, or of all resources if it is null, load their changed configuration
    /// without losing a connection. <paramref name="done"/> gets a result for each resource that this node knows and
    /// that can reload. 0 means reloaded, and 7 means that it does not run here but could. Any other status is an
    /// error, and the previous configuration stays in effect.
    /// </summary>
    /// <param name="refusesDamagedPem">True for an operator's reload; false if a node only catches up.</param>
    void Reload(string? resourceId, bool refusesDamagedPem, Action<IReadOnlyList<ReloadResult>> done) => done([]);

    /// <summary>The ids of the resources that <see cref="Reload"/> knows.</summary>
    IReadOnlyList<string> Reloadable => [];

    /// <summary>
    /// Queues an operation. <paramref name="done"/> is called once for a single operation. For a recurring one it is
    /// called with the first result and then whenever rc or status changes, also at once when the executor learns of a
    /// failure by other means (the resource's process died, its link went down).
    /// </summary>
    void Execute(AgentRequest request, Action<AgentResult> done);

    /// <summary>
    /// Cancels a recurring operation, which then reports nothing more. Returns false if there was none.
    /// </summary>
    bool Cancel(string resourceId, string task, long intervalMs);

    /// <summary>Cancels all recurring operations of a resource, before it is stopped.</summary>
    void CancelAll(string resourceId);
}
