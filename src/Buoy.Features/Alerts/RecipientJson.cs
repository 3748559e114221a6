using System.Text.Json.Serialization;

namespace Buoy.Features.Alerts;

/// <summary>The output of <c>buoy alert</c>. Scripts read it, so no property may be renamed.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(List<ListedRecipient>))]
internal sealed partial class RecipientJson : JsonSerializerContext;
