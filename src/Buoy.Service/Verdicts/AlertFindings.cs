using System.Globalization;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Service.Verdicts;

/// <summary>What the alerts add to the status. Any user may read it, so a recipient has only its kind and id.</summary>
public static class AlertFindings
{
    /// <summary>Describes the recipients and a mute. Returns null if there is no recipient.</summary>
    public static string? Describe(AlertReport? report, DateTimeOffset now)
    {
        if (report is null)
        {
            return null;
        }

        string recipients = $"to {string.Join(", ", report.Recipients)}";
        if (report.MutedUntil <= now.ToUnixTimeSeconds())
        {
            return recipients;
        }

        var end = CibTime.FromUnix(report.MutedUntil).ToOffset(now.Offset);
        return $"muted until {end.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)}; then {recipients}";
    }

    internal static IEnumerable<Finding> Of(AlertReport? report) =>
        from failure in report?.Failures ?? []
        group failure by failure.Recipient into nodes
        let errors = nodes.GroupBy(static node => node.Error, static node => node.Node)
        select Finding.Warning(Reason.AlertFails, $"Alerts do not reach {nodes.Key}",
            $"{string.Join(". ", errors.Select(static same => $"On {Finding.And(same)}: {same.Key}"))}.",
            "Repair that, or remove the recipient. To try it at once: buoy alert test");
}
