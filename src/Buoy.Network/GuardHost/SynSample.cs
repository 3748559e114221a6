using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Samples the SYNs and resets that arrive for some addresses of one family, before the node's firewall sees them. It
/// never wakes the daemon: the kernel keeps the first few hundred after each read, and drops the rest.
/// </summary>
public sealed class SynSample : IDisposable
{
    private const int MaxCount = 256, PacketBytes = 80, FlagsAt = 13, Syn = 2, Rst = 4, Ack = 16;
    private readonly PacketSocket _socket;
    private readonly byte[] _packet = new byte[PacketBytes];
    private readonly bool _v4;

    /// <exception cref="LinuxException">The kernel gives no packet socket.</exception>
    public SynSample(IEnumerable<IPAddress> addresses)
    {
        List<byte[]> all = [.. addresses.Select(static a => a.GetAddressBytes())];
        _v4 = all[0].Length == 4;
        _socket = PacketSocket.OpenForSyns(all[0],
            [.. all[0].Select((b, i) => (byte)~all.Aggregate(0, (bits, a) => bits | (a[i] ^ b)))], withResets: true);

        // The kernel doubles this, and charges a packet more than 512 bytes.
        _socket.SetReceiveBuffer(MaxCount * 256);
    }

    /// <summary>
    /// Returns the packets since the last call. They can include addresses that lie between the given ones.
    /// </summary>
    public IEnumerable<(IPAddress To, FlowKey Flow, bool IsReset)> Read()
    {
        for (int i = 0; i < MaxCount && _socket.Receive(_packet) >= 0; i++)
        {
            int flags = _packet[(_v4 ? (_packet[0] & 15) * 4 : 40) + FlagsAt];
            if ((flags & (Syn | Ack)) != (Syn | Ack))
            {
                yield return (new IPAddress(_v4 ? _packet.AsSpan(16, 4) : _packet.AsSpan(24, 16)),
                    SynListener.FlowOf(_packet, _v4), (flags & Rst) != 0);
            }
        }
    }

    public void Dispose() => _socket.Dispose();
}
