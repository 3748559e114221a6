namespace Buoy.Agents.Operations;

/// <summary>An operation from when it is asked for until nothing more is said of it.</summary>
internal sealed class Operation(AgentRequest request, Action<AgentResult> done)
{
    public AgentRequest Request { get; } = request;

    /// <summary>Gets its results.</summary>
    public Action<AgentResult> Done { get; } = done;

    /// <summary>Nobody wants it any more.</summary>
    public bool Cancelled { get; set; }

    /// <summary>When it came into its queue, and how long it waited there, ms.</summary>
    public long QueuedAt { get; set; }

    /// <inheritdoc cref="QueuedAt"/>
    public long QueueMs { get; set; }

    /// <summary>Its time has not come: it was asked for later, or its interval is not over.</summary>
    public bool IsLater { get; set; }

    /// <summary>Its first run was asked for later.</summary>
    public bool IsDelayed { get; set; }

    /// <summary>Where its intervals count from, ms; null: from the end of each run.</summary>
    public long? Origin { get; set; }

    /// <summary>It ran more than once.</summary>
    public bool Repeated { get; set; }

    /// <summary>What was handed out last; null: nothing yet.</summary>
    public (int Rc, OperationStatus Status)? Last { get; private set; }

    // ── The host's ───────────────────────────────────────────────────────────────────────────────────────────────

    /// <summary>When it began, microseconds of the monotonic clock.</summary>
    public long StartedAt { get; set; }

    public DateTimeOffset Started { get; set; }

    public IRunningOperation? Running { get; set; }

    /// <summary>Nothing more is waited for after its end.</summary>
    public bool Settled { get; set; }

    /// <summary>Whether a result is to be handed out: of a recurring operation only news.</summary>
    public bool ShouldReport(int rc, OperationStatus status)
    {
        bool news = Request.IntervalMs == 0 || Last != (rc, status);
        Last = (rc, status);
        return news;
    }
}
