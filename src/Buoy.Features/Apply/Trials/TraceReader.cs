using System.Globalization;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Balancer.Trials;
using Buoy.Linux.Files;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Features.Apply.Trials;

/// <summary>A rule that has acted, with the text of its line.</summary>
internal sealed record ActedRule(string File, int Line, string Text, RuleEffect Effect);

/// <summary>Reads a candidate's trace, and the lines of its files that the trace names.</summary>
/// <param name="tree">The index of the files that stand in for those on the disk.</param>
internal sealed class TraceReader(SafeFileHandle trace, string? tree)
{
    private readonly Dictionary<string, string[]> _files = [];
    private readonly FileTree _tree = tree is null ? FileTree.Empty : FileTree.Read(tree);
    private long _offset;

    /// <summary>Returns the events since the last call.</summary>
    public List<TraceEvent> Read()
    {
        byte[] bytes = new byte[RandomAccess.GetLength(trace) - _offset];
        int length = bytes.AsSpan(0, RandomAccess.Read(trace, bytes, _offset)).LastIndexOf((byte)'\n') + 1;
        _offset += length;
        return [.. Encoding.ASCII.GetString(bytes, 0, length).Split('\n').SkipLast(1).Select(TraceEvent.Parse)];
    }

    /// <summary>Returns where the candidate's version of a file lies.</summary>
    public string PathOf(string file) => _tree.SourceOf(Path.GetFullPath(file)) ?? file;

    public ActedRule RuleOf(TraceEvent rule)
    {
        string file = ByteText.ToSystem(rule.Fields[0]);
        int line = int.Parse(rule.Fields[1], CultureInfo.InvariantCulture);
        if (!_files.TryGetValue(file, out string[]? lines))
        {
            lines = File.Exists(PathOf(file)) ? File.ReadAllText(PathOf(file)).Split('\n') : [];
            _files[file] = lines;
        }

        string text = lines.ElementAtOrDefault(line - 1)?.Trim().Replace('\t', ' ') ?? "";
        return new(file, line, text, Enum.Parse<RuleEffect>(rule.Fields[2]));
    }
}
