namespace Buoy.Linux;

/// <summary>Does the work of <see cref="FileChanges"/> by listing the directories once a second.</summary>
internal sealed class FolderPoll(EventLoop loop, Action<string> changed) : IDisposable
{
    private const int LookMs = 1000;
    private readonly Dictionary<string, HashSet<(string Path, ulong Version)>> _folders = [];
    private EventLoop.LoopTimer? _timer;

    /// <inheritdoc cref="FileChanges.Add"/>
    public bool Add(string folder)
    {
        _timer ??= loop.Schedule(LookMs, Look);
        return Directory.Exists(folder) && (_folders.ContainsKey(folder) || _folders.TryAdd(folder, List(folder)));
    }

    public void Dispose() => _timer?.Cancel();

    private static HashSet<(string Path, ulong Version)> List(string folder)
    {
        try
        {
            return [(folder, 0), .. Directory.GetFileSystemEntries(folder)
                .Select(static path => (path, FileIdentity.VersionOf(path)))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory is reported as gone.
            return [];
        }
    }

    private void Look()
    {
        _timer = loop.Schedule(LookMs, Look);
        foreach (var (folder, before) in _folders.ToList())
        {
            before.SymmetricExceptWith(_folders[folder] = List(folder));
            before.Select(static f => f.Path).Distinct().ToList().ForEach(changed);
        }
    }
}
