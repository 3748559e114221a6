using System.Buffers.Binary;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Splice;

/// <summary>
/// Sends the daemon's own packets to the peers of spliced connections. They are sent as Ethernet frames, bypassing the
/// node's firewall, which knows no such connection. Our egress program finds the next hop's MAC address.
/// </summary>
internal sealed class PacketInjector(SpliceKernel kernel) : IDisposable
{
    private const byte Tcp = 6, Hops = 64;
    private const ushort ProtocolIPv4 = 0x0800, Window = 1024;
    private PacketSocket? _v4, _v6;

    /// <summary>The destination MAC address by which Kernel/splice.bpf.c recognizes these frames.</summary>
    private static ReadOnlySpan<byte> Unresolved => [0x02, 0x62, 0x75, 0x6F, 0x79, 0x00];

    /// <summary>
    /// Sends a keepalive probe, which makes the peer reply with its current sequence and ACK numbers.
    /// </summary>
    public void Probe(int place, bool server)
    {
        ref var k = ref kernel[place];
        Send(place, server, server ? TcpSegment.Probe(k.Server, k.Client) : TcpSegment.Probe(k.Client, k.Server));
    }

    /// <summary>Sends a segment to the client or to the server.</summary>
    public void Send(int place, bool server, in TcpSegment segment)
    {
        var way = server ? kernel[place].Client : kernel[place].Server;
        Span<byte> t = stackalloc byte[segment.Clock is null ? 20 : 32];
        t.Clear();
        Begin(t, way.NewFromPortWire, way.NewToPortWire, segment.Sequence);
        BinaryPrimitives.WriteUInt32BigEndian(t[8..], segment.Ack);
        t[12] = (byte)(t.Length << 2);
        t[13] = segment.Flags;
        BinaryPrimitives.WriteUInt16BigEndian(t[14..], Window);
        if (segment.Clock is { } clock)
        {
            BinaryPrimitives.WriteUInt32BigEndian(t[20..], 0x0101080A);
            BinaryPrimitives.WriteUInt32BigEndian(t[24..], clock.Value);
            BinaryPrimitives.WriteUInt32BigEndian(t[28..], clock.Echo);
        }

        Send(way, Tcp, t, sumAt: 16);
    }

    /// <summary>
    /// Sends a peer an ICMP error which reports that one of its segments did not arrive (RFC 792, RFC 4443).
    /// </summary>
    /// <param name="number">The sequence number of that segment.</param>
    /// <param name="mtu">
    /// The largest packet that would have passed, or 0 to report that the host was unreachable.
    /// </param>
    public void SendError(int place, bool server, uint number, uint mtu)
    {
        var way = server ? kernel[place].Client : kernel[place].Server;
        bool v4 = way.NewTo.IsIPv4;
        Span<byte> m = stackalloc byte[8 + (v4 ? 20 : 40) + 20];
        m.Clear();
        if (v4)
        {
            // Destination unreachable, with the code "fragmentation needed" or "host unreachable".
            m[0] = 3;
            m[1] = (byte)(mtu != 0 ? 4 : 1);
        }
        else
        {
            // The type is "packet too big" or "destination unreachable".
            m[0] = (byte)(mtu != 0 ? 2 : 1);
            m[1] = 0;
        }

        BinaryPrimitives.WriteUInt32BigEndian(m[4..], mtu);
        var quoted = m[(8 + Header(m[8..], way.NewTo, way.NewFrom, Tcp, (int)Math.Clamp(mtu, 20, 9000)))..];
        Begin(quoted, way.NewToPortWire, way.NewFromPortWire, number);
        quoted[12] = 5 << 4;
        quoted[13] = TcpSegment.AckFlag;
        Send(way, (byte)(v4 ? 1 : 58), m, sumAt: 2);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _v4?.Dispose();
        _v6?.Dispose();
    }

    private void Send(in Side way, byte protocol, ReadOnlySpan<byte> payload, int sumAt)
    {
        bool v4 = way.NewTo.IsIPv4;
        Span<byte> packet = stackalloc byte[(v4 ? 20 : 40) + payload.Length];
        packet.Clear();
        int header = Header(packet, way.NewFrom, way.NewTo, protocol, payload.Length);
        payload.CopyTo(packet[header..]);

        // Only ICMP over IPv4 has no pseudo header. For the others, the addresses come right before the payload.
        int addressesAt = v4 ? 12 : 8;
        ushort sum = protocol == 1
            ? Checksum(payload, 0)
            : Checksum(packet[addressesAt..], protocol + (uint)payload.Length);
        BinaryPrimitives.WriteUInt16BigEndian(packet[(header + sumAt)..], sum);
        try
        {
            PacketSocket socket;
            if (v4)
            {
                _v4 ??= PacketSocket.OpenSender(ProtocolIPv4);
                socket = _v4;
            }
            else
            {
                _v6 ??= PacketSocket.OpenSender(PacketSocket.ProtocolIPv6);
                socket = _v6;
            }

            _ = socket.Send(packet, Unresolved, way.Interface);
        }
        catch (LinuxException)
        {
            // This is treated as a lost packet. The callers retransmit what matters.
        }
    }

    private static void Begin(Span<byte> tcp, ushort fromPortWire, ushort toPortWire, uint number)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(tcp, fromPortWire);
        BinaryPrimitives.WriteUInt16LittleEndian(tcp[2..], toPortWire);
        BinaryPrimitives.WriteUInt32BigEndian(tcp[4..], number);
    }

    /// <summary>Writes an IP header and returns its length.</summary>
    private static int Header(Span<byte> to, WireAddress source, WireAddress destination, byte protocol, int payload)
    {
        bool v4 = destination.IsIPv4;
        _ = source.Address.TryWriteBytes(to[(v4 ? 12 : 8)..], out _);
        _ = destination.Address.TryWriteBytes(to[(v4 ? 16 : 24)..], out _);
        if (!v4)
        {
            to[0] = 0x60;
            to[6] = protocol;
            to[7] = Hops;
            BinaryPrimitives.WriteUInt16BigEndian(to[4..], (ushort)payload);
            return 40;
        }

        to[0] = 0x45;
        to[6] = 0x40;
        to[8] = Hops;
        to[9] = protocol;
        BinaryPrimitives.WriteUInt16BigEndian(to[2..], (ushort)(20 + payload));
        BinaryPrimitives.WriteUInt16BigEndian(to[10..], Checksum(to[..20], 0));
        return 20;
    }

    private static ushort Checksum(ReadOnlySpan<byte> words, uint sum)
    {
        for (int i = 0; i < words.Length; i += 2)
        {
            sum += BinaryPrimitives.ReadUInt16BigEndian(words[i..]);
        }

        sum = (sum & 0xFFFF) + (sum >> 16);
        return (ushort)~((sum & 0xFFFF) + (sum >> 16));
    }
}
