using System.Globalization;
using System.Text.Json.Nodes;
using Buoy.Features.Witness.Protocol;

namespace Buoy.Features.Witness;

/// <summary>
/// Reads and writes the JSON of a Lease of <c>coordination.k8s.io/v1</c>. Values for which its spec has no field are
/// stored as annotations.
/// </summary>
public static class LeaseJson
{
    private const string Node = "buoy-node-", Token = "buoy/token-ms", Long = "buoy/long", Wanted = "buoy/wanted",
        Write = "buoy/write", Cluster = "buoy/cluster";

    /// <exception cref="FormatException">The object is not a Lease, or another program holds it.</exception>
    public static LeaseState Read(JsonObject lease)
    {
        string version = Version(lease)
            ?? throw new FormatException("the response has no resourceVersion, expected a Lease");
        uint owner = 0;
        if (Text(lease, "spec", "holderIdentity") is { Length: > 0 } name
            && !(name.StartsWith(Node, StringComparison.Ordinal) && uint.TryParse(name[Node.Length..], out owner)))
        {
            throw new FormatException($"the Lease is held by '{name}', expected one that no other program uses");
        }

        return new LeaseState(
            version, new LeaseTerms(owner, int.TryParse(Annotation(lease, Token), out int ms) ? ms : 0,
            owner != 0 && Annotation(lease, Long) == "true", Annotation(lease, Wanted) == "true"));
    }

    /// <summary>The merge patch of a write. Duration and time are for people: no node reads them.</summary>
    public static JsonObject Patch(WriteLease write)
    {
        var settings = write.Spec;
        var patch = Patch(write.Version, new JsonObject
        {
            [Token] = settings.TokenMs.ToString(CultureInfo.InvariantCulture),
            [Long] = settings.IsLong ? "true" : null,
            [Wanted] = settings.IsWanted ? "true" : null,
        });
        patch["spec"] = new JsonObject
        {
            ["holderIdentity"] = $"{Node}{settings.Holder}",
            ["leaseDurationSeconds"] = Math.Max(1, (settings.TokenMs + 999) / 1000),
            ["renewTime"] = DateTime.UtcNow.ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'", CultureInfo.InvariantCulture),
        };
        return patch;
    }

    /// <summary>Returns the merge patch that reserves a Lease for one cluster.</summary>
    /// <exception cref="FormatException">The Lease belongs to another cluster.</exception>
    public static JsonObject Reserve(JsonObject lease, string cluster)
    {
        if (Annotation(lease, Cluster) is { } other && other != cluster)
        {
            throw new FormatException($"the Lease belongs to the cluster {other}, and this is {cluster}: give each "
                + $"its own, or remove the annotation {Cluster}");
        }

        return Patch(Read(lease).Version, new JsonObject { [Cluster] = cluster });
    }

    /// <summary>Returns the resourceVersion of a Lease or a patch, or null if it has none.</summary>
    public static string? Version(JsonNode? lease) => Text(lease, "metadata", "resourceVersion");

    /// <summary>A copy with a merge patch applied (RFC 7386). Labels and others' annotations stay.</summary>
    public static JsonNode? Merge(JsonNode? old, JsonNode? patch)
    {
        if (patch is not JsonObject changes)
        {
            return patch?.DeepClone();
        }

        var merged = old?.DeepClone() as JsonObject ?? [];
        foreach (var (name, value) in changes)
        {
            merged[name] = Merge(merged[name], value);
            if (value is null)
            {
                merged.Remove(name);
            }
        }

        return merged;
    }

    /// <summary>Returns the string at a path of property names, or null if there is none.</summary>
    public static string? Text(JsonNode? node, params string[] path)
    {
        if (path.Aggregate(node, static (n, key) => (n as JsonObject)?[key]) is JsonValue value
            && value.TryGetValue(out string? text))
        {
            return text;
        }

        return null;
    }

    private static JsonObject Patch(string version, JsonObject notes)
    {
        // Make every write change something. Otherwise Kubernetes keeps the resourceVersion, and the other node would
        // miss a renewal.
        notes[Write] = version;
        return new() { ["metadata"] = new JsonObject { ["resourceVersion"] = version, ["annotations"] = notes } };
    }

    private static string? Annotation(JsonObject lease, string name) => Text(lease, "metadata", "annotations", name);
}
