using System.Text.RegularExpressions;
using Buoy.Service;

namespace Buoy.Shell.Cluster;

/// <summary>Reads the scripts that a command runs. A disk can stall, so the daemon's loop must not call it.</summary>
public static partial class ScriptFiles
{
    private const int MaxScript = 1 << 20;

    /// <summary>Returns a command followed by the scripts that it names, without their comment lines.</summary>
    public static string Text(string command, string? directory) =>
        string.Join('\n', Lines(command, "", directory, []).Select(static l => l.Text));

    /// <inheritdoc cref="ScriptReader"/>
    public static string? TryText(string command)
    {
        try
        {
            return Text(command, directory: null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>A line, and the lines of the scripts that it names.</summary>
    public static IEnumerable<(string Text, string? Place)> Lines(
        string line, string place, string? directory, HashSet<string> seen)
    {
        if (line.TrimStart().StartsWith('#'))
        {
            return [];
        }

        return [
                (line, place),
                .. from path in Paths().Matches(line).Select(m => Locate(m.Value, directory)).OfType<string>()
                   where seen.Add(path)
                   from inner in Script(path, line.TrimStart().StartsWith(path, StringComparison.Ordinal)).Index()
                   from found in Lines(inner.Item, $"{path}:{inner.Index + 1}", directory, seen)
                   select found,
            ];
    }

    /// <param name="directory">A directory that may contain a copy of the file from another machine, or null.</param>
    public static string? Locate(string path, string? directory) => Array.Find<string>(
        directory is null ? [path] : [path, Path.Join(directory, Path.GetFileName(path))], File.Exists);

    /// <summary>
    /// Returns a script's lines, or nothing for a compiled program, a data file or one of the system's own scripts.
    /// </summary>
    private static string[] Script(string path, bool isProgram)
    {
        var file = File.ResolveLinkTarget(path, returnFinalTarget: true) as FileInfo ?? new FileInfo(path);
        if (file is not { Exists: true, Length: > 0 and < MaxScript })
        {
            return [];
        }

        if (!isProgram && Path.GetExtension(path) is not (".sh" or ".py"))
        {
            bool isExecutable = file.UnixFileMode.HasFlag(UnixFileMode.UserExecute);
            if (!isExecutable || Path.GetDirectoryName(path) is "/bin" or "/usr/bin" or "/usr/sbin")
            {
                return [];
            }
        }

        string text = File.ReadAllText(path);
        return text.Contains('\0') ? [] : text.Split('\n');
    }

    [GeneratedRegex(@"(?<![\w.$}:/])(/[\w.@+-]+){2,}")]
    private static partial Regex Paths();
}
