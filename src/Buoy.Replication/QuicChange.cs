using System.Buffers.Binary;
using System.Net;

namespace Buoy.Replication;

/// <summary>All that it takes to send a QUIC client a stateless reset (RFC 9000 section 10.3).</summary>
public sealed record QuicClient(IPEndPoint Local, IPEndPoint Remote, UInt128 Token)
{
    /// <summary>
    /// The file name suffix of the sockets on which balancers report their QUIC clients, in the daemon's run directory.
    /// </summary>
    public const string SocketEnd = ".quic";

    /// <summary>
    /// Builds a stateless reset. It is longer than the shortest packet with the longest connection ID.
    /// </summary>
    public byte[] Reset()
    {
        byte[] packet = new byte[48];
        Random.Shared.NextBytes(packet);
        packet[0] = (byte)((packet[0] & 0x3F) | 0x40);
        BinaryPrimitives.WriteUInt128BigEndian(packet.AsSpan(^16), Token);
        return packet;
    }

    /// <summary>Returns the two endpoints, and leaves the token out.</summary>
    public override string ToString() => $"{Remote} to {Local}";
}

/// <summary>
/// A QUIC client has connected or disconnected. On the wire: the open flag (1 byte), the token (16), and both endpoints
/// as IPv6 address and port.
/// </summary>
public readonly record struct QuicChange(QuicClient Client, bool IsOpen)
{
    private const int EndBytes = 18, EndsAt = 17, Bytes = EndsAt + (2 * EndBytes);

    public static byte[] Write(IReadOnlyCollection<QuicChange> changes)
    {
        byte[] all = new byte[changes.Count * Bytes];
        var rest = all.AsSpan();
        foreach (var (client, isOpen) in changes)
        {
            rest[0] = (byte)(isOpen ? 1 : 0);
            BinaryPrimitives.WriteUInt128BigEndian(rest[1..], client.Token);
            WriteEnd(rest[EndsAt..], client.Local);
            WriteEnd(rest[(EndsAt + EndBytes)..], client.Remote);
            rest = rest[Bytes..];
        }

        return all;
    }

    public static List<QuicChange> Read(ReadOnlySpan<byte> bytes)
    {
        List<QuicChange> changes = [];
        for (; bytes.Length >= Bytes; bytes = bytes[Bytes..])
        {
            changes.Add(new(new(ReadEnd(bytes[EndsAt..]), ReadEnd(bytes[(EndsAt + EndBytes)..]),
                BinaryPrimitives.ReadUInt128BigEndian(bytes[1..])), bytes[0] == 1));
        }

        return changes;
    }

    public void ApplyTo(HashSet<QuicClient> clients)
    {
        if (IsOpen)
        {
            clients.Add(Client);
        }
        else
        {
            clients.Remove(Client);
        }
    }

    private static void WriteEnd(Span<byte> into, IPEndPoint end)
    {
        _ = end.Address.MapToIPv6().TryWriteBytes(into, out int length);
        BinaryPrimitives.WriteUInt16BigEndian(into[length..], (ushort)end.Port);
    }

    private static IPEndPoint ReadEnd(ReadOnlySpan<byte> bytes)
    {
        var address = new IPAddress(bytes[..16]);
        return new(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address,
            BinaryPrimitives.ReadUInt16BigEndian(bytes[16..]));
    }
}
