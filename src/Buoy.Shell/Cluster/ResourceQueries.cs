using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service;
using Buoy.Shell.Status;

namespace Buoy.Shell.Cluster;

/// <summary>
/// Queries about resources, with the output of crm_resource(8). That tool and the shell's resource level share them.
/// </summary>
public static class ResourceQueries
{
    /// <summary>Nodes where the resource (or any member) is active.</summary>
    public static IEnumerable<string> NodesOf(IStatusView view, string rsc) =>
        All(view.Resources).Where(r => r.Id == rsc).SelectMany(r => r.Primitives()).SelectMany(p => p.On).Select(o =>
            o.Node.Name).Distinct();

    public static IEnumerable<ResourceView> All(IEnumerable<ResourceView> resources) => resources.SelectMany(r =>
        (IEnumerable<ResourceView>)[r, .. All(r.Children)]);

    public static string BanWarning(string rsc, string node, bool promoted = false) =>
        $"WARNING: {rsc} cannot {(promoted ? "be promoted" : "run")} on {node} now, even if no other node is left.\n"
        + $"\tThe constraint cli-ban-{rsc}-on-{node} does that. End it with: crm resource clear {rsc}\n";

    /// <summary>
    /// Returns the nodes on which a resource runs, and whether it is promoted there. Clone instances are listed in
    /// reverse order, as crm_resource does.
    /// </summary>
    public static IReadOnlyList<(string Node, bool Promoted)> Places(IStatusView view, string rsc)
    {
        List<(string Node, bool Promoted)> places = [.. All(view.Resources).Where(r => r.Id == rsc)
            .SelectMany(r => r.Primitives()).SelectMany(p => p.On)
            .Select(o => (o.Node.Name, o.Role == "Promoted")).DistinctBy(p => p.Name)];
        places.Reverse();
        return places;
    }

    public static void Locate(IStatusView view, string rsc, TextWriter output)
    {
        IReadOnlyList<(string Node, bool Promoted)> places = Places(view, rsc);
        foreach ((string node, bool promoted) in places)
        {
            output.Write($"resource {rsc} is running on: {node}{(promoted ? " Promoted" : "")}\n");
        }

        if (places.Count == 0)
        {
            output.Write($"resource {rsc} is NOT running\n");
        }
    }

    /// <summary>The collective resource that a member belongs to, or the resource itself.</summary>
    public static string Outermost(CibDocument cib, string rsc) =>
        CibEdits.Resource(cib, rsc)?.AncestorsAndSelf().Last(e => e.Name.LocalName is "primitive" or "group" or "clone"
            or "master" or "bundle").Attribute("id")?.Value ?? rsc;

    /// <summary>
    /// Returns the effective value of a resource's attribute, or null if it is not set. It comes from the resource or
    /// its template, and for a meta attribute also from its parents and from rsc_defaults.
    /// </summary>
    public static string? Effective(CibDocument cib, XElement element, string kind, string name)
    {
        for (XElement? e = element; e is not null && e.Name != "resources"; e = kind == "meta" ? e.Parent : null)
        {
            XElement? template = e.TemplateRef is { } t ? cib.Section("resources")?
                .Elements("template").FirstOrDefault(x => x.Id == t) : null;
            foreach (XElement? of in (XElement?[])[e, template])
            {
                if (Pair(of?.Elements(CibEdits.SetName(kind)), name) is { } value)
                {
                    return value;
                }
            }
        }

        if (kind != "meta")
        {
            return null;
        }

        return Pair(cib.Section("rsc_defaults")?.Elements("meta_attributes"), name);

        static string? Pair(IEnumerable<XElement>? sets, string name) => sets?.ValueOf(name);
    }

    public static string Count(string count) => count == "1000000" ? "INFINITY" : count;

    /// <summary>Returns the recorded operations of known resources, optionally filtered by resource and node.</summary>
    public static IEnumerable<(ResourceView Resource, OperationView Operation)> Operations(
        IStatusView view, string? rsc, string? node)
    {
        var primitives = view.Resources.SelectMany(r => r.Primitives()).ToList();
        foreach (OperationView o in view.Operations.Where(o => (rsc is null || o.Resource == rsc)
            && (node is null || o.Node == node)))
        {
            if (primitives.FirstOrDefault(p => p.Id == o.Resource) is { } r)
            {
                yield return (r, o);
            }
        }
    }

    public static void Operations(IStatusView view, string? rsc, string? node, TextWriter output)
    {
        foreach ((ResourceView r, OperationView o) in Operations(view, rsc, node))
        {
            output.Write($"{StatusPrinter.Line(r)}: {o.Key} (node={o.Node}, call={o.CallId}, rc={o.Rc}, "
                + $"last-rc-change='{CibDocument.CTime(o.LastChange)}', exec={o.ExecTime}ms): "
                    + $"{StatusPrinter.OpStatus(o.OpStatus)}\n");
        }
    }

    /// <summary>Prints the constraints of a resource and of the resources colocated with it.</summary>
    public static void Constraints(CibDocument cib, IStatusView view, string rsc, TextWriter output)
    {
        foreach (string line in new ConstraintReport(cib, view, recursive: true).Text(rsc))
        {
            output.Write(line + "\n");
        }
    }

    /// <summary>
    /// Sets, shows or deletes a resource's parameter, meta attribute or utilization. Returns the exit status.
    /// </summary>
    public static int Value(ICibSource source, string kind, string rsc, string what, string name, string? value,
        TextWriter output, TextWriter error)
    {
        var edits = new CibEdits(source, "crm_resource");
        switch (what)
        {
            case "set":
                (string pair, string? set) = edits.SetAttribute(rsc, kind, name, value!);
                output.Write($"Set '{rsc}' option: id={pair}{(set is null ? "" : $" set={set}")} name={name} "
                    + $"value={value}\n");
                return 0;
            case "delete":
                if (edits.DeleteAttribute(rsc, kind, name) is { } id)
                {
                    output.Write($"Deleted '{rsc}' option: id={id} name={name}\n");
                }

                return 0;
            default:
                if (CibEdits.Attribute(source.Query(), rsc, kind, name) is { } p)
                {
                    output.Write(p.ValueAttribute + "\n");
                }
                else
                {
                    error.Write($"Attribute '{name}' not found for '{rsc}'\n");
                }

                return 0;
        }
    }

    public static void DeleteFailCounts(CibEdits edits, CibDocument cib, string node, string rsc)
    {
        foreach (string name in FailAttributes(cib, node, "fail-count-" + rsc)
            .Concat(FailAttributes(cib, node, "last-failure-" + rsc)))
        {
            edits.SetTransient(node, name, null);
        }
    }

    /// <summary>
    /// Sets a resource's fail count on a node. The cluster counts per operation (<c>fail-count-RSC#monitor_10000</c>),
    /// so the first operation gets the count and the others get 0.
    /// </summary>
    public static void SetFailCount(CibEdits edits, CibDocument cib, string node, string rsc, string count)
    {
        List<string> names = FailAttributes(cib, node, "fail-count-" + rsc);
        if (names.Count == 0)
        {
            string? interval = CibEdits.Resource(cib, rsc)?.Descendants("op")
                .FirstOrDefault(o => o.NameAttribute == "monitor")?.Interval;
            names.Add(string.Create(CultureInfo.InvariantCulture,
                $"fail-count-{rsc}#monitor_{CibTime.Milliseconds(interval) ?? 0}"));
        }

        for (int i = 0; i < names.Count; i++)
        {
            edits.SetTransient(node, names[i], i == 0 ? count : "0");
        }
    }

    /// <summary>
    /// Returns the names of a node's attributes of the form PREFIX (for the whole resource) or PREFIX#OPERATION.
    /// </summary>
    private static List<string> FailAttributes(CibDocument cib, string node, string prefix)
    {
        string id = CibEdits.Node(cib, node).Id!;
        XElement? state = cib.Root.Element("status")?.Elements("node_state").FirstOrDefault(s =>
            s.Id == id);
        return [.. (state?.Element("transient_attributes")?.Descendants("nvpair") ?? [])
            .Select(p => p.NameAttribute ?? "")
            .Where(n => n == prefix || n.StartsWith(prefix + "#", StringComparison.Ordinal))];
    }

    /// <summary>
    /// Returns the nodes to which a ban without a node applies. For a clone with exactly one promoted instance, that is
    /// the instance's node.
    /// </summary>
    public static List<string> NodesToLeave(IStatusView view, string rsc)
    {
        var places = Places(view, rsc);
        if (places.Where(static p => p.Promoted).ToList() is [var one])
        {
            return [one.Node];
        }

        return [.. places.Select(static p => p.Node)];
    }
}
