using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Buoy.Replication;

namespace Buoy.Features.Floor;

/// <summary>Reads the JSON body of an entry or an event of the journal.</summary>
internal static class FrameJson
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
