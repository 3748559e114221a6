using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// Finds the resources that groups and constraints tie together, directly or indirectly. It does not follow later
/// changes of the CIB.
/// </summary>
public sealed class ResourceDependencies
{
    private readonly ILookup<string, string[]> _ties;
    private readonly HashSet<string> _parents;
    private readonly Dictionary<string, HashSet<string>> _found = [];

    /// <param name="onOneNode">
    /// Counts only ties that force resources onto the same node, so that they move together.
    /// </param>
    public ResourceDependencies(XElement cib, bool onOneNode = false)
    {
        var configuration = cib.Elements("configuration");
        var parents = configuration.Elements("resources").Descendants()
            .Where(static e => e.Name.LocalName is "group" or "clone" or "master").ToList();
        var constraints = configuration.Elements("constraints").Elements()
            .Where(c => onOneNode ? IsMandatoryColocation(c) : c.Name.LocalName is "rsc_colocation" or "rsc_order")
            .Select(static c => ((string[])["rsc", "with-rsc", "first", "then"]).Select(a => (string?)c.Attribute(a))
                .OfType<string>().Concat(Ids(c.Descendants("resource_ref"))));

        // A clone is on every node, so it holds nothing together.
        HashSet<string> cloned = [.. Ids(parents.Where(p => onOneNode && p.Name != "group").DescendantsAndSelf())];
        _parents = [.. Ids(parents)];
        _ties = (from ids in parents.Select(static p => Ids(p.Descendants("primitive").Prepend(p))).Concat(constraints)
                 let tie = ids.Where(id => !cloned.Contains(id)).ToArray()
                 from id in tie
                 select (id, tie)).ToLookup(static t => t.id, static t => t.tie);
    }

    /// <summary>
    /// Returns the primitives that are tied to a resource, including itself. The same set object is returned for each
    /// of them.
    /// </summary>
    public IReadOnlySet<string> Of(string resource)
    {
        if (_found.TryGetValue(resource, out var tied))
        {
            return tied;
        }

        tied = [resource];
        List<string> reached = [resource];
        HashSet<string[]> followed = [];
        for (int i = 0; i < reached.Count; i++)
        {
            _found[reached[i]] = tied;
            reached.AddRange(_ties[reached[i]].Where(followed.Add).SelectMany(static tie => tie).Where(tied.Add));
        }

        tied.ExceptWith(_parents);
        return tied;
    }

    private static bool IsMandatoryColocation(XElement constraint) =>
        constraint.Name == "rsc_colocation" && constraint.Score is "INFINITY" or "+INFINITY";

    private static IEnumerable<string> Ids(IEnumerable<XElement> elements) =>
        elements.Attributes("id").Select(static a => a.Value);
}
