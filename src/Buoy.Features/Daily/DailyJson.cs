using System.Text.Json.Serialization;

namespace Buoy.Features.Daily;

/// <summary>The lists of nodes and servers. Scripts read it, so no property may be renamed.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(List<ListedNode>))]
[JsonSerializable(typeof(List<ListedServer>))]
internal sealed partial class DailyJson : JsonSerializerContext;
