using System.Globalization;
using System.Xml;
using System.Xml.Linq;

namespace Buoy.Cib.Schema;

/// <summary>Checks a CIB against <see cref="CibGrammar"/>. Time grows with the size of the document alone.</summary>
public static class CibSchema
{
    private static readonly Dictionary<string, List<SchemaForm>> Forms = SchemaForm.Read(CibGrammar.Text);

    /// <summary>The newest schema.</summary>
    public static readonly Version Newest = new(3, 9);

    /// <summary>
    /// Returns the schema violations in an element and its descendants, in the order of the document.
    /// </summary>
    /// <param name="root">A <c>cib</c> or <c>configuration</c> element.</param>
    /// <param name="older">The CIB has an older schema, so unknown attributes are allowed.</param>
    public static IReadOnlyList<CibProblem> Validate(XElement root, bool older = false)
    {
        var walk = new Walk(older);
        walk.Visit(root);
        walk.References();
        return walk.Problems;
    }

    /// <summary>
    /// Returns the version in a schema's name, or null for <c>none</c> and for anything else that is not a schema's
    /// name.
    /// </summary>
    public static Version? VersionOf(string? validateWith)
    {
        if (validateWith is not null && validateWith.StartsWith("pacemaker-", StringComparison.Ordinal)
            && Version.TryParse(validateWith["pacemaker-".Length..], out Version? v))
        {
            return v;
        }

        return null;
    }

    private sealed class Walk(bool older)
    {
        private readonly Dictionary<string, XElement> _ids = new(StringComparer.Ordinal);
        private readonly List<(XElement Element, string Attribute, string Id)> _references = [];

        public List<CibProblem> Problems { get; } = [];

        public void Visit(XElement e)
        {
            if (!Forms.TryGetValue(e.Name.LocalName, out List<SchemaForm>? forms))
            {
                Problems.Add(Problem(e, "an element of this name is not known here"));
                return;
            }

            SchemaForm form = Check(e, forms);
            foreach (AttributeRule rule in form.Attributes)
            {
                if (e.Attribute(rule.Name) is not { } a)
                {
                    continue;
                }

                if (rule.Kind == ValueKind.Id && !_ids.TryAdd(a.Value, e))
                {
                    Problems.Add(Problem(e, $"the id is that of a {_ids[a.Value].Name.LocalName} too"));
                }
                else if (rule.Kind == ValueKind.Reference)
                {
                    _references.Add((e, rule.Name, a.Value));
                }
            }

            if (!older && e.Name == "nvpair" && e.Parent?.Name == "cluster_property_set"
                && SchemaUpgrade.Fault(e.NameAttribute ?? "") is { } fault)
            {
                Problems.Add(Problem(e, fault));
            }

            if (form.Children is null)
            {
                return;
            }

            foreach (XElement child in e.Elements())
            {
                Visit(child);
            }
        }

        public void References()
        {
            foreach ((XElement e, string attribute, string id) in _references.Where(r => !_ids.ContainsKey(r.Id)))
            {
                Problems.Add(Problem(e, $"{attribute} names '{id}', which does not exist"));
            }
        }

        /// <summary>Returns the form that an element matches best, and reports its violations of that form.</summary>
        private SchemaForm Check(XElement e, List<SchemaForm> forms)
        {
            SchemaForm best = forms[0];
            List<string>? least = null;
            foreach (SchemaForm form in forms)
            {
                List<string> found = Faults(e, form);
                if (least is null || found.Count < least.Count)
                {
                    best = form;
                    least = found;
                }

                if (found.Count == 0)
                {
                    return form;
                }
            }

            // If each form misses different attributes, all alternatives are reported, since the intended form is
            // unknown.
            List<string> lacks = [.. forms.Select(f => string.Join(", ", MissingAttributes(e, f))).Distinct()];
            bool open = lacks.Count > 1 && forms.TrueForAll(f => Faults(e, f).Count == MissingAttributes(e, f).Count);
            Problems.AddRange(open ? [Problem(e, $"missing: {string.Join("; or ", lacks)}")]
                : least!.Select(f => Problem(e, f)));
            return best;
        }

        private static List<string> MissingAttributes(XElement e, SchemaForm form) =>
            [.. form.Attributes.Where(a => a.Required && e.Attribute(a.Name) is null).Select(static a => a.Name)];

        private List<string> Faults(XElement e, SchemaForm form)
        {
            List<string> faults = [];
            foreach (AttributeRule rule in form.Attributes)
            {
                if (e.Attribute(rule.Name) is { } a)
                {
                    if (Expected(rule, a.Value) is { } expected)
                    {
                        faults.Add($"{rule.Name} is '{a.Value}', expected {expected}");
                    }
                }
                else if (rule.Required)
                {
                    faults.Add($"attribute {rule.Name} is missing");
                }
            }

            if (form.Children is null)
            {
                return faults;
            }

            foreach (XAttribute a in e.Attributes())
            {
                if (!older && !a.IsNamespaceDeclaration && a.Name.NamespaceName.Length == 0
                    && Array.TrueForAll(form.Attributes, r => r.Name != a.Name.LocalName))
                {
                    faults.Add($"attribute {a.Name.LocalName} is not allowed here");
                }
            }

            Children(e, form.Children, faults);
            return faults;
        }

        private static void Children(XElement e, ChildRule[] rules, List<string> faults)
        {
            Span<int> counts = stackalloc int[rules.Length];
            counts.Clear();
            foreach (XElement child in e.Elements())
            {
                int i = Array.FindIndex(rules, r => r.Names.Contains(child.Name.LocalName));
                if (i < 0)
                {
                    string fault = $"element {child.Name.LocalName} is not allowed inside";
                    if (!faults.Contains(fault))
                    {
                        faults.Add(fault);
                    }
                }
                else
                {
                    counts[i]++;
                }
            }

            for (int i = 0; i < rules.Length; i++)
            {
                string name = string.Join(" or ", rules[i].Names);
                if (counts[i] < rules[i].Least)
                {
                    faults.Add($"element {name} is missing inside");
                }
                else if (counts[i] > rules[i].MaxCount)
                {
                    faults.Add($"{counts[i]} elements {name} inside, expected one");
                }
            }
        }

        /// <summary>Describes the expected value for a message, or returns null if the value is valid.</summary>
        private static string? Expected(AttributeRule rule, string value) => rule.Kind switch
        {
            ValueKind.Id or ValueKind.Reference when !CibDocument.IsId(value) =>
                "an id (a letter or '_' first, then letters, digits, '.', '-', '_')",
            ValueKind.Number when !long.TryParse(value, NumberStyles.AllowLeadingSign, null, out _) => "a whole number",
            ValueKind.Count when !ulong.TryParse(value, NumberStyles.AllowLeadingSign, null, out _) =>
                "a whole number that is not negative",
            ValueKind.Score when !IsSchemaScore(value) => "a whole number, INFINITY or -INFINITY",
            ValueKind.Boolean when value is not ("true" or "false" or "1" or "0") => "true or false",
            ValueKind.List when value.Length == 0 || value.Split(',').Any(v => v.Length == 0
                || v.AsSpan().ContainsAny(' ', '\t', ':')) => "names with commas between them",
            ValueKind.Schema when value != "none" && VersionOf(value) is null => "pacemaker-VERSION or none",
            ValueKind.Word when !rule.Words.Contains(value) => "one of " + string.Join(", ", rule.Words),
            _ => null,
        };

        private static bool IsSchemaScore(string value) => value is "INFINITY" or "+INFINITY" or "-INFINITY"
            || long.TryParse(value, NumberStyles.AllowLeadingSign, null, out _);

        private static CibProblem Problem(XElement e, string rule) => new(
            e.Name.LocalName, e.Id, rule,
            ((IXmlLineInfo)e).HasLineInfo() ? ((IXmlLineInfo)e).LineNumber : 0);
    }
}
