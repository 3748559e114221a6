using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Schema;
using Buoy.Service;
using Buoy.Shell.Cluster;
using Buoy.Shell.Language;

namespace Buoy.Shell.Configure;

/// <summary>
/// A session of <c>crm configure</c>. Commands change a working copy, and commit sends the changed objects and options
/// to the cluster.
/// </summary>
public sealed partial class ConfigureSession
{
    private readonly ICibSource _source;
    private readonly ShellServices _services;
    private readonly Messages _messages;
    private CibDocument _base;
    private CibDocument _cib;
    private IdIndex? _ids;

    /// <summary>Reads the CIB. Throws <see cref="CibException"/> if it is not available.</summary>
    public ConfigureSession(ICibSource source, ShellServices services, Messages messages)
    {
        _source = source;
        _services = services;
        _messages = messages;
        _base = source.Query();
        _cib = _base.Clone();
    }

    /// <summary>The objects that the text being loaded has defined so far.</summary>
    private readonly HashSet<(bool IsNode, string Id)> _named = [];

    /// <summary>Whether to commit despite warnings and errors (<c>-F</c>).</summary>
    public bool Force { get; set; }

    /// <summary>The working copy.</summary>
    public CibDocument Cib => _cib;

    /// <summary>Whether the working copy differs from what was read.</summary>
    public bool IsChanged => ChangedSections().Any();

    /// <summary>Forgets the changes and reads the CIB again.</summary>
    public void Refresh()
    {
        _base = _source.Query();
        _cib = _base.Clone();
        _deletedByForce.Clear();
    }

    /// <summary>The working copy with the cluster's present status, for a simulation.</summary>
    public CibDocument WithStatus()
    {
        CibDocument whole = _source.Query();
        whole.Edit(root => root.Element("configuration")?.ReplaceWith(new XElement(_cib.Section("configuration")!)));
        return whole;
    }

    /// <summary>upgrade [force]: upgrades the configuration to the newest schema.</summary>
    public bool Upgrade(bool force)
    {
        string? schema = (string?)_cib.Root.Attribute("validate-with");
        if (!force && CibSchema.VersionOf(schema) is { Major: >= 3 })
        {
            return true;
        }

        if (!_cib.Upgrade())
        {
            _messages.Info("the configuration is of the newest schema already");
        }

        return true;
    }

    /// <summary>Runs one command that defines an object. Returns false after printing an error.</summary>
    /// <param name="line">Line number for messages, where there is one.</param>
    public bool Define(IReadOnlyList<string> words, int? line = null, bool update = false)
    {
        XElement e;
        try
        {
            // An object that is redefined may reuse its existing ids.
            e = CrmParser.Parse(words, Context(update && words.Count > 1 ? Find(words[1]) : null));
        }
        catch (CrmSyntaxException x)
        {
            foreach (string m in x.Message.Split('\n'))
            {
                _messages.Error(line is { } n ? $"{n}: {m}" : m);
            }

            return false;
        }

        return Put(e, words[0], update);
    }

    /// <param name="replaced">An object that is being replaced, so that its ids count as unused.</param>
    private ParseContext Context(XElement? replaced = null)
    {
        bool IsFree(XElement e) => replaced is not null && e.AncestorsAndSelf().FirstOrDefault(a => a == replaced
            || a.Name.LocalName is "primitive" or "group") == replaced;
        IdIndex ids = Ids;
        return new ParseContext(id => ids[id].Any(e => e.Name.LocalName is not ("obj_ref" or "resource_ref" or "role"
            or "node") && !IsFree(e)), [.. _cib.Nodes()], _services.Agents.Resolve) { Reference = Referred };
    }

    /// <summary>
    /// Resolves a reference to an attribute set or rule. An object's id stands for that object's first such element.
    /// </summary>
    private string Referred(string element, string id) =>
        (string?)Find(id)?.Elements(element).Attributes("id").FirstOrDefault()
            ?? id;

    /// <summary>Adds (or, for nodes and options, merges) an element that a command or XML gave.</summary>
    private bool Put(XElement e, string word, bool update)
    {
        _named.Add(KeyOf(e));
        switch (e.Name.LocalName)
        {
            case "cluster_property_set":
                return Merge(SectionOf("crm_config"), e);
            case "meta_attributes":
                return Merge(SectionOf(word), e);
            case "node":
                return PutNode(e, update);
            case "fencing-topology":
                if (_cib.Section("fencing-topology") is { } old)
                {
                    if (!update)
                    {
                        return Exists("fencing_topology", "fencing_topology");
                    }

                    old.ReplaceWith(e);
                    return true;
                }

                _cib.Section("configuration")!.Add(e);
                return true;
        }

        string id = e.Id ?? "";
        if (!CibDocument.IsId(id))
        {
            if (id.Length > 0)
            {
                _messages.Error($"{id}: invalid object id");
            }

            _messages.Error($"{word}: expected a valid id in {CibText.Compact(e)}");
            return false;
        }

        // A node and a resource may have the same name.
        XElement? existing = Named(id);
        if (existing is not null)
        {
            return update ? Replace(existing, e) : Exists(word, id, KeywordOf(existing));
        }

        if (!Adopt(e, word))
        {
            return false;
        }

        SectionOf(SectionName(e)).Add(e);
        Retarget(e);
        return true;
    }

    /// <summary>
    /// Redirects references from the members of a new group, clone or bundle to that container. Constraints that would
    /// then relate the container only to itself are deleted.
    /// </summary>
    private void Retarget(XElement whole)
    {
        if (whole.Name.LocalName is not ("group" or "clone" or "master" or "bundle"))
        {
            return;
        }

        string id = IdOf(whole);
        foreach (XElement member in Members(whole))
        {
            Renamed(IdOf(member), id);
        }

        foreach (XElement c in SectionOf("constraints").Elements().ToList())
        {
            int sides = c.Attributes().Count(a => a.Name.LocalName is "rsc" or "with-rsc" or "first" or "then"
                && a.Value == id);
            List<XElement> again = [.. c.Descendants("resource_ref")
                .Where(r => r.Id == id).SkipLast(1)];
            foreach (XElement r in again)
            {
                (r.Parent!.Elements().Count() == 1 ? r.Parent : r).Remove();
            }

            bool alone = again.Count > 0 && c.Descendants("resource_ref").Count() == 1;
            if (sides == 2 || (alone && c.Name.LocalName is "rsc_colocation" or "rsc_order"))
            {
                c.Remove();
            }
            else if (again.Count > 0)
            {
                Simplify(c);
            }
        }
    }

    private bool Exists(string word, string id, string? there = null)
    {
        _messages.Error($"{id}: a {there ?? word} has this id already, so this {word} needs another");
        return false;
    }

    /// <summary>Puts the primitives and groups that a container names in place of their references.</summary>
    private bool Adopt(XElement e, string word, XElement? current = null)
    {
        string id = e.Id ?? "";
        List<XElement> references = [.. e.Elements(CrmParser.Reference)];
        var children = new List<XElement>();
        int named = references.Count;
        foreach (XElement missing in references.Where(r => Resource(r.Id ?? "") is null).ToList())
        {
            _messages.Error($"{id} refers to missing object {missing.Id}");
            missing.Remove();
            references.Remove(missing);
        }

        if (references.Count == 0 && named > 0 && e.Name.LocalName is "group" or "clone" or "master")
        {
            _messages.Error($"{word} {id}: expected at least one member");

            // At a terminal, the user can just retype the command. A script continues as if the object existed, so the
            // empty container is added in order to make its commit fail.
            return !_services.IsTerminal();
        }

        foreach (XElement r in references)
        {
            string child = r.Id ?? "";
            XElement found = Resource(child)!;

            if (found.Name.LocalName is "clone" or "master" && e.Name.LocalName is "clone" or "master")
            {
                _messages.Error($"{word} {id}: expected at least one member");
            }

            XElement? parent = found.Parent;
            if (parent is not null && parent.Name != "resources" && parent != current)
            {
                _messages.Error($"{id}: {child} belongs to the {KeywordOf(parent)} {parent.Id} already");
                return false;
            }

            children.Add(found);
        }

        for (int i = 0; i < references.Count; i++)
        {
            children[i].Remove();
            references[i].ReplaceWith(children[i]);
        }

        return true;
    }

    private bool Replace(XElement existing, XElement e)
    {
        List<XElement> before = [.. Members(existing)];
        XElement parent = existing.Parent!;
        if (!Adopt(e, KeywordOf(e), existing))
        {
            return false;
        }

        // Members that the new definition no longer lists become top-level resources.
        foreach (XElement left in before.Where(m => m.Parent == existing))
        {
            left.Remove();
            SectionOf("resources").Add(left);
        }

        if (existing.Parent == parent)
        {
            existing.ReplaceWith(e);
        }

        return true;
    }

    /// <summary>
    /// Adds or updates a node. A command adds to the node's attributes, whereas a loaded text replaces them all.
    /// </summary>
    private bool PutNode(XElement e, bool update)
    {
        string uname = e.NodeName ?? "";
        XElement nodes = SectionOf("nodes");
        XElement? old = nodes.Elements("node").FirstOrDefault(n => n.NodeName == uname);
        if (old is null && nodes.Elements("node").FirstOrDefault(n =>
            n.Id == e.Id) is { } same)
        {
            // The id identifies the node, and the node keeps its existing name.
            old = same;
            e.SetAttributeValue("uname", old.NodeName);
        }

        if (old is null)
        {
            nodes.Add(e);
        }
        else if (update)
        {
            if (old.Attribute("type") is { } type && e.Attribute("type") is null)
            {
                e.SetAttributeValue("type", type.Value);
            }

            // Keep the existing ids of a set, such as those that crm_attribute created.
            foreach (XElement set in e.Elements().ToList())
            {
                XElement? was = old.Elements(set.Name).FirstOrDefault();
                if (was is not null)
                {
                    KeepIds(was, set);
                }
            }

            old.ReplaceWith(e);
        }
        else
        {
            foreach (XAttribute a in e.Attributes())
            {
                old.SetAttributeValue(a.Name, a.Value);
            }

            List<XElement> had = [.. old.Elements()];
            foreach (XElement set in e.Elements())
            {
                bool isPlainSet = set.Element("rule") is null && set.Attribute("id-ref") is null;
                XElement? was = isPlainSet ? had.Find(s => s.Name == set.Name && s.Element("rule") is null) : null;
                if (was is null)
                {
                    old.Add(set);
                }
                else
                {
                    MergePairs(was, set);
                }
            }
        }

        return true;
    }

    private static void KeepIds(XElement was, XElement set)
    {
        set.SetAttributeValue("id", was.Id);
        foreach (XElement pair in set.Elements("nvpair"))
        {
            string name = pair.NameAttribute ?? "";
            pair.SetAttributeValue("id", was.Elements("nvpair").FirstOrDefault(p =>
                p.NameAttribute == name)?.Id
                ?? $"{was.Id}-{name}");
        }
    }

    /// <summary>Options of an existing set are changed one by one; a new set is added.</summary>
    private static bool Merge(XElement section, XElement set)
    {
        XElement? old = section.Elements(set.Name).FirstOrDefault(s =>
            s.Id == set.Id);
        if (old is null)
        {
            // If an option is given twice, the last value counts.
            List<XElement> pairs = [.. set.Elements("nvpair")];
            pairs.ForEach(p => p.Remove());
            MergePairs(set, new XElement(set.Name, pairs));
            section.Add(set);
            return true;
        }

        if (set.Attribute("score") is { } score)
        {
            old.SetAttributeValue("score", score.Value);
        }

        if (set.Element("rule") is not null)
        {
            old.Elements("rule").Remove();
            old.AddFirst(set.Elements("rule"));
        }

        MergePairs(old, set);
        return true;
    }

    private static void MergePairs(XElement old, XElement set)
    {
        foreach (XElement pair in set.Elements("nvpair"))
        {
            XElement? same = old.Elements("nvpair").FirstOrDefault(p =>
                p.NameAttribute == pair.NameAttribute);
            if (same is not null)
            {
                same.SetAttributeValue("value", pair.ValueAttribute);
            }
            else
            {
                old.Add(pair);
            }
        }
    }

    private XElement SectionOf(string name)
    {
        XElement configuration = _cib.Section("configuration")!;
        if (configuration.Element(name) is { } s)
        {
            return s;
        }

        var made = new XElement(name);
        configuration.Add(made);
        return made;
    }

    private static string SectionName(XElement e) => e.Name.LocalName switch
    {
        "primitive" or "template" or "group" or "clone" or "master" or "bundle" => "resources",
        "rsc_location" or "rsc_colocation" or "rsc_order" or "rsc_ticket" => "constraints",
        "acl_role" or "acl_target" or "acl_group" => "acls",
        "tag" => "tags",
        "alert" => "alerts",
        "node" => "nodes",
        var other => throw new CibException(78, $"<{other}> is not an object of a configuration"),
    };

    /// <summary>Returns the crm keyword for an element.</summary>
    internal static string KeywordOf(XElement e) => e.Name.LocalName switch
    {
        "template" => "rsc_template",
        "master" => "ms",
        "rsc_location" => "location",
        "rsc_colocation" => "colocation",
        "rsc_order" => "order",
        "cluster_property_set" => "property",
        "meta_attributes" => e.Parent?.Name.LocalName ?? "rsc_defaults",
        "fencing-topology" => "fencing_topology",
        "acl_role" => "role",
        var n => n,
    };

    internal static string Agent(XElement e) => string.Join(':', new[] { "class", "provider", "type" }
        .Select(a => (string?)e.Attribute(a)).OfType<string>());

    internal static IEnumerable<XElement> Members(XElement e) => e.Elements().Where(c =>
        c.Name.LocalName is "primitive" or "group");

    internal XElement? Resource(string id) => Ids.Resource(id);

    /// <summary>The working copy's elements by id.</summary>
    private IdIndex Ids
    {
        get
        {
            if (_ids?.Root == _cib.Section("configuration"))
            {
                return _ids!;
            }

            return _ids = new IdIndex(_cib.Section("configuration")!, changes: true);
        }
    }

    /// <summary>Finds an object other than a node by its id.</summary>
    private XElement? Named(string id)
    {
        if (id == "fencing_topology")
        {
            return _cib.Section("fencing-topology");
        }

        return Ids[id].Where(IsObject).MinBy(Rank);
    }

    private static bool IsObject(XElement e) => e.Name.LocalName is "primitive" or "template" or "group" or "clone"
        or "master" or "bundle"
        || (e.Parent?.Parent?.Name == "configuration"
            && e.Parent.Name.LocalName is not ("nodes" or "fencing-topology"));

    /// <summary>An object of the configuration by its id (a node's name, fencing_topology), or null.</summary>
    internal XElement? Find(string id) =>
        _cib.Section("nodes")?.Elements("node").FirstOrDefault(n => IdOf(n) == id) ?? Named(id);

    internal static string IdOf(XElement e) => e.Name.LocalName switch
    {
        "node" => e.NodeName ?? "",
        "fencing-topology" => "fencing_topology",
        _ => e.Id ?? "",
    };

    /// <summary>
    /// Returns an object's unique key. The id alone is not enough, because a node and a resource may have the same
    /// name.
    /// </summary>
    private static (bool IsNode, string Id) KeyOf(XElement e) => (e.Name == "node", IdOf(e));

    /// <summary>All objects in the order that show prints them.</summary>
    internal static IEnumerable<XElement> Objects(CibDocument cib)
    {
        XElement? c = cib.Section("configuration");
        if (c is null)
        {
            return [];
        }

        var resources = (c.Element("resources")?.Descendants() ?? [])
            .Where(e => e.Name.LocalName is "primitive" or "template" or "group" or "clone" or "master" or "bundle");
        return (c.Element("nodes")?.Elements("node") ?? []).Concat(resources)
            .Concat(c.Elements("tags").Elements()).Concat(c.Elements("constraints").Elements())
            .Concat(c.Elements("fencing-topology")).Concat(c.Elements("crm_config").Elements())
            .Concat(c.Elements("rsc_defaults").Elements()).Concat(c.Elements("op_defaults").Elements())
            .Concat(c.Elements("acls").Elements()).Concat(c.Elements("alerts").Elements())
            .OrderBy(Rank).ThenBy(e => Rank(e) is 0 or 11 or 12 or 13 ? "" : IdOf(e), StringComparer.Ordinal);
    }

    private static int Rank(XElement e) => e.Name.LocalName switch
    {
        "node" => 0,
        "template" => 1,
        "primitive" => 2,
        "bundle" => 3,
        "group" => 4,
        "master" => 5,
        "clone" => 6,
        "tag" => 7,
        "rsc_location" or "rsc_colocation" or "rsc_order" => 8,
        "fencing-topology" => 9,
        "rsc_ticket" => 10,
        "cluster_property_set" => 11,
        "meta_attributes" => e.Parent?.Name == "op_defaults" ? 13 : 12,
        "acl_role" => 14,
        "acl_target" => 15,
        _ => 16,
    };

    /// <summary>Names of the sections that differ from what was read.</summary>
    private IEnumerable<string> ChangedSections() => CibDocument.Sections.Where(s =>
        Text(_base.Section(s)) != Text(_cib.Section(s)));

    private static string Text(XElement? e)
    {
        if (e is null || !e.HasElements)
        {
            return "";
        }

        return CibText.Compact(e);
    }

    /// <summary>The state at this moment, not that of the time when the configuration was read.</summary>
    private IStatusView StatusNow() => _services.Status(_source.Query(), _services.Now());
}
