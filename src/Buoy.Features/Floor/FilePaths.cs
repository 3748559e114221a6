using Buoy.Linux.Files;

namespace Buoy.Features.Floor;

/// <summary>Where absolute paths lead on this node.</summary>
internal static class FilePaths
{
    private const int MaxLinks = 40;

    public static string Parent(string path) => Path.GetDirectoryName(path) ?? "/";

    /// <summary>The nearest first.</summary>
    public static IEnumerable<string> Ancestors(string path)
    {
        while (path != "/")
        {
            yield return path = Parent(path);
        }
    }

    /// <summary>Null: it is no symbolic link.</summary>
    public static string? LinkOf(string path) => new FileInfo(path).LinkTarget;

    /// <summary>The directory entry itself: a link at the end is not followed.</summary>
    public static string Entry(string path) => Path.Join(Real(Parent(path)), Path.GetFileName(path));

    /// <summary>The path without links, also where its end does not exist.</summary>
    public static string Real(string path) => Route(path)[^1];

    /// <summary>The last change of a file or of a link on its way, in nanoseconds since 1970; 0: none.</summary>
    public static long ChangedAt(string path) => Path.Exists(path) ? Route(path).Max(FileIdentity.ChangeTimeOf) : 0;

    /// <summary>The links on the way, and then the real path.</summary>
    public static List<string> Route(string path)
    {
        List<string> route = [];
        route.Add(Follow(path));
        return route;

        string Follow(string rest)
        {
            string real = "/";
            foreach (string part in rest.Split('/', StringSplitOptions.RemoveEmptyEntries))
            {
                real = Path.GetFullPath(Path.Join(real, part));
                if (LinkOf(real) is { } target)
                {
                    route.Add(real);
                    real = route.Count <= MaxLinks ? Follow(Path.Combine(Parent(real), target))
                        : throw new IOException($"{path}: too many levels of symbolic links");
                }
            }

            return real;
        }
    }

    public static string[] Matching(string directory, string pattern)
    {
        if (!Directory.Exists(directory))
        {
            return [];
        }

        return Directory.GetFileSystemEntries(directory, pattern);
    }
}
