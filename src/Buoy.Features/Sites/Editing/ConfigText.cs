using Buoy.Balancer.Language;

namespace Buoy.Features.Sites.Editing;

/// <summary>One line of a configuration file, with one character for each byte.</summary>
/// <param name="Text">Without its line end.</param>
/// <param name="Words">As the balancer reads them. A comment or a blank line has none.</param>
internal sealed record ConfigLine(ConfigText File, int Index, string Text, string End, IReadOnlyList<string> Words)
{
    /// <summary>The line is within a block of <c>.if</c>, or begins or ends one.</summary>
    public bool IsConditional { get; init; }

    /// <summary>A line that is put behind this one would be within such a block.</summary>
    public bool LeavesBlockOpen { get; init; }

    public string Keyword => Word(0);

    public string Indent => Text[..^Text.TrimStart(' ', '\t').Length];

    public bool IsBlank => Text.AsSpan().Trim(" \t").IsEmpty;

    public bool IsComment => Words.Count == 0 && !IsBlank;

    public string Place => $"{File.Path}:{Index + 1}";

    public ConfigLine? Previous => File.Lines.ElementAtOrDefault(Index - 1);

    public ConfigLine? Next => File.Lines.ElementAtOrDefault(Index + 1);

    public string Word(int index) => Words.ElementAtOrDefault(index) ?? "";

    /// <summary>Returns where the words stand in the text, with their quotes and variables.</summary>
    public List<Range> Spans()
    {
        List<Range> spans = [];
        int start = -1, at = 0;
        char quote = '\0';
        for (; at < Text.Length && (quote != '\0' || Text[at] != '#'); at++)
        {
            char c = Text[at];
            if (quote == '\0' && c is ' ' or '\t')
            {
                EndWord();
                continue;
            }

            start = start < 0 ? at : start;
            if (c == '\\' && quote != '\'' && at + 1 < Text.Length)
            {
                at++;
            }
            else if (c == quote)
            {
                quote = '\0';
            }
            else if (quote == '\0' && c is '"' or '\'')
            {
                quote = c;
            }
        }

        EndWord();
        return spans;

        void EndWord()
        {
            if (start >= 0)
            {
                spans.Add(start..at);
            }

            start = -1;
        }
    }
}

/// <param name="Lines">Those that have words, without the header.</param>
internal sealed record ConfigSection(ConfigLine Header, List<ConfigLine> Lines)
{
    public string Kind => Header.Keyword;

    public string Name => Header.Word(1) == "from" ? "" : Header.Word(1);

    /// <summary>The defaults section that the header names, or null.</summary>
    public string? From => Header.Words.SkipWhile(static word => word != "from").ElementAtOrDefault(1);

    public ConfigLine Last => Lines.LastOrDefault() ?? Header;

    public string Indent => Lines.Find(static line => !line.IsConditional)?.Indent ?? $"{Header.Indent}  ";

    public List<ConfigLine> With(params string[] keywords) => Lines.FindAll(line => keywords.Contains(line.Keyword));
}

/// <summary>A configuration file as lines and sections. Put together again, they are the same bytes.</summary>
internal sealed class ConfigText
{
    private const string Utf8Mark = "\u00ef\u00bb\u00bf";

    /// <param name="variable">Returns the value of an environment variable, or null.</param>
    public ConfigText(string path, byte[] content, Func<string, string?> variable)
    {
        Path = path;
        Content = content;
        string text = ByteText.Of(content);
        Mark = text.StartsWith(Utf8Mark, StringComparison.Ordinal) ? Utf8Mark : "";
        int depth = 0;
        for (int start = Mark.Length; start < text.Length;)
        {
            int next = text.IndexOf('\n', start) is >= 0 and var end ? end + 1 : text.Length;
            string whole = text[start..next], bare = whole.TrimEnd('\r', '\n');
            var words = LineReader.Split(bare, variable).Words;
            bool wasInBlock = depth > 0;
            depth += words switch { [".if", ..] => 1, [".endif", ..] => -1, _ => 0 };
            Add(new(this, Lines.Count, bare, whole[bare.Length..], words)
            {
                IsConditional = wasInBlock || depth > 0,
                LeavesBlockOpen = depth > 0,
            });
            start = next;
        }
    }

    public string Path { get; }

    public byte[] Content { get; }

    /// <summary>The byte order mark, or empty.</summary>
    public string Mark { get; }

    public List<ConfigLine> Lines { get; } = [];

    public List<ConfigSection> Sections { get; } = [];

    private void Add(ConfigLine line)
    {
        Lines.Add(line);
        if (Keywords.Sections.ContainsKey(line.Keyword))
        {
            Sections.Add(new(line, []));
        }
        else if (line.Words.Count > 0)
        {
            Sections.LastOrDefault()?.Lines.Add(line);
        }
    }
}
