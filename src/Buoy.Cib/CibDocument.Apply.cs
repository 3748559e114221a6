using System.Globalization;
using System.Xml.Linq;
using System.Xml.XPath;
using Buoy.Cib.Joining;

namespace Buoy.Cib;

/// <summary>Operations with cibadmin(8)'s semantics.</summary>
public sealed partial class CibDocument
{
    /// <summary>
    /// An index for the operations of one call. It is built when the first of them selects an object by XPath.
    /// </summary>
    private ObjectIndex? _objects;

    /// <summary>The sections below <c>configuration</c>, in the order Pacemaker's schema names them.</summary>
    public static IReadOnlyList<string> Sections { get; } =
    [
        "crm_config", "rsc_defaults", "op_defaults", "nodes", "resources", "constraints", "fencing-topology", "acls",
            "tags", "alerts",
    ];

    /// <summary>
    /// Whether any of the operations may change more than the status section (then the epoch must grow).
    /// </summary>
    public static bool TouchesConfiguration(IReadOnlyList<CibOperation> operations) =>
        operations.Any(o => o.Kind == CibOperationKind.Erase || !TargetsStatus(o));

    /// <summary>
    /// Applies all operations, or none. If one fails, the document is restored and a <see cref="CibException"/> gives
    /// the reason (105 no such object, 108 exists, 78 not valid). Versions are not changed here; see
    /// <see cref="BumpEpoch"/>, <see cref="BumpUpdates"/>.
    /// </summary>
    public void Apply(IReadOnlyList<CibOperation> operations)
    {
        var undo = new Stack<Action>();
        XElement root = Root;
        try
        {
            foreach (CibOperation o in operations)
            {
                Apply(o, undo);
            }
        }
        catch (CibException)
        {
            while (undo.TryPop(out Action? back))
            {
                back();
            }

            Root = root;
            throw;
        }
        finally
        {
            _objects = null;
        }
    }

    /// <summary>
    /// Passes the root to a caller that owns this copy, for edits that are too many or too small for operations, such
    /// as a daemon's recording of results. The caller must update the versions.
    /// </summary>
    public void Edit(Action<XElement> edit) => edit(Root);

    /// <summary>
    /// Records a change of the configuration: increments epoch, resets num_updates, and notes who made the change.
    /// </summary>
    /// <param name="at">The time of the change. It is written in Pacemaker's form (local time, as ctime(3)).</param>
    public void BumpEpoch(string origin, string client, string user, DateTimeOffset at)
    {
        CibVersion v = Version;
        Root.SetAttributeValue("epoch", v.Epoch + 1);
        Root.SetAttributeValue("num_updates", 0);
        Root.SetAttributeValue("cib-last-written", CTime(at));
        Root.SetAttributeValue("update-origin", origin);
        Root.SetAttributeValue("update-client", client);
        Root.SetAttributeValue("update-user", user);
    }

    /// <summary>Records a change of the status by incrementing num_updates.</summary>
    public void BumpUpdates() => Root.SetAttributeValue("num_updates", Version.NumUpdates + 1);

    /// <summary>
    /// Puts another CIB in place of this one. Throws <see cref="CibException"/> (78) when the text is not a CIB.
    /// </summary>
    public void ReplaceWhole(string xml) => Root = Parse(xml).Root;

    /// <summary>MD5 over the canonical form, hex; equal on members that hold the same CIB.</summary>
    public string Digest() => CibText.Digest(Root);

    /// <summary>The CIB as Pacemaker writes it.</summary>
    public string ToXml() => CibText.Format(Root);

    /// <summary>
    /// Returns a section's element, or null if the CIB has none yet. The name is <c>configuration</c>, <c>status</c>,
    /// or one of <see cref="Sections"/>.
    /// </summary>
    public XElement? Section(string? name) => name switch
    {
        null or "" or "cib" or "all" => Root,
        "configuration" or "status" => Root.Element(name),
        _ => Root.Element("configuration")?.Element(name),
    };

    /// <summary>
    /// Elements that an XPath selects. Throws <see cref="CibException"/> (64) when it is not an XPath.
    /// </summary>
    public IReadOnlyList<XElement> Select(string xpath)
    {
        try
        {
            // An absolute path must start above the cib element, so the tree gets a document for the time of the query.
            XElement root = Root;
            var doc = root.Document;
            if (doc is null)
            {
                doc = new XDocument();
                doc.Add(root);
                Root = doc.Root!;
            }

            return [.. doc.XPathSelectElements(xpath)];
        }
        catch (XPathException e)
        {
            throw new CibException(64, $"not an XPath: {xpath}: {e.Message}");
        }
        catch (InvalidOperationException e)
        {
            throw new CibException(64, $"the XPath selects no elements: {xpath}: {e.Message}");
        }
    }

    /// <summary>ctime(3)'s form of a time, local: <c>Sun Nov 22 14:38:29 2026</c>.</summary>
    public static string CTime(DateTimeOffset at)
    {
        DateTimeOffset l = at.ToLocalTime();
        return l.ToString("ddd MMM ", CultureInfo.InvariantCulture)
            + l.Day.ToString(CultureInfo.InvariantCulture).PadLeft(2)
            + l.ToString(" HH:mm:ss yyyy", CultureInfo.InvariantCulture);
    }

    private static bool TargetsStatus(CibOperation o)
    {
        if (o.Section == "status")
        {
            return true;
        }

        if (o.XPath is not null)
        {
            return o.XPath.StartsWith("/cib/status", StringComparison.Ordinal)
                || o.XPath.StartsWith("//node_state", StringComparison.Ordinal);
        }

        return o.Section is null && o.Xml is not null && IsStatusElement(o.Xml);
    }

    private static bool IsStatusElement(string xml) =>
        xml.TrimStart() is { } t && (t.StartsWith("<node_state", StringComparison.Ordinal) || t.StartsWith("<status",
            StringComparison.Ordinal));

    private void Apply(CibOperation o, Stack<Action> undo)
    {
        if (o.Section is not null && o.Section is not ("configuration" or "status" or "all" or "cib")
            && !Sections.Contains(o.Section))
        {
            throw new CibException(64, $"no section '{o.Section}' in a CIB");
        }

        switch (o.Kind)
        {
            case CibOperationKind.Create:
                Create(o, Element(o), undo);
                break;
            case CibOperationKind.Modify:
                Modify(o, Element(o), undo);
                break;
            case CibOperationKind.Replace:
                Replace(o, Element(o), undo);
                break;
            case CibOperationKind.Delete:
                Delete(o, undo);
                break;
            case CibOperationKind.Erase:
                XElement configuration = Configuration(undo);
                foreach (XElement section in configuration.Elements().ToList())
                {
                    if (section.Name.LocalName is "crm_config" or "nodes" or "resources" or "constraints")
                    {
                        ReplaceElement(section, new XElement(section.Name), undo);
                    }
                    else
                    {
                        Remove(section, undo);
                    }
                }

                if (Root.Element("status") is { } status)
                {
                    ReplaceElement(status, new XElement("status"), undo);
                }

                break;
            default:
                throw new CibException(64, $"unknown operation {o.Kind}");
        }
    }

    private static XElement Element(CibOperation o)
    {
        if (string.IsNullOrWhiteSpace(o.Xml))
        {
            throw new CibException(78, $"{o.Kind} needs an XML element");
        }

        try
        {
            return XElement.Parse(o.Xml);
        }
        catch (System.Xml.XmlException e)
        {
            throw new CibException(78, $"not XML: {e.Message}");
        }
    }

    private void Create(CibOperation o, XElement e, Stack<Action> undo)
    {
        if (IsSectionName(e.Name.LocalName) && (o.Section is null || o.Section == e.Name.LocalName) && o.XPath is null)
        {
            // cibadmin accepts a whole section as what to create: its children are created.
            XElement section = SectionOrMake(e.Name.LocalName, undo);
            HashSet<(XName, string?)> there = [.. Ids(section.Descendants())];
            foreach (XElement child in e.Elements())
            {
                if (child.Attribute("id") is { } id && there.Contains((child.Name, id.Value)))
                {
                    throw Exists(child);
                }

                Add(section, new XElement(child), undo);
                there.UnionWith(Ids(child.DescendantsAndSelf()));
            }

            return;
        }

        XElement parent;
        if (o.XPath is not null)
        {
            parent = Targets(o.XPath).FirstOrDefault() ?? throw new CibException(105, $"nothing is at {o.XPath}");
        }
        else
        {
            parent = SectionOrMake(o.Section ?? SectionOf(e), undo);
        }

        CreateIn(parent, e, undo);
    }

    private void CreateIn(XElement parent, XElement e, Stack<Action> undo)
    {
        if (e.Id is { } id && FindIn(parent, e.Name.LocalName, id) is not null)
        {
            throw Exists(e);
        }

        Add(parent, new XElement(e), undo);
    }

    private static CibException Exists(XElement e) => new(108, $"{Describe(e)} exists");

    private static IEnumerable<(XName, string?)> Ids(IEnumerable<XElement> elements) =>
        elements.Select(e => (e.Name, e.Id));

    /// <summary>Works like <see cref="Select"/>, but uses an index if the path begins with an object's id.</summary>
    private IReadOnlyList<XElement> Targets(string xpath)
    {
        if (_objects?.IsOf(Root.Element("configuration")) != true)
        {
            _objects = Root.Element("configuration") is { } c ? new ObjectIndex(c) : null;
        }

        return _objects?.Select(xpath) ?? Select(xpath);
    }

    private void Modify(CibOperation o, XElement e, Stack<Action> undo)
    {
        if (o.XPath is not null)
        {
            XElement target = Targets(o.XPath).FirstOrDefault() ?? throw new CibException(105,
                $"nothing is at {o.XPath}");
            Merge(target, e, undo);
            return;
        }

        if (e.Name == "cib")
        {
            Merge(Root, e, undo);
            return;
        }

        if (Section(e.Name.LocalName) is { } section)
        {
            Merge(section, e, undo);
            return;
        }

        XElement? found = Find(o.Section, e);
        if (found is not null)
        {
            Merge(found, e, undo);
        }
        else if (o.AllowCreate || IsSectionName(e.Name.LocalName))
        {
            Add(IsSectionName(e.Name.LocalName) ? Configuration(undo) : SectionOrMake(o.Section ?? SectionOf(e), undo),
                new XElement(e), undo);
        }
        else
        {
            throw new CibException(105, $"no {Describe(e)} to modify");
        }
    }

    private void Replace(CibOperation o, XElement e, Stack<Action> undo)
    {
        if (o.XPath is not null)
        {
            XElement target = Targets(o.XPath).FirstOrDefault() ?? throw new CibException(105,
                $"nothing is at {o.XPath}");
            ReplaceElement(target, e, undo);
            return;
        }

        if (e.Name == "cib")
        {
            if (o.Section is not (null or "all" or "cib"))
            {
                XElement? named = o.Section is "configuration" or "status"
                    ? e.Element(o.Section)
                    : e.Element("configuration")?.Element(o.Section);
                e = named ?? throw new CibException(105, $"the XML has no section {o.Section}");
            }
            else
            {
                XElement before = Root;
                undo.Push(() => Root = before);
                Root = e;
                return;
            }
        }

        if (IsSectionName(e.Name.LocalName) || e.Name == "configuration" || e.Name == "status")
        {
            XElement section = SectionOrMake(e.Name.LocalName, undo);
            ReplaceElement(section, e, undo);
            return;
        }

        XElement found = Find(o.Section, e) ?? throw new CibException(105, $"no {Describe(e)} to replace");
        ReplaceElement(found, e, undo);
    }

    private void Delete(CibOperation o, Stack<Action> undo)
    {
        if (o.XPath is not null)
        {
            foreach (XElement match in Targets(o.XPath).ToList())
            {
                Remove(match, undo);
            }

            return;
        }

        XElement sample = Element(o);
        if (Find(o.Section, sample) is { } found
            && sample.Attributes().All(a => (string?)found.Attribute(a.Name) == a.Value))
        {
            Remove(found, undo);
        }
    }

    /// <summary>
    /// The element of the same name that has all attributes of the sample; the id alone decides where the sample has
    /// one.
    /// </summary>
    private XElement? Find(string? section, XElement sample)
    {
        XElement? start = Section(section);
        if (start is null)
        {
            return null;
        }

        string? id = sample.Id;
        return start.DescendantsAndSelf(sample.Name).FirstOrDefault(e =>
            id is not null ? e.Id == id : sample.Attributes().All(a =>
                (string?)e.Attribute(a.Name) == a.Value));
    }

    private static XElement? FindIn(XElement parent, string name, string id) =>
        parent.Descendants(name).FirstOrDefault(e => e.Id == id);

    private void Merge(XElement target, XElement from, Stack<Action> undo)
    {
        foreach (XAttribute a in from.Attributes())
        {
            string? before = (string?)target.Attribute(a.Name);
            string value = a.Value;
            // In cibadmin's notation, NAME="NAME++" increments the attribute.
            if (value == a.Name.LocalName + "++")
            {
                value = (long.TryParse(before, out long n) ? n + 1 : 1).ToString(CultureInfo.InvariantCulture);
            }

            if (before != value)
            {
                XName name = a.Name;
                undo.Push(() => target.SetAttributeValue(name, before));
                target.SetAttributeValue(name, value);
            }
        }

        foreach (XElement child in from.Elements())
        {
            string? id = child.Id;
            XElement? same = target.Elements(child.Name).FirstOrDefault(e => id is null
                || e.Id == id);
            if (same is null)
            {
                Add(target, new XElement(child), undo);
            }
            else
            {
                Merge(same, child, undo);
            }
        }
    }

    private static void Add(XElement parent, XElement child, Stack<Action> undo)
    {
        parent.Add(child);
        undo.Push(child.Remove);
    }

    private static void Remove(XElement e, Stack<Action> undo)
    {
        XElement parent = e.Parent ?? throw new CibException(64, "the cib element itself cannot be deleted");
        XNode? next = e.NextNode;
        e.Remove();
        undo.Push(() =>
        {
            if (next is null)
            {
                parent.Add(e);
            }
            else
            {
                next.AddBeforeSelf(e);
            }
        });
    }

    private static void ReplaceElement(XElement old, XElement with, Stack<Action> undo)
    {
        var fresh = new XElement(with);
        old.ReplaceWith(fresh);
        undo.Push(() => fresh.ReplaceWith(old));
    }

    private XElement Configuration(Stack<Action> undo)
    {
        if (Root.Element("configuration") is { } c)
        {
            return c;
        }

        var made = new XElement("configuration");
        Root.AddFirst(made);
        undo.Push(made.Remove);
        return made;
    }

    private XElement SectionOrMake(string name, Stack<Action> undo)
    {
        if (Section(name) is { } found)
        {
            return found;
        }

        var made = new XElement(name);
        Add(name == "status" ? Root : Configuration(undo), made, undo);
        return made;
    }

    private static bool IsSectionName(string name) => Sections.Contains(name);

    private static string SectionOf(XElement e) => e.Name.LocalName switch
    {
        "node" => "nodes",
        "primitive" or "group" or "clone" or "master" or "bundle" or "template" => "resources",
        "rsc_location" or "rsc_colocation" or "rsc_order" or "rsc_ticket" => "constraints",
        "cluster_property_set" => "crm_config",
        "fencing-level" => "fencing-topology",
        "acl_role" or "acl_target" or "acl_group" => "acls",
        "tag" => "tags",
        "alert" => "alerts",
        "node_state" => "status",
        _ => throw new CibException(64, $"cannot place <{e.Name}>: name its section"),
    };

    private static string Describe(XElement e) =>
        e.Id is { } id ? $"<{e.Name} id=\"{id}\">" : $"<{e.Name}>";
}
