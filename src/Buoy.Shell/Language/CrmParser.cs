using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Language;

/// <summary>
/// Parses one object-defining command of <c>crm configure</c> into the CIB XML that crmsh generates for it, including
/// the ids (<c>crm configure help</c> describes each command). A group, clone or bundle refers to its members by
/// <c>crmsh-ref</c> elements, which the session resolves.
/// </summary>
public sealed partial class CrmParser
{
    private readonly ParseContext _context;
    private readonly IdMaker _ids;
    private readonly WordReader _words;

    /// <summary>Words of this command that end a list of attributes.</summary>
    private string[] _keywords = [];

    private CrmParser(IReadOnlyList<string> words, ParseContext context)
    {
        _context = context;
        _ids = new IdMaker(context.IsUsed);
        _words = new WordReader(words, words[0]);
    }

    /// <summary>The name of the element that stands for a contained object.</summary>
    public const string Reference = "crmsh-ref";

    /// <summary>Commands that <see cref="Parse"/> reads.</summary>
    public static IReadOnlyList<string> Commands { get; } =
    [
        "node", "primitive", "rsc_template", "group", "clone", "ms", "bundle", "location", "colocation", "order",
            "rsc_ticket",
        "property", "rsc_defaults", "op_defaults", "tag", "fencing_topology", "role", "acl_target", "alert",
    ];

    /// <summary>The element that a command defines. Throws <see cref="CrmSyntaxException"/>.</summary>
    public static XElement Parse(IReadOnlyList<string> words, ParseContext context)
    {
        var parser = new CrmParser(words, context);
        try
        {
            XElement e = parser.Object();
            parser._words.End();
            return e;
        }
        catch (System.Xml.XmlException)
        {
            // The NAME of a NAME=VALUE is not valid as the name of an XML attribute.
            throw parser._words.Error("this cannot be the name of an attribute");
        }
    }

    private XElement Object() => _words.Words[0] switch
    {
        "node" => Node(),
        "primitive" => Primitive("primitive"),
        "rsc_template" => Primitive("template"),
        "group" => Group(),
        "clone" => Clone("clone"),
        "ms" or "master" => Clone("master"),
        "bundle" => Bundle(),
        "location" => Location(),
        "colocation" => Colocation(),
        "order" => Order(),
        "rsc_ticket" => Ticket(),
        "property" => Options("cluster_property_set", "cib-bootstrap-options"),
        "rsc_defaults" => Options("meta_attributes", "rsc-options"),
        "op_defaults" => Options("meta_attributes", "op-options"),
        "tag" => Tag(),
        "fencing_topology" => FencingTopology(),
        "role" => Role(),
        "acl_target" => AclTarget(),
        "alert" => Alert(),
        _ => throw new CrmSyntaxException($"'{_words.Words[0]}' is no kind of object. The line is: {_words.Line}"),
    };

    private XElement Primitive(string tag)
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement(tag, new XAttribute("id", id));
        string agent = _words.Take();
        if (agent.StartsWith('@'))
        {
            e.SetAttributeValue("template", agent[1..]);
        }
        else
        {
            if (agent.EndsWith(':') || agent.Count(c => c == ':') > 2)
            {
                _words.Back();
                throw new CrmSyntaxException($"bad resource type specification {agent}\n"
                    + _words.Error("expected [CLASS:[PROVIDER:]]TYPE").Message);
            }

            (string cls, string? provider, string type) = _context.ResolveAgent(agent);
            e.SetAttributeValue("class", cls);
            e.SetAttributeValue("provider", provider);
            e.SetAttributeValue("type", type);
        }

        _keywords = ["params", "meta", "utilization", "operations", "op", "op_params", "op_meta"];
        Description(e);
        ImpliedParameters(e, id);
        while (AttributeSet(e, id, "params", "meta", "utilization") || Operations(e, id))
        {
        }

        return e;
    }

    private bool Operations(XElement e, string id)
    {
        if (_words.Try("operations"))
        {
            XElement operations = OperationsOf(e);
            while (_words.TryPair(out string name, out string value))
            {
                operations.SetAttributeValue(name.TrimStart('$'), value);
            }

            return true;
        }

        if (!_words.Try("op"))
        {
            return false;
        }

        var op = new XElement("op", new XAttribute("name", _words.TakeName()));
        OperationsOf(e).Add(op);
        var parameters = new List<(string Name, string Value)>();
        while (_words.TryPair(out string name, out string value))
        {
            if (name == "$id")
            {
                op.SetAttributeValue("id", _ids.Take(value));
            }
            else if (!OperationAttributes.Contains(name))
            {
                parameters.Add((name, value));
            }
            else if (parameters.Count == 0)
            {
                op.SetAttributeValue(name, value);
            }
            else
            {
                throw _words.Error(OrderError(name), null);
            }
        }

        if (op.Attribute("interval") is null)
        {
            if (parameters.Count > 0 || IsBareName(_words.Current))
            {
                throw _words.Error(OrderError("interval"), null);
            }

            op.SetAttributeValue("interval", "0");
        }

        string set = op.Parent!.Id ?? id;
        string opId = op.Id
            ?? _ids.Make($"{set}-{op.NameAttribute}-{op.Interval}");
        op.SetAttributeValue("id", opId);
        if (parameters.Count > 0)
        {
            var given = new XElement("instance_attributes",
                new XAttribute("id", _ids.Make($"{opId}-instance_attributes")));
            op.Add(given);
            parameters.ForEach(p => given.Add(Pair(given, p.Name, p.Value)));
        }
        else
        {
            ImpliedParameters(op, opId);
        }

        while (AttributeSet(op, opId, "op_params", "op_meta"))
        {
        }

        return true;
    }

    private static string OrderError(string name) =>
        $"{name} must stand before the operation's own parameters; is a name before it misspelled?";

    /// <summary>The attributes of an operation itself. All other names are parameters for the agent.</summary>
    private static readonly HashSet<string> OperationAttributes =
    [
        "interval", "timeout", "start-delay", "interval-origin", "on-fail", "role", "enabled", "record-pending",
        "description",
    ];

    private static XElement OperationsOf(XElement e)
    {
        if (e.Element("operations") is { } found)
        {
            return found;
        }

        var made = new XElement("operations");
        e.Add(made);
        return made;
    }

    private bool IsKeyword(string? word) =>
        word is not null && _keywords.Contains(word, StringComparer.OrdinalIgnoreCase);

    private XElement Group()
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement("group", new XAttribute("id", id));
        _keywords = ["params", "meta"];
        var members = new List<string>();
        while (_words.Current is { } c && !IsKeyword(c) && c.IndexOf('=') < 0)
        {
            if (members.Contains(c))
            {
                throw _words.Error($"{id} names {c} twice", null);
            }

            members.Add(_words.Take());
        }

        Rest(e, id, members);
        return e;
    }

    private XElement Clone(string tag)
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement(tag, new XAttribute("id", id));
        _keywords = ["params", "meta"];
        Rest(e, id, [_words.TakeName("resource")]);
        return e;
    }

    /// <summary>
    /// Parses the description and attributes that follow a container's members, and then adds references to the
    /// members.
    /// </summary>
    private void Rest(XElement e, string id, List<string> members)
    {
        Description(e);
        ImpliedParameters(e, id);
        while (AttributeSet(e, id, "params", "meta"))
        {
        }

        e.Add(members.Select(m => new XElement(Reference, new XAttribute("id", m))));
    }

    private XElement Bundle()
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement("bundle", new XAttribute("id", id));
        Description(e);
        if (_words.Current is not ("docker" or "rkt"))
        {
            _words.End();
        }

        _keywords = ["meta", "network", "storage", "primitive"];
        var container = new XElement(_words.Take());
        e.Add(container);
        Pairs(container);
        while (BundlePart(e, id))
        {
        }

        return e;
    }

    private bool BundlePart(XElement e, string id)
    {
        if (_words.Current?.ToLowerInvariant() is { } part and ("network" or "storage"))
        {
            _words.Take();
            var made = new XElement(part);
            e.Add(made);
            Pairs(made);
            Mappings(made, part == "network" ? "port-mapping" : "storage-mapping");
            return true;
        }

        if (_words.Try("primitive"))
        {
            e.Add(new XElement(Reference, new XAttribute("id", _words.TakeName("resource"))));
            return true;
        }

        return AttributeSet(e, id, "meta");
    }

    private void Mappings(XElement parent, string tag)
    {
        while (_words.Try(tag))
        {
            var mapping = new XElement(tag);
            parent.Add(mapping);
            Pairs(mapping);
            if (mapping.Attribute("id") is null)
            {
                string bundle = parent.Parent!.Id ?? "";
                int n = 0;
                while (_context.IsUsed($"{bundle}-{n}") || !_ids.TryTake($"{bundle}-{n}"))
                {
                    n++;
                }

                mapping.SetAttributeValue("id", $"{bundle}-{n}");
            }
        }
    }

    private void Pairs(XElement e)
    {
        while (_words.TryPair(out string name, out string value))
        {
            e.SetAttributeValue(name.TrimStart('$'), value);
        }
    }

    private void Description(XElement e)
    {
        if (_words.Current is { } c && c.StartsWith("description=", StringComparison.Ordinal))
        {
            e.SetAttributeValue("description", _words.Take()["description=".Length..]);
        }
    }

    /// <summary>Parses parameters that are given without a keyword such as <c>params</c>.</summary>
    private void ImpliedParameters(XElement e, string id)
    {
        if (!_words.AtEnd && !IsKeyword(_words.Current))
        {
            SetBody(e, "instance_attributes", id);
        }
    }

    /// <summary>
    /// If the current word is one of <paramref name="allowed"/>, parses its name-value pairs and adds them to
    /// <paramref name="e"/> as a set. Returns false otherwise.
    /// </summary>
    private bool AttributeSet(XElement e, string prefix, params ReadOnlySpan<string> allowed)
    {
        string word = _words.Current?.ToLowerInvariant() ?? "";
        if (!allowed.Contains(word))
        {
            return false;
        }

        _words.Take();
        SetBody(e, word switch
        {
            "params" or "attributes" or "op_params" => "instance_attributes",
            "meta" or "op_meta" => "meta_attributes",
            _ => "utilization",
        }, prefix);
        return true;
    }

    private void SetBody(XElement e, string tag, string prefix)
    {
        var set = new XElement(tag);
        e.Add(set);
        SetContent(set, $"{prefix}-{tag}", bare: true);
    }

    /// <summary>[$id=ID|$id-ref=ID] [SCORE:] [rule …] {NAME=VALUE | $ID:NAME=VALUE | @ID[:NAME] | NAME}</summary>
    private void SetContent(XElement set, string wish, bool bare, string? given = null)
    {
        if (_words.Current is { } r && r.StartsWith("$id-ref=", StringComparison.Ordinal))
        {
            set.SetAttributeValue("id-ref", _context.Reference(set.Name.LocalName, _words.Take()[8..]));
            return;
        }

        if (_words.Current is { } c && c.StartsWith("$id=", StringComparison.Ordinal))
        {
            given = _words.Take()[4..];
        }

        if (_words.Current is { } s && s.EndsWith(':') && s.Length > 1)
        {
            set.SetAttributeValue("score", Score(_words.Take()[..^1]));
        }

        set.SetAttributeValue("id", given is null ? _ids.Make(wish) : _ids.Take(given));
        while (_words.Current is "rule")
        {
            Rule(set, set.Id!);
        }

        while (_words.Current is { } word)
        {
            if (_words.TryPair(out string name, out string value))
            {
                set.Add(Pair(set, name, value));
            }
            else if (word.Length > 1 && word[0] == '@')
            {
                string[] reference = _words.Take()[1..].Split(':', 2);
                var pair = new XElement("nvpair", new XAttribute("id-ref", reference[0]));
                pair.SetAttributeValue("name", reference.Length > 1 ? reference[1] : null);
                set.Add(pair);
            }
            else if (bare && IsBareName(word))
            {
                set.Add(Pair(set, _words.Take(), null));
            }
            else
            {
                break;
            }
        }
    }

    /// <summary>Whether a word is a parameter name without a value.</summary>
    private bool IsBareName(string? word) => word is not (null or "{" or "}") && !IsKeyword(word)
        && !word.AsSpan().ContainsAny(':', '=');

    private XElement Pair(XElement set, string name, string? value)
    {
        // $NAME and $ID:NAME give the pair an id that other pairs can refer to.
        string[] named = name.StartsWith('$') ? name[1..].Split(':', 2) : [];
        var pair = new XElement("nvpair", new XAttribute("name", named.Length > 0 ? named[^1] : name));
        pair.SetAttributeValue("value", value);
        pair.SetAttributeValue("id", named.Length > 0 ? _ids.Take(named[0])
            : _ids.Make($"{set.Id}-{name}"));
        return pair;
    }

    /// <summary>
    /// Translates the keywords for scores. "inf" may be all lower or all upper case, and the legacy "mandatory" and
    /// "advisory" may be in any case.
    /// </summary>
    private static string Score(string text) => text switch
    {
        "inf" or "INF" or "infinity" => "INFINITY",
        "+inf" or "+INF" or "+infinity" => "+INFINITY",
        "-inf" or "-INF" or "-infinity" => "-INFINITY",
        _ when text.Equals("mandatory", StringComparison.OrdinalIgnoreCase) => "INFINITY",
        _ when text.Equals("advisory", StringComparison.OrdinalIgnoreCase) => "0",
        _ => text,
    };

    private static bool IsScore(string text) =>
        Score(text) is "INFINITY" or "+INFINITY" or "-INFINITY" or "0" || long.TryParse(text, out _);
}
