using Buoy.Linux.Files;

namespace Buoy.Features.Backups;

/// <summary>Puts the files that serve in place of a disk's drafts, because a restore starts from its disk.</summary>
internal static class CommittedFiles
{
    /// <summary>Returns the paths whose drafts are left out.</summary>
    /// <param name="drafts">The paths that the configuration on the disk reads.</param>
    public static List<string> PutInto(BackupFiles files, FileTree tree, IEnumerable<string> drafts)
    {
        List<string> replaced = [];
        foreach (string path in tree.Entries.Keys.Where(path => tree[path]!.Kind == TreeKind.File))
        {
            // A link's target is another program's, such as a certificate that certbot has renewed.
            bool isLink = new FileInfo(path).LinkTarget is not null && File.Exists(path);
            if (!isLink && files.Replace(path, BackupFiles.ContentOf(tree.SourceOf(path)!)))
            {
                replaced.Add(path);
            }
        }

        bool IsAdded(string path) => tree[path]?.Kind == TreeKind.Absent
            || (tree[path] is null && tree[Path.GetDirectoryName(path) ?? ""]?.Kind == TreeKind.Directory);
        replaced.AddRange(drafts.Where(IsAdded).Where(files.Remove));
        return replaced;
    }
}
