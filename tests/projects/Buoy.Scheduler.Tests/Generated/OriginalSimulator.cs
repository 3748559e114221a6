using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Tests;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>
/// Runs the original's crm_simulate and reads what it plans: the newest release where its root is there, else the one
/// that is installed.
/// </summary>
internal static partial class OriginalSimulator
{
    /// <summary>Where it is not, cases that Pacemaker has decided otherwise since 2.1 are known as such.</summary>
    public static bool IsNewest => OriginalRoot.Path is not null;

    /// <summary>Skips the calling test where there is no original.</summary>
    public static void Require()
    {
        if (!IsNewest)
        {
            SharedData.RequireProgram("crm_simulate");
        }
    }

    /// <summary>Of each CIB, in the words of the newest release, the report of <c>-S</c> and the graph.</summary>
    public static IReadOnlyList<OriginalAnswer> Ask(IReadOnlyList<XElement> cibs, string more = "")
    {
        Require();
        return OriginalRoot.Ask(IsNewest ? cibs : [.. cibs.Select(InOldWords)], more);
    }

    /// <summary>As <see cref="Ask"/> for one; a CIB that the original does not accept is an error.</summary>
    public static (string Report, string Graph) Simulate(XElement cib, string more = "")
    {
        OriginalAnswer answer = Ask([cib], more)[0];
        return answer.ExitCode == 0 && answer.Graph.Length > 0 ? (answer.Report, answer.Graph)
            : throw new InvalidOperationException($"crm_simulate: {answer.Report}");
    }

    /// <summary>
    /// The keys of a list of known differences: each line has one, the release that it is about (2.1, 3.0 or both) and
    /// what is known.
    /// </summary>
    public static HashSet<string> Known(string list) =>
        [.. File.ReadLines(list).Select(l => l.Split('\t'))
            .Where(l => l[1] == "both" || l[1] == (IsNewest ? "3.0" : "2.1")).Select(l => l[0])];

    /// <summary>Options have other names and defaults in releases before 3.0.</summary>
    private static XElement InOldWords(XElement cib)
    {
        var copy = new XElement(cib);
        if ((string?)copy.Attribute("validate-with") is "pacemaker-3.10")
        {
            copy.SetAttributeValue("validate-with", "pacemaker-3.9");
        }

        // By an older number fail counts would have older names.
        copy.SetAttributeValue("crm_feature_set", "3.16.1");
        XElement options = copy.Element("configuration")!.Element("crm_config")!;
        foreach (XAttribute name in options.Descendants("nvpair").Attributes("name"))
        {
            name.Value = name.Value switch
            {
                "fencing-enabled" => "stonith-enabled",
                "fencing-action" => "stonith-action",
                "fencing-timeout" => "stonith-timeout",
                "stop-removed-resources" => "stop-orphan-resources",
                "cancel-removed-actions" => "stop-orphan-actions",
                string same => same,
            };
            XAttribute? value = name.Parent!.Attribute("value");
            if (name.Value == "no-quorum-policy" && value is { Value: "fence" })
            {
                value.Value = "suicide";
            }
        }

        if (!options.Descendants("nvpair").Any(p => (string?)p.Attribute("name") == "concurrent-fencing")
            && options.Elements("cluster_property_set").FirstOrDefault() is { } set)
        {
            set.Add(WideCib.Pair("concurrent-fencing", "concurrent-fencing", "true"));
        }

        return copy;
    }

    /// <summary>The summary's lines in order, and the actions' lines sorted, of a report.</summary>
    public static (string[] Summary, string[] Actions) Read(string report)
    {
        int from = report.IndexOf("Transition Summary:", StringComparison.Ordinal);
        int mid = report.IndexOf("Executing Cluster Transition:", StringComparison.Ordinal);
        int to = report.IndexOf("Revised Cluster Status:", StringComparison.Ordinal);
        string[] Lines(int a, int b) =>
            [.. report[a..b].Split('\n').Select(l => Blanks().Replace(l, " ").Trim()).Where(l => l.Contains("* "))];
        return (Lines(from, mid), [.. Lines(mid, to).Order(StringComparer.Ordinal)]);
    }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();
}
