namespace Buoy.Features.Backups;

/// <summary>Follows the symbolic links in an absolute path, on the disk or in an archive.</summary>
internal static class LinkPath
{
    private const int MaxLinks = 40;

    public static string Resolve(string path) => Steps(path).LastOrDefault("/");

    /// <summary>
    /// Yields each directory and link that is passed while resolving the path, and last the resolved path.
    /// </summary>
    /// <param name="targetOf">
    /// Returns a link's target, or null if the path is not a link. By default it reads the disk.
    /// </param>
    public static IEnumerable<string> Steps(string path, Func<string, string?>? targetOf = null)
    {
        targetOf ??= static at => new FileInfo(at).LinkTarget;
        var names = new Stack<string>(NamesFromLast(path));
        var directory = "/";
        int links = 0;
        while (links <= MaxLinks && names.TryPop(out string? name))
        {
            string at = Path.GetFullPath(name, directory);
            yield return at;
            if (targetOf(at) is not { } target)
            {
                directory = at;
                continue;
            }

            links++;
            if (Path.IsPathRooted(target))
            {
                directory = "/";
            }

            NamesFromLast(target).ForEach(names.Push);
        }
    }

    public static bool IsWithin(string path, string directory) =>
        $"{path}/".StartsWith($"{directory}/", StringComparison.Ordinal);

    private static List<string> NamesFromLast(string path) =>
        [.. Enumerable.Reverse(path.Split('/', StringSplitOptions.RemoveEmptyEntries))];
}
