using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>Reads the operations in a node_state without the scheduler.</summary>
public static class LrmHistory
{
    /// <summary>Returns the <c>node_state</c> elements of the members that run a resource.</summary>
    public static IEnumerable<XElement> OwnersOf(XElement cib, string resource) => cib.Elements("status")
        .Elements("node_state").Where(n => (string?)n.Attribute("in_ccm") is not "false" && RanLast(n, resource));

    /// <summary>
    /// Returns whether the last non-recurring operation in a node's history left the resource running there.
    /// </summary>
    public static bool RanLast(XElement node, string resource) =>
        node.Element("lrm")?.Element("lrm_resources")?.Elements("lrm_resource")
            .FirstOrDefault(r => r.Id == resource)?.Elements("lrm_rsc_op")
            .FirstOrDefault(o => o.Id == $"{resource}_last_0") is { } last
        && last.Operation is "start" or "monitor" or "promote" or "migrate_from"
        && (string?)last.Attribute("rc-code") is "0" or "8" or "190" or "191";
}
