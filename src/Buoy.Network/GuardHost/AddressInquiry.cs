using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Asks the segment once who has an address (IPv4: ARP, IPv6: neighbour discovery), without claiming it. A member that
/// is taking the address does not yield to these probes.
/// </summary>
public sealed class AddressInquiry : IDisposable
{
    private const int Probes = 3, IntervalMs = 40, WaitMs = 80;
    private readonly EventLoop _loop;
    private readonly GuardWire _wire;
    private readonly MacAddress _own;
    private readonly PacketSocket _socket;
    private readonly Action<MacAddress?, bool> _done;
    private readonly byte[] _buffer = new byte[512];
    private EventLoop.LoopTimer? _timer;
    private int _sent;

    /// <summary>Starts the inquiry. Throws <see cref="LinuxException"/> if no socket can be opened.</summary>
    /// <param name="done">Gets the MAC address that answered, or null, and whether the probes could be sent.</param>
    public AddressInquiry(EventLoop loop, LinkInfo link, IPAddress address, Action<MacAddress?, bool> done)
    {
        _loop = loop;
        _done = done;
        _own = MacAddress.From(link.Mac);
        _wire = GuardWire.For(address, link);
        _socket = PacketSocket.Open(link.Index, _wire.Protocol, receive: true);
        if (_wire.Protocol == PacketSocket.ProtocolIPv6)
        {
            _socket.OnlyNeighbourDiscovery();
        }

        _loop.Add(_socket.Fd, PollEvents.Readable, _ => Receive());
        _timer = _loop.Schedule(0, Ask);
    }

    /// <inheritdoc cref="AddressPacket.CannotServe"/>
    public bool CannotServe { get; init; }

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer?.Cancel();
        if (_socket.Fd >= 0)
        {
            _loop.Remove(_socket.Fd);
            _socket.Dispose();
        }
    }

    private void Ask()
    {
        if (_sent == Probes)
        {
            End(null, asked: true);
        }
        else if (_socket.Send(_wire.Encode(AddressPacketKind.Watch, 0, CannotServe), _wire.Everybody) != 0)
        {
            End(null, asked: false);
        }
        else
        {
            _sent++;
            _timer = _loop.Schedule(_sent == Probes ? WaitMs : IntervalMs, Ask);
        }
    }

    private void Receive()
    {
        int n;
        while (_socket.Fd >= 0 && (n = _socket.Receive(_buffer)) >= 0)
        {
            if (_wire.Decode(_buffer.AsSpan(0, n)) is { Kind: AddressPacketKind.Claim } claim && claim.Mac != _own)
            {
                End(claim.Mac, asked: true);
            }
        }
    }

    private void End(MacAddress? owner, bool asked)
    {
        Dispose();
        _done(owner, asked);
    }
}
