using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Updates references to a node's former name. Earlier releases named a node that has no name in corosync.conf by its
/// address, or by its host name without the domain. References to that name mean the node, so they get its current
/// name. A node that an administrator renames is different: it keeps its attributes and state, which go by its id, but
/// the administrator must update the constraints, as with Pacemaker.
/// </summary>
internal static class PreviousNodeNames
{
    /// <summary>
    /// Renames a node in constraints, rules, fencing levels and host maps. Returns true if anything changed.
    /// </summary>
    /// <param name="inDoubt">
    /// Receives the ids of host lists that still have the old name. Only a person can decide whether to change them.
    /// </param>
    public static bool Replace(XElement configuration, string former, string name, ICollection<string> inDoubt)
    {
        if (configuration.Element("nodes")!.Elements("node").Any(n => n.NodeName == former))
        {
            return false; // another node has that name
        }

        bool changed = false;
        foreach (var e in configuration.Descendants())
        {
            var attribute = e.Name.LocalName switch
            {
                "rsc_location" => e.Attribute("node"),
                "fencing-level" => e.Attribute("target"),
                "expression" when (string?)e.Attribute("attribute") == "#uname" => e.Attribute("value"),
                _ => null,
            };
            if (attribute?.Value == former)
            {
                attribute.Value = name;
                changed = true;
            }
            else if (e.Name.LocalName == "nvpair" && e.NameAttribute == "pcmk_host_map")
            {
                changed |= ReplaceInMap(e.Attribute("value"), former, name);
            }
            else if (e.Name.LocalName == "nvpair" && e.NameAttribute == "pcmk_host_list"
                && Words(e).Contains(former))
            {
                inDoubt.Add(e.Id ?? "pcmk_host_list");
            }
        }

        return changed;
    }

    /// <summary>
    /// Renames a node in a pcmk_host_map, whose entries are NODE:PORT[,PORT] separated by blanks or semicolons.
    /// </summary>
    private static bool ReplaceInMap(XAttribute? map, string former, string name)
    {
        string text = " " + map?.Value;
        int at = text.IndexOf(former + ":", StringComparison.Ordinal);
        if (at < 1 || text[at - 1] is not (' ' or ';' or '\t' or '\n'))
        {
            return false;
        }

        map!.Value = string.Concat(text.AsSpan(1, at - 1), name, text.AsSpan(at + former.Length));
        return true;
    }

    private static string[] Words(XElement pair) => (pair.ValueAttribute ?? "").Split(
        [' ', ',', ';', '\t', '\n'], StringSplitOptions.RemoveEmptyEntries);
}
