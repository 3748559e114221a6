using System.Xml.Linq;
using Buoy.Cib;
using static Buoy.Shell.Configure.ConfigureSession;

namespace Buoy.Shell.Configure;

/// <summary>Resources and constraints as a drawing for Graphviz.</summary>
internal static class ConfigurationGraph
{
    /// <summary>graph [dot [FILE]]</summary>
    public static bool Write(CibDocument cib, IReadOnlyList<string> arguments, TextWriter output)
    {
        using StreamWriter? file = arguments.Count > 1 ? new StreamWriter(arguments[1]) : null;
        TextWriter o = file ?? output;
        o.Write("digraph G {\n");
        foreach (XElement r in cib.Section("resources")?.Descendants()
            .Where(e => e.Name.LocalName is "primitive" or "group" or "clone" or "master" or "bundle") ?? [])
        {
            string id = IdOf(r);
            o.Write($"  \"{id}\" [shape={(r.Name == "primitive" ? "box" : "folder")}];\n");
            foreach (XElement m in Members(r))
            {
                o.Write($"  \"{id}\" -> \"{IdOf(m)}\" [style=dotted];\n");
            }
        }

        foreach (XElement c in cib.Section("constraints")?.Elements() ?? [])
        {
            (string? from, string? to, string style) = c.Name.LocalName switch
            {
                "rsc_order" => ((string?)c.Attribute("first"), (string?)c.Attribute("then"), "solid"),
                "rsc_colocation" => (c.ResourceRef, c.WithResourceRef, "dashed"),
                "rsc_location" => (c.ResourceRef, (string?)c.Attribute("node"), "bold"),
                _ => (null, null, ""),
            };
            if (from is not null && to is not null)
            {
                o.Write($"  \"{from}\" -> \"{to}\" [label=\"{IdOf(c)}\", style={style}];\n");
            }
        }

        o.Write("}\n");
        return true;
    }
}
