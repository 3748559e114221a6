using Buoy.Cib;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>
/// Lists the impairments that would keep a node from serving, so that they are known before a failover. It is printed
/// only while a node is impaired.
/// </summary>
public static class ReadinessSection
{
    /// <summary>Prints the section below the status.</summary>
    public static void Print(TextWriter o, CibDocument cib, IStatusView view)
    {
        var lines = Lines(cib, view).ToList();
        if (lines.Count == 0)
        {
            return;
        }

        o.Write("\nNot Ready for a Failover:\n");
        lines.ForEach(l => o.Write($"  * {l}\n"));
    }

    /// <summary>
    /// Returns lines of the form "NODE cannot run RESOURCE: reason". Floating IPs with the same impairment share a
    /// line.
    /// </summary>
    public static IEnumerable<string> Lines(CibDocument cib, IStatusView? view = null, string? node = null) =>
        ImpairmentText.Grouped(LocalFacts.ModelOf(cib))
            .Where(g => node is null || g.First.Node == node)
            .Select(g => $"{g.Title}: {g.First.Reason}" + PreviousConfigurationNote(cib, view, g.First));

    /// <summary>
    /// Warns of the impairments of a move's target node. The move is not refused, although a floating IP stays off a
    /// node that cannot serve clients.
    /// </summary>
    public static void WarnOfMove(CibDocument cib, string node, Action<string> warn) =>
        Lines(cib, node: node).ToList().ForEach(line => warn($"WARNING: {line}"));

    private static string PreviousConfigurationNote(CibDocument cib, IStatusView? view, NodeImpairment impairment)
    {
        if (view is null || impairment is not { Kind: NodeImpairment.Start })
        {
            return "";
        }

        bool runsThere = ResourceQueries.NodesOf(view, impairment.Resource).Contains(impairment.Node);
        if (runsThere && new CibResources(cib.Root).Find(impairment.Resource)?.IsFloatingIp != true)
        {
            return "; the one that runs there has its previous configuration";
        }

        return "";
    }
}
