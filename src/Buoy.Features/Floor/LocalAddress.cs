using System.Net;
using System.Net.Sockets;

namespace Buoy.Features.Floor;

public static class LocalAddress
{
    /// <summary>
    /// Returns whether the kernel refuses to bind the address. Testing with a bind honours ip_nonlocal_bind and local
    /// routes.
    /// </summary>
    public static bool IsMissing(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, 0));
            return false;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode == SocketError.AddressNotAvailable;
        }
    }
}
