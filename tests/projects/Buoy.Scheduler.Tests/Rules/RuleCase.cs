using System.Xml.Linq;
using Buoy.Scheduler.Tests.Generated;

namespace Buoy.Scheduler.Tests.Rules;

/// <summary>A rule's small cluster and its plan, as they stand in a file.</summary>
internal sealed record RuleCase(string Title, IReadOnlyList<string> Cluster, IReadOnlyList<string> Plan)
{
    public bool ShowsScores => Cluster.Contains("show scores");

    private bool ShowsStatus => Cluster.Contains("show status");

    /// <summary>Where the releases decide differently, the plan is that of the one that the case names.</summary>
    public bool HoldsForOriginal => !Cluster.Contains(OriginalSimulator.IsNewest ? "until 2.1" : "since 3.0");

    public static IEnumerable<RuleCase> Read(IEnumerable<string> lines)
    {
        string? title = null;
        List<string> cluster = [], plan = [], part = cluster;
        foreach (string line in lines.Where(l => l.Length > 0).Append("== "))
        {
            if (line.StartsWith("== ", StringComparison.Ordinal))
            {
                if (title is not null)
                {
                    yield return new RuleCase(title, cluster, plan);
                }

                title = line[3..];
                (cluster, plan) = ([], []);
                part = cluster;
            }
            else if (line == "--")
            {
                part = plan;
            }
            else
            {
                part.Add(line);
            }
        }
    }

    public XElement Cib() => SmallCluster.Read(Cluster.Where(
        l => !l.StartsWith("show ", StringComparison.Ordinal) && l is not ("since 3.0" or "until 2.1")));

    /// <summary>What a case records of a report and its graph.</summary>
    public string[] Describe(string report, string scores, XElement graph)
    {
        string[] lines = ReportComparison.Lines(report);
        string[] Part(string from, string to) => [.. lines.SkipWhile(l => l != from).Skip(1).TakeWhile(l => l != to)];
        if (Cluster.Contains("show report"))
        {
            return lines;
        }

        return
        [
            .. ShowsStatus ? Part("Current cluster status:", "Transition Summary:") : [],
            .. Part("Transition Summary:", "Executing Cluster Transition:"),
            .. ShowsScores ? Scores(scores) : [],
            .. Actions(graph),
        ];
    }

    /// <summary>One line for each resource; a table that is written more than once counts as it was at last.</summary>
    private static IEnumerable<string> Scores(string text)
    {
        var last = new SortedDictionary<string, SortedDictionary<string, string>>(StringComparer.Ordinal);
        foreach (string line in text.Split('\n')
            .Where(l => l.Contains(" score on ") || l.Contains(" score (inactive)")))
        {
            // "* FUNCTION: RESOURCE allocation score on NODE: N", or without the function.
            string[] words = [.. line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Where(w => w != "*" && !w.StartsWith("pcmk__", StringComparison.Ordinal))];
            string what = words[1] == "promotion" ? words[0] + " promotion" : words[0];
            last.TryAdd(what, new SortedDictionary<string, string>(StringComparer.Ordinal));
            last[what][words[^2].TrimEnd(':')] = words[^1];
        }

        return last.Select(r => $"{r.Key}: {string.Join(", ", r.Value.Select(s => $"{s.Key} {s.Value}"))}");
    }

    private static IEnumerable<string> Actions(XElement graph)
    {
        static string Name(XElement e) => $"{e.Attribute("operation_key")?.Value ?? e.Attribute("operation")!.Value}"
            + (e.Attribute("on_node") is { } node ? $" {node.Value}" : "");
        return graph.Elements("synapse").SelectMany(s => s.Elements("action_set").Elements().Select(a =>
        {
            string[] inputs =
                [.. s.Elements("inputs").Elements("trigger").Elements().Select(Name).Order(StringComparer.Ordinal)];
            return Name(a) + (inputs.Length == 0 ? "" : $" < {string.Join(", ", inputs)}");
        })).Order(StringComparer.Ordinal);
    }

    public override string ToString() =>
        $"== {Title}\n{string.Join('\n', Cluster)}\n--\n{string.Join("", Plan.Select(l => l + "\n"))}";
}
