using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Features.Migrate;

/// <summary>
/// Applies the difference between two conversions to the live configuration, as a three-way merge. Whatever is in
/// neither conversion, or is equal in both, stays as the operator has it. It does no I/O.
/// </summary>
internal sealed class ConversionMerge
{
    /// <summary>The ids of the elements that the operator has changed, and that the merge leaves as they are.</summary>
    public List<string> Kept { get; } = [];

    /// <summary>
    /// Whether the new conversion also overwrites the operator's changes to values that it has not changed itself.
    /// </summary>
    public bool Overrules { get; init; }

    /// <param name="earlier">The earlier conversion, or null if it is unknown.</param>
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

    /// <param name="earlier">The element in the earlier conversion, or null if it has none.</param>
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
                present = new XElement(child);
                live.AddFirst(present);
            }
            else
            {
                present = new XElement(child);
                previous.AddAfterSelf(present);
            }

            previous = present ?? previous;
        }
    }

    private static string? Id(XElement e) => e.Id;

    /// <summary>
    /// Identifies an element by its id, but an nvpair by its name, because different tools give it different ids.
    /// </summary>
    private static string? Key(XElement e) => e.Name == "nvpair" ? e.NameAttribute : Id(e);

    private static XElement? Counterpart(XElement? parent, XElement e) =>
        parent?.Elements(e.Name).FirstOrDefault(other => Key(other) == Key(e));

    /// <summary>
    /// Removes an element that the new conversion no longer has. An attribute set stays if it has pairs that the
    /// operator added.
    /// </summary>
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
