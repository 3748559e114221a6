using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Buoy.Linux.Sockets;

/// <summary>Sends single TCP segments or UDP datagrams (raw(7)) from any address; receives nothing.</summary>
public sealed unsafe partial class RawSocket : IDisposable
{
    private const int SockRaw = 3, SockCloexec = 0x80000, SockNonblock = 0x800, Tcp = 6, Udp = 17, HeaderBytes = 20;
    private const int WithIPHeader = 255, MaxIPHeader = 40, Ttl = 64;
    private const int SolIP = 0, IPFreeBind = 15, IPTransparent = 19;
    private const int SolIPv6 = 41, IPv6FreeBind = 78, IPv6Transparent = 75;
    private const byte SynFlag = 2, AckFlag = 0x10;
    private const ushort FamilyIPv4 = 2, FamilyIPv6 = 10;
    private readonly byte[] _from;
    private readonly bool _inbound;
    private int _fd;

    /// <summary>Opens a socket that sends from <paramref name="from"/>. Throws <see cref="LinuxException"/>.</summary>
    /// <param name="inbound">The segments go to this node's own sockets, as if from their clients.</param>
    /// <param name="isUdp">Opens it for UDP, as <see cref="SendDatagram"/> requires.</param>
    public RawSocket(IPAddress from, bool inbound = false, bool isUdp = false)
    {
        _from = from.GetAddressBytes();
        _inbound = inbound;
        int transport = isUdp ? Udp : Tcp;
        int protocol = inbound ? WithIPHeader : transport;
        _fd = socket(_from.Length == 4 ? FamilyIPv4 : FamilyIPv6, SockRaw | SockCloexec | SockNonblock, protocol);
        if (_fd < 0)
        {
            throw new LinuxException("socket(SOCK_RAW)", Marshal.GetLastPInvokeError());
        }

        int one = 1;
        // The socket only sends, so make its receive buffer (SO_RCVBUF) as small as possible.
        _ = setsockopt(_fd, 1, 8, &one, sizeof(int));

        // A passive node sends as the floating IP too. IPv4 needs the second option to find a route then.
        bool v4 = _from.Length == 4;
        int level = v4 ? SolIP : SolIPv6;
        _ = setsockopt(_fd, level, v4 ? IPFreeBind : IPv6FreeBind, &one, sizeof(int));
        _ = setsockopt(_fd, level, v4 ? IPTransparent : IPv6Transparent, &one, sizeof(int));
        byte* address = stackalloc byte[28];
        int length = Address(address, _from);
        if (!inbound && bind(_fd, address, length) < 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            Dispose();
            throw new LinuxException("bind(SOCK_RAW)", errno);
        }
    }

    /// <summary>
    /// Sends a bare ACK that is outside any window. The host that has this connection responds with its current
    /// sequence numbers (RFC 9293 section 3.10.7.4). Returns 0 or an errno(3).
    /// </summary>
    /// <param name="withSyn">
    /// Linux's NAT does not translate an ACK outside the window, but it passes a SYN-ACK. The client responds to that
    /// with an ACK too (RFC 5961 section 4.2).
    /// </param>
    public int Provoke(ushort port, IPAddress client, ushort clientPort, bool withSyn = false) =>
        Send(port, client, clientPort, (byte)(AckFlag | (withSyn ? SynFlag : 0)));

    /// <summary>Sends a SYN. Returns 0 or an errno(3). The kernel answers the response with a reset.</summary>
    public int SendSyn(ushort port, IPAddress to, ushort toPort) => Send(port, to, toPort, SynFlag);

    /// <summary>
    /// Sends a UDP datagram, from a port that may belong to another program. Returns 0 or an errno(3).
    /// </summary>
    /// <param name="payload">An even number of bytes.</param>
    public int SendDatagram(ushort port, IPEndPoint client, ReadOnlySpan<byte> payload)
    {
        byte[] to = client.Address.GetAddressBytes(), datagram = [.. new byte[8], .. payload];
        BinaryPrimitives.WriteUInt16BigEndian(datagram, port);
        BinaryPrimitives.WriteUInt16BigEndian(datagram.AsSpan(2), (ushort)client.Port);
        BinaryPrimitives.WriteUInt16BigEndian(datagram.AsSpan(4), (ushort)datagram.Length);
        ushort checksum = Checksum(Udp, datagram, _from, to);
        BinaryPrimitives.WriteUInt16BigEndian(datagram.AsSpan(6), checksum != 0 ? checksum : ushort.MaxValue);
        return SendTo(to, datagram);
    }

    private int Send(ushort port, IPAddress client, ushort clientPort, byte flags)
    {
        byte[] from = _from, to = client.GetAddressBytes();
        byte* b = stackalloc byte[MaxIPHeader + HeaderBytes];
        var packet = new Span<byte>(b, MaxIPHeader + HeaderBytes);
        packet.Clear();
        int before = 0;
        if (_inbound)
        {
            (from, to) = (to, from);
            (port, clientPort) = (clientPort, port);
            before = WriteIPHeader(packet, from, to);
        }

        var segment = packet.Slice(before, HeaderBytes);
        BinaryPrimitives.WriteUInt16BigEndian(segment, port);
        BinaryPrimitives.WriteUInt16BigEndian(segment[2..], clientPort);
        segment[12] = HeaderBytes / 4 << 4;
        segment[13] = flags;
        BinaryPrimitives.WriteUInt16BigEndian(segment[16..], Checksum(Tcp, segment, from, to));
        return SendTo(to, packet[..(before + HeaderBytes)]);
    }

    /// <summary>
    /// Sends a complete IP packet along the route to <paramref name="via"/> instead of the route to the packet's
    /// destination. The socket must have been opened as inbound.
    /// </summary>
    /// <param name="link">The interface of a link-local <paramref name="via"/>.</param>
    public void SendPacket(ReadOnlySpan<byte> packet, IPAddress via, int link, uint mark)
    {
        const int solSocket = 1, soMark = 36;
        _ = setsockopt(_fd, solSocket, soMark, &mark, sizeof(uint));
        _ = SendTo(via.GetAddressBytes(), packet, link);
    }

    private int SendTo(byte[] to, ReadOnlySpan<byte> packet, int scope = 0)
    {
        byte* address = stackalloc byte[28];
        int length = Address(address, to);
        *(int*)(address + 24) = scope;
        fixed (byte* b = packet)
        {
            if (sendto(_fd, b, packet.Length, 0, address, length) < 0)
            {
                return Marshal.GetLastPInvokeError();
            }

            return 0;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_fd >= 0)
        {
            _ = close(_fd);
            _fd = -1;
        }
    }

    /// <summary>
    /// Writes the IP header and returns its length. For IPv4 the kernel fills in the length and checksum.
    /// </summary>
    private static int WriteIPHeader(Span<byte> packet, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        ReadOnlySpan<byte> header = from.Length == 4 ? [0x45, 0, 0, 0, 0, 0, 0, 0, Ttl, Tcp, 0, 0, .. from, .. to]
            : [0x60, 0, 0, 0, 0, HeaderBytes, Tcp, Ttl, .. from, .. to];
        header.CopyTo(packet);
        return header.Length;
    }

    /// <summary>Computes the checksum over the pseudo-header and the segment (RFC 9293 section 3.1).</summary>
    private static ushort Checksum(
        uint protocol, ReadOnlySpan<byte> segment, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        uint sum = protocol + (uint)segment.Length;
        Add(from);
        Add(to);
        Add(segment);
        while (sum > 0xFFFF)
        {
            sum = (sum & 0xFFFF) + (sum >> 16);
        }

        return (ushort)~sum;

        void Add(ReadOnlySpan<byte> words)
        {
            for (int i = 0; i < words.Length; i += 2)
            {
                sum += BinaryPrimitives.ReadUInt16BigEndian(words[i..]);
            }
        }
    }

    /// <summary>Writes a struct sockaddr_in or sockaddr_in6 without a port, and returns its length.</summary>
    private static int Address(byte* into, byte[] address)
    {
        var s = new Span<byte>(into, 28);
        s.Clear();
        bool v4 = address.Length == 4;
        BinaryPrimitives.WriteUInt16LittleEndian(s, v4 ? FamilyIPv4 : FamilyIPv6);
        address.CopyTo(s[(v4 ? 4 : 8)..]);
        return v4 ? 16 : 28;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int domain, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int bind(int fd, void* address, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setsockopt(int fd, int level, int name, void* value, int length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendto(int fd, void* data, nint length, int flags, void* to, int toLength);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
