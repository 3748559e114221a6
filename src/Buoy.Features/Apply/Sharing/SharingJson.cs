using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Trees;
using Buoy.Replication;

namespace Buoy.Features.Apply.Sharing;

/// <summary>JSON of the entries in the cluster's journal, and of a version's layout.</summary>
[JsonSerializable(typeof(Commit))]
[JsonSerializable(typeof(EarlierApply))]
[JsonSerializable(typeof(StoredRefusals))]
[JsonSerializable(typeof(List<string>))]
[JsonSerializable(typeof(Dictionary<string, DiskNote>))]
[JsonSerializable(typeof(InstallResult))]
[JsonSerializable(typeof(ApplyVerdict))]
[JsonSerializable(typeof(StoredRevisions))]
[JsonSerializable(typeof(VersionManifest))]
[JsonSerializable(typeof(List<CertificateRenewal>))]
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
