using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>What nodes lack for serving, known before a failover needs them. Printed only while one does.</summary>
public static class ReadinessSection
{
    /// <summary>The section below the status.</summary>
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

    /// <summary>NODE cannot run RESOURCE: the reason. Floating IPs that lack the same share a line.</summary>
    public static IEnumerable<string> Lines(CibDocument cib, IStatusView? view = null, string? node = null) =>
        ImpairmentText.Grouped(LocalFacts.ModelOf(cib)).Where(g => node is null || g.First.Node == node)
            .Select(g => $"{g.Title}: {g.First.Reason}"
            + (view is not null && g.First is { Kind: NodeImpairment.Start } n
                && ResourceQueries.NodesOf(view, n.Resource).Contains(n.Node)
                && new CibResources(cib.Root).Find(n.Resource)?.IsFloatingIp != true
                ? "; the one that runs there has its previous configuration" : ""));

    /// <summary>A move is not refused, though the floating IP stays off a node that serves nobody.</summary>
    public static void WarnOfMove(CibDocument cib, string node, Action<string> warn) =>
        Lines(cib, node: node).ToList().ForEach(line => warn($"WARNING: {line}"));
}
