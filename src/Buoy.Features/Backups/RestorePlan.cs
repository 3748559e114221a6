using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Backups;

/// <summary>
/// Writes an archive's entries to this machine. The constructor changes nothing, and throws <see cref="IOException"/>
/// if an entry could not be written to its path.
/// </summary>
internal sealed class RestorePlan
{
    private readonly List<BackupItem> _items;

    /// <summary>Maps each file that belongs to a package and differs from the backup to that package.</summary>
    private readonly Dictionary<string, string> _ofPackages;

    /// <summary>
    /// The directories that other users cannot enter according to the backup, but can enter on this machine.
    /// </summary>
    private readonly List<string> _opened;

    public RestorePlan(IEnumerable<BackupItem> items)
    {
        _items = [.. items];
        _items.ForEach(CheckPlace);
        _ofPackages = OwnersOf(_items.Where(static i => File.Exists(i.Path) && !IsThere(i)).Select(static i => i.Path));
        _opened = [.. from item in _items
                      where item.IsDirectory && !item.Permissions.Mode.HasFlag(UnixFileMode.OtherExecute)
                      where Directory.Exists(item.Path)
                      where File.GetUnixFileMode(item.Path).HasFlag(UnixFileMode.OtherExecute)
                      select item.Path];
    }

    /// <summary>The paths that the restore would create or replace.</summary>
    public IEnumerable<string> Changes =>
        _items.Where(static i => !IsThere(i)).Select(static i => i.Path).Except(_ofPackages.Keys);

    public static bool IsThere(BackupItem item) => item switch
    {
        { Content: { } content } =>
            FileIdentity.IsRegular(item.Path) && BackupFiles.ContentOf(item.Path).AsSpan().SequenceEqual(content),
        { Link: { } target } => new FileInfo(item.Path).LinkTarget == target,
        _ => Directory.Exists(item.Path),
    };

    /// <param name="aside">The directory in which the replaced files are saved.</param>
    public void Run(string aside, Action<string> warn)
    {
        foreach (var item in _items)
        {
            if (_ofPackages.TryGetValue(item.Path, out string? package))
            {
                warn($"{item.Path} belongs to the package {package}, and stays. The backup has another version of it");
                continue;
            }

            if (FileIdentity.IsRegular(item.Path) && new FileInfo(item.Path).LinkTarget is null && !IsThere(item))
            {
                NodeFiles.Write(aside + item.Path, File.ReadAllBytes(item.Path), NodeFiles.Secret);
            }

            Put(item, warn);
        }
    }

    private static Dictionary<string, string> OwnersOf(IEnumerable<string> paths) => PackageDatabase.Find(paths)
        .Where(static f => !f.Value.IsConfiguration).ToDictionary(static f => f.Key, static f => f.Value.Package);

    private static bool IsPlainDirectory(string path) => new DirectoryInfo(path) is { Exists: true, LinkTarget: null };

    private static void CheckPlace(BackupItem item)
    {
        string? conflict = item switch
        {
            { Content: not null } when Directory.Exists(item.Path) => "a directory here, and a file",
            { IsDirectory: true } when File.Exists(item.Path) => "no directory here, but is one",
            { Link: not null } when IsPlainDirectory(item.Path) && OwnersOf(Directory.GetFiles(item.Path)).Count > 0 =>
                "a directory with files of a package here, and a link",
            _ => null,
        };
        if (conflict is not null)
        {
            throw new IOException($"{item.Path} is {conflict} in the backup");
        }
    }

    private static void PutLink(string path, string target, Action<string> warn)
    {
        // A package may have made a directory where the backup has a link.
        if (IsPlainDirectory(path))
        {
            Directory.Move(path, $"{path}.before-restore");
            warn($"{path} is a link in the backup. The directory that was there is now {path}.before-restore");
        }

        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.Delete(path);
        File.CreateSymbolicLink(path, target);
    }

    private void Put(BackupItem item, Action<string> warn)
    {
        var permissions = item.Permissions.OnThisMachine();
        if (item.Content is not null)
        {
            bool mayBeExposedKey = !permissions.Mode.HasFlag(UnixFileMode.UserExecute)
                && _opened.Exists(directory => LinkPath.IsWithin(item.Path, directory));
            NodeFiles.Write(item.Path, item.Content, NodeFiles.Secret);
            var mode = mayBeExposedKey ? permissions.Mode & ~FilePermissions.OtherBits : permissions.Mode;
            (permissions with { Mode = mode }).SetOn(item.Path);
        }
        else if (item.Link is not null && !IsThere(item))
        {
            PutLink(item.Path, item.Link, warn);
        }
        else if (!IsThere(item))
        {
            Directory.CreateDirectory(item.Path);
            permissions.SetOn(item.Path);
        }
    }
}
