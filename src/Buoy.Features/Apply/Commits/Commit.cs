using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

/// <summary>
/// A decision on the files that all nodes serve. Each node publishes its last one, and the latest of those is the head.
/// </summary>
/// <param name="Id">A stamp of the cluster's journal.</param>
/// <param name="Node">The node that has made it.</param>
/// <param name="Version">Names the files in the nodes' stores.</param>
/// <param name="Content">The <see cref="Revision.Content"/> of those files.</param>
internal sealed record Commit(long Id, uint Node, string Version, string Content, CommitHistory History)
{
    public const int CurrentFormat = 1;

    public int Format { get; init; }

    /// <summary>The id of the head that it has followed, or 0.</summary>
    public long Parent { get; init; }

    /// <summary>It only records what a start has loaded. Each node keeps the files that it has.</summary>
    public bool IsStart { get; init; }

    /// <summary>Another program serves from the disk, so no node has a tree until a start records one.</summary>
    public bool HasLapsed { get; init; }

    /// <summary>The files and directories that the balancer gets with <c>-f</c>.</summary>
    public string? Configuration { get; init; }

    /// <summary>By node: the tree that is ready for it. The other nodes make theirs from the version.</summary>
    public IReadOnlyDictionary<string, string>? Trees { get; init; }

    /// <summary>They are part of this entry, so that no crash can list other files than those that serve.</summary>
    public required IReadOnlyList<Revision> Revisions { get; init; }

    /// <summary>Null if it needs no verdict.</summary>
    public ApplyRun? Run { get; init; }

    public static Commit? HeadOf(IEnumerable<Commit> commits) =>
        commits.MaxBy(static commit => (!commit.IsFirst(), commit.Id));

    /// <summary>Nothing was committed before it, so it yields to any other history.</summary>
    public bool IsFirst() => IsStart && Parent == 0;
}

/// <summary>What two commits of different partitions need for their merge.</summary>
/// <param name="Root">The id of the first commit.</param>
/// <param name="Seen">By node: its latest commit that this history includes.</param>
/// <param name="Marks">The last change of each file, until all nodes have had it.</param>
internal sealed record CommitHistory(long Root, IReadOnlyDictionary<uint, long> Seen, IReadOnlyList<FileMark> Marks)
{
    /// <summary>The id of the last apply. It ends the differences between nodes that nobody has declared.</summary>
    public long WholeAt { get; init; }

    /// <summary>The nodes of the first commit. Their first start reads their own disk.</summary>
    public required IReadOnlyList<uint> Founders { get; init; }

    public required IReadOnlyList<FileConflict> Conflicts { get; init; }

    public bool Includes(uint node, long commit) => Seen.GetValueOrDefault(node) >= commit;

    public IEnumerable<FileMark> InEffect() => Marks.Where(static mark => !mark.IsTakenBack);
}

/// <summary>A change of one file.</summary>
/// <param name="Digest">Empty if the file was removed.</param>
internal sealed record FileMark(string Path, string Digest, long Commit, uint Node)
{
    /// <summary>The digest that the file had on the nodes that have missed all its marked changes.</summary>
    public string? Was { get; init; }

    public bool HadQuorum { get; init; }

    public string? User { get; init; }

    public bool IsTakenBack { get; init; }
}

/// <summary>The changes of one commit that were acknowledged, and are not in effect.</summary>
internal sealed record FileConflict(long Commit, IReadOnlyList<FileMark> Lost)
{
    /// <summary>For people, in the form of the CIB's conflicts.</summary>
    public string Id() => $"{(uint)(Commit >> 12):x8}";

    public static IEnumerable<FileConflict> Of(IEnumerable<FileMark> lost) =>
        lost.GroupBy(static mark => mark.Commit).Select(static same => new FileConflict(same.Key, [.. same]));
}

/// <summary>
/// All that a node needs to judge a commit and to take it back. It is part of the commit, so no node can install the
/// files without knowing it.
/// </summary>
/// <param name="Id">That of the request. It stays the same when the commit goes back or is tried again.</param>
/// <param name="Node">The node that judges it while that node is online.</param>
/// <param name="How">One of <see cref="RevisionCause"/>.</param>
/// <param name="Content">The <see cref="Revision.Content"/> of the files that were asked for.</param>
internal sealed record ApplyRun(long Id, uint Node, string How, string Content)
{
    public string? User { get; init; }

    public bool IsForced { get; init; }

    /// <summary>All nodes had these files already.</summary>
    public bool IsIdle { get; init; }

    /// <summary>It had stayed, and is judged again for an active node that was offline then.</summary>
    public bool IsLate { get; init; }

    /// <summary>Null if nothing has served before.</summary>
    public WayBack? WayBack { get; init; }

    /// <summary>Null if there is nothing to compare the new files with.</summary>
    public TrialBaseline? Baseline { get; init; }

    /// <summary>The nodes whose waiting balancer failed with its old files too.</summary>
    public IReadOnlyList<string>? BrokenStandbys { get; init; }

    /// <summary>The passive nodes that could not take the files, and catch up when they can.</summary>
    public IReadOnlyList<string>? Lagging { get; init; }

    public IReadOnlyList<CertificateRenewal>? Renewals { get; init; }

    /// <summary>The edits that it carries. They count as refused if it goes back.</summary>
    public IReadOnlyList<ChangedFile>? Edits { get; init; }

    /// <summary>Why these files had gone back, before the previous ones failed in the same way.</summary>
    public ClientJump? Unrelated { get; init; }

    /// <summary>If this is set, the commit is the way back.</summary>
    public ApplyFailure? Failure { get; init; }
}

/// <param name="Trees">By node: the tree that it has served. The node keeps it, so going back writes nothing.</param>
internal sealed record WayBack(
    string Version, string Content, CommitHistory History, IReadOnlyDictionary<string, string> Trees);

/// <summary>Why a commit goes back.</summary>
/// <param name="FailedUrls">The probes that it broke. Empty if something else was the reason.</param>
/// <param name="Warnings">Those from the installation of the new files.</param>
internal sealed record ApplyFailure(
    IReadOnlyList<string> Reasons, IReadOnlyList<string> FailedUrls, IReadOnlyList<string> Warnings)
{
    /// <summary>No probe has failed, but a backend has lost its last server.</summary>
    public bool HasLostBackend { get; init; }

    /// <summary>Null unless real clients were the reason.</summary>
    public ClientJump? Clients { get; init; }

    /// <summary>With <see cref="Clients"/>: what is committed again if the previous files fail as well.</summary>
    public WayForward? Forward { get; init; }
}

/// <param name="Trees">By node: the tree that it has staged.</param>
internal sealed record WayForward(PackedFiles Files, IReadOnlyDictionary<string, string>? Trees);

/// <summary>What a node has made of a <see cref="Commit"/>.</summary>
/// <param name="Applied">The commit's id, or 0 before the first one.</param>
/// <param name="IsInstalled">The node's next balancer loads the files, also if the running one could not.</param>
/// <param name="Kept">For people: where the copies of replaced edits are.</param>
internal sealed record InstallResult(
    long Applied, bool IsInstalled, string? Error, string? StandbyError = null, string? Kept = null)
{
    /// <summary>For people: what could not be written to the node's disk.</summary>
    public string? DiskNote { get; init; }

    /// <summary>The node has had its first start, so it reads its whole disk no more.</summary>
    public bool HasStarted { get; init; }

    /// <summary>The files that are this node's own without being declared so.</summary>
    public IReadOnlyList<string>? Own { get; init; }
}

/// <summary>The end of a commit. Until there is one, the commit is open, and the next one waits.</summary>
/// <param name="Applied">The id of the commit that it judges.</param>
/// <param name="Error">Null if the new files stay as they should.</param>
/// <param name="Nodes">The nodes that were online, and had a result.</param>
internal sealed record ApplyVerdict(
    long Applied, string? Error, IReadOnlyList<string> Warnings, IReadOnlyList<string> Nodes)
{
    public ProbeVerdict Probes { get; init; }

    /// <inheritdoc cref="ApplyEnd.HasDownBackend"/>
    public bool HasDownBackend { get; init; }

    /// <inheritdoc cref="ApplyEnd.HasUncheckedBackend"/>
    public bool HasUncheckedBackend { get; init; }
}

/// <summary>One node's copy of a <see cref="RevisionList"/> in the cluster's journal.</summary>
internal sealed record StoredRevisions(int Format, IReadOnlyList<Revision> Revisions)
{
    public const int CurrentFormat = 1;
}
