using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>Where another node would not serve what the active one does. Printed only while that is so.</summary>
public static class SharingSection
{
    /// <summary>The section below the status of a running cluster.</summary>
    public static void Print(TextWriter o, ICibSource source, ControlConnection connection, IStatusView view)
    {
        if (Lines(ProtectionSection.Ask(source, connection), view) is [_, ..] lines)
        {
            o.Write("\nNodes Differ:\n");
            lines.ForEach(l => o.Write($"  * {l}\n"));
        }
    }

    public static List<string> Lines(MembershipReport? ring, IStatusView view) =>
    [
        .. Files(ring, view).Select(static f => $"{f.Resource}: {f.File} {f.Text}"),
        .. (ring?.Sharing?.Problems ?? []).Select(static p => $"{p.Resource}: {p.Node} {p.Text}"),
    ];

    /// <summary>Each node whose file is not that of the node where the resource runs, or else of the first.</summary>
    public static IEnumerable<(string Resource, string File, string Node, string Text)> Files(
        MembershipReport? ring, IStatusView view) =>
        from file in ring?.Sharing?.Differences ?? []
        let nodes = file.Digests.Keys.Order(StringComparer.Ordinal).ToList()
        let reference = nodes.Find(ResourceQueries.NodesOf(view, file.Resource).Contains) ?? nodes[0]
        from node in nodes
        where file.Digests[node] != file.Digests[reference]
        select (file.Resource, file.File, node,
            file.Digests[node] == "" ? $"is on {reference}, and missing or unused on {node}"
            : file.Digests[reference] == "" ? $"is on {node}, and missing or unused on {reference}"
            : $"on {node} differs from {reference}'s");
}
