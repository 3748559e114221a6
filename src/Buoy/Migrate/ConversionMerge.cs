using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Migrate;

/// <summary>
/// Carries the difference between two conversions over to the live configuration. What neither has, and what both
/// have alike, stays as the operator has made it. Pure.
/// </summary>
internal sealed class ConversionMerge
{
    /// <summary>The ids of what differs from both conversions, and stays so.</summary>
    public List<string> Kept { get; } = [];

    /// <summary>The new conversion also wins where it has not changed.</summary>
    public bool Overrules { get; init; }

    /// <param name="earlier">Null: the earlier conversion is unknown.</param>
    public void Merge(XElement? earlier, XElement next, XElement live)
    {
        // A second floating IP puts the first one into a group, and the operator's values must go with it.
        var regrouped = (from resource in next.Descendants("primitive")
                         let before = Resource(earlier, resource)
                         let present = Resource(live, resource)
                         where before is not null && present is not null && Id(before.Parent!) != Id(resource.Parent!)
                         select (before, resource, new XElement(present))).ToList();
        MergeElement(earlier, next, live);
        foreach (var (before, resource, present) in regrouped)
        {
            MergeElement(before, resource, present);
            Resource(live, resource)?.ReplaceWith(present);
        }
    }

    private static XElement? Resource(XElement? configuration, XElement like) =>
        configuration?.Descendants("primitive").FirstOrDefault(other => Id(other) == Id(like));

    /// <param name="earlier">Null: the earlier conversion lacks this element.</param>
    private void MergeElement(XElement? earlier, XElement next, XElement live)
    {
        MergeAttributes(earlier, next, live);
        foreach (var dropped in (earlier?.Elements() ?? []).Where(e => Counterpart(next, e) is null))
        {
            Drop(dropped, Counterpart(live, dropped));
        }

        XElement? previous = null;
        foreach (var child in next.Elements())
        {
            var before = Counterpart(earlier, child);
            var present = Counterpart(live, child);
            if (present is not null)
            {
                MergeElement(before, child, present);
            }
            else if (XNode.DeepEquals(before, child) && !Overrules)
            {
                Kept.Add(Id(child) ?? child.Name.LocalName);
            }
            else if (previous is null)
            {
                live.AddFirst(present = new XElement(child));
            }
            else
            {
                previous.AddAfterSelf(present = new XElement(child));
            }

            previous = present ?? previous;
        }
    }

    private static string? Id(XElement e) => e.Id;

    /// <summary>Tools give a pair different ids, so it goes by its name.</summary>
    private static string? Key(XElement e) => e.Name == "nvpair" ? e.NameAttribute : Id(e);

    private static XElement? Counterpart(XElement? parent, XElement e) =>
        parent?.Elements(e.Name).FirstOrDefault(other => Key(other) == Key(e));

    /// <summary>A set stays while it has pairs of the operator.</summary>
    private void Drop(XElement earlier, XElement? live)
    {
        bool isContainer = Id(earlier) is null || earlier.Element("nvpair") is not null;
        if (live is not null && isContainer && earlier.Element("rule") is null)
        {
            MergeElement(earlier, new XElement(earlier.Name, earlier.Attributes()), live);
            if (live.HasElements)
            {
                return;
            }
        }

        live?.Remove();
    }

    private void MergeAttributes(XElement? earlier, XElement next, XElement live)
    {
        var names = next.Attributes().Concat(earlier?.Attributes() ?? []).Select(static a => a.Name).Distinct();
        foreach (var name in names.Where(static name => name != "id"))
        {
            string? value = (string?)next.Attribute(name);
            if (Overrules || value != (string?)earlier?.Attribute(name))
            {
                live.SetAttributeValue(name, value);
            }
            else if (value != (string?)live.Attribute(name))
            {
                Kept.Add(Id(live) ?? live.Name.LocalName);
            }
        }
    }
}
