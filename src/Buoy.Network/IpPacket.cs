using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Buoy.Network;

/// <summary>Small packets that the daemon sends through a packet socket. Pure.</summary>
internal static class IpPacket
{
    public static bool IsIPv4(this IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork;

    public static byte[] Of(byte[] from, byte[] to, byte protocol, byte ttl, byte[] payload)
    {
        if (to.Length != 4)
        {
            return [0x60, 0, 0, 0, 0, (byte)payload.Length, protocol, ttl, .. from, .. to, .. payload];
        }

        byte[] header = [0x45, 0, 0, (byte)(20 + payload.Length), 0, 0, 0x40, 0, ttl, protocol, 0, 0, .. from, .. to];
        BinaryPrimitives.WriteUInt16BigEndian(header.AsSpan(10), Checksum(header));
        return [.. header, .. payload];
    }

    /// <summary>Computes the Internet checksum (RFC 1071) of an even number of bytes.</summary>
    public static ushort Checksum(ReadOnlySpan<byte> bytes)
    {
        int sum = 0;
        for (; !bytes.IsEmpty; bytes = bytes[2..])
        {
            sum += BinaryPrimitives.ReadUInt16BigEndian(bytes);
            sum = (sum & 0xFFFF) + (sum >> 16);
        }

        return (ushort)~sum;
    }
}
