using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>Typed helpers for the status section and single attributes.</summary>
public sealed partial class CibDocument
{
    /// <summary>Returns a node's <c>node_state</c>, and creates it if there is none.</summary>
    public XElement NodeState(string id, string uname)
    {
        XElement status = Root.Element("status") ?? AddTo(Root, new XElement("status"));
        foreach (XElement e in status.Elements("node_state"))
        {
            if (e.Id == id)
            {
                return e;
            }
        }

        return AddTo(status, new XElement("node_state", new XAttribute("id", id), new XAttribute("uname", uname)));
    }

    /// <summary>Sets a transient attribute (null removes it) with Pacemaker's ids: <c>status-ID-NAME</c>.</summary>
    public void SetTransientAttribute(string nodeId, string uname, string name, string? value)
    {
        XElement state = NodeState(nodeId, uname);
        XElement transient = state.Element("transient_attributes")
            ?? AddTo(state, new XElement("transient_attributes", new XAttribute("id", nodeId)));
        XElement set = transient.Element("instance_attributes")
            ?? AddTo(transient, new XElement("instance_attributes", new XAttribute("id", $"status-{nodeId}")));
        XElement? pair = set.Elements("nvpair").FirstOrDefault(p => p.NameAttribute == name);
        if (value is null)
        {
            pair?.Remove();
        }
        else if (pair is not null)
        {
            pair.SetAttributeValue("value", value);
        }
        else
        {
            set.Add(new XElement("nvpair", new XAttribute("id", $"status-{nodeId}-{SafeId(name)}"),
                new XAttribute("name", name), new XAttribute("value", value)));
        }
    }

    /// <summary>
    /// Makes a name usable inside an id, as Pacemaker does: each character that an XML id cannot hold becomes a dot.
    /// </summary>
    public static string SafeId(string name) =>
        string.Concat(name.Select(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' ? c : '.'));

    /// <summary>The nodes of the configuration: id and name.</summary>
    public IEnumerable<(string Id, string Uname)> Nodes() =>
        (Section("nodes")?.Elements("node") ?? []).Select(n => (n.Id ?? "",
            n.NodeName ?? ""));

    /// <summary>Returns the effective value of a cluster property, by its current or its former name.</summary>
    public string? Property(string name) => ClusterProperties.Value(Root, name);

    private static XElement AddTo(XElement parent, XElement child)
    {
        parent.Add(child);
        return child;
    }
}
