using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Hears the SYNs for a floating IP on any interface. Those that are not read in time stay in the kernel, which drops
/// the rest: a flood costs the daemon nothing more.
/// </summary>
internal sealed class SynListener : IDisposable
{
    /// <summary>The longest IPv4 header, and the ports.</summary>
    public const int PacketBytes = 64;

    private const int IPv6HeaderBytes = 40;
    private readonly EventLoop _loop;
    private readonly PacketSocket _socket;
    private readonly bool _isV4;
    private readonly byte[] _packet = new byte[PacketBytes];
    private Action<IReadOnlyList<FlowKey>>? _heard;

    /// <exception cref="LinuxException">No packet socket can be opened.</exception>
    public SynListener(EventLoop loop, IPAddress address)
    {
        (_loop, _isV4) = (loop, address.AddressFamily == AddressFamily.InterNetwork);
        _socket = PacketSocket.OpenForSyns(address.GetAddressBytes());
    }

    public static FlowKey FlowOf(byte[] packet, bool v4)
    {
        var tcp = packet.AsSpan(v4 ? (packet[0] & 15) * 4 : IPv6HeaderBytes);
        return FlowKey.Of(v4 ? packet.AsSpan(12, 4) : packet.AsSpan(8, 16),
            BinaryPrimitives.ReadUInt16BigEndian(tcp), BinaryPrimitives.ReadUInt16BigEndian(tcp[2..]));
    }

    /// <inheritdoc cref="IAddressKernel.AwaitNewClients"/>
    public void Await(Action<IReadOnlyList<FlowKey>> heard)
    {
        if (_heard is null)
        {
            _loop.Add(_socket.Fd, PollEvents.Readable, _ => Read());
        }

        _heard = heard;
    }

    public void Dispose()
    {
        Pause();
        _socket.Dispose();
    }

    private void Read()
    {
        var flows = new List<FlowKey>();
        while (flows.Count < NewClients.AtOnce && _socket.Receive(_packet) >= 0)
        {
            flows.Add(FlowOf(_packet, _isV4));
        }

        if (flows.Count > 0 && _heard is { } heard)
        {
            Pause();
            heard(flows);
        }
    }

    private void Pause()
    {
        if (_heard is not null)
        {
            _heard = null;
            _loop.Remove(_socket.Fd);
        }
    }
}
