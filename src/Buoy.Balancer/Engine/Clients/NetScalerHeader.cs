using System.Buffers.Binary;
using Buoy.Balancer.Engine.Io;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>
/// Parses the header that a NetScaler sends before a connection's data (accept-netscaler-cip): a magic number, lengths,
/// and the client's own IP and TCP headers. It handles the older format and the newer one with a type field. It has no
/// side effects, and reads only the given bytes.
/// </summary>
internal static unsafe class NetScalerHeader
{
    private const int PortsSize = 4;

    /// <summary>
    /// Returns <see cref="ConnectionError.None"/> if the header is valid. <paramref name="length"/> is then its length.
    /// </summary>
    public static ConnectionError Read(
        ReadOnlySpan<byte> data, uint magic, out int length, out SocketAddressBytes source,
        out SocketAddressBytes destination)
    {
        length = 0;
        source = default;
        destination = default;
        if (data.Length < 12)
        {
            return ConnectionError.NetScalerTruncated;
        }

        if (BinaryPrimitives.ReadUInt32BigEndian(data) != magic)
        {
            return ConnectionError.NetScalerBadMagic;
        }

        // An IP header begins with its version: what begins with 0 is the type of the newer form.
        uint size = BinaryPrimitives.ReadUInt32BigEndian(data[4..]);
        bool typed = data[8] == 0;
        int head = typed ? 12 : 8;
        long total = typed ? size : size + 8L;
        if (typed && total < head)
        {
            return ConnectionError.NetScalerBadProtocol;
        }

        if (total > data.Length)
        {
            return ConnectionError.NetScalerTruncated;
        }

        var ip = data[head..(int)total];
        if (ip.IsEmpty)
        {
            return ConnectionError.NetScalerTruncated;
        }

        bool six = ip[0] >> 4 == 6;
        int width = six ? 16 : 4;
        int addresses = six ? 8 : 12;
        int headers = six ? 40 : (ip[0] & 0xf) * 4;
        if (!six && ip[0] >> 4 != 4)
        {
            return ConnectionError.NetScalerBadProtocol;
        }

        if (headers < addresses + (2 * width) || ip.Length < headers + PortsSize)
        {
            return ConnectionError.NetScalerTruncated;
        }

        if (ip[six ? 6 : 9] != IPPROTO_TCP)
        {
            return ConnectionError.NetScalerBadProtocol;
        }

        var ports = ip[headers..];
        fixed (byte* a = ip[addresses..])
        fixed (SocketAddressBytes* s = &source, d = &destination)
        {
            int family = six ? AF_INET6 : AF_INET;
            Sockets.Write(family, a, BinaryPrimitives.ReadUInt16BigEndian(ports), s);
            Sockets.Write(family, a + width, BinaryPrimitives.ReadUInt16BigEndian(ports[2..]), d);
        }

        length = (int)total;
        return ConnectionError.None;
    }
}
