namespace Buoy.Shell.Cluster;

/// <summary>Edits corosync.conf line by line, preserving its comments and layout.</summary>
internal sealed class CorosyncText(string text)
{
    private readonly List<Line> _lines = [.. text.TrimEnd('\n').Split('\n').Select(l => new Line(l))];

    /// <summary>
    /// One line of the file. It is a class so that references stay valid while other lines are added and removed.
    /// </summary>
    internal sealed class Line(string text)
    {
        public string Text { get; set; } = text;

        public string Indent => Text[..^Text.TrimStart().Length];

        public string Key => Text.Split(':')[0].Trim();

        public string Value => Text.Split(':', 2)[^1].Trim();
    }

    /// <param name="Path">
    /// The section's name, prefixed with those of the enclosing sections, such as <c>nodelist.node</c>.
    /// </param>
    internal sealed record Section(string Path, Line Begin, Line End, List<Line> Values)
    {
        public string? this[string key] => Values.FindLast(v => v.Key == key)?.Value;
    }

    public IReadOnlyList<Section> Nodes => Sections("nodelist.node");

    public static string NameOf(Section node) => node["name"] ?? node["ring0_addr"] ?? "";

    public List<Section> Sections(string path)
    {
        var found = new List<Section>();
        var open = new Stack<Section>();
        foreach (Line line in _lines.Where(l => !l.Text.TrimStart().StartsWith('#')))
        {
            string words = line.Text.Trim();
            if (words.EndsWith('{'))
            {
                open.Push(
                    new Section((open.Count > 0 ? open.Peek().Path + "." : "") + words[..^1].Trim(), line, line, []));
            }
            else if (words == "}" && open.TryPop(out Section? closed) && closed.Path == path)
            {
                found.Add(closed with { End = line });
            }
            else if (words.Contains(':') && open.TryPeek(out Section? section))
            {
                section.Values.Add(line);
            }
        }

        return found;
    }

    /// <param name="value">The new value, or null to remove the key.</param>
    public void Set(Section section, string key, string? value)
    {
        if (value is null)
        {
            _lines.RemoveAll(l => l.Key == key && section.Values.Remove(l));
        }
        else if (section.Values.FindLast(v => v.Key == key) is { } known)
        {
            known.Text = $"{known.Indent}{key}: {value}";
        }
        else
        {
            var line = new Line($"{IndentIn(section)}{key}: {value}");
            _lines.Insert(_lines.IndexOf(section.Values.LastOrDefault(section.Begin)) + 1, line);
            section.Values.Add(line);
        }
    }

    public Section Add(Section parent, string name)
    {
        Line begin = new($"{IndentIn(parent)}{name} {{");
        Line end = new(IndentIn(parent) + "}");
        _lines.InsertRange(_lines.IndexOf(parent.End), [begin, end]);
        return new Section($"{parent.Path}.{name}", begin, end, []);
    }

    public void Remove(Section section)
    {
        int begin = _lines.IndexOf(section.Begin);
        _lines.RemoveRange(begin, _lines.IndexOf(section.End) - begin + 1);
    }

    public override string ToString() => string.Concat(_lines.Select(l => l.Text + "\n"));

    private static string IndentIn(Section section) => section.Values.LastOrDefault()?.Indent
        ?? (section.Begin.Indent is { Length: > 0 } outer ? outer + outer : "    ");
}
