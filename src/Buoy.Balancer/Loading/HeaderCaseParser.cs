using Buoy.Balancer.Language;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Loading;

/// <summary>h1-case-adjust and h1-case-adjust-file (configuration manual 3.2).</summary>
internal sealed class HeaderCaseParser(LoadingContext context)
{
    private readonly Dictionary<string, string> _names = new(StringComparer.Ordinal);
    private string? _file, _path;

    public void Name(string from, string to)
    {
        if (from.Length == 0 || to.Length == 0)
        {
            context.Alert("'h1-case-adjust' expects a header's name, and then the spelling to send.");
        }
        else if (context.AtMost(2) && Problem(from, to) is { } problem)
        {
            context.Alert(problem);
        }
    }

    /// <summary>
    /// Records the path of <c>h1-case-adjust-file</c>. Only the last one is used, and it is read by
    /// <see cref="Build"/>.
    /// </summary>
    public void File(string path)
    {
        if (path.Length == 0)
        {
            context.Alert("'h1-case-adjust-file' expects <file> as argument.");
            return;
        }

        _file = path;
        _path = context.FilePath(path);
    }

    private string? Problem(string from, string to)
    {
        if (!string.Equals(from, to, StringComparison.OrdinalIgnoreCase))
        {
            return "both names must have the same letters, in upper or lower case";
        }

        return _names.TryAdd(from, to) ? null : $"duplicate entry '{from}'";
    }

    public IReadOnlyDictionary<string, string> Build()
    {
        if (_file is null)
        {
            return _names;
        }

        string head = $"config : h1-headers-case-adjust-file '{_file}'";
        string[] lines;
        try
        {
            lines = ReferencedFiles.ReadAllLines(
                ReferencedFiles.Exists(_path!) ? _path! : context.FilePath(_file), System.Text.Encoding.Latin1);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            context.Add(Severity.Alert, $"{head}: failed to open file.");
            return _names;
        }

        for (int i = 0; i < lines.Length; i++)
        {
            string line = lines[i].Trim(' ', '\t', '\r');
            if (line.Length == 0 || line[0] == '#')
            {
                continue;
            }

            int end = line.AsSpan().IndexOfAny(' ', '\t');
            string? problem = end < 0 ? "no value found" : Problem(line[..end], line[end..].Trim(' ', '\t'));
            if (problem is not null)
            {
                context.Add(Severity.Alert, $"{head} : {problem} at line {i + 1}.");
                return _names;
            }
        }

        return _names;
    }
}
