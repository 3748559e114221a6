using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Levels;

/// <summary>Sets and removes <c>trace_ra</c> on the operations of a primitive.</summary>
internal static class OperationTraces
{
    /// <param name="name">The name of the operation, or null for all operations.</param>
    public static void Set(XElement primitive, string? name, bool isOn)
    {
        if (name == "probe")
        {
            name = "monitor";
        }

        IEnumerable<XElement> Named(string? wanted) => primitive.Elements("operations").Elements("op")
            .Where(op => wanted is null || op.NameAttribute == wanted);
        Named(name).Elements("instance_attributes").Elements("nvpair")
            .Where(static p => p.NameAttribute == "trace_ra").Remove();
        Named(name).Elements("instance_attributes").Where(static s => !s.HasElements && s.Attribute("id") is not null)
            .Remove();
        if (!isOn)
        {
            return;
        }

        if (primitive.Element("operations") is null)
        {
            primitive.Add(new XElement("operations"));
        }

        foreach (string missing in (name is null ? ["start", "stop"] : new[] { name }).Where(n => !Named(n).Any()))
        {
            primitive.Element("operations")!.Add(new XElement(
                "op", Id(primitive, $"{missing}-0"), new XAttribute("name", missing), new XAttribute("interval", 0)));
        }

        foreach (XElement op in Named(name))
        {
            op.Add(new XElement("instance_attributes", Id(op, "trace"), new XElement(
                "nvpair", Id(op, "trace_ra"), new XAttribute("name", "trace_ra"), new XAttribute("value", 1))));
        }
    }

    private static XAttribute Id(XElement owner, string suffix) =>
        new("id", $"{owner.Attribute("id")?.Value}-{suffix}");
}
