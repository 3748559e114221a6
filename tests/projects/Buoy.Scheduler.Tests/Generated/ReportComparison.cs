using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Scheduler.Output;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>All that crm_simulate says of a CIB, status and transition graph included, beside what we say.</summary>
internal static partial class ReportComparison
{
    public static string[] Differences(string theirs, string graph, XElement cib)
    {
        SimulateReport report;
        try
        {
            report = SimulateReport.Create(cib, WideCib.Now, PosixRegex.Match);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return [$"crash {e}"];
        }

        var all = new List<string>();
        string[] ours = Lines(report.Text), wanted = Lines(theirs);
        string[] titles = ["Transition Summary:", "Executing Cluster Transition:", "Current cluster status:",
            "Revised Cluster Status:"];
        string[] names = ["summary", "action", "status", "revised"];
        for (int i = 0; i < titles.Length; i++)
        {
            AddDifferences(names[i], Part(wanted, titles[i]), Part(ours, titles[i]), all);
        }

        (List<string> nodes, List<string> edges) = SchedulerCase.Graph(XElement.Parse(graph));
        (List<string> ourNodes, List<string> ourEdges) = SchedulerCase.Graph(
            XElement.Parse(GraphXml.Write(report.Transition)));
        AddDifferences("node", nodes.Order(StringComparer.Ordinal), ourNodes.Order(StringComparer.Ordinal), all);
        AddDifferences("edge", edges.Order(StringComparer.Ordinal), ourEdges.Order(StringComparer.Ordinal), all);
        return [.. all];
    }

    public static List<string> ScoreDifferences(string theirs, XElement cib)
    {
        static string[] Scores(string text) => [.. text.Split('\n').Where(l => l.Contains(" score on "))
            .Select(l => l[(l.IndexOf(": ", StringComparison.Ordinal) + 2)..])];
        var all = new List<string>();
        AddDifferences("score", Scores(theirs), Scores(SimulateReport.Create(
            cib, WideCib.Now, PosixRegex.Match).Scores), all);
        return all;
    }

    /// <summary>
    /// The report's lines; 3.0 calls maintenance by its name where 2.1 says unmanaged, and writes return codes large.
    /// </summary>
    public static string[] Lines(string text) => [.. text.Split('\n')
        .Select(l => Blanks().Replace(l, " ").Trim().Replace("maintenance)", "unmanaged)")
            .Replace("(maintenance", "(unmanaged")
            .Replace("(not installed)", "(Not installed)").Replace("(invalid parameter)", "(Invalid parameter)"))
        .Where(l => l.Length > 0 && !l.StartsWith("Using the original", StringComparison.Ordinal)
            && !l.StartsWith("Setting effective", StringComparison.Ordinal) && !Logged().IsMatch(l))];

    private static string[] Part(string[] lines, string title)
    {
        string[] from = [.. lines.SkipWhile(l => l != title).Skip(1)];
        return [.. from.TakeWhile(l => l.StartsWith("* ", StringComparison.Ordinal) || !l.EndsWith(':'))];
    }

    private static void AddDifferences(
        string what, IEnumerable<string> theirs, IEnumerable<string> ours, List<string> into)
    {
        if (theirs.SequenceEqual(ours))
        {
            return;
        }

        int before = into.Count;
        var rest = new List<string>(ours);
        into.AddRange(theirs.Where(l => !rest.Remove(l)).Select(l => $"{what} - {l}"));
        into.AddRange(rest.Select(l => $"{what} + {l}"));
        if (into.Count == before)
        {
            into.Add($"{what} order of lines");
        }
    }

    /// <summary>A difference without what belongs to its case alone.</summary>
    public static string Kind(string difference) => Names().Replace(difference.Split('\n')[0], m => m.Value switch
    {
        "summary" or "action" or "status" or "revised" or "node" or "edge" or "crash" or "due" or "to" or "required"
            or "unrunnable" or "Start" or "Stop" or "Move" or "Restart" or "Recover" or "Promote" or "Demote"
            or "Migrate" or "Fence" or "blocked" or "availability" or "colocation" or "Pseudo" or "Resource"
            or "Cluster" or "start" or "stop" or "promote" or "monitor" or "demote" or "Unpromoted" or "Promoted"
            or "Stopped" or "Started" or "order" or "pseudo_event" or "rsc_op" or "no" or "quorum" => m.Value,
        _ => "x",
    });

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();

    /// <summary>What the original logs between the lines of its report.</summary>
    [GeneratedRegex("^(error|warning|notice|info|crit|debug):")]
    private static partial Regex Logged();

    [GeneratedRegex("[A-Za-z0-9_.:-]+")]
    private static partial Regex Names();
}
