using System.Buffers.Binary;
using System.Net;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Hears the SYNs for the floating IPs of a family on any interface. Those that are not read in time stay in the
/// kernel, which drops the rest: a flood costs the daemon nothing more.
/// </summary>
internal sealed class SynListener(EventLoop loop)
{
    /// <summary>The longest IPv4 header, and the ports.</summary>
    private const int PacketBytes = 64;

    /// <summary>Room for some thousand clients that come at once.</summary>
    private const int BufferBytes = 2 << 20;

    private const int IPv6HeaderBytes = 40;
    private readonly Dictionary<IPAddress, Action<IReadOnlyList<FlowKey>>> _heard = [];
    private readonly byte[] _packet = new byte[PacketBytes];

    /// <summary>The kernel's filter: one address, and the bits that all have in common.</summary>
    private byte[] _first = [], _mask = [];
    private PacketSocket? _socket;
    private bool _isAwaited;

    public static FlowKey FlowOf(byte[] packet, bool v4)
    {
        var tcp = packet.AsSpan(v4 ? (packet[0] & 15) * 4 : IPv6HeaderBytes);
        return FlowKey.Of(v4 ? packet.AsSpan(12, 4) : packet.AsSpan(8, 16),
            BinaryPrimitives.ReadUInt16BigEndian(tcp), BinaryPrimitives.ReadUInt16BigEndian(tcp[2..]));
    }

    /// <inheritdoc cref="IAddressKernel.AwaitNewClients"/>
    public void Await(IPAddress address, Action<IReadOnlyList<FlowKey>> heard)
    {
        if (!_heard.ContainsKey(address))
        {
            Include(address.GetAddressBytes());
        }

        _heard[address] = heard;
        if (!_isAwaited)
        {
            loop.Add(_socket!.Fd, PollEvents.Readable, _ => Read());
            _isAwaited = true;
        }
    }

    public void Remove(IPAddress address)
    {
        if (_heard.Remove(address) && _heard.Count == 0)
        {
            Replace(null);
        }
    }

    private void Include(byte[] address)
    {
        _first = _socket is null ? address : _first;
        byte[] mask = [.. address.Select((b, i) => (byte)(~(b ^ _first[i]) & (_socket is null ? 0xFF : _mask[i])))];
        if (_socket is null || !mask.AsSpan().SequenceEqual(_mask))
        {
            Replace(PacketSocket.OpenForSyns(_first, mask));
            _socket!.SetReceiveBuffer(BufferBytes);
            _mask = mask;
        }
    }

    private void Replace(PacketSocket? socket)
    {
        Pause();
        _socket?.Dispose();
        _socket = socket;
    }

    private void Read()
    {
        bool v4 = _first.Length == 4;
        var flows = new List<(IPAddress To, FlowKey Flow)>();
        while (flows.Count < NewClients.AtOnce && _socket!.Receive(_packet) >= 0)
        {
            flows.Add((new IPAddress(v4 ? _packet.AsSpan(16, 4) : _packet.AsSpan(24, 16)), FlowOf(_packet, v4)));
        }

        if (flows.Count == NewClients.AtOnce || flows.Exists(f => _heard.ContainsKey(f.To)))
        {
            Pause();
        }

        foreach (var same in flows.GroupBy(static f => f.To, static f => f.Flow))
        {
            _heard.GetValueOrDefault(same.Key)?.Invoke([.. same]);
        }
    }

    private void Pause()
    {
        if (_isAwaited)
        {
            _isAwaited = false;
            loop.Remove(_socket!.Fd);
        }
    }
}
