using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;

namespace Buoy.Features.Backups;

/// <summary>Reads the files of a backup, and leaves out what a new machine gets in another way.</summary>
internal sealed class BackupFiles
{
    private const string Alternatives = "/etc/alternatives";

    /// <summary>The content of these directories is created at each boot.</summary>
    private static readonly string[] Volatile = ["/dev", "/proc", "/sys", "/run"];

    /// <summary>
    /// Files that no package ships and each machine creates for itself. A copy from another machine would do harm.
    /// </summary>
    private static readonly string[] MachineSpecific =
    [
        "/etc/resolv.conf", "/etc/hosts", "/etc/hostname", "/etc/machine-id", "/etc/fstab", "/etc/passwd", "/etc/group",
        "/etc/shadow", "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted",
    ];

    private readonly SortedDictionary<string, BackupItem> _items = new(StringComparer.Ordinal);

    public Func<IEnumerable<string>, Dictionary<string, PackageFile>> Owners { get; init; } = PackageDatabase.Find;

    /// <summary>Each directory comes before its content.</summary>
    public IReadOnlyCollection<BackupItem> Items => _items.Values;

    /// <summary>Maps each path that was left out because a package provides it to that package.</summary>
    public Dictionary<string, string> Packages { get; } = [];

    /// <summary>Maps each other path that was left out to the reason.</summary>
    public SortedDictionary<string, string> LeftOut { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns true for a file or directory that survives a reboot. Buoy's own executable does not count, because the
    /// installation provides it.
    /// </summary>
    public static bool IsLasting(string path)
    {
        if (!Path.IsPathRooted(path) || !Path.Exists(path))
        {
            return false;
        }

        string real = LinkPath.Resolve(path);
        return (Directory.Exists(real) || FileIdentity.IsRegular(real)) && real != CurrentProgram.Path
            && !IsAmong(path, Volatile) && !IsAmong(real, Volatile);
    }

    /// <summary>
    /// Reads a file. An empty one is not opened, because .NET refuses to open a locked file such as the daemon's empty
    /// lock file.
    /// </summary>
    public static byte[] ContentOf(string path) => FileIdentity.SizeOf(path) == 0 ? [] : File.ReadAllBytes(path);

    public bool Has(string path) => _items.ContainsKey(LinkPath.Resolve(path));

    /// <summary>Returns whether that changes the backup. A file that was left out on purpose stays out.</summary>
    public bool Replace(string path, byte[] content)
    {
        string real = LinkPath.Resolve(path);
        var item = _items.GetValueOrDefault(real);
        bool stays = item is null ? Path.Exists(real) || !IsKept(real) : content.AsSpan().SequenceEqual(item.Content);
        if (stays)
        {
            return false;
        }

        _items[real] = new(real, item?.Permissions ?? FilePermissions.Own(AtomicFile.OwnerOnly), content);
        return true;
    }

    /// <summary>Removes a file, or the link itself.</summary>
    public bool Remove(string path) => File.Exists(path)
        && _items.Remove(Path.Join(LinkPath.Resolve(Path.GetDirectoryName(path)!), Path.GetFileName(path)));

    /// <summary>
    /// Adds the paths with all their content. A file is left out in favour of its package only if it lies outside these
    /// paths and is reached through a link.
    /// </summary>
    public void AddWhole(IReadOnlyList<string> tops)
    {
        var paths = tops.ToList();
        var walked = new HashSet<string>();
        for (int i = 0; i < paths.Count; i++)
        {
            if (IsLasting(paths[i]) && walked.Add(LinkPath.Resolve(paths[i])))
            {
                paths.AddRange(FilePaths.Matching(paths[i], "*"));
            }
        }

        Add(paths, BackupArchive.MaxBytes, tops);
    }

    /// <summary>
    /// Adds the paths, and the directories and links that lead to them. A directory is added without its content.
    /// </summary>
    public void Add(IEnumerable<string> paths, long maxBytes, IReadOnlyList<string>? wholeDirectories = null)
    {
        bool IsInWhole(string path) => IsAmong(path, wholeDirectories ?? []);
        var ways = paths.Distinct().Where(static path => Path.IsPathRooted(path) && Path.Exists(path))
            .Select(static path => LinkPath.Steps(path).ToList()).Where(static way => way.Count > 0).ToList();
        var owners = Owners(ways.SelectMany(static way => way).Distinct().Where(step =>
            !Directory.Exists(step) && !_items.ContainsKey(step) && !IsInWhole(step)));
        List<string> taken = [];
        foreach (var way in ways)
        {
            if (IsLasting(way[^1]) && Accepts(way[^1], owners.GetValueOrDefault(way[^1]), maxBytes))
            {
                taken.AddRange(way.Where(IsKept));
                continue;
            }

            // The file itself is left out, but a link to it that the operator made is still needed.
            int link = way.FindLastIndex(step => !owners.ContainsKey(step) && IsOwnLink(step)
                && (!Directory.Exists(step) || IsInWhole(step)));
            taken.AddRange(way[..(link + 1)].Where(IsKept));
        }

        RequireSizeLimit(taken);
        taken.ForEach(Take);
    }

    /// <summary>
    /// Throws if the backup would be too large. The sizes are checked beforehand, because the files are read into
    /// memory.
    /// </summary>
    private void RequireSizeLimit(List<string> paths)
    {
        var files = paths.Distinct().Where(path => !_items.ContainsKey(path) && FileIdentity.IsRegular(path))
            .Select(static path => new FileInfo(path)).Where(static file => file.LinkTarget is null).ToList();
        long total = files.Sum(static file => file.Length) + _items.Values.Sum(static i => i.Content?.LongLength ?? 0);
        if (total <= BackupArchive.MaxBytes)
        {
            return;
        }

        var largest = files.GroupBy(static file => file.DirectoryName).MaxBy(static same => same.Sum(f => f.Length))!;
        throw new IOException($"the backup would have {total >> 20} MiB, expected {BackupArchive.MaxBytes >> 20} at "
            + $"most. {largest.Key} has {largest.Sum(static file => file.Length) >> 20} MiB of them, such as "
            + largest.MaxBy(static file => file.Length)!.Name);
    }

    private static bool IsAmong(string path, IEnumerable<string> tops) => tops.Any(top => LinkPath.IsWithin(path, top));

    private static bool IsKept(string step) => step != "/" && !IsAmong(step, [.. Volatile, .. MachineSpecific]);

    private static bool IsOwnLink(string path) => new FileInfo(path).LinkTarget is { } target && IsKept(path)
        && !LinkPath.IsWithin(path, Alternatives) && !LinkPath.IsWithin(target, Alternatives);

    private static bool IsLocked(string path)
    {
        const int WouldBlock = 11;
        try
        {
            File.OpenHandle(path).Dispose();
            return false;
        }
        catch (IOException e) when (e.HResult == WouldBlock)
        {
            return FileIdentity.SizeOf(path) > 0;
        }
    }

    /// <summary>
    /// Returns whether the file belongs in the backup. If not, records the reason or the package that provides it.
    /// </summary>
    private bool Accepts(string path, PackageFile? owner, long maxBytes)
    {
        if (Directory.Exists(path) || _items.ContainsKey(path))
        {
            return true;
        }

        if (IsAmong(path, MachineSpecific))
        {
            LeftOut[path] = "each machine has its own";
            return false;
        }

        if (IsLocked(path))
        {
            LeftOut[path] = "another process has locked it";
            return false;
        }

        if (owner?.IsUnchanged(path) == true)
        {
            Packages[path] = owner.Package;
            return false;
        }

        if (BackupArchive.IsBackup(path))
        {
            return false;
        }

        if (new FileInfo(path).Length > maxBytes)
        {
            LeftOut[path] = $"it has more than {maxBytes >> 20} MiB";
            return false;
        }

        return true;
    }

    private void Take(string path)
    {
        if (_items.ContainsKey(path))
        {
            return;
        }

        if (new FileInfo(path).LinkTarget is { } target)
        {
            _items[path] = new(path, FilePermissions.Own(FilePermissions.AllBits), null, target);
        }
        else
        {
            _items[path] = new(path, FilePermissions.Of(path), Directory.Exists(path) ? null : ContentOf(path));
        }
    }
}
