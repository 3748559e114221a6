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

    /// <summary>This node names the version before the last one that was applied.</summary>
    public const string Previous = "files-previous";

    /// <summary>Each node says how its files differ from a version.</summary>
    public const string Compare = "files-compare";

    /// <summary>Each node also checks that it could install and load the version. Nothing changes.</summary>
    public const string Stage = "files-stage";

    /// <summary>The version becomes the cluster's. Each node installs and loads it, an absent one later.</summary>
    public const string Commit = "files-commit";

    /// <summary>Each node installs the version, and loads nothing.</summary>
    public const string Copy = "files-copy";

    /// <summary>Begins the error of a node on which the resource has not been probed yet.</summary>
    public const string NoBalancer = "it has no built-in balancer";
}

/// <param name="Resource">A balancer resource; null: the only one, or none for a single file.</param>
/// <param name="Version">Identifies a set of files.</param>
public sealed record FileRequest(string? Resource = null, string? Version = null)
{
    /// <summary>The one file that is to be packed.</summary>
    public string? File { get; init; }

    /// <summary>The version that an undo returns to. Empty: none. Null: that of the last apply.</summary>
    public string? Previous { get; init; }

    /// <summary>Null: all.</summary>
    public IReadOnlyList<string>? Nodes { get; init; }

    /// <summary>Private keys are packed too, if the ring is encrypted.</summary>
    public bool WithKeys { get; init; }

    /// <summary>Null: the version may replace newer files, as an undo does.</summary>
    public FileTimes? Times { get; init; }

    /// <summary>The addresses that a bind line may have although a node lacks them. Null: all.</summary>
    public IReadOnlyList<string>? ExpectedAddresses { get; init; }

    /// <summary>No commit follows, so a stage touches no directory of the balancer.</summary>
    public bool IsDryRun { get; init; }
}

/// <summary>Whether the files on a node's disk have served clients.</summary>
/// <param name="Disk">A digest of those files, which is the same on any node.</param>
/// <param name="Serving">Likewise of what its balancer serves. Null: the resource is not started there.</param>
/// <param name="Served">Of what it has served lately, since its daemon started.</param>
/// <param name="Edited">A file that the version would replace, and that has changed since the last apply.</param>
public sealed record FileUse(string Disk, string? Serving, IReadOnlyList<string> Served, string? Edited);

/// <summary>How old the files of a version are. Times are nanoseconds since 1970.</summary>
/// <param name="Node">Where it was packed.</param>
/// <param name="Changed">By path: the last change on that node.</param>
public sealed record FileTimes(uint Node, long Packed, IReadOnlyDictionary<string, long> Changed);

/// <param name="Error">Null: it went well.</param>
public sealed record FileResponse(string Node, string? Error = null)
{
    public string? Resource { get; init; }

    /// <summary>What was packed; after a stage, the node's present files if they differ.</summary>
    public string? Version { get; init; }

    /// <summary>For people; empty: the files are the same.</summary>
    public string Difference { get; init; } = "";

    /// <summary>For people; null: the node's balancer has loaded the node's files, or there is none.</summary>
    public string? Unloaded { get; init; }

    /// <summary>After a stage: the node serves, and would load another haproxy.cfg, not only its other files.</summary>
    public bool ChangesConfiguration { get; init; }

    /// <summary>After a stage: the waiting balancer's failure is older than its haproxy.cfg.</summary>
    public bool HasFailedBeforeEdit { get; init; }

    /// <summary>Of what was packed.</summary>
    public FileTimes? Times { get; init; }

    /// <summary>What was packed has the content of the last apply.</summary>
    public bool IsApplied { get; init; }

    /// <summary>A commit would neither write nor load anything on the node. Release 0.2.0 never says so.</summary>
    public bool IsCurrent { get; init; }

    /// <summary>After a stage. Null from a node with 0.6.0 or earlier.</summary>
    public FileUse? Use { get; init; }

    /// <summary>After a stage: a version of what the node serves. It is kept only while there are probes.</summary>
    public string? Snapshot { get; init; }

    /// <summary>After a stage: the node's clock.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>Beside the previous version: that of the last apply, if no reload has replaced it.</summary>
    public string? InEffect { get; init; }

    /// <summary>Why the waiting balancer does not start: after a stage with its own files, or with the committed.
    /// </summary>
    public string? StandbyError { get; init; }

    public IReadOnlyList<string>? Warnings { get; init; }
}

/// <summary>Whether the nodes would serve the same.</summary>
/// <param name="Nodes">Those whose files were compared.</param>
/// <param name="Files">How many files this node's configurations name.</param>
public sealed record SharingReport(
    IReadOnlyList<string> Nodes, int Files, IReadOnlyList<FileDifference> Differences,
    IReadOnlyList<SharingProblem> Problems)
{
    /// <summary>The states of the servers that <c>buoy server</c> keeps out. Null: a daemon up to 0.7.0.</summary>
    public IReadOnlyDictionary<string, string>? HeldServers { get; init; }
}

/// <summary>A file that is not the same on all nodes.</summary>
/// <param name="Digests">By node; empty where the node has no such file, or its configuration does not name it.</param>
public sealed record FileDifference(string Resource, string File, IReadOnlyDictionary<string, string> Digests)
{
    /// <summary>It is outside the directories in which <c>buoy apply</c> may write on this node.</summary>
    public bool IsOutside { get; init; }
}

/// <param name="Kind">A label for metrics: apply, unloaded, variables, overflow, secrets.</param>
public sealed record SharingProblem(string Resource, string Node, string Kind, string Text);

/// <summary>Source-generated JSON of <see cref="FileCommand"/>.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(FileRequest))]
[JsonSerializable(typeof(List<FileResponse>))]
public sealed partial class FileJson : JsonSerializerContext;
