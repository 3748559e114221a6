using System.Text.Json.Serialization;

namespace Buoy.Features.Daily;

/// <summary>The JSON output of the commands. Scripts read it, so no property may be renamed.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(List<Control.BlockedNetwork>))]
[JsonSerializable(typeof(List<ListedNode>))]
[JsonSerializable(typeof(List<ListedServer>))]
[JsonSerializable(typeof(List<Sites.ListedSite>))]
[JsonSerializable(typeof(List<Alerts.ListedRecipient>))]
[JsonSerializable(typeof(List<Apply.ListedRevision>))]
[JsonSerializable(typeof(List<Service.Verdicts.FloatingIpSummary>))]
[JsonSerializable(typeof(List<Service.Verdicts.ProbeSummary>))]
[JsonSerializable(typeof(List<Control.FailoverRecord>))]
[JsonSerializable(typeof(Control.UrlExplanation))]
[JsonSerializable(typeof(Check.CheckReport))]
[JsonSerializable(typeof(Drill.DrillReport))]
internal sealed partial class DailyJson : JsonSerializerContext;
