using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>
/// Nodes that could not start a resource's program, known before a failover needs them. Printed only while there are
/// any.
/// </summary>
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

    /// <summary>NODE cannot run RESOURCE: the reason.</summary>
    public static IEnumerable<string> Lines(CibDocument cib, IStatusView? view = null) =>
        NotReady(cib).Select(n => $"{n.Node} cannot run {n.Resource}: {n.Reason}"
            + (view is not null && ResourceQueries.NodesOf(view, n.Resource).Contains(n.Node)
                && new CibResources(cib.Root).Find(n.Resource)?.IsFloatingIp != true
                ? "; the one that runs there has its previous configuration" : ""));

    /// <summary>What nodes told of resources that are still configured.</summary>
    public static IEnumerable<(string Node, string Resource, string Reason)> NotReady(CibDocument cib)
    {
        var resources = cib.Root.Element("configuration")?.Element("resources")?.Descendants()
            .Select(static r => (string?)r.Attribute("id")).ToHashSet() ?? [];
        return (cib.Root.Element("status")?.Elements("node_state") ?? []).SelectMany(static node =>
            node.Elements("transient_attributes").Descendants("nvpair").Select(a => (
                Node: (string?)node.Attribute("uname") ?? "", Name: (string?)a.Attribute("name") ?? "",
                Reason: (string?)a.Attribute("value") ?? "")))
            .Where(static a => a.Name.StartsWith(ReadinessAttribute.Prefix, StringComparison.Ordinal))
            .Select(static a => (a.Node, Resource: a.Name[ReadinessAttribute.Prefix.Length..], a.Reason))
            .Where(a => resources.Contains(a.Resource.Split(':')[0]));
    }
}
