using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;
using Buoy.Scheduler.Placement;
using Buoy.Service;

namespace Buoy.Shell.Cluster;

/// <summary>Lists the constraints that affect a resource, as <c>crm_resource --constraints</c> does.</summary>
/// <param name="recursive">Whether the constraints of colocated resources are listed too, to any depth.</param>
internal sealed class ConstraintReport(CibDocument cib, IStatusView view, bool recursive)
{
    private sealed record Location(string Node, string Score, string Id, XElement Element);

    /// <summary>Returns the report as lines, indented as a tree.</summary>
    public IEnumerable<string> Text(string rsc) => Text(rsc, "", "", [rsc]);

    /// <summary>Returns the report as a flat list of XML elements.</summary>
    public IEnumerable<XElement> Elements(string rsc)
    {
        IEnumerable<XElement> own = Locations(rsc).Select(l => new XElement("rsc_location",
            new XAttribute("node", l.Node), new XAttribute("rsc", rsc), new XAttribute("id", l.Id),
            new XAttribute("score", l.Score)));
        return own.Concat(Colocations("with-rsc", rsc).Select(Plain)).Concat(
            Colocations("rsc", rsc).SelectMany(x => Elements(x.WithResourceRef!)
                .Where(e => e.Name == "rsc_location").Prepend(Plain(x))));
    }

    private static XElement Plain(XElement colocation) =>
        new("rsc_colocation", new[] { "id", "rsc", "with-rsc", "score" }
        .Select(a => colocation.Attribute(a) is { } v ? new XAttribute(a, v.Value) : null));

    private IEnumerable<string> Text(string rsc, string indent, string from, HashSet<string> seen)
    {
        List<Location> locations = Locations(rsc);
        if (locations.Count > 0)
        {
            yield return $"{indent}{(indent.Length > 0 ? "* " : "")}Locations:";
            foreach (Location l in locations)
            {
                yield return $"{indent}  * Node {l.Node} (score={l.Score}, id={l.Id}, rsc={rsc})";
            }
        }

        // Keep following colocations in the direction by which this resource was reached, and do not turn back.
        if (from != "with-rsc")
        {
            foreach (string line in Side(rsc, "with-rsc", "rsc", $"Resources colocated with {rsc}:", indent, seen))
            {
                yield return line;
            }
        }

        if (from != "rsc")
        {
            foreach (string line in Side(rsc, "rsc", "with-rsc", $"Resources {rsc} is colocated with:", indent, seen))
            {
                yield return line;
            }
        }
    }

    private IEnumerable<string> Side(
        string rsc, string own, string other, string title, string indent, HashSet<string> seen)
    {
        List<XElement> all = [.. Colocations(own, rsc)];
        if (all.Count > 0)
        {
            yield return $"{indent}{(indent.Length > 0 ? "* " : "")}{title}";
        }

        foreach (XElement x in all)
        {
            string name = (string?)x.Attribute(other) ?? "";
            string role = "";
            if ((string?)x.Attribute("with-rsc-role") is { } primaryRole and not "Started")
            {
                string relation = other == "rsc" ? "needs" : "with";
                role = $"{relation} role={primaryRole}, ";
            }

            yield return $"{indent}  * {name} (score={x.Score}, {role}"
                + $"id={x.Id})";
            if (!seen.Add(name))
            {
                continue;
            }

            string deeper = indent + "    ";
            IEnumerable<string> lines = [];
            if (recursive)
            {
                lines = Text(name, deeper, other, seen).ToList();
            }
            else if (own == "rsc" && Locations(name) is { Count: > 0 } there)
            {
                // The locations of a primary are listed, but not those of a dependent.
                lines = there.Select(l => $"{deeper}  * Node {l.Node} (score={l.Score}, id={l.Id}, rsc={name})")
                    .Prepend($"{deeper}* Locations:");
            }

            foreach (string line in lines)
            {
                yield return line;
            }
        }
    }

    private IEnumerable<XElement> Colocations(string side, string rsc) =>
        (cib.Section("constraints")?.Elements("rsc_colocation") ?? []).Where(x => (string?)x.Attribute(side) == rsc);

    private List<Location> Locations(string rsc)
    {
        var found = new List<Location>();
        foreach (XElement l in (cib.Section("constraints")?.Elements("rsc_location") ?? [])
            .Where(l => l.ResourceRef == rsc))
        {
            if ((string?)l.Attribute("node") is { } node)
            {
                found.Add(new Location(node, l.Score ?? "0", l.Id ?? "",
                    l));
            }

            foreach (XElement rule in l.Elements("rule"))
            {
                found.AddRange(view.Status.Nodes.Reverse()
                    .Where(n => RuleQuery.Holds(cib.Root, view.Status, rule, n)).Select(n => new Location(
                        n.Name, rule.Score ?? "0", rule.Id ?? "", l)));
            }
        }

        return found;
    }
}
