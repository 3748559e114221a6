using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Sharing;

/// <summary>A file or directory on the node that packed a version, apart from its content.</summary>
/// <param name="Real">The path without links.</param>
/// <param name="Link">Its text, if the path is a symbolic link.</param>
/// <param name="Entries">The names of the files in a directory that the configuration names.</param>
internal sealed record PathFacts(FilePermissions Permissions, string Real, string? Link, HashSet<string>? Entries)
{
    /// <summary>Of the items, and of every directory above their names and above their real paths.</summary>
    public static Dictionary<string, PathFacts> Of(IEnumerable<FileItem> items)
    {
        var kinds = items.DistinctBy(static i => i.Path).ToDictionary(static i => i.Path, static i => i.Kind);
        return kinds.Keys.SelectMany(static p => FilePaths.Ancestors(p).Concat(FilePaths.Ancestors(FilePaths.Real(p))))
            .Distinct().Where(Directory.Exists).Union(kinds.Keys.Where(p => kinds[p] != FileKind.Absent))
            .ToDictionary(static p => p, p => new PathFacts(
                FilePermissions.Of(p), FilePaths.Real(p), FilePaths.LinkOf(p),
                kinds.GetValueOrDefault(p) != FileKind.Directory ? null : [.. Directory.GetFiles(p)
                    .Select(static f => Path.GetFileName(f)).Order(StringComparer.Ordinal)]));
    }
}
