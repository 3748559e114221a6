using System.Text.Json.Serialization;

namespace Buoy.Features.Floor;

/// <summary>The lower layers' records as JSON output. Scripts read it, so no property may be renamed.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(List<Control.BlockedNetwork>))]
[JsonSerializable(typeof(List<Service.Verdicts.FloatingIpSummary>))]
[JsonSerializable(typeof(List<Service.Verdicts.ProbeSummary>))]
[JsonSerializable(typeof(List<Control.FailoverRecord>))]
[JsonSerializable(typeof(Control.UrlExplanation))]
internal sealed partial class CommandJson : JsonSerializerContext;
