using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// Patches of format 1, as older tools wrote them. They have one tree of removals and one of additions. An element
/// marked <c>removed:top</c> or <c>added:top</c> is removed or added as a whole. In other elements only the named
/// attributes change.
/// </summary>
public static partial class CibPatch
{
    private const string DiffMarker = "__crm_diff_marker__";

    private static void ApplyFormat1(XElement root, XElement patch)
    {
        XElement? comes = patch.Element("diff-added")?.Element(root.Name);
        if (patch.Element("diff-removed")?.Element(root.Name) is { } goes)
        {
            ApplyRemovals(root, goes, comes);
        }

        if (comes is not null)
        {
            ApplyAdditions(root, comes);
        }
    }

    private static void ApplyRemovals(XElement target, XElement goes, XElement? comes)
    {
        foreach (XAttribute a in goes.Attributes().Where(a => a.Name != "id" && a.Name != DiffMarker
            && comes?.Attribute(a.Name) is null))
        {
            target.SetAttributeValue(a.Name, null);
        }

        foreach (XElement child in goes.Elements())
        {
            XElement same = Same(target, child) ?? throw new CibException(105,
                $"the patch names {Key(child)} inside {Key(target)}, which is not there");
            if ((string?)child.Attribute(DiffMarker) == "removed:top")
            {
                same.Remove();
            }
            else
            {
                ApplyRemovals(same, child, comes is null ? null : Same(comes, child));
            }
        }
    }

    private static void ApplyAdditions(XElement target, XElement comes)
    {
        foreach (XAttribute a in comes.Attributes().Where(a => a.Name != DiffMarker))
        {
            target.SetAttributeValue(a.Name, a.Value);
        }

        foreach (XElement child in comes.Elements())
        {
            if (Same(target, child) is { } same)
            {
                ApplyAdditions(same, child);
            }
            else
            {
                var whole = new XElement(child);
                whole.DescendantsAndSelf().Attributes(DiffMarker).Remove();
                target.Add(whole);
            }
        }
    }

    private static XElement? Same(XElement parent, XElement sample) =>
        parent.Elements(sample.Name).FirstOrDefault(e => sample.Attribute("id") is not { } id
            || e.Id == id.Value);
}
