using System.IO.Enumeration;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Shell.Language;

namespace Buoy.Shell.Configure;

/// <summary>Showing, saving and loading.</summary>
public sealed partial class ConfigureSession
{
    /// <summary>
    /// The pattern of the names whose values are hidden as secrets, unless <c>obscure:</c> gives other patterns.
    /// </summary>
    private const string Secret = "passw*";

    /// <summary>show [xml] [changed | ID | GLOB | type:TYPE | tag:TAG | related:ID | obscure:GLOB] [and|or …]</summary>
    public bool Show(IReadOnlyList<string> arguments, TextWriter output)
    {
        ILookup<bool, string> words = arguments.ToLookup(a => a.StartsWith("obscure:", StringComparison.Ordinal));
        return Print([.. words[false]], output, words[true].Any() ? [.. words[true].Select(a => a[8..])] : [Secret]);
    }

    private bool Print(List<string> arguments, TextWriter output, IReadOnlyList<string> hidden)
    {
        bool xml = arguments.Contains("xml");
        List<string> filters = [.. arguments.Where(a => a != "xml")];
        CibDocument cib = Obscured(hidden);
        List<XElement> all = [.. Objects(cib)];
        if (Choose(all, filters) is not { } chosen)
        {
            return false;
        }

        if (xml)
        {
            output.Write("<?xml version=\"1.0\" ?>\n" + CibText.Format(filters.Count == 0
                ? new XElement("cib", cib.Root.Attributes(), cib.Section("configuration")) : Part(chosen)) + "\n");
            return true;
        }

        var nodes = cib.Nodes().ToList();
        foreach (XElement e in all.Where(chosen.Contains))
        {
            output.Write(CrmPrinter.Print(e, nodes) + "\n");
        }

        return true;
    }

    /// <summary>Returns the objects that the filters select, or null after printing an error.</summary>
    private HashSet<XElement>? Choose(List<XElement> all, List<string> filters)
    {
        if (filters.Count == 0)
        {
            return [.. all];
        }

        HashSet<XElement> chosen = [];
        bool both = false;
        foreach (string f in filters)
        {
            if (f is "and" or "or")
            {
                both = f == "and";
                continue;
            }

            int colon = f.IndexOf(':');
            string kind = colon < 0 ? f : f[..colon];
            string argument = colon < 0 ? "" : f[(colon + 1)..];
            List<XElement> found = (kind, argument) switch
            {
                ("changed", "") => Named(all, [.. Changed().Select(IdOf)]),
                ("type", var type) => [.. all.Where(o => KeywordOf(o) == type)],
                ("tag", var tag) => Named(all, [.. (_cib.Section("tags")?.Elements("tag") ?? [])
                    .Where(t => IdOf(t) == tag).Elements("obj_ref").Select(IdOf)]),
                ("related", var id) => [.. all.Where(o => IsRelated(o, id))],
                _ => [.. all.Where(o => FileSystemName.MatchesSimpleExpression(f, IdOf(o), ignoreCase: false))],
            };
            if (found.Count == 0 && colon < 0 && f != "changed" && !f.Contains('*') && !f.Contains('?'))
            {
                _messages.Error($"object {f} does not exist");
                return null;
            }

            if (both)
            {
                chosen.IntersectWith(found);
            }
            else
            {
                chosen.UnionWith(found);
            }

            both = false;
        }

        return chosen;
    }

    private static List<XElement> Named(List<XElement> all, HashSet<string> ids) =>
        [.. all.Where(o => ids.Contains(IdOf(o)))];

    /// <summary>
    /// Returns a copy of the working CIB with the values of these names masked, or the CIB itself if it has none.
    /// </summary>
    private CibDocument Obscured(IReadOnlyList<string> names)
    {
        if (!_cib.Section("configuration")!.Descendants("nvpair").Any(IsHidden))
        {
            return _cib;
        }

        CibDocument copy = _cib.Clone();
        copy.Edit(root =>
        {
            foreach (XElement pair in root.Element("configuration")!.Descendants("nvpair").Where(IsHidden))
            {
                pair.SetAttributeValue("value", "******");
            }
        });
        return copy;

        bool IsHidden(XElement pair) => pair.NameAttribute is { } name
            && pair.Attribute("value") is not null
            && names.Any(n => FileSystemName.MatchesSimpleExpression(n, name, ignoreCase: false));
    }

    /// <summary>save [xml] [FILTER …] FILE, where "-" means standard output. Secrets are saved too.</summary>
    public bool Save(IReadOnlyList<string> arguments, TextWriter output)
    {
        if (arguments.Count == 0)
        {
            _messages.Error("configure.save: Expected 1 argument (0 given)");
            return false;
        }

        string file = arguments[^1];
        if (file == "-")
        {
            return Print([.. arguments.SkipLast(1)], output, []);
        }

        try
        {
            using var writer = new StreamWriter(file);
            return Print([.. arguments.SkipLast(1)], writer, []);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _messages.Error($"could not write {file}: {e.Message}");
            return false;
        }
    }

    /// <summary>
    /// load [xml] replace|update|push FILE, where "-" means standard input. replace erases the configuration first, and
    /// push deletes the objects that the text does not define. Nodes are always kept.
    /// </summary>
    public bool Load(IReadOnlyList<string> arguments, TextReader input)
    {
        bool xml = arguments.Count > 0 && arguments[0] == "xml";
        List<string> a = [.. arguments.Skip(xml ? 1 : 0)];
        if (a.Count != 2)
        {
            _messages.Error(
                $"configure.load: Expected 2 arguments ({(a.Count < 2 ? 0 : arguments.Count)} given)");
            return false;
        }

        if (a[0] is not ("replace" or "update" or "push"))
        {
            _messages.Error($"configure.load: Unknown method {a[0]}");
            return false;
        }

        string text;
        try
        {
            text = a[1] == "-" ? CibFile.ReadToEnd(input) : CibFile.ReadText(a[1], InputFile.OpenRead);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            bool isMissing = e is FileNotFoundException or DirectoryNotFoundException;
            string reason = isMissing ? $"[Errno 2] No such file or directory: '{a[1]}'" : e.Message;
            _messages.Error($"could not open {a[1]}: {reason}");
            return false;
        }

        CibDocument before = _cib.Clone();
        if (a[0] == "replace" || (xml && a[0] == "push"))
        {
            Erase(nodes: false);
        }

        _named.Clear();
        bool good = xml || text.TrimStart().StartsWith("<?xml", StringComparison.Ordinal) ? LoadXml(text)
            : LoadText(text);
        if (!good)
        {
            _cib = before;
        }
        else if (a[0] == "push" && !xml)
        {
            foreach (XElement e in Objects(_cib).Where(o => !_named.Contains(KeyOf(o))
                && o.Name.LocalName != "node").ToList())
            {
                if (e.Parent is not null)
                {
                    DeleteObject(e);
                }
            }
        }

        return good;
    }

    private bool LoadText(string text)
    {
        const int MaxErrors = 100;
        int errors = CrmTokenizer.Lines(new StringReader(text), _messages.Warning)
            .Where(l => !LoadLine(l.Number, l.Line)).Take(MaxErrors).Count();
        if (errors == MaxErrors)
        {
            _messages.Error($"stopped after {MaxErrors} wrong lines; expected the lines of crm configure");
        }

        return errors == 0;
    }

    private bool LoadLine(int number, string line)
    {
        if (line.StartsWith("xml ", StringComparison.Ordinal))
        {
            return Xml(line[4..].Trim().Trim('\''), update: true);
        }

        try
        {
            List<string> words = CrmTokenizer.Split(line);
            if (words[0] == "monitor")
            {
                return Monitor(words);
            }

            return Define(words, number, update: true);
        }
        catch (CrmSyntaxException x)
        {
            _messages.Error($"{number}: {x.Message}");
            return false;
        }
    }

    private bool LoadXml(string text) => ConfigurationOf(text) is { } configuration && LoadXml(configuration);

    /// <summary>Parses XML and returns its configuration element, or null after printing an error.</summary>
    private XElement? ConfigurationOf(string text)
    {
        try
        {
            XElement root = CibXml.Parse(text);
            if (root.Name == "configuration")
            {
                return root;
            }

            return root.Element("configuration") ?? throw new CibException(78, "the XML has no <configuration>");
        }
        catch (Exception e) when (e is System.Xml.XmlException or CibException)
        {
            _messages.Error(e.Message);
            return null;
        }
    }

    private bool LoadXml(XElement configuration)
    {
        try
        {
            foreach (XElement section in configuration.Elements())
            {
                _cib.Apply([new CibOperation(CibOperationKind.Modify, Xml: CibText.Compact(section),
                    AllowCreate: true)]);
            }

            return true;
        }
        catch (CibException e)
        {
            _messages.Error(e.Message);
            return false;
        }
    }

    /// <summary>Whether an object has this id, refers to it, contains it, or uses the agent of this name.</summary>
    private static bool IsRelated(XElement e, string id)
    {
        if (IdOf(e) == id)
        {
            return true;
        }

        if (e.Attributes().Any(a => a.Name.LocalName is "rsc" or "with-rsc" or "first" or "then" && a.Value == id))
        {
            return true;
        }

        if (e.Descendants().Any(d => d.Name.LocalName is "resource_ref" or "obj_ref" or "primitive" && d.Id == id))
        {
            return true;
        }

        return e.Name.LocalName is "primitive" or "template" && (id == Agent(e) || id == e.TypeAttribute);
    }

    /// <summary>
    /// Returns the top-level object that contains an element. In XML, a member is shown inside that object.
    /// </summary>
    private static XElement UnitOf(XElement e) => e.AncestorsAndSelf()
        .First(x => x.Name == "fencing-topology" || x.Parent?.Parent?.Name == "configuration");

    /// <summary>A CIB with the chosen objects only.</summary>
    private XElement Part(HashSet<XElement> objects)
    {
        var root = new XElement("cib", _cib.Root.Attributes());
        var configuration = new XElement("configuration", new XElement("crm_config"), new XElement("nodes"),
            new XElement("resources"), new XElement("constraints"));
        root.Add(configuration);
        foreach (XElement e in objects.Select(UnitOf).Distinct())
        {
            string section = e.Name.LocalName switch
            {
                "cluster_property_set" => "crm_config",
                "meta_attributes" => e.Parent!.Name.LocalName,
                "fencing-topology" => "",
                _ => SectionName(e),
            };
            (section.Length == 0 ? configuration : Child(configuration, section)).Add(new XElement(e));
        }

        return root;
    }
}
