using System.Text;
using System.Xml;
using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// Changes a <c>node_state</c>, for the daemon and for its simulations. Methods that change it return whether anything
/// changed.
/// </summary>
public static class NodeState
{
    /// <summary>
    /// Marks a node as having left the cluster, and removes its transient attributes. Its operation history stays until
    /// it returns. <c>expected</c> stays too.
    /// </summary>
    public static bool Gone(XElement node)
    {
        bool changed = Change(node, ("in_ccm", "false"), ("crmd", "offline"), ("join", "down"));
        var attributes = node.Element("transient_attributes");
        attributes?.Remove();
        if (node.Attribute("expected") is null)
        {
            node.SetAttributeValue("expected", "down");
            changed = true;
        }

        return changed || attributes is not null;
    }

    /// <summary>Sets a transient attribute, or removes it (null).</summary>
    /// <param name="set">The id of the attribute set, or null for the default set, which is the first.</param>
    public static bool Set(XElement node, string name, string? value, string? set = null)
    {
        string id = node.Id!;
        var pairs = node.Element("transient_attributes")?.Elements("instance_attributes")
            .FirstOrDefault(s => set is null || s.Id == set);
        var pair = pairs?.Elements("nvpair").FirstOrDefault(p => p.NameAttribute == name);
        if (value is null)
        {
            pair?.Remove();
            return pair is not null;
        }

        if (pair is not null)
        {
            return Change(pair, ("value", value));
        }

        if (pairs is null)
        {
            pairs = new XElement("instance_attributes", new XAttribute("id", set ?? $"status-{id}"));
            var attributes = node.Element("transient_attributes");
            if (attributes is null)
            {
                attributes = new XElement("transient_attributes", new XAttribute("id", id));
                node.Add(attributes);
            }

            attributes.Add(pairs);
        }

        pairs.Add(new XElement("nvpair", new XAttribute("id", XmlId($"{set ?? $"status-{id}"}-{name}")),
            new XAttribute("name", name), new XAttribute("value", value)));
        return true;
    }

    /// <summary>Notes whether a majority can serve without this node.</summary>
    public static bool SetVotes(XElement node, int own, int expected) =>
        Set(node, ClusterProperties.CanBeOutvoted, 2 * own < expected ? "1" : null);

    /// <summary>Makes a text usable as an XML id by replacing each forbidden character with a dot.</summary>
    public static string XmlId(string text)
    {
        var b = new StringBuilder(text.Length);
        foreach (char c in text)
        {
            b.Append(XmlConvert.IsNCNameChar(c) ? c : '.');
        }

        return b.ToString();
    }

    public static bool Change(XElement e, params ReadOnlySpan<(string Name, string Value)> values)
    {
        bool changed = false;
        foreach (var (name, value) in values)
        {
            if ((string?)e.Attribute(name) != value)
            {
                e.SetAttributeValue(name, value);
                changed = true;
            }
        }

        return changed;
    }
}
