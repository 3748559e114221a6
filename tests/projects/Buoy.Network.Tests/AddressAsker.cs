using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network;

namespace Buoy.Tests;

/// <summary>
/// Asks for an address from v1, the other end of the pair. One socket for all questions: each costs its closer, or a
/// program that is being started, 15 ms.
/// </summary>
internal sealed class AddressAsker : IDisposable
{
    private readonly IPAddress _address;
    private readonly LinkInfo _link;
    private readonly PacketSocket _socket;
    private readonly byte[] _buffer = new byte[256];

    public AddressAsker(IPAddress address)
    {
        using var stack = new NetworkStack();
        _address = address;
        _link = stack.Link("v1")!;
        _socket = PacketSocket.Open(_link.Index, PacketSocket.ProtocolArp, receive: true);
    }

    public void Dispose() => _socket.Dispose();

    /// <summary>
    /// Whether a probe is answered. The kernel mostly does so while the packet is sent; little patience is for a caller
    /// whose loop must turn and who asks again.
    /// </summary>
    public bool Answers(int patienceMs = 50, IPAddress? from = null)
    {
        var request = ArpPacket.Probe(_link.Mac, _address) with { SenderAddress = from ?? IPAddress.Any };
        Assert.Equal(0, _socket.Send(request.ToBytes(), ArpPacket.BroadcastMac));
        long end = EventLoop.Now + patienceMs;
        do
        {
            int n = _socket.Receive(_buffer);
            if (n > 0 && ArpPacket.Read(_buffer.AsSpan(0, n)) is { IsReply: true } p
                && p.SenderAddress.Equals(_address))
            {
                return true;
            }
        }
        while (EventLoop.Now < end);

        return false;
    }
}
