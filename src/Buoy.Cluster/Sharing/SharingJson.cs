using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Buoy.Replication;

namespace Buoy.Cluster.Sharing;

/// <summary>The version of a resource's files that was applied last.</summary>
/// <param name="Previous">The version that an undo returns to, or null if there is none.</param>
/// <param name="Nodes">
/// The nodes that the cluster had at that time. A node that is added later keeps its own files.
/// </param>
/// <param name="Packed">
/// A journal stamp taken before the files were read. If it is null, the entry's own stamp is used.
/// </param>
internal sealed record AppliedFiles(string Version, string? Previous, IReadOnlyList<uint> Nodes, long? Packed = null);

/// <summary>The result of installing <see cref="AppliedFiles"/> on one node.</summary>
/// <param name="Applied">The stamp of that entry.</param>
/// <param name="IsInstalled">Whether the files are in place, even if they could not be loaded.</param>
/// <param name="Kept">A message for the operator that says where the copies of overwritten edits are.</param>
internal sealed record InstallResult(
    long Applied, bool IsInstalled, string? Error, string? StandbyError = null, string? Kept = null);

/// <summary>JSON of the entries in the cluster's journal, and of a version's layout.</summary>
[JsonSerializable(typeof(AppliedFiles))]
[JsonSerializable(typeof(InstallResult))]
[JsonSerializable(typeof(Dictionary<string, PathFacts>))]
internal sealed partial class SharingJson : JsonSerializerContext
{
    /// <summary>
    /// Returns null if there is no entry, or if it cannot be parsed because a later release wrote it.
    /// </summary>
    public static T? Read<T>(Frame? entry, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return entry is null ? null : JsonSerializer.Deserialize(entry.Body.Span, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
