using System.Net;
using Buoy.Linux;
using Buoy.Linux.Netlink;

namespace Buoy.Network;

/// <summary>
/// Watches the kernel's notifications that a local route or an announced route was removed. A network manager removes
/// routes that it does not know.
/// </summary>
public sealed class KernelWatch : IDisposable
{
    private readonly EventLoop _loop;
    private readonly NetlinkSocket _socket = NetlinkSocket.OpenLocalRouteNotices();
    private readonly byte[] _buffer = new byte[4096];

    /// <param name="removed">Gets the removed routes' destinations, or null if any route may have been removed.</param>
    public KernelWatch(EventLoop loop, Action<IReadOnlySet<IPAddress>?> removed)
    {
        _loop = loop;
        loop.Add(_socket.Fd, PollEvents.Readable, _ => removed(Read()));
    }

    public void Dispose()
    {
        _loop.Remove(_socket.Fd);
        _socket.Dispose();
    }

    private HashSet<IPAddress>? Read()
    {
        const int routeBytes = 12, destination = 1, inOneTurn = 256;
        HashSet<IPAddress> routes = [];
        for (int i = 0, n; i < inOneTurn && (n = _socket.Receive(_buffer)) != 0; i++)
        {
            ReadOnlySpan<byte> notice = _buffer.AsSpan(0, Math.Max(n, 0));
            if (!NetlinkFrame.Next(ref notice, out var frame)
                || NetlinkFrame.Attribute(frame.Body[routeBytes..], destination) is not { Length: 4 or 16 } address)
            {
                return null;
            }

            routes.Add(new IPAddress(address));
        }

        return routes;
    }
}
