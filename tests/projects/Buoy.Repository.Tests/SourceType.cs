using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>A top-level type, or one file's part of it, as the source text declares it.</summary>
/// <param name="File">Relative to the directory that was searched.</param>
/// <param name="Lines">Its lines of code. Comments, blank lines and braces are free, so packing gains little.</param>
internal sealed partial record SourceType(string File, string FullName, int Lines)
{
    /// <summary>All types below a directory of the repository.</summary>
    public static IEnumerable<SourceType> In(string directory)
    {
        string root = Path.Combine(SharedData.Repository, directory);
        return RepositoryFiles.Below(root).Where(static f => f.EndsWith(".cs", StringComparison.Ordinal))
            .SelectMany(f => Parse(f, System.IO.File.ReadAllLines(Path.Combine(root, f))));
    }

    public static IEnumerable<SourceType> Parse(string file, string[] lines)
    {
        string? space = lines.FirstOrDefault(static l => l.StartsWith("namespace ", StringComparison.Ordinal))?[10..^1];
        int[] starts = [.. Enumerable.Range(0, lines.Length).Where(i => Declaration().IsMatch(lines[i]))];
        return starts.Zip([.. starts.Skip(1), lines.Length], (from, to) => new SourceType(
            file, $"{space}.{Declaration().Match(lines[from]).Groups[1].Value}",
            lines[from..to].Count(IsCode)));
    }

    private static bool IsCode(string line) =>
        line.Trim() is not ("" or "{" or "}") && !line.TrimStart().StartsWith("//", StringComparison.Ordinal);

    [GeneratedRegex(@"^(?:[a-z]+ )+?(?:class|struct|interface|enum|record(?: struct| class)?|delegate \S+) (\w+)")]
    private static partial Regex Declaration();
}
