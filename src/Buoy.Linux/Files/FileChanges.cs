namespace Buoy.Linux;

/// <summary>Tells what changes in folders (inotify(7)), on the loop's thread.</summary>
public sealed class FileChanges : IDisposable
{
    private readonly EventLoop _loop;
    private readonly Action<string> _changed;
    private readonly Inotify? _inotify;

    /// <summary>In place of inotify, whose instances or watches other programs may have used up.</summary>
    private DirectoryPoll? _poll;

    /// <param name="loop">Where changes are told.</param>
    /// <param name="changed"> Gets the path of what was written, made, renamed or removed; the folder's own path when
    /// it is gone itself; an empty text when changes were lost. </param>
    public FileChanges(EventLoop loop, Action<string> changed) =>
        (_loop, _changed, _inotify) = (loop, changed, Inotify.Join(loop, this));

    /// <summary>By the id of their watch.</summary>
    internal Dictionary<int, string> Directories { get; } = [];

    /// <summary>Watches a folder; a second time changes nothing. False: there is none.</summary>
    public bool Add(string directory)
    {
        if (_inotify?.Watch(directory) is >= 0 and var id)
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
