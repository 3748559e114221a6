using System.Buffers.Binary;
using Buoy.Linux.Sockets;

namespace Buoy.Membership.Heartbeat;

/// <summary>
/// The packets between the daemon and the heartbeat process, on a socket that preserves message boundaries. Both run
/// the same executable, so numbers are in the machine's byte order.
/// <code>
/// Routes    'R' interval:4 count:4 { socket:1 v6:1 port:2 scope:4 address:16 }   with the ring's sockets attached
/// Heartbeat 'V' slot:8 datagram
/// Last      'L' datagram        the process sends this datagram when the daemon's end of the socket closes
/// End       'E'                 the daemon wants no more heartbeats
/// Granted   'G' realtime:4 memory:4   from the process: the errno of each request, or 0 if it was granted
/// </code>
/// </summary>
internal static class HeartbeatWire
{
    public const byte Routes = (byte)'R', HeartbeatKind = (byte)'V', Last = (byte)'L', End = (byte)'E',
        Granted = (byte)'G';

    /// <summary>The bytes before the first route, and the size of each route.</summary>
    public const int RoutesHeaderSize = 9, RouteSize = 24;

    /// <summary>Large enough for routes over eight links to the maximum number of members, with a margin.</summary>
    public const int MaxPacket = 96 * 1024;

    public static void WriteRoute(Span<byte> to, int socket, UdpEndpoint endpoint)
    {
        to[0] = (byte)socket;
        to[1] = endpoint.Address.IsV6 ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt16LittleEndian(to[2..], endpoint.Port);
        BinaryPrimitives.WriteUInt32LittleEndian(to[4..], endpoint.Address.Scope);
        BinaryPrimitives.WriteUInt128LittleEndian(to[8..], endpoint.Address.Bits);
    }

    public static (int Socket, UdpEndpoint Endpoint) ReadRoute(ReadOnlySpan<byte> from) => (
        from[0],
        new UdpEndpoint(
            new UdpAddress(
                BinaryPrimitives.ReadUInt128LittleEndian(from[8..]), from[1] != 0,
                BinaryPrimitives.ReadUInt32LittleEndian(from[4..])),
            BinaryPrimitives.ReadUInt16LittleEndian(from[2..])));
}
