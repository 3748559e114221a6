using Buoy.Control;

namespace Buoy.Features.Apply;

/// <summary>An online node that the last apply was meant for.</summary>
/// <param name="Result">Null while it has not finished with that apply.</param>
internal sealed record NodeResult(uint Id, string Name, InstallResult? Result);

/// <summary>What one node knows of the applies of one resource at this moment.</summary>
/// <param name="Stamp">Of the entry <paramref name="Applied"/>, or 0 if there is none.</param>
/// <param name="Verdict">On that very entry, by any node.</param>
internal sealed record ApplyFacts(
    AppliedFiles? Applied, long Stamp, ApplyVerdict? Verdict, IReadOnlyList<NodeResult> Online, RevisionList Revisions)
{
    /// <summary>The ids of all nodes of the cluster.</summary>
    public IReadOnlyList<uint> Nodes { get; init; } = [];

    /// <summary>The ids of the ring's members. A new one is among them a moment before it counts as online.</summary>
    public IReadOnlyList<uint> Members { get; init; } = [];

    public IReadOnlyList<string> Offline { get; init; } = [];

    /// <summary>A node that has just joined may still send later entries.</summary>
    public bool IsCatchingUp { get; init; }

    /// <summary>
    /// This partition has quorum or an active balancer, so a failed probe says something of the files.
    /// </summary>
    public bool MayServe { get; init; }

    /// <summary>
    /// Another resource's apply is being judged, and the probes cannot tell whose change breaks them.
    /// </summary>
    public bool IsOtherOpen { get; init; }

    /// <summary>The revision that this node's balancer serves. Null if the resource is not started here.</summary>
    public Revision? Served { get; init; }

    /// <inheritdoc cref="FileRollout.InEffect"/>
    public string? InEffect { get; init; }

    /// <inheritdoc cref="FileRollout.HasFailed"/>
    public bool HasFailed { get; init; }

    public RevisionSuspicion? Suspicion { get; init; }

    /// <summary>The apply that awaits its verdict, if there is one.</summary>
    public ApplyRun? OpenRun => Verdict is null ? Applied?.Run : null;

    /// <summary>The open apply is installed, but its probes cannot run until this partition may serve again.</summary>
    public bool IsStalled => !MayServe && OpenRun is { Failure: null, Baseline.Passed.Count: > 0 }
        && Online.All(static node => node.Result is { Error: null });
}

internal abstract record ApplyEvent;

/// <summary>Time has passed, or the facts have changed.</summary>
internal sealed record ApplyTick : ApplyEvent;

internal sealed record ApplyRequested(long Id, ApplyRequest Request) : ApplyEvent;

internal sealed record FilesPacked(long Id, FileResponse Response) : ApplyEvent;

internal sealed record FilesStaged(long Id, List<FileResponse> Responses) : ApplyEvent;

/// <param name="Token">That of the <see cref="MeasureBaseline"/>.</param>
/// <param name="Baseline">Null if it could not be measured.</param>
internal sealed record BaselineMeasured(long Token, TrialBaseline? Baseline) : ApplyEvent;

/// <param name="Stamp">That of the <see cref="JudgeFiles"/>.</param>
/// <param name="Result">Null if the trial itself has failed.</param>
internal sealed record FilesJudged(long Stamp, TrialResult? Result) : ApplyEvent;

internal abstract record ApplyEffect;

internal sealed record PackFiles(long Id, FileRequest Request) : ApplyEffect;

internal sealed record StageFiles(long Id, FileRequest Request) : ApplyEffect;

/// <param name="Token">The id of a request, or the stamp of an entry. Both come from one clock, so they differ.</param>
internal sealed record MeasureBaseline(long Token) : ApplyEffect;

internal sealed record JudgeFiles(long Stamp, TrialBaseline Baseline) : ApplyEffect;

/// <summary>Replaces the entry <c>applied</c>, so that every node installs these files.</summary>
internal sealed record CommitFiles(AppliedFiles Applied) : ApplyEffect;

internal sealed record PublishVerdict(ApplyVerdict Verdict) : ApplyEffect;

internal sealed record PrintOutput(long Id, ApplyOutput Output) : ApplyEffect;

internal sealed record FinishRequest(long Id, ApplyEnd End) : ApplyEffect;
