using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Traffic;

/// <summary>Asks the daemon what clients have got, for the commands and the console.</summary>
internal static class TrafficClient
{
    public const string Commit = "commit", Failover = "failover";

    /// <summary>Throws <see cref="CibException"/>.</summary>
    public static TrafficAnswer Ask(ControlConnection daemon, TrafficQuery query)
    {
        string body = JsonSerializer.Serialize(query, TrafficJson.Default.TrafficQuery);
        string json = daemon.Call(ControlCommand.Traffic, body);
        return JsonSerializer.Deserialize(json, TrafficJson.Default.TrafficAnswer)!;
    }

    /// <summary>Adds the commits and failovers of the answer's time, as far as the cluster still lists them.</summary>
    public static TrafficAnswer WithEvents(ControlConnection daemon, TrafficAnswer answer)
    {
        var facts = JsonSerializer.Deserialize(daemon.Call(ControlCommand.Facts), ControlJson.Default.FactsReport)!;
        var revisions = (facts.Membership.Sharing?.Revisions ?? []).SelectMany(static report => report.Revisions);
        var moves = facts.Failovers.Where(static record => record.Starts.Any() || record.OutageMs is > 0);
        var events = revisions.Select(EventOf).Concat(moves.Select(EventOf));

        // The answer ends with a whole second.
        return answer with
        {
            Events = [.. events.Where(e => e.At >= answer.From && e.At < answer.To.AddSeconds(1)).OrderBy(e => e.At)],
        };
    }

    private static TrafficEvent EventOf(Revision revision)
    {
        string by = revision.User is null ? "" : $" by {revision.User}";
        string fate = revision.WentBack ? ", which went back" : "";
        return new(revision.At, Commit, $"revision {revision.Number} ({revision.How}{by}){fate}");
    }

    private static TrafficEvent EventOf(FailoverRecord record)
    {
        string outage = record.OutageMs is > 0 and var ms ? $", with an outage of {TrafficText.Time(ms)}" : "";
        string kind = record.IsUnplanned ? "a failover" : "a move or a start";
        return new(record.At, Failover, $"{kind}: {record.Cause}{outage}");
    }
}
