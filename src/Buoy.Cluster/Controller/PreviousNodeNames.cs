using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>
/// A node that corosync.conf gives no name was once called by its address, or by its host name without the domain. What
/// the configuration says of that name is meant for the node: it follows to its present name. (A node that an
/// administrator renames keeps its attributes and its state, which go by its id; constraints on the old name are his to
/// change, as with Pacemaker.)
/// </summary>
internal static class PreviousNodeNames
{
    /// <summary>
    /// Renames a node where constraints, rules, fencing levels and host maps name it. True: something changed.
    /// </summary>
    /// <param name="inDoubt">Receives the ids of texts that still have the old name, which only a person can
    /// judge.</param>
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

    /// <summary>NODE:PORT[,PORT], parted by blanks or semicolons.</summary>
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
