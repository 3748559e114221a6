using System.IO.Enumeration;
using Buoy.Features.Floor;

namespace Buoy.Features.Apply.Sharing;

/// <summary>The files that are each node's own. They are not compared, sent, replaced or removed.</summary>
/// <param name="Patterns">Files and directories, with * and ?, between blanks or commas.</param>
/// <param name="Root">The directory in which relative ones begin.</param>
public sealed record LocalFiles(string Patterns, string Root)
{
    /// <summary>A meta attribute, because a changed parameter would restart the balancer.</summary>
    public const string Attribute = "local-files";

    public static LocalFiles None { get; } = new("", "/");

    /// <summary>Also a link that leads to one, so it may read the disk.</summary>
    public bool Contains(string path) => (
        from word in Patterns.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries)
        let pattern = Path.TrimEndingDirectorySeparator(Path.GetFullPath(word, Root))
        from name in FilePaths.Route(path).Prepend(path)
        select FileSystemName.MatchesSimpleExpression(pattern + "/*", name + "/", ignoreCase: false)).Contains(true);

    /// <summary>Reads the other files.</summary>
    internal FileSet PackShared(IEnumerable<string> paths, bool withKeys)
    {
        var set = FileSet.Pack([.. paths.Where(path => !Contains(path))], withKeys);

        // The directories are in the layout. As items too they would change the version's digest, which is its name.
        return Patterns.Length == 0 ? set
            : set with { Items = [.. set.Items.Where(static i => i.Kind != FileKind.Directory)] };
    }
}
