using System.Text.Json.Serialization;

namespace Buoy.Daily;

/// <summary>Scripts read these, so no property is ever renamed.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(List<ListedNode>))]
[JsonSerializable(typeof(List<ListedServer>))]
[JsonSerializable(typeof(List<Service.Verdicts.FloatingIpSummary>))]
[JsonSerializable(typeof(List<Service.Verdicts.ProbeSummary>))]
[JsonSerializable(typeof(List<Control.FailoverRecord>))]
[JsonSerializable(typeof(Check.CheckReport))]
[JsonSerializable(typeof(Drill.DrillReport))]
internal sealed partial class DailyJson : JsonSerializerContext;
