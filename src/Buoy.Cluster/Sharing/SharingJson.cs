using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Buoy.Replication;

namespace Buoy.Cluster.Sharing;

/// <summary>The version of a resource's files that was applied last.</summary>
/// <param name="Previous">What an undo returns to; null: nothing.</param>
/// <param name="Nodes">Those that the cluster had then. A node that is added later keeps its files.</param>
/// <param name="Packed">A stamp from before the files were read; null: the entry's own stands in.</param>
internal sealed record AppliedFiles(string Version, string? Previous, IReadOnlyList<uint> Nodes, long? Packed = null);

/// <summary>What a node has made of <see cref="AppliedFiles"/>.</summary>
/// <param name="Applied">The stamp of that entry.</param>
/// <param name="IsInstalled">The files are in place, also if they could not be loaded.</param>
/// <param name="Kept">For people: where the copies of replaced edits are.</param>
internal sealed record InstallResult(
    long Applied, bool IsInstalled, string? Error, string? StandbyError = null, string? Kept = null);

/// <summary>JSON of the entries in the cluster's journal, and of a version's layout.</summary>
[JsonSerializable(typeof(AppliedFiles))]
[JsonSerializable(typeof(InstallResult))]
[JsonSerializable(typeof(Dictionary<string, PathFacts>))]
internal sealed partial class SharingJson : JsonSerializerContext
{
    /// <summary>Null: there is no entry, or it is of a later release.</summary>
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
