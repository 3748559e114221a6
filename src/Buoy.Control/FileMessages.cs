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

    /// <summary>Each node makes a version ready, and checks that it could load it. Nothing changes.</summary>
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

    /// <summary>In a stage, one of <see cref="RevisionCause"/>. An earlier release sends none.</summary>
    public string? How { get; init; }

    /// <summary>What the committing node has read from its disk. It has that node's own files too.</summary>
    public DraftTree? Draft { get; init; }

    /// <summary>
    /// The addresses that a bind line may use although a node does not have them. Null allows any address.
    /// </summary>
    public IReadOnlyList<string>? ExpectedAddresses { get; init; }

    /// <inheritdoc cref="ApplyRequest.RetiredNames"/>
    public IReadOnlyList<string>? RetiredNames { get; init; }

    /// <inheritdoc cref="ApplyRequest.CommandTimes"/>
    public IReadOnlyDictionary<string, long>? CommandTimes { get; init; }

    /// <summary>Whether no commit will follow. Staging then touches none of the balancer's directories.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>A pack names the version of this revision, and reads no file.</summary>
    public int? Revision { get; init; }

    /// <summary>In a stage, each active node compares the version with its served files in candidates.</summary>
    public bool NeedsTrial { get; init; }

    public UrlRequest? Url { get; init; }
}

public sealed record DraftTree(string Node, string Tree);

/// <param name="Error">The error message, or null on success.</param>
public sealed record FileResponse(string Node, string? Error = null)
{
    public string? Resource { get; init; }

    /// <summary>The version that was packed.</summary>
    public string? Version { get; init; }

    /// <summary>Describes for the user how the files differ. It is empty if they are the same.</summary>
    public string Difference { get; init; } = "";

    /// <summary>Tells the user that the node has an edit that is not committed. Null if it has none.</summary>
    public string? Unloaded { get; init; }

    /// <summary>Describes for the user how the version differs from what the node serves.</summary>
    public string? Uncommitted { get; init; }

    /// <summary>Whether the node serves these files already.</summary>
    public bool IsCurrent { get; init; }

    /// <summary>Whether a commit would change a file on the node's disk.</summary>
    public bool WritesDisk { get; init; }

    /// <summary>After a stage: the tree that is ready on the node.</summary>
    public string? Tree { get; init; }

    /// <summary>After a stage: the tree that the node's balancers load now.</summary>
    public string? ServedTree { get; init; }

    public string? ServedVersion { get; init; }

    /// <summary>After a stage: the resource is not started on the node. Null if the node has not responded.</summary>
    public bool? IsPassive { get; init; }

    /// <summary>After staging: the time on the node's clock.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>After staging: why the balancer on a passive node does not start with its present files.</summary>
    public string? StandbyError { get; init; }

    public IReadOnlyList<string>? Warnings { get; init; }

    /// <summary>Nothing here reads it, but a node of 0.10.0 refuses a commit if a staged response lacks it.</summary>
    public bool TakesCommits { get; init; }

    /// <summary>The error is that a node has come or gone.</summary>
    public bool IsInterrupted { get; init; }

    /// <summary>The error is that the node's check refuses the files.</summary>
    public bool IsInvalid { get; init; }

    /// <summary>That check refuses the files that the node has now as well.</summary>
    public bool WasInvalid { get; init; }

    /// <summary>After a stage: the files that the node loads and that no commit carries, such as its local ones.
    /// </summary>
    public IReadOnlyList<string>? Unshared { get; init; }

    /// <summary>After a stage that has failed: the files that the check has missed, and that the version lacks.
    /// </summary>
    public IReadOnlyList<string>? Missing { get; init; }

    /// <summary>The error is that the node lacks a key, which a ring without a cipher does not carry.</summary>
    public bool LacksKey { get; init; }

    /// <summary>The files that were written with their served content after their runtime command.</summary>
    public IReadOnlyList<string>? PutBack { get; init; }

    /// <summary>After a stage on an active node: a sentence for each name that loses its valid certificate.</summary>
    public IReadOnlyList<string>? LostCertificates { get; init; }

    /// <summary>After a stage on an active node: the certificates in use that the version renews.</summary>
    public IReadOnlyList<CertificateRenewal>? Renewals { get; init; }

    /// <summary>What the node's candidates have found. Null if it had nothing to try.</summary>
    public CandidateReport? Trial { get; init; }

    /// <summary>The error is that the node does not know the resource.</summary>
    public bool LacksResource { get; init; }

    /// <summary>The error is that the node lacks the address of a bind line.</summary>
    public bool LacksAddress { get; init; }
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

    /// <summary>The stamp of each of those states. It changes when the state is set anew.</summary>
    public IReadOnlyDictionary<string, long>? HeldStamps { get; init; }

    /// <summary>One for each resource.</summary>
    public IReadOnlyList<RevisionReport>? Revisions { get; init; }
}

/// <summary>A file that the nodes' balancers do not load alike.</summary>
/// <param name="Digests">
/// The file's digest by node. It is empty if the node has no such file, or its configuration does not name it.
/// </param>
public sealed record FileDifference(string Resource, string File, IReadOnlyDictionary<string, string> Digests);

/// <param name="Kind">A label for metrics: apply, unloaded, disk, variables, overflow, secrets.</param>
public sealed record SharingProblem(string Resource, string Node, string Kind, string Text)
{
    /// <summary>Why a commit has refused the edit. Null if none has.</summary>
    public string? Refusal { get; init; }

    /// <summary>The edit has removed a file, which the others may still name.</summary>
    public bool HasRemoved { get; init; }
}

/// <summary>Source-generated JSON of <see cref="FileCommand"/>.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(FileRequest))]
[JsonSerializable(typeof(ApplyRequest))]
[JsonSerializable(typeof(ApplyProgress))]
[JsonSerializable(typeof(List<FileResponse>))]
public sealed partial class FileJson : JsonSerializerContext;
