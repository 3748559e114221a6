using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Language;

/// <summary>Location, colocation, order and ticket constraints with their resource sets.</summary>
public sealed partial class CrmParser
{
    private XElement Location()
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement("rsc_location", new XAttribute("id", id));
        if (_words.Current is ['(' or '[', ..])
        {
            throw _words.Error("expected a resource");
        }

        string rsc = _words.TakeName("resource");
        if (rsc == "{")
        {
            AddSets(e, id, Sets("role", "}"));
            if (!e.HasElements)
            {
                throw _words.Error("a set needs a resource");
            }
        }
        else if (rsc.Length > 2 && rsc.StartsWith('/') && rsc.EndsWith('/'))
        {
            e.SetAttributeValue("rsc-pattern", rsc[1..^1]);
        }
        else
        {
            e.SetAttributeValue("rsc", rsc);
        }

        while (_words.Current != "rule" && _words.TryPair(out string name, out string value))
        {
            e.SetAttributeValue(name.TrimStart('$'), value);
        }

        if (_words.Current == "rule")
        {
            while (_words.Current == "rule")
            {
                Rule(e, id);
            }

            return e;
        }

        if (_words.Current is not { } s || !s.EndsWith(':') || s.Length < 2)
        {
            throw _words.Error("expected SCORE: NODE, or rule");
        }

        string score = _words.Take()[..^1];
        e.SetAttributeValue(IsScore(score) ? "score" : "score-attribute", Score(score));
        e.SetAttributeValue("node", _words.TakeName());
        return e;
    }

    private XElement Colocation()
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement("rsc_colocation", new XAttribute("id", id));
        if (_words.Current is not { } s || !s.EndsWith(':') || s.Length < 2)
        {
            throw _words.Error("expected a score and a colon, such as inf:");
        }

        string score = _words.Take()[..^1];
        e.SetAttributeValue(IsScore(score) ? "score" : "score-attribute", Score(score));
        if (_words.AtEnd)
        {
            throw _words.Error("expected two resources, or sets");
        }

        TrailingAttributes(e, "node-attribute");
        List<XElement> sets = Sets("role");
        if (SimplePair(sets) is { } pair)
        {
            Attributes(e, ("rsc", pair.First.Id), ("rsc-role", pair.First.Role), ("with-rsc", pair.Then.Id),
                ("with-rsc-role", pair.Then.Role));
        }
        else
        {
            AddSets(e, id, sets);
        }

        return e;
    }

    private XElement Order()
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement("rsc_order", new XAttribute("id", id));
        if (_words.Current is { } k && k.EndsWith(':') && k.Length > 1)
        {
            string kind = _words.Take()[..^1];
            e.SetAttributeValue("kind", kind.ToLowerInvariant() switch
            {
                "mandatory" => "Mandatory",
                "optional" => "Optional",
                "serialize" => "Serialize",
                _ when IsScore(kind) && !kind.Equals("advisory", StringComparison.OrdinalIgnoreCase) =>
                    Score(kind) == "0" ? "Optional" : "Mandatory",
                _ => throw _words.Error($"expected Mandatory, Optional or Serialize, found '{kind}'"),
            });
        }

        if (_words.AtEnd)
        {
            throw _words.Error("expected two resources, or sets");
        }

        TrailingAttributes(e, "symmetrical");
        List<XElement> sets = Sets("action");
        if (e.Attribute("symmetrical") is { } symmetrical)
        {
            symmetrical.Value = CibBoolean.IsTrue(symmetrical.Value) ? "true" : "false";
        }

        if (SimplePair(sets) is { } pair)
        {
            Attributes(e, ("first", pair.First.Id), ("first-action", pair.First.Role), ("then", pair.Then.Id),
                ("then-action", pair.Then.Role));
        }
        else
        {
            AddSets(e, id, sets);
        }

        return e;
    }

    private XElement Ticket()
    {
        _words.AtLeast(2);
        string id = _ids.Take(_words.TakeName());
        var e = new XElement("rsc_ticket", new XAttribute("id", id));
        if (_words.Current is not { } t || !t.EndsWith(':') || t.Length < 2)
        {
            throw _words.Error("expected a ticket and a colon");
        }

        e.SetAttributeValue("ticket", _words.Take()[..^1]);
        if (_words.AtEnd)
        {
            throw _words.Error("expected a resource, or sets");
        }

        TrailingAttributes(e, "loss-policy");
        List<XElement> sets = Sets("role");
        if (!_setsMeant && sets is [{ } only] && only.Elements().Count() == 1
            && only.Attribute("sequential") is null)
        {
            Attributes(e, ("rsc", only.Elements().First().Id!), ("rsc-role",
                only.Role));
        }
        else
        {
            AddSets(e, id, sets);
        }

        return e;
    }

    private static void Attributes(XElement e, params (string Name, string? Value)[] attributes)
    {
        foreach ((string name, string? value) in attributes)
        {
            e.SetAttributeValue(name, value);
        }
    }

    private void AddSets(XElement e, string id, List<XElement> sets)
    {
        foreach (XElement set in sets)
        {
            set.SetAttributeValue("id", _ids.Make($"{id}-{e.Elements("resource_set").Count()}"));
            e.Add(set);
        }
    }

    /// <summary>
    /// Returns the two resources if the sets are just a pair outside brackets, which the constraint's attributes can
    /// express. Returns null otherwise.
    /// </summary>
    private ((string Id, string? Role) First, (string Id, string? Role) Then)? SimplePair(List<XElement> sets)
    {
        if (_setsMeant
            || sets.Any(s => s.Attribute("sequential") is not null || s.Attribute("require-all") is not null))
        {
            return null;
        }

        var all = sets.SelectMany(s => s.Elements().Select(r =>
            (Id: r.Id!, Role: s.Role
                ?? (string?)s.Attribute("action")))).ToList();
        return all.Count == 2 ? (all[0], all[1]) : null;
    }

    /// <summary>The keyword that crmsh puts before resource sets that would otherwise be read as a pair.</summary>
    private const string SetsMeant = "_rsc_set_";

    private bool _setsMeant;

    /// <summary>
    /// Consumes NAME=VALUE at the end of the line, where it is an attribute of the constraint itself.
    /// </summary>
    private void TrailingAttributes(XElement constraint, string name)
    {
        while (_words.TryLastPair(name, v => IsAllowed(name, v)) is { } value)
        {
            constraint.SetAttributeValue(name, value);
        }
    }

    /// <summary>
    /// Parses resources with their roles or actions into sets. Adjacent resources with the same role share a set.
    /// Parentheses mean sequential=false, and square brackets also mean require-all=false.
    /// </summary>
    /// <param name="end">The word that ends the list, or null if it runs to the end of the line.</param>
    private List<XElement> Sets(string roleName, string? end = null)
    {
        _words.SplitBrackets();
        _words.Kind = roleName;
        _setsMeant = _words.Try(SetsMeant);
        var sets = new List<XElement>();

        // The sets inside the currently open bracket, or the current set outside brackets.
        List<XElement> open = [];
        string? bracket = null;
        while (_words.Current is { } c && c != end)
        {
            if (c is "(" or "[")
            {
                if (bracket is not null)
                {
                    throw _words.Error("a set cannot hold another set");
                }

                _words.Take();
                bracket = c;
                open = [Set(sets)];
                open[0].SetAttributeValue("require-all", c == "[" ? "false" : null);
                open[0].SetAttributeValue("sequential", "false");
            }
            else if (c is ")" or "]")
            {
                if (bracket is null || (bracket == "(") != (c == ")"))
                {
                    throw _words.Error(bracket is null ? "no set is open here" : "the set has another bracket");
                }

                if (!open[0].HasElements)
                {
                    throw _words.Error("a set needs a resource");
                }

                _words.Take();
                bracket = null;
                open = [];
            }
            else if (_words.TryPair(out string name, out string value))
            {
                bool known = name is "sequential" or "require-all";
                if (!known || !(CibBoolean.IsTrue(value) || CibBoolean.IsFalse(value)))
                {
                    _words.Back();
                    throw _words.Error(known ? $"expected true or false" : "a set has no such attribute");
                }

                if (open.Count == 0)
                {
                    open = [Set(sets)];
                }

                open.ForEach(s => s.SetAttributeValue(name, CibBoolean.IsTrue(value) ? null : "false"));
            }
            else
            {
                _words.Take();
                (string rsc, string? role) = Member(c, roleName);
                if (open.Count == 0)
                {
                    open = [Set(sets)];
                }
                else if (open[^1].HasElements && (string?)open[^1].Attribute(roleName) != role)
                {
                    XElement next = Set(sets);
                    if (bracket is not null)
                    {
                        next.Add(open[0].Attribute("require-all"), open[0].Attribute("sequential"));
                    }

                    open = bracket is null ? [next] : [.. open, next];
                }

                open[^1].SetAttributeValue(roleName, role);
                open[^1].Add(new XElement("resource_ref", new XAttribute("id", rsc)));
            }
        }

        if (bracket is not null)
        {
            _words.Back();
            throw _words.Error("a set is not closed");
        }

        _words.Kind = _words.Words[0];
        if (end is not null && !_words.Try(end))
        {
            throw _words.Error("expected " + end);
        }

        return sets;

        static XElement Set(List<XElement> sets)
        {
            var set = new XElement("resource_set");
            sets.Add(set);
            return set;
        }
    }

    private static readonly string[] Roles = ["Started", "Stopped", "Master", "Slave", "Promoted", "Unpromoted"];

    /// <summary>RSC[:ROLE] or RSC[:ACTION].</summary>
    private (string Rsc, string? Role) Member(string word, string roleName)
    {
        int colon = word.LastIndexOf(':');
        if (colon <= 0 || colon == word.Length - 1)
        {
            return (word, null);
        }

        string rsc = word[..colon];
        string role = word[(colon + 1)..];
        string? known;
        if (roleName == "action")
        {
            known = role is "start" or "stop" or "promote" or "demote" ? role : null;
        }
        else
        {
            known = Roles.FirstOrDefault(r => r.Equals(role, StringComparison.OrdinalIgnoreCase));
        }

        if (known is null)
        {
            _words.Kind = _words.Words[0];
            throw _words.Error($"Invalid {roleName} '{role}' for '{rsc}'");
        }

        return (rsc, known);
    }

    private static bool IsAllowed(string name, string value) => name switch
    {
        "loss-policy" => value is "stop" or "demote" or "fence" or "freeze",
        "symmetrical" => value is "true" or "false" or "yes" or "no" or "on" or "off",
        _ => true,
    };
}
