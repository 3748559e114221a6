using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>
/// The daemon's commands for the files that a balancer's configuration names. Body: JSON <see cref="FileRequest"/>.
/// Output: JSON list of <see cref="FileResponse"/>, one for each node that was asked.
/// </summary>
public static class FileCommand
{
    /// <summary>This node makes a version of a resource's files, or of one file.</summary>
    public const string Pack = "files-pack";

    /// <summary>Each node reports how its files differ from a version.</summary>
    public const string Compare = "files-compare";

    /// <summary>Each node also checks that it could install and load the version. Nothing changes.</summary>
    public const string Stage = "files-stage";

    /// <summary>Each node installs the version, and loads nothing.</summary>
    public const string Copy = "files-copy";

    /// <summary>
    /// The daemon carries a whole apply through. Body: <see cref="ApplyRequest"/>. Output: <see cref="ApplyProgress"/>.
    /// </summary>
    public const string Apply = "files-apply";

    /// <summary>This node asks a candidate of its files, or of a revision, for <see cref="FileRequest.Url"/>.</summary>
    public const string Explain = "files-explain";

    /// <summary>The prefix of the error from a node on which the resource has not been probed yet.</summary>
    public const string NoBalancer = "it has no built-in balancer";
}

/// <param name="Resource">A balancer resource. Null means the only one, or none if a single file is packed.</param>
/// <param name="Version">Identifies a set of files.</param>
public sealed record FileRequest(string? Resource = null, string? Version = null)
{
    /// <summary>The one file that is to be packed.</summary>
    public string? File { get; init; }

    /// <summary>The nodes to ask, or null for all.</summary>
    public IReadOnlyList<string>? Nodes { get; init; }

    /// <summary>Whether private keys are packed too, provided that the ring is encrypted.</summary>
    public bool WithKeys { get; init; }

    /// <summary>
    /// How old the version's files are. If this is null, the version may replace newer files, as an undo does.
    /// </summary>
    public FileTimes? Times { get; init; }

    /// <summary>
    /// The addresses that a bind line may use although a node does not have them. Null allows any address.
    /// </summary>
    public IReadOnlyList<string>? ExpectedAddresses { get; init; }

    /// <summary>Whether no commit will follow. Staging then touches none of the balancer's directories.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>A pack names the version of this revision, and reads no file.</summary>
    public int? Revision { get; init; }

    /// <summary>
    /// The version has served before, so stored copies may stand in for files that may not be written.
    /// </summary>
    public bool Restores { get; init; }

    /// <summary>The request has waited for an apply that went back. What that one has written is not newer.</summary>
    public bool FollowsRollback { get; init; }

    /// <summary>In a stage, each active node compares the version with its served files in candidates.</summary>
    public bool NeedsTrial { get; init; }

    public UrlRequest? Url { get; init; }
}

/// <summary>Whether the files on a node's disk have served clients.</summary>
/// <param name="Disk">A digest of those files, which is the same on any node.</param>
/// <param name="Serving">
/// The same digest of the files that the node's balancer serves with, or null if the resource is not started there.
/// </param>
/// <param name="Served">The digests of the files that it has served with lately, since its daemon started.</param>
/// <param name="Edited">A file that the version would replace, and that has changed since the last apply.</param>
public sealed record FileUse(string Disk, string? Serving, IReadOnlyList<string> Served, string? Edited);

/// <summary>How old the files of a version are. Times are nanoseconds since 1970.</summary>
/// <param name="Node">The node on which the version was packed.</param>
/// <param name="Changed">The time of each file's last change on that node, by path.</param>
public sealed record FileTimes(uint Node, long Packed, IReadOnlyDictionary<string, long> Changed);

/// <param name="Error">The error message, or null on success.</param>
public sealed record FileResponse(string Node, string? Error = null)
{
    public string? Resource { get; init; }

    /// <summary>
    /// The version that was packed. After staging, it is the version of the node's present files if they differ.
    /// </summary>
    public string? Version { get; init; }

    /// <summary>Describes for the user how the files differ. It is empty if they are the same.</summary>
    public string Difference { get; init; } = "";

    /// <summary>
    /// Tells the user that the node's balancer has not loaded the node's files. Null if it has, or if there is no
    /// balancer.
    /// </summary>
    public string? Unloaded { get; init; }

    /// <summary>
    /// After staging: whether the node is serving and would load a different haproxy.cfg, not just different auxiliary
    /// files.
    /// </summary>
    public bool ChangesConfiguration { get; init; }

    /// <summary>
    /// After staging: whether the passive node's balancer failed before its haproxy.cfg was last changed.
    /// </summary>
    public bool HasFailedBeforeEdit { get; init; }

    /// <summary>How old the files are that were packed.</summary>
    public FileTimes? Times { get; init; }

    /// <summary>Whether the packed version has the same content as the last apply.</summary>
    public bool IsApplied { get; init; }

    /// <summary>Whether a commit would neither write nor load anything on the node.</summary>
    public bool IsCurrent { get; init; }

    /// <summary>After staging: whether the node's files have served clients.</summary>
    public FileUse? Use { get; init; }

    /// <summary>After a stage: a version of what the node serves.</summary>
    public string? Snapshot { get; init; }

    /// <summary>After staging: the time on the node's clock.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>After staging: why the balancer on a passive node does not start with the node's own files.</summary>
    public string? StandbyError { get; init; }

    public IReadOnlyList<string>? Warnings { get; init; }

    /// <summary>The <see cref="Revision.Content"/> of what was packed.</summary>
    public string? Content { get; init; }

    /// <summary>
    /// Always true after a stage. A receiver may take a stage without it for one that has tried nothing.
    /// </summary>
    public bool KeepsRevisions { get; init; }

    /// <summary>After a stage on an active node: the certificates in use that the version renews.</summary>
    public IReadOnlyList<CertificateRenewal>? Renewals { get; init; }

    /// <summary>What the node's candidates have found. Null if it had nothing to try.</summary>
    public CandidateReport? Trial { get; init; }

    /// <summary>After a stage: one of the warnings is that clients would refuse a certificate.</summary>
    public bool BreaksCertificate { get; init; }

    /// <summary>The error is that the node does not know the resource.</summary>
    public bool LacksResource { get; init; }

    /// <summary>The error is that the node lacks the address of a bind line.</summary>
    public bool LacksAddress { get; init; }

    /// <summary>The error is that this file is newer on the node.</summary>
    public string? NewerFile { get; init; }
}

/// <summary>Whether the balancers of all nodes would serve the same configuration and files.</summary>
/// <param name="Nodes">The nodes whose files were compared.</param>
/// <param name="Files">How many files this node's configurations name.</param>
public sealed record SharingReport(
    IReadOnlyList<string> Nodes, int Files, IReadOnlyList<FileDifference> Differences,
    IReadOnlyList<SharingProblem> Problems)
{
    /// <summary>The states of the servers that <c>buoy server</c> keeps out of service.</summary>
    public IReadOnlyDictionary<string, string>? HeldServers { get; init; }

    /// <summary>One for each resource.</summary>
    public IReadOnlyList<RevisionReport>? Revisions { get; init; }
}

/// <summary>A file that is not the same on all nodes.</summary>
/// <param name="Digests">
/// The file's digest by node. It is empty if the node has no such file, or its configuration does not name it.
/// </param>
public sealed record FileDifference(string Resource, string File, IReadOnlyDictionary<string, string> Digests)
{
    /// <summary>
    /// Whether the file is outside the directories in which <c>buoy apply</c> may write on this node.
    /// </summary>
    public bool IsOutside { get; init; }
}

/// <param name="Kind">A label for metrics: apply, unloaded, variables, overflow, secrets.</param>
public sealed record SharingProblem(string Resource, string Node, string Kind, string Text);

/// <summary>Source-generated JSON of <see cref="FileCommand"/>.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(FileRequest))]
[JsonSerializable(typeof(ApplyRequest))]
[JsonSerializable(typeof(ApplyProgress))]
[JsonSerializable(typeof(List<FileResponse>))]
public sealed partial class FileJson : JsonSerializerContext;
