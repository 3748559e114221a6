using System.Globalization;
using Spectre.Console;

namespace Buoy.Features.Demo;

/// <summary>The end of the demo's output: what the client measured.</summary>
internal static class DemoSummary
{
    public static Rows Table(IEnumerable<DemoOutcome> outcomes)
    {
        var table = new Table().Border(TableBorder.None);
        List<string> notes = ["\"ended\" counts streams, and \"delayed\" has the longest request in brackets."];
        table.AddColumns("event", "outage ms", "requests", "failed", "p99 ms", "ended", "delayed");
        table.Columns[0].NoWrap();
        foreach (var (name, recovered, seen, _) in outcomes)
        {
            string kinds = string.Join(", ", seen.Errors.Select(static e => $"{e.Key} {e.Value}"));
            if (seen.Failed != 0)
            {
                notes.Add($"Failed in \"{name}\": {kinds}.");
            }

            string label = recovered ? name : $"[red]{name}[/]";
            string delayed = seen.Delayed == 0 ? "0" : $"{seen.Delayed} ({Number(seen.LongestMs)} ms)";
            table.AddRow(
                label, Number(seen.OutageMs), Number(seen.Requests), Number(seen.Failed), Number(seen.P99Ms, "0.0"),
                Number(seen.LongEnded), delayed);
        }

        return new Rows(table, new Text(string.Join('\n', notes)));
    }

    /// <summary>Summarizes what clients noticed, separately for failures of API servers and for failovers.</summary>
    public static string Sentences(IReadOnlyList<DemoOutcome> outcomes)
    {
        if (outcomes.FirstOrDefault(static o => !o.Recovered) is { } broken)
        {
            return $"The service did not recover from \"{broken.Name}\": {Failed(outcomes)}.";
        }

        var ofServers = outcomes.ToLookup(static o => o.EndsServer);
        double outage = ofServers[false].Max(static o => o.Seen.OutageMs);
        return $"When API servers died, {Failed(ofServers[true])}, and {Ended(ofServers[true])} with those servers.\n"
            + $"Failovers cost {(outage > 0 ? $"at most {Number(outage)} ms" : "no outage")}: "
            + $"{Failed(ofServers[false])}, and {Ended(ofServers[false])}.";
    }

    private static string Failed(IEnumerable<DemoOutcome> outcomes) =>
        $"{outcomes.Sum(static o => o.Seen.Failed)} of {outcomes.Sum(static o => o.Seen.Requests)} requests failed";

    private static string Ended(IEnumerable<DemoOutcome> outcomes) => outcomes.Sum(static o => o.Seen.LongEnded) switch
    {
        0 => "no stream ended",
        1 => "1 stream ended",
        var count => $"{count} streams ended",
    };

    private static string Number(double value, string format = "0") =>
        value.ToString(format, CultureInfo.InvariantCulture);
}
