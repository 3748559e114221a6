using Buoy.Balancer.Configuration;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>
/// Listening sockets that all shards accept from: of Unix paths, abstract names, inherited descriptors, and all others
/// with <c>noreuseport</c>. While a proxy is paused another process may bind its addresses.
/// </summary>
internal sealed unsafe class SharedListeners(BalancerConfig config)
{
    private readonly Lock _lock = new();
    private readonly List<(int Fd, BindConfig Bind)> _sockets = [];
    private readonly HashSet<int> _paused = [];

    public void Add(int fd, BindConfig bind)
    {
        lock (_lock)
        {
            _sockets.Add((fd, bind));
        }
    }

    /// <summary>
    /// Called before the shards accept again. Returns false if something else has bound one of the addresses meanwhile.
    /// </summary>
    public bool Resume(int proxy)
    {
        lock (_lock)
        {
            return !_paused.Remove(proxy) || Of(proxy).All(s => Reopen(s.Fd, s.Bind));
        }
    }

    /// <summary>
    /// Called after the shards have stopped accepting. It does nothing if the proxy was resumed meanwhile.
    /// </summary>
    public void Pause(int proxy)
    {
        lock (_lock)
        {
            if (!_paused.Contains(proxy))
            {
                return;
            }

            foreach (var (fd, bind) in Of(proxy))
            {
                if (bind.EndPoint is not null)
                {
                    ListenerFactory.Pause(fd);
                }
                else if (IsAbstract(bind))
                {
                    int empty = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
                    if (empty >= 0)
                    {
                        // Closing the socket frees its name. An unbound socket keeps the descriptor number reserved.
                        _ = dup3(empty, fd, SOCK_CLOEXEC);
                        _ = close(empty);
                    }
                }
            }
        }
    }

    /// <summary>Records that the proxy is about to be paused.</summary>
    public void Announce(int proxy)
    {
        lock (_lock)
        {
            _paused.Add(proxy);
        }
    }

    public void Close()
    {
        lock (_lock)
        {
            _sockets.ForEach(static s => _ = close(s.Fd));
            _sockets.Clear();
        }
    }

    private IEnumerable<(int Fd, BindConfig Bind)> Of(int proxy) => _sockets.Where(s => s.Bind.Proxy == proxy);

    private static bool IsAbstract(BindConfig bind) => bind.UnixPath is { } path && path.StartsWith('\0');

    private bool Reopen(int fd, BindConfig bind)
    {
        if (!IsAbstract(bind))
        {
            return bind.EndPoint is null || listen(fd, ListenerFactory.Backlog(config, bind)) == 0;
        }

        int again = ListenerFactory.Open(config, bind, out _);
        if (again < 0)
        {
            return false;
        }

        _ = dup3(again, fd, SOCK_CLOEXEC);
        _ = close(again);
        return true;
    }
}
