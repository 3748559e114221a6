using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply.Trees;

/// <summary>Finds how this node's disk differs from its served tree. For <see cref="FileWorker"/>'s thread.</summary>
internal static class DiskEdits
{
    /// <summary>Returns the files that were changed or removed, and the new ones in directories that are loaded.
    /// </summary>
    public static List<ChangedFile> Find(TreeBuilder builder)
    {
        if (builder.Served?.Files is not { } served)
        {
            return [];
        }

        var known = served.Entries.Where(static entry => entry.Value.Kind is TreeKind.File or TreeKind.Absent);
        var paths = known.Where(static entry => MayDiffer(entry.Key, entry.Value)).Select(static entry => entry.Key);
        return
        [
            .. from path in paths.Concat(NewInDirectories(builder, served)).Order(StringComparer.Ordinal)
               let was = served[path]?.Source ?? ""
               let digest = FileItem.Of(path).Digest
               where digest != was
               select new ChangedFile(path, digest, builder.IsConfiguration(path)) { Was = was },
        ];
    }

    private static bool MayDiffer(string path, TreeEntry entry)
    {
        FileWorker.NoteProgress();
        if (entry.Kind == TreeKind.Absent)
        {
            return File.Exists(path);
        }

        return entry.Checksum == 0 || FileList.Checksum(path) != entry.Checksum;
    }

    /// <summary>Only the loader knows which names of a directory it passes over.</summary>
    private static IEnumerable<string> NewInDirectories(TreeBuilder builder, FileTree served)
    {
        var entries = served.Entries.ToLookup(static entry => entry.Value.Kind == TreeKind.Directory);
        var unknown = entries[true].Select(static entry => entry.Key).Where(Directory.Exists)
            .SelectMany(Directory.GetFiles).Where(path => served[path] is null).ToList();
        if (unknown.Count == 0)
        {
            return [];
        }

        return unknown.Intersect(builder.Check(new(entries[false].ToDictionary()), CheckTerms.Lenient).Files.Paths);
    }
}
