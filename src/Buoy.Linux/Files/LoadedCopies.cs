namespace Buoy.Linux.Files;

/// <summary>
/// Copies of the files that a balancer's first start has read from the disk. The cluster stores those files only after
/// the start, and by then an edit may have replaced one. No start fails for lack of a copy.
/// </summary>
/// <param name="list">The path of the stored <see cref="FileList"/> that names the files.</param>
public sealed class LoadedCopies(string list)
{
    /// <summary>A balancer makes copies if its environment has this variable.</summary>
    public const string Variable = "BUOY_KEEPS_COPIES";

    /// <summary>The run directory is in memory, and the list and other services need it too.</summary>
    private const long MaxBytes = 64 << 20, ShareOfFreeSpace = 4;

    private readonly string _directory = list + "-copies";
    private readonly HashSet<string> _kept = [];
    private long? _room;

    /// <summary>Returns where the copy of a file or directory is, if there is one.</summary>
    public string PathOf(string path) => Path.Join(_directory, path);

    /// <summary>Returns the copy that <see cref="Keep"/> has made of a file, or null.</summary>
    public string? Find(string path) => _kept.Contains(path) ? PathOf(path) : null;

    /// <param name="path">The full path of a file or directory.</param>
    public void Keep(string path) => Try(() =>
    {
        Directory.CreateDirectory(_directory, FilePermissions.UserBits);
        if (Directory.Exists(path))
        {
            Directory.CreateDirectory(PathOf(path));
            return;
        }

        _room ??= Math.Min(MaxBytes, new DriveInfo(_directory).AvailableFreeSpace / ShareOfFreeSpace);
        long size = (long)FileIdentity.SizeOf(path) + Environment.SystemPageSize;
        if (!FileIdentity.IsRegular(path) || size > _room)
        {
            return;
        }

        _room -= size;
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(path))!);
        using var original = File.OpenRead(path);
        AtomicFile.Write(PathOf(path), original.CopyTo, AtomicFile.OwnerOnly);
        _kept.Add(path);
    });

    /// <summary>Follows a list that replaces another.</summary>
    public void Replace(LoadedCopies earlier)
    {
        earlier.Clear();
        if (Directory.Exists(_directory))
        {
            Try(() => Directory.Move(_directory, earlier._directory));
        }
    }

    public void Clear()
    {
        if (Directory.Exists(_directory))
        {
            Try(() => Directory.Delete(_directory, recursive: true));
        }
    }

    private static void Try(Action step)
    {
        try
        {
            step();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Whoever misses a copy takes the file from the disk, if it is unchanged.
        }
    }
}
