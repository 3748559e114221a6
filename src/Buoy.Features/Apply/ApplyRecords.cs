using Buoy.Control;

namespace Buoy.Features.Apply;

/// <summary>The version of a resource's files that was applied last.</summary>
/// <param name="Previous">What an undo returns to if no node served during the apply. Null: nothing.</param>
/// <param name="Nodes">Those that the cluster had then. A node that is added later keeps its files.</param>
/// <param name="Packed">A stamp from before the files were read. If it is null, the entry's own stands in.</param>
internal sealed record AppliedFiles(string Version, string? Previous, IReadOnlyList<uint> Nodes, long? Packed = null)
{
    /// <summary>Null in a stored entry that needs no verdict.</summary>
    public ApplyRun? Run { get; init; }
}

/// <summary>
/// All that a node needs to judge an apply and to take it back. It is part of the entry that decides the apply, so no
/// node can install the files without knowing it.
/// </summary>
/// <param name="Id">Stays the same when the apply goes back or is tried again.</param>
/// <param name="Node">The node that judges it while that node is online.</param>
/// <param name="How">One of <see cref="RevisionCause"/>.</param>
/// <param name="Content">The <see cref="Revision.Content"/> of the files that were asked for.</param>
internal sealed record ApplyRun(long Id, uint Node, string How, string Content)
{
    public string? User { get; init; }

    public bool IsForced { get; init; }

    /// <summary>All nodes had these files loaded already.</summary>
    public bool IsIdle { get; init; }

    /// <summary>A node served at the time, and so has recorded a revision.</summary>
    public bool IsRecorded { get; init; }

    /// <summary>It had stayed, and is judged again for an active node that was offline then.</summary>
    public bool IsLate { get; init; }

    /// <summary>The version that served before. Null if no node had it any more.</summary>
    public string? WayBack { get; init; }

    /// <summary>The <see cref="AppliedFiles.Previous"/> that goes with <see cref="WayBack"/>.</summary>
    public string? WayBackPrevious { get; init; }

    /// <summary>Null if there is nothing to compare the new files with.</summary>
    public TrialBaseline? Baseline { get; init; }

    /// <summary>The nodes whose waiting balancer failed with its old files too.</summary>
    public IReadOnlyList<string>? BrokenStandbys { get; init; }

    /// <inheritdoc cref="FileRequest.ExpectedAddresses"/>
    public IReadOnlyList<string>? ExpectedAddresses { get; init; }

    public IReadOnlyList<CertificateRenewal>? Renewals { get; init; }

    /// <summary>If this is set, the entry is the way back, and its version is <see cref="WayBack"/>.</summary>
    public ApplyFailure? Failure { get; init; }

    /// <summary>The entry brings back files that have served, so stored copies may stand in for some.</summary>
    public bool Restores() => Failure is not null || How != RevisionCause.Apply;
}

/// <summary>Why an apply goes back.</summary>
/// <param name="FailedUrls">The probes that it broke. Empty if a node could not load the files.</param>
/// <param name="Warnings">Those from the installation of the new files.</param>
internal sealed record ApplyFailure(
    IReadOnlyList<string> Reasons, IReadOnlyList<string> FailedUrls, IReadOnlyList<string> Warnings)
{
    /// <summary>No probe has failed, but a backend has lost its last server under <c>apply-confirm</c>.</summary>
    public bool HasLostBackend { get; init; }

    /// <summary>The trial has shown it, so no balancer has loaded the files.</summary>
    public bool IsBeforeLoad { get; init; }
}

/// <summary>What a node has made of <see cref="AppliedFiles"/>.</summary>
/// <param name="Applied">The stamp of that entry.</param>
/// <param name="IsInstalled">The files are in place, also if they could not be loaded.</param>
/// <param name="Kept">For people: where the copies of replaced edits are.</param>
internal sealed record InstallResult(
    long Applied, bool IsInstalled, string? Error, string? StandbyError = null, string? Kept = null)
{
    /// <summary>The waiting balancer fails because the node lacks an address. Null if it does not fail.</summary>
    public bool? LacksAddress { get; init; }

    /// <summary>For people: the files in whose place the balancer loads stored copies.</summary>
    public string? StoredCopies { get; init; }
}

/// <summary>The end of an apply. Until there is one, the apply is open, and the next one waits.</summary>
/// <param name="Applied">The stamp of the entry that it judges.</param>
/// <param name="Error">Null if the new files stay as they should.</param>
/// <param name="Nodes">The nodes that were online, and had a result.</param>
internal sealed record ApplyVerdict(
    long Applied, string? Error, IReadOnlyList<string> Warnings, IReadOnlyList<string> Nodes)
{
    public ProbeVerdict Probes { get; init; }

    /// <inheritdoc cref="ApplyEnd.HasDownBackend"/>
    public bool HasDownBackend { get; init; }
}

/// <summary>One node's copy of a <see cref="RevisionList"/> in the cluster's journal.</summary>
internal sealed record StoredRevisions(int Format, IReadOnlyList<Revision> Revisions)
{
    public const int CurrentFormat = 1;
}
