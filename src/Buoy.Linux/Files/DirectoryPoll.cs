namespace Buoy.Linux.Files;

/// <summary>Does the work of <see cref="FileChanges"/> by listing the directories once a second.</summary>
internal sealed class DirectoryPoll(EventLoop loop, Action<string> changed) : IDisposable
{
    private const int PollMs = 1000;
    private readonly Dictionary<string, HashSet<(string Path, ulong Version)>> _directories = [];
    private EventLoop.LoopTimer? _timer;

    /// <inheritdoc cref="FileChanges.Add"/>
    public bool Add(string directory)
    {
        _timer ??= loop.Schedule(PollMs, Poll);
        return Directory.Exists(directory)
            && (_directories.ContainsKey(directory) || _directories.TryAdd(directory, List(directory)));
    }

    public void Dispose() => _timer?.Cancel();

    private static HashSet<(string Path, ulong Version)> List(string directory)
    {
        try
        {
            return [(directory, 0), .. Directory.GetFileSystemEntries(directory)
                .Select(static path => (path, FileIdentity.VersionOf(path)))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory is reported as gone.
            return [];
        }
    }

    private void Poll()
    {
        _timer = loop.Schedule(PollMs, Poll);
        foreach (var (directory, before) in _directories.ToList())
        {
            var current = List(directory);
            _directories[directory] = current;
            before.SymmetricExceptWith(current);
            before.Select(static f => f.Path).Distinct().ToList().ForEach(changed);
        }
    }
}
