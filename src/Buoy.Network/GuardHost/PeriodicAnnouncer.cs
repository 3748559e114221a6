using System.Net;
using Buoy.Linux.Sockets;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Repeats the announcements of a floating IP after the first second. A router that has missed the first ones would
/// send to the previous node until its entry expires, which can take hours. The class does no I/O.
/// </summary>
/// <param name="may">Returns whether this node still answers ARP for the address.</param>
/// <param name="since">The time at which the first announcement was sent.</param>
internal sealed class PeriodicAnnouncer(
    GuardWire wire, ulong epoch, Func<bool> may, long since, Func<Standing> standing)
{
    private const int EveryMs = 60_000, FirstRequests = 3, RequestMs = 2000;

    /// <summary>Routers limit ARP, so many floating IPs share ten requests a second.</summary>
    private const int RequestMsPerAddress = 100;

    /// <summary>
    /// The delay before announcements start again. A node that was cut off has learned by then whether another one has
    /// taken over.
    /// </summary>
    private const int SettleMs = 400;

    /// <summary>The pauses between the first broadcasts, which are sent after 2, 5 and 10 s.</summary>
    private static readonly int[] Pauses = [2000, 3000, 5000];

    private long _broadcastAt = since + Pauses[0], _requestAt = since;
    private int _broadcasts, _requests;

    public delegate void Sender(ushort protocol, byte[] packet, byte[] to);

    /// <summary>
    /// Starts the announcements again. Called when the segment was unreachable, so that none may have arrived.
    /// </summary>
    public void Restart(long now)
    {
        _broadcastAt = now + SettleMs;
        _requestAt = now + SettleMs;
        _broadcasts = 0;
        _requests = 0;
    }

    /// <summary>Sends a gratuitous ARP or an unsolicited advertisement, if one is due.</summary>
    public void Broadcast(long now, Sender send)
    {
        if (now >= _broadcastAt && may())
        {
            _broadcasts = Math.Min(_broadcasts + 1, Pauses.Length);
            _broadcastAt = now + (_broadcasts < Pauses.Length ? Pauses[_broadcasts] : EveryMs);
            byte[] claim = wire.Encode(AddressPacketKind.Claim, epoch, standing: standing());
            send(wire.Protocol, claim, (wire.Protocol == PacketSocket.ProtocolArp
                ? ArpPacket.BroadcastMac : NeighbourAdvertisement.AllNodesMac).ToArray());
        }
    }

    /// <summary>
    /// Called when a neighbour has just responded. Sends it a request from the floating IP, if one is due. The
    /// neighbour learns the MAC address from that even if it ignores gratuitous ARP (RFC 826; RFC 4861 section 7.2.3).
    /// </summary>
    /// <param name="isWhole">
    /// Whether no node is missing. In a split brain, the router would change sides with each request.
    /// </param>
    public void Request(long now, IPAddress neighbour, MacAddress mac, bool isWhole, int addresses, Sender send)
    {
        int pause = PauseBeforeRequest(isWhole, addresses);
        if (now >= _requestAt + pause && may())
        {
            _requestAt = now;
            _requests = Math.Min(_requests + 1, FirstRequests + Pauses.Length);
            send(wire.Protocol, wire.Request(neighbour, epoch), mac.ToBytes());
        }
    }

    private int PauseBeforeRequest(bool isWhole, int addresses)
    {
        int later = _requests - FirstRequests;
        if (later < 0)
        {
            return 0;
        }

        int min = Math.Max(RequestMs, addresses * RequestMsPerAddress);
        if (isWhole)
        {
            return min;
        }

        // After a crash a node is missing too, and the router may have missed the first requests.
        return later < Pauses.Length ? Math.Max(min, Pauses[later]) : EveryMs;
    }
}
