using System.Net;
using Buoy.Linux;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Closes old connections of an address at a moment when nothing is in flight. A client like Kubernetes' keeps one
/// connection for ever, and would keep it until the limit; closed like this it opens the next one, with the address's
/// new holder, and loses no answer. The client reads the end of the stream, which libraries take better than a reset:
/// many try again without an error.
/// </summary>
public sealed class IdleConnections(EventLoop loop, SocketTable sockets)
{
    /// <summary>
    /// Silence in both directions that counts as nothing in flight, unless the balancer has marked an HTTP request.
    /// Clients that say something every two seconds, as a lease is renewed, are silent for as long in between.
    /// </summary>
    public const int QuietMs = 1000;

    private const int AwaitMs = 500;
    private bool _busy;
    private Task<IdleSocket[]>? _closingAll;

    /// <summary>
    /// Closes those that carry nothing now, unless the last call is still being carried out; or all.
    /// </summary>
    public void Close(IPAddress address, bool onlyIdle = true)
    {
        var all = onlyIdle ? null : sockets.Idle(address, null);
        if (onlyIdle ? _busy : all!.Count == 0)
        {
            return;
        }

        // The search for idle ones is repeated each second, so it must not hold up the loop.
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
    /// Returns when a call that closes all has sent its FINs, or after half a second. They need the address's route.
    /// </summary>
    public void AwaitAll()
    {
        if (_closingAll is { } closing && Task.WaitAny([closing], AwaitMs) == 0 && closing.IsCompletedSuccessfully)
        {
            // The loop of a daemon that ends does not turn again.
            Reset(closing.Result);
        }

        _closingAll = null;
    }

    /// <summary>Where another process's socket cannot be had (an old kernel, a container), a reset ends it.</summary>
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
            // The limit ends them.
        }
    }
}
