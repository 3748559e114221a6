using Buoy.Linux;
using Buoy.Linux.Netlink;

namespace Buoy.Network;

/// <summary>
/// Delivers the kernel's notifications about interfaces and addresses of this network namespace on an event loop. A
/// lost carrier or a removed address is known within the same millisecond.
/// </summary>
public sealed class NetworkMonitor : IDisposable
{
    private readonly EventLoop _loop;
    private readonly NetlinkSocket _socket;
    private readonly byte[] _buffer = new byte[64 * 1024];

    /// <summary>Subscribes to the notifications.</summary>
    public NetworkMonitor(EventLoop loop)
    {
        _loop = loop;
        _socket = NetlinkSocket.OpenLinkNotices();
        _loop.Add(_socket.Fd, PollEvents.Readable, OnReadable);
    }

    /// <summary>
    /// Raised when an interface is added, changed (carrier, up or down, name) or removed. The flag is true if it was
    /// removed.
    /// </summary>
    public event Action<LinkInfo, bool>? LinkChanged;

    /// <summary>Raised when an address is added, changed or removed. The flag is true if it was removed.</summary>
    public event Action<AddressInfo, bool>? AddressChanged;

    /// <summary>Raised when notifications were lost, so that all state must be read again.</summary>
    public event Action? Overrun;

    /// <inheritdoc/>
    public void Dispose()
    {
        _loop.Remove(_socket.Fd);
        _socket.Dispose();
    }

    private void OnReadable(PollEvents events)
    {
        var messages = new List<NetlinkMessage>();
        const int inOneTurn = 256;
        for (int i = 0, n; i < inOneTurn && _socket.Fd >= 0 && (n = _socket.Receive(_buffer)) != 0; i++)
        {
            if (n < 0)
            {
                Overrun?.Invoke();
                continue;
            }

            messages.Clear();
            NetlinkCodec.Read(_buffer.AsSpan(0, n), messages);
            foreach (var m in messages)
            {
                if (m.Link is { } link)
                {
                    LinkChanged?.Invoke(link, m.Kind == NetlinkKind.RemovedLink);
                }
                else if (m.Address is { } address)
                {
                    AddressChanged?.Invoke(address, m.Kind == NetlinkKind.RemovedAddress);
                }
            }
        }
    }
}
