using System.Xml.Linq;
using Buoy.Scheduler.Tests.Generated;
using Buoy.Scheduler.Tests.Rules;

namespace Buoy.Scheduler.Tests.Made;

/// <summary>How a made-up cluster comes out beside the original.</summary>
/// <param name="IsJudged">False where the lines make no cluster, or the original gives up or waits for itself.</param>
internal sealed record Verdict(string[] Lines, bool IsJudged, string[] Differences)
{
    /// <summary>Bundles, remote and guest nodes, which a living cluster refuses.</summary>
    public bool HasRemotes => Lines.Any(l => l.Contains("<bundle") || l.Contains(" remote"));

    /// <summary>The summary or the actions differ, not only the status text or who waits for whom.</summary>
    public bool DiffersInDecisions => Differences.Any(d => d.Split(' ')[0] is "summary" or "action" or "crash");

    /// <summary>An agent or a node is asked to do something by one of the two only.</summary>
    public bool DiffersInExecution => Differences.Any(
        d => d.Split(' ') is ["node", _, "rsc_op" or "crm_event", ..] or ["crash", ..]);

    public bool ComesToRest => Read(Lines) is { } cib && FinishedWork.ComesToRest(cib);

    public static IEnumerable<Verdict> Of(IReadOnlyList<string[]> clusters)
    {
        XElement?[] cibs = [.. clusters.Select(Read)];
        var answers = new Queue<OriginalAnswer>(KeptAnswers.Ask([.. cibs.OfType<XElement>().Select(Unchecked)]));
        return [.. clusters.Zip(cibs, (lines, cib) => cib is not null && answers.Dequeue() is { IsFault: false } answer
            ? new Verdict(lines, true, ReportComparison.Differences(answer.Report, answer.Graph, cib))
            : new Verdict(lines, false, []))];
    }

    public override string ToString() => string.Join('\n', [.. Lines, "--", .. Differences, ""]);

    /// <summary>The original spends half of its time on a small cluster with reading its schemas.</summary>
    private static XElement Unchecked(XElement cib)
    {
        var copy = new XElement(cib);
        copy.SetAttributeValue("validate-with", "none");
        return copy;
    }

    /// <summary>The cluster, or null where a line lacks what another one needs.</summary>
    private static XElement? Read(string[] lines)
    {
        try
        {
            XElement cib = SmallCluster.Read(lines);
            HashSet<string> ids =
                [.. cib.Element("configuration")!.Descendants().Attributes("id").Select(a => a.Value)];
            return cib.Descendants("constraints").Descendants().Attributes()
                .Where(a => a.Name.LocalName is "rsc" or "with-rsc" or "first" or "then")
                    .All(a => ids.Contains(a.Value))
                && cib.Descendants().Where(e => e.Name == "group" || e.Name == "clone")
                    .All(e => e.Descendants("primitive").Any()) ? cib : null;
        }
        catch (Exception e) when (e is InvalidOperationException or FormatException or IndexOutOfRangeException)
        {
            return null;
        }
    }
}
