using System.Text.Json.Serialization;

namespace Buoy.Features.Sites;

/// <summary>The output of <c>buoy site</c>. Scripts read it, so no property may be renamed.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(List<ListedSite>))]
internal sealed partial class SiteJson : JsonSerializerContext;
