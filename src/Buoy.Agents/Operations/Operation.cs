namespace Buoy.Agents.Operations;

/// <summary>The state of an operation, from its request until its last result.</summary>
internal sealed class Operation(AgentRequest request, Action<AgentResult> done)
{
    public AgentRequest Request { get; } = request;

    /// <summary>Receives its results.</summary>
    public Action<AgentResult> Done { get; } = done;

    public bool Cancelled { get; set; }

    /// <summary>When it entered its queue, and how long it waited there, in milliseconds.</summary>
    public long QueuedAt { get; set; }

    /// <inheritdoc cref="QueuedAt"/>
    public long QueueMs { get; set; }

    /// <summary>Whether it is not due yet, because it has a start delay or its interval has not elapsed.</summary>
    public bool IsLater { get; set; }

    /// <summary>Whether its first run has a start delay.</summary>
    public bool IsDelayed { get; set; }

    /// <summary>
    /// The time from which its intervals count, in milliseconds, or null to count from the end of each run.
    /// </summary>
    public long? Origin { get; set; }

    /// <summary>Whether its first interval, which is shortened if the interval is long, has been used.</summary>
    public bool Repeated { get; set; }

    /// <summary>The last reported result, or null if there is none yet.</summary>
    public (int Rc, OperationStatus Status)? Last { get; private set; }

    // ── Set by the executor ──────────────────────────────────────────────────────────────────────────────────────

    /// <summary>When it began, microseconds of the monotonic clock.</summary>
    public long StartedAt { get; set; }

    public DateTimeOffset Started { get; set; }

    public IRunningOperation? Running { get; set; }

    /// <summary>Whether a successful start has already had its wait for arriving floating IPs.</summary>
    public bool Settled { get; set; }

    /// <summary>
    /// Records a result and returns whether to report it. A recurring operation reports only changes.
    /// </summary>
    public bool ShouldReport(int rc, OperationStatus status)
    {
        bool news = Request.IntervalMs == 0 || Last != (rc, status);
        Last = (rc, status);
        return news;
    }
}
