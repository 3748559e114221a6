using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Alerts.Planning;
using Buoy.Features.Floor;
using Buoy.Features.Status;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Alerts;

/// <summary>Gets the status for the alerts with the code of <c>buoy status</c>, so the two cannot differ.</summary>
internal static class StatusSampler
{
    /// <summary>Returns null if the daemon does not respond.</summary>
    public static StatusSample? Sample(DaemonCall call)
    {
        try
        {
            var (facts, summary) = StatusQuery.AskWithFacts(call);
            return Of(facts, summary, DateTimeOffset.Now.Offset);
        }
        catch (CibException)
        {
            return null;
        }
    }

    private static StatusSample Of(ClusterFacts facts, ServiceSummary summary, TimeSpan offset) => new(
        facts.Membership.ClusterName, summary, [summary.FirstLine(), .. StatusCommand.ProblemLines(summary)],
        () => JsonSerializer.Serialize(summary, SummaryJson.Default.ServiceSummary))
    {
        Incidents = Incident.Of(facts.Failovers, facts.Membership.Sharing?.Revisions ?? [], offset),
    };
}
