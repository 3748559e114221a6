using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Features.Sites.Editing;

/// <param name="Before">Null for a new file.</param>
internal sealed record FileEdit(string Path, byte[]? Before, byte[] After);

/// <summary>
/// A balancer's files with what its parser has made of them, and the changes of their lines. All other bytes are kept.
/// It does no I/O.
/// </summary>
internal sealed class ConfigDraft(BalancerConfig config, List<ConfigText> files)
{
    /// <summary>It ends a line that several sites share, and that goes with the last of them.</summary>
    public const string SharedMark = " # for buoy site";

    private readonly Dictionary<ConfigLine, List<string>> _above = [], _below = [];

    /// <summary>New sections come behind the lines that the previous section gets at its end.</summary>
    private readonly Dictionary<ConfigLine, List<string>> _sections = [];

    /// <summary>A removed line has null.</summary>
    private readonly Dictionary<ConfigLine, string?> _changed = [];

    public BalancerConfig Config => config;

    public List<ConfigText> Files => files;

    /// <summary>In the order in which the balancer reads them.</summary>
    public List<ConfigSection> Sections { get; } = [.. files.SelectMany(static file => file.Sections)];

    /// <summary>What the operator should know about the edit.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>The lines of all sections that are not removed, without the headers.</summary>
    public IEnumerable<ConfigLine> Remaining => Sections.SelectMany(static s => s.Lines).Where(IsKept);

    public IEnumerable<ConfigLine> Replaced =>
        _changed.Where(static c => c.Value is not null).Select(static c => c.Key);

    public bool IsKept(ConfigLine line) => _changed.GetValueOrDefault(line, "") is not null;

    public static bool IsShared(ConfigLine line) => line.Text.EndsWith(SharedMark, StringComparison.Ordinal);

    /// <summary>Returns null for what the balancer has made itself.</summary>
    public ConfigLine? LineAt(SourcePlace place) =>
        files.Find(file => file.Path == place.File)?.Lines.ElementAtOrDefault(place.Line - 1);

    public ConfigSection? SectionOf(ProxyConfig proxy) =>
        LineAt(proxy.Place) is { } header ? header.File.Sections.Find(section => section.Header == header) : null;

    /// <summary>Returns the section's defaults, and those that they have in turn.</summary>
    public IEnumerable<ConfigSection> DefaultsOf(ConfigSection section)
    {
        var earlier = Sections.TakeWhile(s => s != section).Where(static s => s.Kind == "defaults");
        var own = section is { From: null, Kind: "defaults" } ? null
            : earlier.LastOrDefault(defaults => section.From is null || defaults.Name == section.From);
        return own is null ? [] : [own, .. DefaultsOf(own)];
    }

    /// <summary>A comment stays with the line below it.</summary>
    public void InsertAbove(ConfigLine line, params IEnumerable<string> lines)
    {
        RequirePlain(line, !line.IsConditional);
        while (line.Previous is { IsComment: true } comment)
        {
            line = comment;
        }

        Insert(_above, line, lines);
    }

    public void InsertBelow(ConfigLine line, params IEnumerable<string> lines)
    {
        RequirePlain(line, !line.LeavesBlockOpen);
        Insert(_below, line, lines);
    }

    /// <summary>Adds a section behind another one, and behind the comments that end that.</summary>
    /// <param name="lines">The header, and lines that begin with two blanks.</param>
    /// <param name="model">The section whose indentation it gets.</param>
    public void AppendSection(ConfigSection previous, IEnumerable<string> lines, ConfigSection model)
    {
        var last = previous.Last;
        while (last.Next is { IsComment: true } comment && comment.Indent.Length > previous.Header.Indent.Length)
        {
            last = comment;
        }

        RequirePlain(last, !last.LeavesBlockOpen);
        Insert(_sections, last, ["", .. lines.Select(line => Indented(line, model))]);
    }

    public static string Indented(string line, ConfigSection model) =>
        line is [' ', ' ', .. var rest] ? model.Indent + rest : model.Header.Indent + line;

    public void Replace(ConfigLine line, string text)
    {
        RequirePlain(line, !line.IsConditional);
        _changed[line] = text;
    }

    public void Remove(ConfigLine line)
    {
        RequirePlain(line, !line.IsConditional);
        _changed[line] = null;
    }

    /// <summary>Removes a section with the blank line above it. Comments before and after it stay.</summary>
    public void Remove(ConfigSection section)
    {
        section.Header.File.Lines[section.Header.Index..(section.Last.Index + 1)].ForEach(Remove);
        if (section.Header.Previous is { IsBlank: true } blank)
        {
            Remove(blank);
        }
    }

    public List<FileEdit> Edits() =>
    [
        .. from file in files
           let after = ByteText.Bytes(TextOf(file))
           where !after.AsSpan().SequenceEqual(file.Content)
           select new FileEdit(file.Path, file.Content, after),
    ];

    /// <summary>Returns the removed and the added lines, each with the number of the line at which that is.</summary>
    public IEnumerable<string> Describe() =>
        from line in files.SelectMany(static file => file.Lines)
        from change in ChangesAt(line)
        select $"{line.Place}: {ByteText.ToSystem(change)}".TrimEnd();

    private static void RequirePlain(ConfigLine line, bool isPlain)
    {
        if (!isPlain)
        {
            throw new AmbiguousEditException($"{line.Place} depends on an .if, which may differ from node to node");
        }
    }

    private static void Insert(Dictionary<ConfigLine, List<string>> at, ConfigLine line, IEnumerable<string> lines) =>
        at[line] = [.. at.GetValueOrDefault(line, []), .. lines];

    private List<string> Below(ConfigLine line) =>
        [.. _below.GetValueOrDefault(line, []), .. _sections.GetValueOrDefault(line, [])];

    private List<string> ChangesAt(ConfigLine line)
    {
        bool isChanged = _changed.TryGetValue(line, out string? text);
        List<string> changes = [.. _above.GetValueOrDefault(line, []).Select(static added => $"+ {added}")];
        changes.AddRange(isChanged ? [$"- {line.Text}"] : []);
        changes.AddRange(text is null ? [] : [$"+ {text}"]);
        return [.. changes, .. Below(line).Select(static added => $"+ {added}")];
    }

    /// <summary>A new line ends as its neighbour does. The parser refuses a last line without an end.</summary>
    private string TextOf(ConfigText file)
    {
        var text = new StringBuilder(file.Mark);
        foreach (var line in file.Lines)
        {
            string? own = _changed.GetValueOrDefault(line, line.Text);
            string?[] all = [.. _above.GetValueOrDefault(line, []), own, .. Below(line)];
            foreach (string kept in all.OfType<string>())
            {
                text.Append(kept).Append(line.End);
            }
        }

        return text.ToString();
    }
}
