using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Language;

/// <summary>Options, nodes, tags, fencing levels, access control and alerts.</summary>
public sealed partial class CrmParser
{
    private XElement Options(string tag, string defaultId)
    {
        _words.AtLeast(1);
        var set = new XElement(tag);
        if (_words.Current is { } c && c.EndsWith(':') && c.Length > 1 && !IsScore(c[..^1]))
        {
            // The form that show prints: the set's id, then its content.
            _words.Take();
            SetContent(set, c[..^1], bare: false, given: c[..^1]);
        }
        else
        {
            SetContent(set, defaultId, bare: false);
        }

        if (set.Attribute("id") is { } made && made.Value.StartsWith(defaultId + "-", StringComparison.Ordinal)
            && _context.IsUsed(defaultId))
        {
            // The default set already exists. The session merges into it, so use its id instead of a new one.
            string was = made.Value + "-";
            made.Value = defaultId;
            foreach (XAttribute id in set.Elements("nvpair").Attributes("id")
                .Where(i => i.Value.StartsWith(was, StringComparison.Ordinal)))
            {
                id.Value = $"{defaultId}-{id.Value[was.Length..]}";
            }
        }

        _words.End();
        if (set.Elements("nvpair").FirstOrDefault(p => p.ValueAttribute == "") is { } empty)
        {
            throw _words.Error($"{empty.NameAttribute} needs a value", null);
        }

        return set;
    }

    private XElement Node()
    {
        _words.AtLeast(1);
        string first = _words.Take();
        string? id = null;
        if (first.EndsWith(':') && first.Length > 1)
        {
            if (_words.Current is null or "attributes" or "utilization")
            {
                first = first[..^1];
            }
            else
            {
                id = first[..^1];
                first = _words.Take();
            }
        }
        else if (first.StartsWith("$id=", StringComparison.Ordinal))
        {
            id = first[4..];
            first = _words.Take();
        }

        int colon = first.IndexOf(':');
        string uname = colon > 0 ? first[..colon] : first;
        if (colon > 0 && first[(colon + 1)..] is not ("normal" or "member" or "ping" or "remote"))
        {
            _words.Back();
            throw _words.Error("expected NAME or NAME:TYPE");
        }

        var e = new XElement("node");
        e.SetAttributeValue("uname", uname);
        e.SetAttributeValue("type", colon > 0 ? first[(colon + 1)..] : null);
        e.SetAttributeValue("id", id ?? _context.Nodes.FirstOrDefault(n => n.Uname == uname).Id ?? uname);
        _keywords = ["attributes", "utilization"];
        Description(e);
        ImpliedParameters(e, uname);
        while (AttributeSet(e, uname, "attributes", "utilization"))
        {
        }

        return e;
    }

    private XElement Tag()
    {
        _words.AtLeast(2);
        string id = _words.TakeName("tag name").TrimEnd(':');
        var e = new XElement("tag", new XAttribute("id", _ids.Take(id)));
        while (!_words.AtEnd)
        {
            if (!_words.Current!.Any(char.IsLetterOrDigit))
            {
                throw _words.Error("expected a resource");
            }

            e.Add(new XElement("obj_ref", new XAttribute("id", _words.TakeName("resource"))));
        }

        return e;
    }

    private XElement FencingTopology()
    {
        var e = new XElement("fencing-topology");
        IEnumerable<(string Name, string Value)[]> targets = _context.Nodes.Select(n => new[] { ("target", n.Uname) });
        var index = new Dictionary<string, int>();
        var rows = new List<((string Name, string Value)[]? Target, string Devices)>();
        (string, string)[]? target = null;
        while (!_words.AtEnd)
        {
            string word = _words.Take();
            if (word.EndsWith(':') && word.Length > 1)
            {
                target = [("target", word[..^1])];
            }
            else if (word.StartsWith("pattern:", StringComparison.Ordinal))
            {
                target = [("target-pattern", word[8..])];
            }
            else if (word.StartsWith("attr:", StringComparison.Ordinal) && word.Contains('='))
            {
                int eq = word.IndexOf('=');
                target = [("target-attribute", word[5..eq]), ("target-value", word[(eq + 1)..])];
            }
            else
            {
                rows.Add((target, word));
            }
        }

        var levels = new List<((string Name, string Value)[] Target, string Devices)>();
        if (rows.Count > 0 && rows[0].Target is null)
        {
            levels.AddRange(targets.SelectMany(t => rows.Select(r => (t, r.Devices))));
        }
        else
        {
            levels.AddRange(rows.Select(r => (r.Target!, r.Devices)));
        }

        foreach (((string Name, string Value)[] t, string devices) in levels)
        {
            // Levels for different values of one attribute share a counter, as in crmsh. Only their order matters.
            string key = t[0].Value;
            int n = index.GetValueOrDefault(key) + 1;
            index[key] = n;
            var level = new XElement("fencing-level", t.Select(x => new XAttribute(x.Name, x.Value)));
            Attributes(level, ("index", n.ToString()), ("devices", devices), ("id", _ids.Make("fencing")));
            e.Add(level);
        }

        return e;
    }

    private XElement AclTarget()
    {
        _words.AtLeast(2);
        var e = new XElement("acl_target", new XAttribute("id", _ids.Take(_words.TakeName())));
        while (!_words.AtEnd)
        {
            e.Add(new XElement("role", new XAttribute("id", _words.Take())));
        }

        return e;
    }

    private XElement Role()
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement("acl_role", new XAttribute("id", id));
        Description(e);
        while (_words.Current is { } kind)
        {
            if (kind is not ("read" or "write" or "deny"))
            {
                throw _words.Error("expected read, write or deny");
            }

            _words.Take();
            Permissions(e, id, kind);
        }

        return e;
    }

    /// <summary>
    /// Parses one permission for an XPath or shortcut, an object (ref:), or an element type (type: or tag:) or one of
    /// its attributes.
    /// </summary>
    private void Permissions(XElement role, string id, string kind)
    {
        string? xpath = null, reference = null, type = null, attribute = null;
        while (_words.Current is { } spec)
        {
            int colon = spec.IndexOf(':');
            (string word, string rest) = colon < 0 ? (spec, "") : (spec[..colon], spec[(colon + 1)..]);
            if (colon >= 0 && rest.Length == 0)
            {
                break;
            }

            if (word is "attribute" or "attr")
            {
                attribute = rest;
            }
            else if (word == "ref")
            {
                reference = rest;
            }
            else if (word is "type" or "tag")
            {
                type = rest;
            }
            else if ((word == "xpath" ? rest : AclShortcuts.Expand(word, rest)) is { } path)
            {
                xpath = path;
            }
            else
            {
                break;
            }

            _words.Take();
        }

        if ((xpath ?? reference ?? type) is null)
        {
            throw _words.Error(_words.AtEnd ? "the rule is incomplete" : "expected read, write or deny");
        }

        if (attribute is not null && type is null)
        {
            throw _words.Error("attribute: needs a type: or tag: in the same rule");
        }

        foreach ((string name, string? value) in (ReadOnlySpan<(string, string?)>)
            [("xpath", xpath), ("reference", reference), ("object-type", type)])
        {
            if (value is not null)
            {
                var p = new XElement("acl_permission", new XAttribute("kind", kind), new XAttribute(name, value));
                p.SetAttributeValue("attribute", name == "object-type" ? attribute : null);
                p.SetAttributeValue("id", _ids.Make($"{id}-{role.Elements().Count()}"));
                role.Add(p);
            }
        }
    }

    private XElement Alert()
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement("alert", new XAttribute("id", id), new XAttribute("path", _words.Take()));
        Description(e);
        _keywords = ["attributes", "meta", "select", "to"];
        while (AttributeSet(e, id, "attributes", "meta") || Select(e) || Recipient(e, id))
        {
        }

        if (!_words.AtEnd)
        {
            throw _words.Error("expected 'to' and a recipient");
        }

        return e;
    }

    /// <summary>to [{] RECIPIENT [attributes …] [meta …] [}]</summary>
    private bool Recipient(XElement e, string id)
    {
        if (!_words.Try("to"))
        {
            return false;
        }

        bool braces = _words.Try("{");
        string rid = _ids.Take($"{id}-recipient-{e.Elements("recipient").Count() + 1}");
        var r = new XElement("recipient", new XAttribute("id", rid), new XAttribute("value", Value()));
        e.Add(r);
        Description(r);
        while (AttributeSet(r, rid, "attributes", "meta"))
        {
        }

        if (!braces || _words.Try("}"))
        {
            return true;
        }

        throw _words.Error("expected }");
    }

    /// <summary>select [nodes | fencing | resources | attributes '{' NAME … '}' ]</summary>
    private bool Select(XElement e)
    {
        if (!_words.Try("select"))
        {
            return false;
        }

        var select = new XElement("select");
        e.Add(select);
        while (_words.Current is "nodes" or "fencing" or "resources"
            || (_words.Current == "attributes" && _words.Peek() == "{"))
        {
            string what = _words.Take();
            var which = new XElement("select_" + what);
            select.Add(which);
            if (what == "attributes" && _words.Try("{"))
            {
                while (_words.Current is not ("}" or null))
                {
                    string name = _words.Take();
                    which.Add(new XElement("attribute", new XAttribute("name", name),
                        new XAttribute("id", _ids.Make(e.Id!))));
                }

                if (!_words.Try("}"))
                {
                    throw _words.Error("expected }");
                }
            }
        }

        return true;
    }
}
