using System.Text;

namespace Buoy.Linux.Files;

/// <summary>
/// Replaces a file by a rename, so a reader sees the old content or the new one and never a part. Throws
/// <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>; the old content stays then.
/// </summary>
public static class AtomicFile
{
    /// <summary>The mode of a file that holds a secret.</summary>
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Writes text as UTF-8.</summary>
    public static void Write(string path, string text, UnixFileMode? mode = null, bool flush = false) =>
        Write(path, file => file.Write(Encoding.UTF8.GetBytes(text)), mode, flush);

    /// <param name="fill">Writes the content.</param>
    /// <param name="mode">
    /// The file's mode, less the umask, which applies from its creation on. Null gives the default for new files.
    /// </param>
    /// <param name="flush">
    /// Whether to sync the content to the disk before the rename. The rename itself needs <see cref="DirectorySync"/>.
    /// </param>
    public static void Write(string path, Action<FileStream> fill, UnixFileMode? mode = null, bool flush = false)
    {
        // Delete a leftover temporary file first: it would keep its old mode, and a link in its place would be
        // followed.
        string next = path + ".new";
        File.Delete(next);
        var create = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        create.UnixCreateMode = mode;
        var file = new FileStream(next, create);
        try
        {
            using (file)
            {
                fill(file);
                file.Flush(flush);
            }

            File.Move(next, path, overwrite: true);
        }
        catch
        {
            // The part that was written would keep a full disk full.
            File.Delete(next);
            throw;
        }
    }
}
