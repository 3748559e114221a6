using Buoy.Cib;
using Buoy.Control;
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
        Grouped(cib).Where(g => node is null || g.First.Node == node).Select(g => $"{g.Title}: {g.First.Reason}"
            + (view is not null && g.First is { Kind: NodeLack.Start } n
                && ResourceQueries.NodesOf(view, n.Resource).Contains(n.Node)
                && new CibResources(cib.Root).Find(n.Resource)?.IsFloatingIp != true
                ? "; the one that runs there has its previous configuration" : ""));

    /// <summary>A move is not refused, though the floating IP stays off a node that serves nobody.</summary>
    public static void WarnOfMove(CibDocument cib, string node, Action<string> warn) =>
        Lines(cib, node: node).ToList().ForEach(line => warn($"WARNING: {line}"));

    public static IEnumerable<(NodeLack First, string Title)> Grouped(CibDocument cib) => NodeLack.All(cib.Root)
        .GroupBy(static l => (l.Node, l.Reason, l.Kind == NodeLack.Start ? l.Resource : ""))
        .Select(static g => (g.First(), Title(g.First()) + (g.Count() > 1 ? $" and {g.Count() - 1} more" : "")));

    public static string Advice(NodeLack lack) => lack switch
    {
        { Kind: NodeLack.Clients } => $"Check the firewall and the routes of {lack.Node}. This ends when it serves "
            + "that port: buoy drill tries it.",
        { Check: { } check } => $"Check the service on {lack.Node}; crm configure show {check} has the command."
            + (lack.IsPresumed ? " If that is no check of the service: "
                + $"crm resource meta {check} set {ServiceChecks.Mark} {ServiceChecks.None}" : ""),
        _ => $"Correct that on {lack.Node}; it checks again by itself.",
    };

    public static string Title(NodeLack lack) => lack.Resource.Length == 0 ? $"{lack.Node} is impaired"
        : $"{lack.Node} cannot {(lack.Kind == NodeLack.Start ? "run" : "serve")} {lack.Resource}";
}
