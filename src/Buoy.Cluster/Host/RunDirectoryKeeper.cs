using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Cluster.Host;

/// <summary>
/// Recreates the run directory if it, or a socket in it, is removed while the daemon runs. Otherwise no tool, and no
/// agent that calls one, could reach the daemon again.
/// </summary>
internal sealed class RunDirectoryKeeper : IDisposable
{
    /// <summary>
    /// How long a process that removes the directory gets to finish. A new socket in it would make the removal fail
    /// halfway.
    /// </summary>
    private const int SettleMs = 200;

    /// <summary>
    /// How often the directory is checked anyway, because mounting another one over it raises no event.
    /// </summary>
    private const int PollMs = 5000;

    private readonly EventLoop _loop;
    private readonly string _directory;
    private readonly Func<bool> _isWhole;
    private readonly Action _restore;
    private readonly Action<string> _log;
    private FileChanges? _watch;
    private EventLoop.LoopTimer? _timer;

    /// <param name="isWhole">Returns whether all files that the daemon needs in the directory exist.</param>
    /// <param name="restore">Recreates them. It may throw the exceptions of files and sockets.</param>
    public RunDirectoryKeeper(EventLoop loop, string directory, Func<bool> isWhole, Action restore, Action<string> log)
    {
        _loop = loop;
        _directory = directory;
        _isWhole = isWhole;
        _restore = restore;
        _log = log;
        Watch();
        _timer = loop.Schedule(PollMs, Poll);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer?.Cancel();
        Unwatch();
    }

    private void Watch()
    {
        _watch = new FileChanges(_loop, _ =>
        {
            _timer?.Cancel();
            _timer = _loop.Schedule(SettleMs, Poll);
        });
        _ = _watch.Add(_directory);
    }

    private void Unwatch()
    {
        _watch?.Dispose();
        _watch = null;
    }

    private void Poll()
    {
        try
        {
            if (!_isWhole())
            {
                Unwatch();
                Directory.CreateDirectory(_directory);
                _restore();
                Watch();
                _log($"{_directory} was removed, or files in it: its sockets were created again");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException
            or System.Net.Sockets.SocketException)
        {
            _log($"cannot create {_directory} again after its removal, so no tool reaches this daemon: {e.Message}");
        }

        _timer = _loop.Schedule(PollMs, Poll);
    }
}
