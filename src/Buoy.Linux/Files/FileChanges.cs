namespace Buoy.Linux.Files;

/// <summary>Reports changes in directories (inotify(7)), on the loop's thread.</summary>
public sealed class FileChanges : IDisposable
{
    private readonly EventLoop _loop;
    private readonly Action<string> _changed;
    private readonly Inotify? _inotify;

    /// <summary>The fallback if other programs have used up inotify's instances or watches.</summary>
    private DirectoryPoll? _poll;

    /// <param name="loop">The loop on which changes are reported.</param>
    /// <param name="changed">
    /// Receives the path of a file that was written, created, renamed or removed. It gets the directory's own path if
    /// that is gone, and an empty string if changes were lost.
    /// </param>
    public FileChanges(EventLoop loop, Action<string> changed)
    {
        _inotify = Inotify.Join(loop, this);
        _loop = loop;
        _changed = changed;
    }

    /// <summary>The watched directories, by the id of their watch.</summary>
    internal Dictionary<int, string> Directories { get; } = [];

    /// <summary>Watches a directory, if it is not watched already. Returns false if it does not exist.</summary>
    public bool Add(string directory)
    {
        int id = _inotify?.Watch(directory) ?? -1;
        if (id >= 0)
        {
            Directories[id] = directory;
            return true;
        }

        if (_poll is null && Directory.Exists(directory))
        {
            _poll = new DirectoryPoll(_loop, Report);
            _loop.Faults?.Note("watch", $"cannot watch {directory}, so it is listed each second; "
                + "raise fs.inotify.max_user_instances or max_user_watches");
        }

        return _poll?.Add(directory) == true;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _poll?.Dispose();
        _inotify?.Leave(this);
    }

    internal void Report(string path) => _loop.Contain("watch", () => _changed(path));
}
