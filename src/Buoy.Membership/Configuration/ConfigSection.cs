namespace Buoy.Membership.Configuration;

/// <summary>A key of corosync.conf, with its value and line number.</summary>
public sealed record ConfigEntry(string Key, string Value, int Line);

/// <summary>A section of corosync.conf in braces, with its keys and nested sections.</summary>
public sealed class ConfigSection(string name, int line)
{
    /// <summary>The name before the opening brace. It is empty for the file as a whole.</summary>
    public string Name { get; } = name;

    /// <summary>The line on which the section begins.</summary>
    public int Line { get; } = line;

    /// <summary>Keys in the file's order.</summary>
    public List<ConfigEntry> Entries { get; } = [];

    /// <summary>Sections in the file's order.</summary>
    public List<ConfigSection> Sections { get; } = [];

    /// <summary>
    /// Returns the last entry with this key, since later entries win in Corosync, or null if there is none.
    /// </summary>
    public ConfigEntry? Find(string key) => Entries.FindLast(e => e.Key == key);

    /// <summary>Merges all sections of this name into one, as Corosync does. Returns null if there is none.</summary>
    public ConfigSection? All(string name)
    {
        var all = Sections.FindAll(s => s.Name == name);
        if (all.Count <= 1)
        {
            return all.FirstOrDefault();
        }

        var one = new ConfigSection(name, all[0].Line);
        one.Entries.AddRange(all.SelectMany(s => s.Entries));
        one.Sections.AddRange(all.SelectMany(s => s.Sections));
        return one;
    }

    /// <summary>
    /// Reads the bracketed syntax: <c>name {</c>, <c>key: value</c>, <c>}</c>, comments, empty lines.
    /// </summary>
    public static ConfigSection Parse(string text, string file)
    {
        var root = new ConfigSection("", 0);
        var open = new Stack<ConfigSection>([root]);
        int number = 0;
        foreach (var raw in text.Split('\n'))
        {
            number++;
            string line = raw.Trim();
            if (line.Length == 0 || line[0] == '#')
            {
                continue;
            }

            int colon = line.IndexOf(':');
            if (line == "}")
            {
                if (open.Count == 1)
                {
                    throw new CorosyncConfigException(file, number, "'}' without a section", "'name {' before it");
                }

                open.Pop();
            }
            else if (line.EndsWith('{') && (colon < 0 || colon > line.IndexOf('{')))
            {
                string name = line[..^1].Trim();
                if (name.Length == 0)
                {
                    throw new CorosyncConfigException(file, number, "a section without a name", "'name {'");
                }

                var section = new ConfigSection(name, number);
                open.Peek().Sections.Add(section);
                open.Push(section);
            }
            else if (line[0] == '}' || (line.Contains('{') && (colon < 0 || colon > line.IndexOf('{'))))
            {
                throw new CorosyncConfigException(file, number, "text beside a bracket",
                    "nothing behind a bracket: each key stands in a line of its own");
            }
            else if (colon >= 0)
            {
                open.Peek().Entries.Add(new ConfigEntry(line[..colon].Trim(), line[(colon + 1)..].Trim(), number));
            }
            else
            {
                // The line is not quoted, because it may be the ring's key, and a reload's error is logged.
                throw new CorosyncConfigException(file, number, "another line", "'key: value', 'name {' or '}'");
            }
        }

        if (open.Count != 1)
        {
            throw new CorosyncConfigException(
                file, number, $"the end of the file within section '{open.Peek().Name}' of line {open.Peek().Line}",
                "'}'");
        }

        return root;
    }
}
