using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Replication;

/// <summary>
/// A listening socket in the daemon's run directory, to which the daemon connects. That also works from a chroot, and
/// with the next daemon.
/// </summary>
public sealed class DaemonListener : IDisposable
{
    private const int OwnerOnly = 0x180, Backlog = 8;
    private readonly EventLoop _loop;
    private int _fd;

    public DaemonListener(EventLoop loop, string path, Action<int> accepted)
    {
        // The socket gets its final name only when it listens and is closed to other users, because the daemon connects
        // at once.
        string first = Path.ChangeExtension(path, ".new");
        File.Delete(first);
        _fd = ControlSocket.ListenUnix(first, Backlog);
        _loop = loop;
        if (_fd < 0)
        {
            Problem = $"{first}: {ControlSocket.ErrorText(-_fd)}";
            return;
        }

        _ = ControlSocket.ChangeMode(first, OwnerOnly);
        for (int early; (early = ControlSocket.Accept(_fd)) >= 0;)
        {
            ControlSocket.Close(early);
        }

        File.Move(first, path, overwrite: true);
        loop.Add(_fd, PollEvents.Readable, _ =>
        {
            int fd = loop.Accept(_fd);
            if (fd >= 0)
            {
                accepted(fd);
            }
        });
    }

    /// <summary>Why the socket does not listen, or null if it does.</summary>
    public string? Problem { get; }

    public void Dispose()
    {
        if (_fd >= 0)
        {
            _loop.Remove(_fd);
            ControlSocket.Close(_fd);
            _fd = -1;
        }
    }
}
