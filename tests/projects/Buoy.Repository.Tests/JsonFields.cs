using System.Text.Json.Serialization.Metadata;
using Buoy.Control;
using Buoy.Features.Apply;
using Buoy.Features.Check;
using Buoy.Features.Daily;
using Buoy.Features.Drill;
using Buoy.Features.Floor;
using Buoy.Features.Status;

namespace Buoy.Repository.Tests;

/// <summary>What the commands print with <c>--json</c>, according to the serializers that they use.</summary>
internal static class JsonFields
{
    public static JsonTypeInfo Status => SummaryJson.Default.ServiceSummary;

    /// <summary>Lines such as "json status .floating_ips[].address string".</summary>
    public static IEnumerable<string> All()
    {
        var daily = DailyJson.Default;
        var common = CommandJson.Default;
        (string Command, JsonTypeInfo Output)[] commands =
        [
            ("status", Status), ("node list", daily.ListListedNode), ("server list", daily.ListListedServer),
            ("address list", common.ListFloatingIpSummary), ("probe list", common.ListProbeSummary),
            ("history", common.ListFailoverRecord), ("check", CheckJson.Default.CheckReport),
            ("drill", DrillJson.Default.DrillReport), ("revisions", RevisionJson.Default.ListListedRevision),
            ("drain", ControlJson.Default.ListDrainReport),
        ];
        return commands.SelectMany(static c => Below("", c.Output).Select(field => $"json {c.Command} {field}"));
    }

    private static IEnumerable<string> Below(string path, JsonTypeInfo info)
    {
        JsonTypeInfo Of(Type type) => info.Options.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        return info.Kind switch
        {
            JsonTypeInfoKind.Object => info.Properties.Where(static p => p.Get is not null)
                .SelectMany(p => Below($"{path}.{p.Name}", Of(p.PropertyType))),
            JsonTypeInfoKind.Enumerable => Below($"{path}[]", Of(info.ElementType!)),
            JsonTypeInfoKind.Dictionary => Below($"{path}.*", Of(info.ElementType!)),
            _ when info.Type.IsEnum => Enum.GetValues(info.Type).Cast<object>()
                .Select(value => $"{path} {System.Text.Json.JsonSerializer.Serialize(value, info)}"),
            _ => [$"{path} {KindOf(info.Type)}"],
        };
    }

    private static string KindOf(Type type) => type switch
    {
        _ when type == typeof(bool) => "boolean",
        { IsPrimitive: true } => "number",
        _ => "string",
    };
}
