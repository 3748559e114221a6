using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// Connects to a server through a SOCKS4 proxy (configuration manual 5.2 <c>socks4</c>). After one request and a reply
/// of eight bytes, the connection behaves like a direct one.
/// </summary>
internal static class Socks4
{
    public const int ReplyLength = 8;

    public const int RequestLength = 8 + 8;

    private const byte Version = 4, Connect = 1, Granted = 90;

    /// <summary>The user ID that HAProxy sends.</summary>
    private static ReadOnlySpan<byte> User => "HAProxy\0"u8;

    /// <summary>
    /// Writes a CONNECT request. Returns false if the address is not IPv4, the only family that SOCKS4 supports.
    /// </summary>
    public static bool Write(Span<byte> into, IPEndPoint target)
    {
        var address = target.Address.IsIPv4MappedToIPv6 ? target.Address.MapToIPv4() : target.Address;
        if (address.AddressFamily != AddressFamily.InterNetwork)
        {
            return false;
        }

        into[0] = Version;
        into[1] = Connect;
        BinaryPrimitives.WriteUInt16BigEndian(into[2..], (ushort)target.Port);
        _ = address.TryWriteBytes(into[4..], out _);
        User.CopyTo(into[8..]);
        return true;
    }

    /// <summary>Did the proxy connect?</summary>
    public static bool IsGranted(ReadOnlySpan<byte> reply) => reply.Length >= 2 && reply[0] == 0 && reply[1] == Granted;
}
