using System.Xml.Linq;

namespace Buoy.Cib.Joining;

/// <summary>
/// Merges two writers' changes to the same configuration. Changes of different objects, options and attributes are all
/// kept, and two different changes of the same one are a conflict. Resources are compared by id wherever they are, so
/// one writer may put a resource into a group while the other changes its options. It has no side effects.
/// </summary>
public sealed class CibThreeWayMerge
{
    private const string Objects = "objects", Member = "member";
    private readonly List<CibConflict> _conflicts = [];

    private CibThreeWayMerge()
    {
    }

    /// <summary>
    /// Returns <paramref name="theirs"/> with the changes of <paramref name="mine"/> merged in. The result is unusable
    /// if there are conflicts.
    /// </summary>
    /// <param name="read">The common ancestor of both.</param>
    public static (CibDocument Joined, IReadOnlyList<CibConflict> Conflicts) Of(
        CibDocument read, CibDocument mine, CibDocument theirs)
    {
        var join = new CibThreeWayMerge();
        XElement flat = join.Merge(Flat(read), Flat(mine), Flat(theirs));
        XElement configuration = join.Nested(flat);
        CibDocument joined = theirs.Clone();
        joined.Edit(root => root.Element("configuration")!.ReplaceWith(configuration));
        return (joined, [.. join._conflicts.Distinct()]);
    }

    internal static bool IsResource(XElement e) =>
        e.Name.LocalName is "primitive" or "group" or "clone" or "master" or "bundle" or "template";

    /// <summary>
    /// Returns the configuration with all resources moved into one flat section. A reference takes the place of each.
    /// </summary>
    private static XElement Flat(CibDocument cib)
    {
        XElement configuration = cib.Section("configuration") ?? new XElement("configuration");
        var objects = new List<XElement>();
        XElement flat = new(configuration.Name, configuration.Attributes(), configuration.Elements().Select(s =>
            s.Name == "resources" ? Lift(s) : new XElement(s)));
        flat.Add(new XElement(Objects, objects));
        return flat;

        XElement Lift(XElement e) => new(e.Name, e.Attributes(), e.Elements().Select(c =>
        {
            if (!IsResource(c))
            {
                return new XElement(c);
            }

            objects.Add(Lift(c));
            return new XElement(Member, c.Attribute("id"));
        }).ToList());
    }

    /// <summary>Puts the resources back in the places that refer to them.</summary>
    private XElement Nested(XElement flat)
    {
        var objects = new Dictionary<string, XElement>();
        foreach (XElement o in flat.Element(Objects)?.Elements() ?? [])
        {
            objects.TryAdd(Id(o), o);
        }

        XElement nested = new(flat.Name, flat.Attributes(), flat.Elements().Where(s => s.Name != Objects).Select(s =>
            s.Name == "resources" ? Fill(s) : s).ToList());

        // A resource that is left over was put by one writer into a parent that the other removed.
        _conflicts.AddRange(objects.Values.Select(o => Conflict(o, null)));
        return nested;

        XElement Fill(XElement e) => new(e.Name, e.Attributes(), e.Elements().Select(c =>
        {
            if (c.Name != Member)
            {
                return c;
            }

            if (objects.Remove(Id(c), out XElement? o))
            {
                return Fill(o);
            }

            // One writer removed the resource while the other used it, or they put it in two different places.
            _conflicts.Add(new CibConflict("resources", "primitive", Id(c), null));
            return c;
        }).ToList());
    }

    /// <param name="read">The common ancestor, or null if both writers created the element.</param>
    private XElement Merge(XElement? read, XElement mine, XElement theirs)
    {
        if (XNode.DeepEquals(mine, theirs) || (read is not null && XNode.DeepEquals(mine, read)))
        {
            return theirs;
        }

        if (read is not null && XNode.DeepEquals(theirs, read))
        {
            return mine;
        }

        if (read is null && !IsContainer(mine))
        {
            _conflicts.Add(Conflict(mine, null));
            return theirs;
        }

        var joined = new XElement(theirs.Name);
        foreach (XName name in theirs.Attributes().Concat(mine.Attributes()).Select(a => a.Name).Distinct())
        {
            string? was = (string?)read?.Attribute(name), my = (string?)mine.Attribute(name);
            string? their = (string?)theirs.Attribute(name);
            if (my != their && my != was && their != was)
            {
                _conflicts.Add(Conflict(mine, name.LocalName));
            }

            joined.SetAttributeValue(name, my == was ? their : my);
        }

        joined.Add(Children(read, mine, theirs));
        return joined;
    }

    private List<XElement> Children(XElement? read, XElement mine, XElement theirs)
    {
        Dictionary<string, XElement> was = Keyed(read), my = Keyed(mine), their = Keyed(theirs);
        var joined = new Dictionary<string, XElement>();
        foreach ((string key, XElement e) in their)
        {
            XElement? old = was.GetValueOrDefault(key);
            if (my.TryGetValue(key, out XElement? m))
            {
                joined.Add(key, Merge(old, m, e));
            }
            else if (old is null)
            {
                joined.Add(key, e);
            }
            else if (!XNode.DeepEquals(old, e))
            {
                _conflicts.Add(Conflict(e, null));
            }
        }

        foreach ((string key, XElement e) in my.Where(m => !their.ContainsKey(m.Key)))
        {
            if (!was.TryGetValue(key, out XElement? old))
            {
                joined.Add(key, e);
            }
            else if (!XNode.DeepEquals(old, e))
            {
                _conflicts.Add(Conflict(e, null));
            }
        }

        // The children get the order of the writer who reordered them.
        bool Moved(Dictionary<string, XElement> to) =>
            !was.Keys.Where(to.ContainsKey).SequenceEqual(to.Keys.Where(was.ContainsKey));
        bool moved = Moved(my), section = mine.Parent?.Name == "configuration";
        if (moved && !section && Moved(their)
            && !my.Keys.Where(their.ContainsKey).SequenceEqual(their.Keys.Where(my.ContainsKey)))
        {
            _conflicts.Add(Conflict(mine, null));
        }

        return [.. (moved ? Order(my.Keys, their.Keys) : Order(their.Keys, my.Keys)).Where(joined.ContainsKey)
            .Select(k => joined[k])];
    }

    /// <summary>
    /// Merges two orders of keys. Those of <paramref name="first"/> keep their order. Each other key goes before its
    /// successor in <paramref name="second"/>, or at the end.
    /// </summary>
    internal static List<T> Order<T>(IReadOnlyCollection<T> first, IEnumerable<T> second) where T : notnull
    {
        var before = new Dictionary<T, List<T>>();
        HashSet<T> inFirst = [.. first];
        List<T> waiting = [];
        foreach (T key in second)
        {
            if (!inFirst.Contains(key))
            {
                waiting.Add(key);
            }
            else if (waiting.Count > 0)
            {
                before.Add(key, waiting);
                waiting = [];
            }
        }

        List<T> order = [];
        foreach (T key in first)
        {
            order.AddRange(before.GetValueOrDefault(key, []));
            order.Add(key);
        }

        return [.. order, .. waiting];
    }

    /// <summary>
    /// Returns the children in their order, keyed by name and id. Duplicate keys get a number appended.
    /// </summary>
    private static Dictionary<string, XElement> Keyed(XElement? parent)
    {
        var keyed = new Dictionary<string, XElement>();
        foreach (XElement e in parent?.Elements() ?? [])
        {
            string key = $"{e.Name} {Id(e)}";
            for (int n = 2; !keyed.TryAdd(key, e); n++)
            {
                key = $"{e.Name} {Id(e)} {n}";
            }
        }

        return keyed;
    }

    /// <summary>
    /// Returns whether the element only holds others. If both writers create such an element, their contents are
    /// combined without a conflict.
    /// </summary>
    internal static bool IsContainer(XElement e) => e.Name.LocalName is "cluster_property_set" or "meta_attributes"
        or "instance_attributes" or "utilization" or "operations" or "node" or Objects
        || CibDocument.Sections.Contains(e.Name.LocalName);

    private static string Id(XElement e) => e.Id ?? "";

    private static CibConflict Conflict(XElement at, string? attribute)
    {
        XElement o = at.AncestorsAndSelf().FirstOrDefault(a => a.Parent?.Parent?.Name == "configuration") ?? at;
        XElement? pair = at.AncestorsAndSelf().FirstOrDefault(a => a.Name == "nvpair");
        string section = o.Parent?.Name.LocalName ?? o.Name.LocalName;
        string id = o.Name == "node" ? o.NodeName ?? Id(o) : Id(o);
        string? innerElement = o == at ? null : at.Name.LocalName;
        string? option = pair?.NameAttribute ?? innerElement ?? attribute;
        return new CibConflict(section == Objects ? "resources" : section, o.Name.LocalName, id, option);
    }
}
