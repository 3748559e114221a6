using System.Buffers.Binary;
using System.Net;

namespace Buoy.Network;

/// <summary>
/// Builds IPv6 Neighbour Solicitations, and parses the advertisements that answer them (RFC 4861 sections 4.3, 4.4).
/// </summary>
public static class NeighbourSolicitation
{
    private const int HeaderBytes = 40, FixedBytes = 24, OptionBytes = 8;
    private const byte Type = 135, Advertisement = 136, Solicited = 0x40, SourceLink = 1, TargetLink = 2;

    /// <summary>
    /// Returns the destination of a solicitation: the MAC address of the target's solicited-node multicast group.
    /// </summary>
    public static byte[] Everybody(IPAddress target) => [0x33, 0x33, 0xFF, .. target.GetAddressBytes().AsSpan(13)];

    /// <summary>Builds a solicitation, including its IPv6 header.</summary>
    /// <param name="mac">This host's MAC address.</param>
    /// <param name="own">This host's IPv6 address, to which responses are sent.</param>
    /// <param name="target">The address that is asked for.</param>
    public static byte[] ToBytes(byte[] mac, IPAddress own, IPAddress target)
    {
        byte[] to = target.GetAddressBytes();
        byte[] group = [0xFF, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xFF, .. to.AsSpan(13)];
        byte[] p = new byte[HeaderBytes + FixedBytes + OptionBytes];
        p[0] = 0x60;
        p[5] = FixedBytes + OptionBytes;
        p[6] = 58;
        p[7] = 255;
        own.GetAddressBytes().CopyTo(p, 8);
        group.CopyTo(p, 24);
        p[40] = Type;
        to.CopyTo(p, 48);
        p[64] = SourceLink;
        p[65] = 1;
        mac.AsSpan(0, 6).CopyTo(p.AsSpan(66));
        BinaryPrimitives.WriteUInt16BigEndian(p.AsSpan(42), NeighbourAdvertisement.Checksum(p));
        return p;
    }

    /// <summary>
    /// Returns the target's MAC address from a solicited advertisement to this host, or null for any other packet.
    /// </summary>
    public static byte[]? ReadResponse(ReadOnlySpan<byte> p, IPAddress own, IPAddress target)
    {
        if (p.Length < HeaderBytes + FixedBytes + OptionBytes)
        {
            return null;
        }

        bool isAdvertisement = p[0] >> 4 == 6 && p[6] == 58 && p[40] == Advertisement;
        bool isSolicitedWithMac = (p[44] & Solicited) != 0 && p[64] == TargetLink;
        if (isAdvertisement && isSolicitedWithMac && p.Slice(24, 16).SequenceEqual(own.GetAddressBytes())
            && p.Slice(48, 16).SequenceEqual(target.GetAddressBytes()))
        {
            return p.Slice(66, 6).ToArray();
        }

        return null;
    }
}
