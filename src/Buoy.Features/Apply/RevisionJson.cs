using System.Text.Json.Serialization;

namespace Buoy.Features.Apply;

/// <summary>The output of <c>buoy revisions</c>. Scripts read it, so no property may be renamed.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(List<ListedRevision>))]
internal sealed partial class RevisionJson : JsonSerializerContext;
