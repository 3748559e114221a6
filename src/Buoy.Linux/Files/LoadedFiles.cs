namespace Buoy.Linux.Files;

/// <summary>The checksums and times of the files that a process has loaded. They stay known in a chroot.</summary>
public sealed class LoadedFiles
{
    private readonly Dictionary<string, (ulong Checksum, long ChangedAt)> _files = [];
    private readonly string _directory = "/";

    /// <summary>Creates an empty set, for a process that was not started by the cluster.</summary>
    public LoadedFiles()
    {
    }

    /// <param name="configuration">The files and directories that were given with <c>-f</c>.</param>
    public LoadedFiles(FileList list, IEnumerable<string> configuration)
    {
        // Times are capped at the present. After the clock was set back, a file would otherwise seem newer than every
        // new runtime command.
        long now = (DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch).Ticks * 100;
        _directory = Environment.CurrentDirectory;
        foreach (string path in list.Paths)
        {
            long changedAt = Math.Max(FileIdentity.ChangeTimeOf(path), FileIdentity.ChangeTimeOf(path, ofTarget: true));
            _files[path] = (list.ChecksumOf(path), Math.Min(now, list.StoredTimes.GetValueOrDefault(path, changedAt)));
        }

        foreach (var (name, path) in list.Names)
        {
            _files[FullPath(name)] = Find(path);
        }

        if (list.Variables.Count > 0)
        {
            var present = UnitVariables.OfBalancer();
            Variables = list.Variables.Keys
                .ToDictionary(static name => name, name => FileList.DigestOfValue(present.GetValueOrDefault(name)));
        }

        var named = configuration.Select(FullPath).ToHashSet();
        bool IsNamed(string path) => named.Contains(path)
            || (Path.GetExtension(path) == ".cfg" && named.Contains(Path.GetDirectoryName(path)!));
        Configuration = (list.Digest(IsNamed),
            list.Paths.Where(IsNamed).Select(path => _files[path].ChangedAt).DefaultIfEmpty().Max());
    }

    /// <summary>
    /// The combined checksum and latest change of all configuration files. The time is in nanoseconds since 1970.
    /// </summary>
    public (ulong Checksum, long ChangedAt) Configuration { get; }

    /// <summary>
    /// For each variable that the configuration uses, the digest of what <see cref="UnitVariables"/> had at the load.
    /// The process's own value would not do for a comparison, because <c>setenv</c> and the daemon add to that.
    /// </summary>
    public IReadOnlyDictionary<string, ulong> Variables { get; } = new Dictionary<string, ulong>();

    /// <summary>Returns a file's checksum and time, or zeros if no such file was loaded.</summary>
    public (ulong Checksum, long ChangedAt) Find(string path) =>
        path.Contains('\0') ? default : _files.GetValueOrDefault(FullPath(path));

    private string FullPath(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path, _directory));
}
