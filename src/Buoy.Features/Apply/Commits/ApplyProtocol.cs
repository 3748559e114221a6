using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

/// <summary>An online node that takes part in commits.</summary>
/// <param name="Result">Null while it has not finished with the head.</param>
internal sealed record NodeResult(uint Id, string Name, InstallResult? Result);

/// <summary>What a node's active balancer serves.</summary>
/// <param name="Commit">The id of the commit that the node has installed last.</param>
/// <param name="DigestOf">Gives a file's digest: empty if it is absent, and null if it is the node's own.</param>
internal sealed record ServedFiles(
    long Commit, string Version, string Content, string Tree, Func<string, string?> DigestOf)
{
    /// <summary>An earlier id proves nothing, because the change may be one of another partition.</summary>
    public bool Has(FileMark mark) =>
        mark.Commit <= Commit && (mark.IsTakenBack || (DigestOf(mark.Path) ?? mark.Digest) == mark.Digest);
}

/// <summary>What one node knows of the commits of one resource at this moment.</summary>
/// <param name="Commits">The last one of each node.</param>
/// <param name="Verdicts">The last one of each node.</param>
internal sealed record ApplyFacts(
    IReadOnlyList<Commit> Commits, IReadOnlyList<ApplyVerdict> Verdicts, IReadOnlyList<NodeResult> Online,
    RevisionList Revisions)
{
    /// <summary>The ids of all nodes of the cluster.</summary>
    public IReadOnlyList<uint> Nodes { get; init; } = [];

    /// <summary>The ids of the ring's members. A new one is among them a moment before it counts as online.</summary>
    public IReadOnlyList<uint> Members { get; init; } = [];

    public IReadOnlyList<string> Offline { get; init; } = [];

    /// <summary>A node that has just joined may still send later entries.</summary>
    public bool IsCatchingUp { get; init; }

    public bool HasQuorum { get; init; }

    /// <summary>
    /// This partition has quorum or an active balancer, so a failed probe says something of the files.
    /// </summary>
    public bool MayServe { get; init; }

    /// <summary>
    /// Another resource's commit is being judged, and the probes cannot tell whose change breaks them.
    /// </summary>
    public bool IsOtherOpen { get; init; }

    /// <summary>Some node's balancer serves.</summary>
    public bool HasActiveNode { get; init; }

    /// <summary>Null if the resource is not started here.</summary>
    public ServedFiles? Served { get; init; }

    public Refusals Refusals { get; init; } = new([]);

    /// <summary>The ids of the conflicts that an operator has dismissed.</summary>
    public IReadOnlyList<string> Dismissed { get; init; } = [];

    /// <summary>The id for a commit that is made now. It is later than all that this node has seen.</summary>
    public long NextStamp { get; init; }

    public DateTimeOffset Time { get; init; }

    public Commit? Head => Commit.HeadOf(Commits);

    public long Stamp => Head?.Id ?? 0;

    /// <summary>A commit of another partition that the head lacks. Nothing is installed before their merge.</summary>
    public Commit? Rival => CommitMerge.RivalIn(Commits);

    /// <summary>On the head, by any node.</summary>
    public ApplyVerdict? Verdict => VerdictOn(Stamp);

    /// <summary>The commit that awaits its verdict, if there is one.</summary>
    public ApplyRun? OpenRun => Verdict is null ? Head?.Run : null;

    /// <summary>The open commit is installed, but its probes cannot run until this partition may serve again.</summary>
    public bool IsStalled => !MayServe && OpenRun is { Failure: null, Baseline.Passed.Count: > 0 }
        && Online.All(static node => node.Result is { Error: null });

    /// <summary>One partition may have acknowledged the very commit that another has taken back.</summary>
    public IEnumerable<FileConflict> Conflicts
    {
        get
        {
            var takenBack = (Head?.History.Marks ?? []).Where(mark => mark.IsTakenBack && IsAcknowledged(mark.Commit));
            return (Head?.History.Conflicts ?? []).Concat(FileConflict.Of(takenBack))
                .DistinctBy(static conflict => conflict.Commit).Where(conflict => !Dismissed.Contains(conflict.Id()));
        }
    }

    public ApplyVerdict? VerdictOn(long commit) => Verdicts.FirstOrDefault(verdict => verdict.Applied == commit);

    public bool IsAcknowledged(long commit) =>
        Verdicts.Any(verdict => verdict.Applied == commit && verdict.Error is null);

    public string NameOf(uint node) => Online.FirstOrDefault(online => online.Id == node)?.Name ?? $"{node}";
}

/// <param name="Digest">Empty if the file is gone.</param>
internal sealed record ChangedFile(string Path, string Digest, bool IsConfiguration)
{
    /// <summary>The digest before the change.</summary>
    public string? Was { get; init; }
}

/// <summary>A version that a node has made from its disk, or from other versions.</summary>
/// <param name="Error">Null on success.</param>
internal sealed record PackedFiles(string? Error = null)
{
    /// <summary>The error is one of the files themselves.</summary>
    public bool IsInvalid { get; init; }

    /// <summary>Null if a reload has found nothing to commit.</summary>
    public string? Version { get; init; }

    public string Content { get; init; } = "";

    public string? Permissions { get; init; }

    /// <inheritdoc cref="Commit.Configuration"/>
    public string? Configuration { get; init; }

    /// <summary>The version that the node served when it read its disk. Null if it had none.</summary>
    public string? Base { get; init; }

    /// <summary>The tree with all that the node has read, its own files too.</summary>
    public string? Tree { get; init; }

    /// <summary>How the version differs from <see cref="Base"/>, or after a recipe from the head.</summary>
    public IReadOnlyList<ChangedFile> Changes { get; init; } = [];

    /// <summary>The size of those files.</summary>
    public long Bytes { get; init; }

    /// <summary>The files that were taken from the disk because they have changed there.</summary>
    public IReadOnlyList<ChangedFile> Edits { get; init; } = [];

    /// <summary>The edits that were left out, because they were refused or taken back.</summary>
    public IReadOnlyList<string> Skipped { get; init; } = [];

    /// <summary>Some of the edits were invalid before, and others are new.</summary>
    public bool RetriesInvalid { get; init; }

    /// <summary>The files that both sides of a recipe have changed.</summary>
    public IReadOnlyList<string> Contested { get; init; } = [];

    /// <inheritdoc cref="FileRequest.ExpectedAddresses"/>
    public IReadOnlyList<string>? ExpectedAddresses { get; init; }

    public IReadOnlyList<string> Warnings { get; init; } = [];
}

/// <summary>Makes a version from <paramref name="Onto"/> with some files of <paramref name="Source"/>.</summary>
internal sealed record FileRecipe(string Onto, string Source)
{
    /// <summary>The files are those in which the source differs from this version. If it is null, they are named.
    /// </summary>
    public string? Base { get; init; }

    public IReadOnlyList<string> Paths { get; init; } = [];

    /// <summary>A file that both have changed since the base comes from the source.</summary>
    public bool SourceWins { get; init; }
}

internal abstract record ApplyEvent;

/// <summary>Time has passed, or the facts have changed.</summary>
internal sealed record ApplyTick : ApplyEvent;

internal sealed record ApplyRequested(long Id, ApplyRequest Request) : ApplyEvent;

/// <summary>The result of <see cref="PackFiles"/> or <see cref="ComposeFiles"/>.</summary>
internal sealed record FilesPacked(long Id, PackedFiles Files) : ApplyEvent;

internal sealed record FilesStaged(long Id, List<FileResponse> Responses) : ApplyEvent;

/// <param name="Token">That of the <see cref="MeasureBaseline"/>.</param>
/// <param name="Baseline">Null if it could not be measured.</param>
internal sealed record BaselineMeasured(long Token, TrialBaseline? Baseline) : ApplyEvent;

/// <param name="Stamp">That of the <see cref="JudgeFiles"/>.</param>
/// <param name="Result">Null if the trial itself has failed.</param>
internal sealed record FilesJudged(long Stamp, TrialResult? Result) : ApplyEvent;

/// <param name="Id">That of the <see cref="SecureVerdict"/>.</param>
internal sealed record VerdictSecured(long Id) : ApplyEvent;

internal abstract record ApplyEffect;

/// <summary>Reads this node's disk.</summary>
/// <param name="SkipsInvalid">Edits that were invalid are not tried again.</param>
internal sealed record PackFiles(long Id, ApplyRequest Request, Refusals Refusals, bool SkipsInvalid) : ApplyEffect;

/// <param name="Head">The version with which the result is compared.</param>
internal sealed record ComposeFiles(long Id, FileRecipe Recipe, string Head) : ApplyEffect;

internal sealed record StageFiles(long Id, FileRequest Request) : ApplyEffect;

/// <param name="Token">The id of a request, or of a commit. Both come from one clock, so they differ.</param>
internal sealed record MeasureBaseline(long Token) : ApplyEffect;

internal sealed record JudgeFiles(long Stamp, TrialBaseline Baseline) : ApplyEffect;

/// <summary>Publishes a new head, so that every node installs these files.</summary>
internal sealed record CommitFiles(Commit Commit) : ApplyEffect;

internal sealed record PublishVerdict(ApplyVerdict Verdict) : ApplyEffect;

/// <summary>Waits until the other nodes and this node's disk have the journal.</summary>
/// <param name="Id">That of the request.</param>
internal sealed record SecureVerdict(long Id) : ApplyEffect;

internal sealed record PublishRefusal(Refusal Refusal) : ApplyEffect;

internal sealed record PrintOutput(long Id, ApplyOutput Output) : ApplyEffect;

internal sealed record FinishRequest(long Id, ApplyEnd End) : ApplyEffect;
