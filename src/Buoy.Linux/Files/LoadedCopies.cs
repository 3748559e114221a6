namespace Buoy.Linux.Files;

/// <summary>
/// Copies of the files that a balancer's first start has read from the disk. The cluster stores those files only after
/// the start, and by then an edit may have replaced one.
/// </summary>
/// <param name="directory">Has each copy under its file's full path.</param>
public sealed class LoadedCopies(string directory)
{
    /// <summary>A balancer's environment variable that names the directory.</summary>
    public const string Variable = "BUOY_LOADED_COPIES";

    /// <summary>The run directory is in memory, and other services need it too.</summary>
    private const ulong MaxBytes = 64 << 20;

    private ulong _bytes;

    /// <summary>Returns the directory that belongs to the stored <see cref="FileList"/> at this path.</summary>
    public static string Beside(string list) => Path.ChangeExtension(list, ".copies");

    /// <summary>Returns where the copy of a file or directory is, if there is one.</summary>
    public string PathOf(string path) => Path.Join(directory, path);

    /// <summary>Returns the path of a file's new copy, or null if none was made. No start fails for that.</summary>
    public string? Keep(string path)
    {
        string copy = PathOf(path);
        try
        {
            Directory.CreateDirectory(directory, FilePermissions.UserBits);
            if (Directory.Exists(path))
            {
                Directory.CreateDirectory(copy);
                return null;
            }

            if (!FileIdentity.IsRegular(path) || _bytes + FileIdentity.SizeOf(path) > MaxBytes)
            {
                return null;
            }

            _bytes += FileIdentity.SizeOf(path);
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            using var original = File.OpenRead(path);
            AtomicFile.Write(copy, original.CopyTo, AtomicFile.OwnerOnly);
            return copy;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public void Clear()
    {
        try
        {
            if (Directory.Exists(directory))
            {
                Directory.Delete(directory, recursive: true);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A start may be writing there. The next start or commit removes the rest.
        }
    }
}
