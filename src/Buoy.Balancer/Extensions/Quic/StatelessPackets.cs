using System.Buffers.Binary;
using System.Security.Cryptography;
using Buoy.Tls.Quic;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>The type of the first QUIC packet in a datagram.</summary>
internal enum PacketKind
{
    Junk,
    OtherVersion,
    Initial,

    /// <summary>Handshake or 0-RTT.</summary>
    OtherLong,
    Short,
}

/// <summary>
/// Reads and writes packets that belong to no connection. Each reply is shorter than the datagram that caused it.
/// </summary>
internal static unsafe class StatelessPackets
{
    /// <summary>Transport errors (RFC 9000, 20.1).</summary>
    public const byte ConnectionRefused = 2, InvalidToken = 11;

    /// <summary>The minimum size of a datagram that may begin a connection (RFC 9000, 14.1).</summary>
    private const int MinInitial = 1200;

    /// <summary>
    /// A valid packet to one of our IDs has at least 39 bytes, so the reset for it can be shorter. Two servers that
    /// reply to each other's resets therefore stop after a few rounds.
    /// </summary>
    private const int MinShort = 1 + ConnectionId.OwnLength + 4 + PacketCipher.TagLength, MaxReset = 43;

    public static PacketKind Classify(ReadOnlySpan<byte> datagram, out ConnectionId id)
    {
        id = default;
        if (datagram.Length < MinShort)
        {
            return PacketKind.Junk;
        }

        if (datagram[0] < 0x80)
        {
            id = new(datagram.Slice(1, ConnectionId.OwnLength));
            return id.IsOfBuoy ? PacketKind.Short : PacketKind.Junk;
        }

        uint version = BinaryPrimitives.ReadUInt32BigEndian(datagram[1..]);
        if (version != 1 || datagram[5] > ConnectionId.MaxLength)
        {
            if (version > 1 && datagram.Length >= MinInitial)
            {
                return PacketKind.OtherVersion;
            }

            return PacketKind.Junk;
        }

        id = new(datagram.Slice(6, datagram[5]));
        return (datagram[0] & 0x30) == 0 ? PacketKind.Initial : PacketKind.OtherLong;
    }

    /// <summary>
    /// Builds a Version Negotiation packet (RFC 8999, 6). Other QUIC versions may have IDs of up to 255 bytes.
    /// </summary>
    public static byte[] VersionNegotiation(ReadOnlySpan<byte> datagram)
    {
        var to = datagram.Slice(5, 1 + datagram[5]);
        var from = datagram.Slice(5 + to.Length, 1 + datagram[5 + to.Length]);
        return [0xc0, 0, 0, 0, 0, .. from, .. to, 0, 0, 0, 1];
    }

    /// <summary>Builds a stateless reset (RFC 9000, 10.3). The caller writes the token over its last bytes.</summary>
    public static byte[] Reset(int causeLength)
    {
        byte[] packet = RandomNumberGenerator.GetBytes(Math.Min(causeLength - 1, MaxReset));
        packet[0] = (byte)((packet[0] & 0x3f) | 0x40);
        return packet;
    }

    /// <summary>Builds a Retry packet (RFC 9000, 17.2.5).</summary>
    public static byte[] Retry(ConnectionId client, ConnectionId original, ConnectionId next, byte[] token)
    {
        byte[] packet = [.. LongHeader(0xff, client, next), .. token];
        return [.. packet, .. PacketCipher.RetryTag([(byte)original.Bytes.Length, .. original.Bytes, .. packet])];
    }

    /// <summary>An Initial packet with CONNECTION_CLOSE.</summary>
    /// <param name="asked">The destination connection ID of the client's packet.</param>
    public static byte[] Close(ConnectionId client, ConnectionId asked, byte error)
    {
        const byte ConnectionClose = 0x1c, Frame = 4;

        // No token, the length, and packet number 0, which leaves the nonce equal to the IV.
        byte[] head = [.. LongHeader(0xc0, client, asked), 0, 1 + Frame + PacketCipher.TagLength, 0];
        byte[] packet = [.. head, ConnectionClose, error, 0, 0, .. new byte[PacketCipher.TagLength]];
        var keys = PacketCipher.InitialKeys(asked.Bytes, sending: true);
        byte* mask = stackalloc byte[16];
        fixed (byte* p = packet)
        {
            byte* body = p + head.Length;
            bool done = PacketCipher.Encrypt(keys.Aead, body, body, Frame, keys.Iv, p, head.Length)
                && PacketCipher.Mask(PacketCipher.AesMask, keys.Mask, mask, body + 3);
            keys.Free();
            p[0] ^= (byte)(mask[0] & 0x0f);
            body[-1] ^= mask[1];
            if (!done)
            {
                throw new CryptographicException("OpenSSL could not encrypt a QUIC packet");
            }

            return packet;
        }
    }

    private static byte[] LongHeader(byte first, ConnectionId to, ConnectionId from) =>
        [first, 0, 0, 0, 1, (byte)to.Bytes.Length, .. to.Bytes, (byte)from.Bytes.Length, .. from.Bytes];
}
