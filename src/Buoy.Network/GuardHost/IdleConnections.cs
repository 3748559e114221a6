using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Closes draining connections of an address at a moment when nothing is in flight. Some clients, such as those of
/// Kubernetes, would otherwise keep one connection until the drain limit. After the close, the client connects to the
/// address's new owner and loses no response. The close is a FIN and not a reset, because many libraries then try again
/// without an error.
/// </summary>
public sealed class IdleConnections(EventLoop loop, SocketTable sockets)
{
    /// <summary>
    /// After this time without data in either direction, nothing counts as in flight, unless the balancer has marked an
    /// HTTP request. Clients that send every two seconds, for example to renew a lease, are quiet for this long in
    /// between.
    /// </summary>
    public const int QuietMs = 1000;

    private const int AwaitMs = 500;
    private bool _busy;
    private Task<IdleSocket[]>? _closingAll;

    /// <summary>
    /// Closes all connections, or only the idle ones. Closing the idle ones is skipped while the last call is still
    /// being carried out.
    /// </summary>
    public void Close(IPAddress address, bool onlyIdle = true)
    {
        var all = onlyIdle ? null : sockets.Idle(address, null);
        if (onlyIdle ? _busy : all!.Count == 0)
        {
            return;
        }

        // Search for idle connections on another thread, because the search is repeated each second and must not hold
        // up the event loop.
        var table = onlyIdle ? new SocketTable() : null;
        _busy = true;
        var closing = Task.Run(() =>
        {
            IdleSocket[] left = [];
            try
            {
                if ((all ?? table!.Idle(address, QuietMs)) is { Count: > 0 } idle)
                {
                    var done = ForeignSocket.ShutDown(idle.Select(static i => i.Inode).ToHashSet(), onlyIdle);
                    left = [.. idle.Where(i => !done.Contains(i.Inode))];
                }

                return left;
            }
            finally
            {
                table?.Dispose();
                loop.Post(() => Reset(left));
            }
        });
        if (!onlyIdle)
        {
            _closingAll = closing;
        }
    }

    /// <summary>
    /// Waits until a call that closes all connections has sent its FINs, but at most half a second. The FINs need the
    /// address's route.
    /// </summary>
    public void AwaitAll()
    {
        if (_closingAll is { } closing && Task.WaitAny([closing], AwaitMs) == 0 && closing.IsCompletedSuccessfully)
        {
            // If the daemon is exiting, its event loop does not run again.
            Reset(closing.Result);
        }

        _closingAll = null;
    }

    /// <summary>
    /// Resets the connections whose sockets could not be taken from their process, as on an old kernel or in a
    /// container.
    /// </summary>
    private void Reset(IEnumerable<IdleSocket> left)
    {
        _busy = false;
        try
        {
            foreach (var socket in left)
            {
                _ = sockets.Reset(socket);
            }
        }
        catch (Exception e) when (e is LinuxException or ObjectDisposedException)
        {
            // The drain limit will close them.
        }
    }
}
