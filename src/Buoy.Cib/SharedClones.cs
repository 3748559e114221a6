using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// Finds the clones that serve a floating IP which is active on all nodes. They have <c>interleave</c> by default:
/// without it, each return of one node's address would restart them on all nodes.
/// </summary>
public static class SharedClones
{
    /// <summary>Returns the clones' ids. A promotable clone is none of them, since its instances differ.</summary>
    public static HashSet<string> Of(XElement cib)
    {
        // The scheduler asks at each run, and most clusters have no such address.
        var clones = cib.Elements("configuration").Elements("resources").Elements("clone");
        if (!clones.Descendants("primitive").Any() || !cib.Elements("configuration").Elements("resources")
            .Descendants("nvpair").Any(static pair => (string?)pair.Attribute("name") == "announce"))
        {
            return [];
        }

        var primitives = new CibResources(cib).Primitives;
        var ties = new ResourceDependencies(cib);
        var tied = primitives.Where(static p => p.IsSharedFloatingIp).SelectMany(p => ties.Of(p.Id)).ToHashSet();
        return
        [
            .. from primitive in primitives
               where tied.Contains(primitive.Id) && !CibBoolean.IsTrue(primitive.Meta("promotable"))
               from id in primitive.Element.Ancestors("clone").Attributes("id")
               select id.Value,
        ];
    }
}
