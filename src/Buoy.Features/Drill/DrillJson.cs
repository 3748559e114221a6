using System.Text.Json.Serialization;

namespace Buoy.Features.Drill;

/// <summary>The output of <c>buoy drill</c>. Scripts read it, so no property may be renamed.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(DrillReport))]
internal sealed partial class DrillJson : JsonSerializerContext;
