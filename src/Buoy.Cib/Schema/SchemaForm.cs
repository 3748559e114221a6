namespace Buoy.Cib.Schema;

/// <summary>What an attribute's value must be.</summary>
internal enum ValueKind
{
    /// <summary>Any text.</summary>
    Text,

    /// <summary>A name that no other element of the document has (an XML id).</summary>
    Id,

    /// <summary>The id of another element.</summary>
    Reference,

    /// <summary>A whole number.</summary>
    Number,

    /// <summary>A whole number, not negative.</summary>
    Count,

    /// <summary>A whole number, INFINITY or -INFINITY.</summary>
    Score,

    /// <summary>true, false, 1 or 0.</summary>
    Boolean,

    /// <summary>Names with commas and without blanks between them.</summary>
    List,

    /// <summary>The name of a schema, or none.</summary>
    Schema,

    /// <summary>One of given words.</summary>
    Word,
}

/// <summary>An attribute of a form.</summary>
internal sealed record AttributeRule(string Name, bool Required, ValueKind Kind, string[] Words);

/// <summary>Children that are counted together.</summary>
internal sealed record ChildRule(string[] Names, int Least, int MaxCount);

/// <summary>One form that an element may take: a line of <see cref="CibGrammar"/>.</summary>
internal sealed class SchemaForm
{
    private SchemaForm(string element, AttributeRule[] attributes, ChildRule[]? children)
    {
        Element = element;
        Attributes = attributes;
        Children = children;
    }

    public string Element { get; }

    public AttributeRule[] Attributes { get; }

    /// <summary>The allowed children, or null if any content is allowed.</summary>
    public ChildRule[]? Children { get; }

    /// <summary>Reads the grammar: the forms of each element.</summary>
    public static Dictionary<string, List<SchemaForm>> Read(string grammar)
    {
        var forms = new Dictionary<string, List<SchemaForm>>(StringComparer.Ordinal);
        foreach (string line in grammar.Replace("\n    ", " ").Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            SchemaForm form = Line(line);
            if (!forms.TryGetValue(form.Element, out List<SchemaForm>? list))
            {
                list = [];
                forms[form.Element] = list;
            }

            list.Add(form);
        }

        return forms;
    }

    private static SchemaForm Line(string line)
    {
        int brace = line.IndexOf('{');
        string[] words = (brace < 0 ? line : line[..brace]).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        string[] inside = brace < 0 ? []
            : line[(brace + 1)..line.LastIndexOf('}')].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return new SchemaForm(
            words[0], [.. words.Skip(1).Select(Attribute)], inside is ["..."] ? null : [.. inside.Select(Child)]);
    }

    private static AttributeRule Attribute(string text)
    {
        int end = text.IndexOfAny(['!', ':', '=']);
        string name = end < 0 ? text : text[..end];
        bool required = end >= 0 && text[end] == '!';
        int restStart = required ? end + 1 : end;
        string rest = end < 0 ? "" : text[restStart..];
        if (rest.Length == 0)
        {
            return new AttributeRule(name, required, ValueKind.Text, []);
        }

        if (rest[0] == '=')
        {
            return new AttributeRule(name, required, ValueKind.Word, rest[1..].Split('|'));
        }

        return new AttributeRule(name, required, Enum.Parse<ValueKind>(rest[1..], ignoreCase: true), []);
    }

    private static ChildRule Child(string text)
    {
        (int min, int max) = text[^1] switch
        {
            '?' => (0, 1), '*' => (0, int.MaxValue), '+' => (1, int.MaxValue), _ => (1, 1),
        };
        return new ChildRule(text.TrimEnd('?', '*', '+').Trim('(', ')').Split('|'), min, max);
    }
}
