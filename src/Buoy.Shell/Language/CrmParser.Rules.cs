using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Language;

/// <summary>Rules: in locations, attribute sets and option sets.</summary>
public sealed partial class CrmParser
{
    private static readonly HashSet<string> DateFields =
    [
        "hours", "monthdays", "weekdays", "yearsdays", "months", "weeks", "years", "weekyears", "moon",
    ];

    /// <summary>rule [$id=ID|$id-ref=ID] [$role=ROLE] [SCORE:] EXPRESSION {and|or EXPRESSION}</summary>
    private void Rule(XElement parent, string prefix)
    {
        _words.Take();
        var rule = new XElement("rule");
        parent.Add(rule);
        if (_words.Current is { } r && r.StartsWith("$id-ref=", StringComparison.Ordinal))
        {
            rule.SetAttributeValue("id-ref", _context.Reference("rule", _words.Take()[8..]));
            return;
        }

        if (_words.Current is { } i && i.StartsWith("$id=", StringComparison.Ordinal))
        {
            rule.SetAttributeValue("id", _ids.Take(_words.Take()[4..]));
        }

        if (_words.Current is { } role && role.TrimStart('$').StartsWith("role=", StringComparison.Ordinal))
        {
            rule.SetAttributeValue("role", _words.Take().Split('=', 2)[1]);
        }

        if (_words.Current is { } s && s.Length > 1 && s.EndsWith(':'))
        {
            string score = _words.Take()[..^1];
            rule.SetAttributeValue(IsScore(score) ? "score" : "score-attribute", Score(score));
        }
        else
        {
            rule.SetAttributeValue("score", "INFINITY");
        }

        string? op = null;
        var expressions = new List<XElement> { Expression() };
        while (_words.Current is "and" or "or")
        {
            string next = _words.Take();
            if (op is not null && op != next)
            {
                throw _words.Error($"a rule has either 'and' or 'or', and this one began with '{op}'");
            }

            op = next;
            expressions.Add(Expression());
        }

        if (op == "or")
        {
            rule.SetAttributeValue("boolean-op", op);
        }

        if (rule.Attribute("id") is null)
        {
            rule.SetAttributeValue("id", _ids.Make($"{prefix}-rule"));
        }

        foreach (XElement e in expressions)
        {
            rule.Add(e);
            e.SetAttributeValue("id", _ids.Make($"{rule.Id}-expression"));
            foreach (XElement sub in e.Elements())
            {
                sub.SetAttributeValue("id", _ids.Make($"{e.Id}-{sub.Name}"));
            }
        }
    }

    private XElement Expression()
    {
        if (_words.Current == "date")
        {
            return DateExpression();
        }

        if (_words.Current is { } unary && unary.ToLowerInvariant() is "defined" or "not_defined")
        {
            string op = _words.Take();
            return new XElement("expression", new XAttribute("operation", op), new XAttribute("attribute",
                _words.Take()));
        }

        string first = _words.Take();
        if (first is "(" or ")" || first.Contains('='))
        {
            _words.Back();
            throw _words.Error("expected the name of an attribute");
        }

        string[] typed = _words.Current?.Split(':') ?? [];
        bool isOp = typed.Length switch
        {
            1 => IsOperator(typed[0]),
            2 => typed[0] is "string" or "integer" or "number" or "version" && IsOperator(typed[1]),
            _ => false,
        };
        if (!isOp)
        {
            throw _words.Error("expected eq, ne, lt, lte, gt or gte, which may have a type such as version:");
        }

        _words.Take();
        var e = new XElement("expression");
        if (typed.Length == 2)
        {
            e.SetAttributeValue("type", typed[0]);
        }

        e.SetAttributeValue("operation", typed[^1]);
        e.SetAttributeValue("attribute", first);
        e.SetAttributeValue("value", Value());
        return e;
    }

    private string Value()
    {
        if (_words.AtEnd)
        {
            throw _words.Error("the rule is incomplete");
        }

        return _words.Take();
    }

    private static bool IsOperator(string word) =>
        word.ToLowerInvariant() is "lt" or "gt" or "lte" or "gte" or "eq" or "ne";

    private XElement DateExpression()
    {
        _words.Take();
        string? op = _words.Current;
        if (op is not ("in_range" or "gt" or "lt" or "date_spec" or "spec" or "in"))
        {
            throw _words.Error("expected lt, gt, in or spec after date");
        }

        _words.Take();
        var e = new XElement("date_expression");
        switch (op)
        {
            case "gt":
                e.SetAttributeValue("operation", "gt");
                e.SetAttributeValue("start", Value());
                return e;
            case "lt":
                e.SetAttributeValue("operation", "lt");
                e.SetAttributeValue("end", Value());
                return e;
            case "in" or "in_range":
                e.SetAttributeValue("operation", "in_range");
                Dictionary<string, string> range = Fields(["start", "end"], 2, "Expected at least 2 name-value pairs");
                foreach (string side in (string[])["start", "end"])
                {
                    e.SetAttributeValue(side, range.Remove(side, out string? moment) ? moment : null);
                }

                if (range.Count > 0)
                {
                    e.Add(new XElement("duration", range.Select(f => new XAttribute(f.Key, f.Value))));
                }

                return e;
            default:
                e.SetAttributeValue("operation", "date_spec");
                e.Add(new XElement("date_spec", Fields([], 1, "expected NAME=VALUE")
                    .Select(f => new XAttribute(f.Key, f.Value))));
                return e;
        }
    }

    /// <summary>
    /// Consumes NAME=VALUE pairs for as long as the name is a date field or one of <paramref name="others"/>.
    /// </summary>
    private Dictionary<string, string> Fields(string[] others, int min, string expected)
    {
        var fields = new Dictionary<string, string>();
        while (_words.TryPair(out string name, out string value))
        {
            if (!DateFields.Contains(name) && !others.Contains(name))
            {
                _words.Back();
                break;
            }

            fields[name] = value;
        }

        if (fields.Count < min)
        {
            throw _words.Error(expected);
        }

        return fields;
    }
}
