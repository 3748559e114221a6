namespace Buoy.Repository.Tests;

/// <summary>The repository's files, found without git: an unpacked archive has no history.</summary>
internal static class RepositoryFiles
{
    /// <summary>Directories of git, and those of .gitignore.</summary>
    private static readonly string[] Ignored = [".git", "bin", "obj", "out", "TestResults"];

    /// <summary>Paths relative to the root, in order. Links are not followed.</summary>
    public static string[] Below(string root) =>
        [.. Walk(new DirectoryInfo(root)).Select(f => Path.GetRelativePath(root, f)).Order(StringComparer.Ordinal)];

    /// <summary>The lines of a list in this project's directory, without its comments.</summary>
    public static string[] List(string name) =>
        [.. File.ReadLines(Path.Combine(SharedData.Repository, "tests/projects/Buoy.Repository.Tests", name))
            .Where(static l => l.Length > 0 && l[0] != '#')];

    private static IEnumerable<string> Walk(DirectoryInfo directory) => directory.EnumerateFileSystemInfos()
        .Where(static e => e.LinkTarget is null)
        .SelectMany(static e => e is not DirectoryInfo below ? [e.FullName]
            : Ignored.Contains(below.Name) ? [] : Walk(below));
}
