using System.Xml.Linq;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>
/// The cases that the installed original decides as its newest release, whose answers the data holds.
/// </summary>
internal static class AgreedCases
{
    /// <summary>Larger cases take long for what they add.</summary>
    private const int SizeLimit = 60_000;

    /// <param name="tell">Hears where the two releases differ.</param>
    public static List<string> Find(string folder, Action<string> tell)
    {
        var agreed = new List<string>();
        foreach (SchedulerCase test in SchedulerCase.All(folder))
        {
            string file = Path.Combine(folder, "xml", test.Name + ".xml");
            if (new FileInfo(file).Length > SizeLimit)
            {
                continue;
            }

            try
            {
                (string text, string graph) = OriginalSimulator.Simulate(XElement.Load(file));
                string[] lines = ReportComparison.Lines(text);
                string[] wanted = ReportComparison.Lines(
                    File.ReadAllText(Path.Combine(folder, "summary", test.Name + ".summary")));
                (List<string> nodes, List<string> edges) = SchedulerCase.Graph(XElement.Parse(graph));
                (List<string> wantedNodes, List<string> wantedEdges) =
                    SchedulerCase.Graph(XElement.Load(Path.Combine(folder, "exp", test.Name + ".exp")));
                if (lines.SequenceEqual(wanted) && nodes.ToHashSet().SetEquals(wantedNodes)
                    && edges.ToHashSet().SetEquals(wantedEdges))
                {
                    agreed.Add(test.Name);
                }
                else
                {
                    tell($"{test.Name}: "
                        + $"{string.Join(" | ", lines.Except(wanted).Concat(edges.Except(wantedEdges)).Take(4))}");
                }
            }
            catch (InvalidOperationException e)
            {
                tell($"{test.Name}: {e.Message.Split('\n')[0]}");
            }
        }

        return agreed;
    }
}
