namespace Buoy.Linux;

/// <summary>The checksums and times of the files that a process has loaded. They stay known in a chroot.</summary>
public sealed class LoadedFiles
{
    private readonly Dictionary<string, (ulong Checksum, long ChangedAt)> _files = [];
    private readonly string _directory = "/";

    /// <summary>Of a process that no cluster has started.</summary>
    public LoadedFiles()
    {
    }

    /// <param name="configuration">The files and directories behind <c>-f</c>.</param>
    public LoadedFiles(FileList list, IEnumerable<string> configuration)
    {
        // After the clock was set back, a file of the future would beat every new command.
        long now = (DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch).Ticks * 100;
        _directory = Environment.CurrentDirectory;
        foreach (string path in list.Paths)
        {
            long changedAt = Math.Max(FileIdentity.ChangeTimeOf(path), FileIdentity.ChangeTimeOf(path, ofTarget: true));
            _files[path] = (list.ChecksumOf(path), Math.Min(now, changedAt));
        }

        foreach (var (name, path) in list.Names)
        {
            _files[FullPath(name)] = Find(path);
        }

        var named = configuration.Select(FullPath).ToHashSet();
        bool IsNamed(string path) => named.Contains(path)
            || (Path.GetExtension(path) == ".cfg" && named.Contains(Path.GetDirectoryName(path)!));
        Configuration = (list.Digest(IsNamed),
            list.Paths.Where(IsNamed).Select(path => _files[path].ChangedAt).DefaultIfEmpty().Max());
    }

    /// <summary>Of all configuration files together. Times are nanoseconds since 1970.</summary>
    public (ulong Checksum, long ChangedAt) Configuration { get; }

    /// <summary>Zeros: no such file was loaded.</summary>
    public (ulong Checksum, long ChangedAt) Find(string path) =>
        path.Contains('\0') ? default : _files.GetValueOrDefault(FullPath(path));

    private string FullPath(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path, _directory));
}
