using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network;

/// <summary>TCP connections with one of this node's addresses.</summary>
/// <param name="All">All that the kernel knows, half open and half closed ones too.</param>
/// <param name="Alive">Of these, those that are open here or still have something to send.</param>
/// <param name="Clients">Of those that are alive, one of each client, of a few clients.</param>
public readonly record struct SocketFlows(IReadOnlyList<FlowKey> All, int Alive, IReadOnlyList<FlowKey> Clients);

/// <summary>A connection that carries nothing at the moment.</summary>
/// <param name="Inode">As /proc/PID/fd names it.</param>
/// <param name="Identity">Family, then what the kernel finds it by (struct inet_diag_sockid).</param>
public readonly record struct IdleSocket(uint Inode, byte[] Identity);

/// <summary>Where somebody listens, on all interfaces.</summary>
/// <param name="EndPoint">The address and its port.</param>
/// <param name="OnlyIPv6">An IPv6 socket that IPv4 clients do not reach.</param>
public readonly record struct ListeningAt(IPEndPoint EndPoint, bool OnlyIPv6);

/// <summary>
/// Who is connected to an address, and which ports are open at it, by sock_diag(7), in the network namespace it was
/// made in. The kernel answers while it is being asked. Failures are <see cref="LinuxException"/>.
/// </summary>
public sealed class SocketTable : IDisposable
{
    private const byte FamilyIPv4 = 2, FamilyIPv6 = 10, Tcp = 6;
    /// <summary>Clients that <see cref="SocketFlows.Clients"/> names at most.</summary>
    public const int MostClients = 16;

    private const int HeaderBytes = 16, RequestBytes = 56, MessageBytes = 72;
    private const int Established = 1, SynReceived = 3, Close = 7, CloseWait = 8, Listen = 10;
    private readonly NetlinkSocket _socket = NetlinkSocket.OpenSocketDiagnosis();
    private readonly byte[] _buffer = new byte[64 * 1024];
    private uint _sequence;

    private delegate void Visitor(int state, ReadOnlySpan<byte> socket);

    /// <summary>Connections whose own end is the address.</summary>
    public SocketFlows Flows(IPAddress address)
    {
        var flows = new List<FlowKey>();
        var clients = new Dictionary<UInt128, FlowKey>();
        int alive = 0;
        byte[] own = address.GetAddressBytes();
        foreach (byte family in own.Length == 4 ? (byte[])[FamilyIPv4, FamilyIPv6] : [FamilyIPv6])
        {
            Dump(family, ~((1u << Listen) | (1u << Close)), own, (state, s) =>
            {
                var client = family == FamilyIPv4 ? s.Slice(24, 4) : own.Length == 4 ? s.Slice(36, 4) : s.Slice(24, 16);
                flows.Add(FlowKey.Of(client, Port(s, 6), Port(s, 4)));
                // One that this node has closed is over once the other end has all that was sent: what is left then is
                // the FIN.
                bool over = state is not (Established or SynReceived or CloseWait)
                    && BinaryPrimitives.ReadUInt32LittleEndian(s[60..]) <= 1;
                alive += over ? 0 : 1;
                if (!over && clients.Count < MostClients)
                {
                    clients.TryAdd(flows[^1].Client, flows[^1]);
                }
            });
        }

        return new SocketFlows(flows, alive, [.. clients.Values]);
    }

    /// <summary>Connections with the address that are open in both directions.</summary>
    public IReadOnlyCollection<FlowKey> Open(IPAddress address)
    {
        var flows = new List<FlowKey>();
        byte[] own = address.GetAddressBytes();
        foreach (byte family in own.Length == 4 ? (byte[])[FamilyIPv4, FamilyIPv6] : [FamilyIPv6])
        {
            Dump(family, 1u << Established, own, (_, s) => flows.Add(FlowKey.Of(
                family == FamilyIPv4 ? s.Slice(24, 4) : own.Length == 4 ? s.Slice(36, 4) : s.Slice(24, 16), Port(s, 6),
                    Port(s, 4))));
        }

        return flows;
    }

    /// <summary>
    /// Open connections with the address that have carried nothing in either direction for <paramref name="ms"/>, and
    /// have nothing on its way or waiting to be read. Null: all that this node has not closed.
    /// </summary>
    public IReadOnlyList<IdleSocket> Idle(IPAddress address, int? ms)
    {
        const ushort information = 2;
        const int lastSent = 44, lastReceived = 52;
        var idle = new List<IdleSocket>();
        byte[] own = address.GetAddressBytes();
        foreach (byte family in own.Length == 4 ? (byte[])[FamilyIPv4, FamilyIPv6] : [FamilyIPv6])
        {
            Dump(family, (1u << Established) | (ms is null ? 1u << CloseWait : 0), own, (_, s) =>
            {
                for (var rest = s[MessageBytes..]; rest.Length >= 4;)
                {
                    int length = BinaryPrimitives.ReadUInt16LittleEndian(rest);
                    if (length < 4 || length > rest.Length)
                    {
                        return;
                    }

                    // struct tcp_info (linux/tcp.h)
                    if (BinaryPrimitives.ReadUInt16LittleEndian(rest[2..]) == information && length >= 4 + lastReceived
                        + 4
                        && (ms is null || (BinaryPrimitives.ReadUInt64LittleEndian(s[56..]) == 0
                            && BinaryPrimitives.ReadUInt32LittleEndian(rest[(4 + lastSent)..]) >= ms
                            && BinaryPrimitives.ReadUInt32LittleEndian(rest[(4 + lastReceived)..]) >= ms)))
                    {
                        idle.Add(new IdleSocket(
                            BinaryPrimitives.ReadUInt32LittleEndian(s[68..]), [family, .. s.Slice(4, 48)]));
                    }

                    rest = rest[Math.Min((length + 3) & ~3, rest.Length)..];
                }
            }, extension: information);
        }

        return idle;
    }

    /// <summary>Ends a connection with a reset (SOCK_DESTROY); false: it is over, or the kernel cannot.</summary>
    public bool Reset(IdleSocket socket)
    {
        const ushort destroy = 21, requestWithAnswer = 5, error = 2;
        byte[] b = new byte[HeaderBytes + RequestBytes];
        BinaryPrimitives.WriteInt32LittleEndian(b, b.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(b.AsSpan(4), destroy);
        BinaryPrimitives.WriteUInt16LittleEndian(b.AsSpan(6), requestWithAnswer);
        BinaryPrimitives.WriteUInt32LittleEndian(b.AsSpan(8), ++_sequence);
        b[16] = socket.Identity[0];
        b[17] = Tcp;
        BinaryPrimitives.WriteUInt32LittleEndian(b.AsSpan(20), uint.MaxValue);
        socket.Identity.AsSpan(1).CopyTo(b.AsSpan(24));
        _socket.Send(b);
        int n = _socket.Receive(_buffer);
        return n >= HeaderBytes + 4 && BinaryPrimitives.ReadUInt16LittleEndian(_buffer.AsSpan(4)) == error
            && BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(HeaderBytes)) == 0;
    }

    /// <summary>Ports at which somebody listens who is reached at the address.</summary>
    public SortedSet<ushort> OpenPorts(IPAddress address)
    {
        var ports = new SortedSet<ushort>();
        byte[] own = address.GetAddressBytes();
        foreach (byte family in own.Length == 4 ? (byte[])[FamilyIPv4, FamilyIPv6] : [FamilyIPv6])
        {
            Dump(family, 1u << Listen, null, (_, s) =>
            {
                var at = family == FamilyIPv4 ? s.Slice(8, 4) : s.Slice(8, 16);
                if (at.IndexOfAnyExcept((byte)0) < 0 || at.SequenceEqual(own)
                    || (own.Length == 4 && family == FamilyIPv6 && new IPAddress(at).IsIPv4MappedToIPv6
                        && at[12..].SequenceEqual(own)))
                {
                    ports.Add(Port(s, 4));
                }
            });
        }

        return ports;
    }

    /// <summary>
    /// Where a process listens, each place once. Sockets that are bound to an interface are left out.
    /// </summary>
    public IReadOnlyList<ListeningAt> ListenersOf(int pid)
    {
        var all = new Dictionary<uint, ListeningAt>();
        foreach (byte family in (byte[])[FamilyIPv4, FamilyIPv6])
        {
            Dump(family, 1u << Listen, null, (_, s) =>
            {
                if (BinaryPrimitives.ReadInt32LittleEndian(s[40..]) == 0)
                {
                    var address = new IPAddress(family == FamilyIPv4 ? s.Slice(8, 4) : s.Slice(8, 16));
                    all[BinaryPrimitives.ReadUInt32LittleEndian(s[68..])] =
                        new ListeningAt(new IPEndPoint(address, Port(s, 4)), IsOnlyIPv6(s[MessageBytes..]));
                }
            });
        }

        var found = new HashSet<ListeningAt>();
        try
        {
            foreach (string fd in Directory.GetFiles($"/proc/{pid}/fd"))
            {
                // Null for one that was closed meanwhile, as a busy balancer does all the time.
                if (new FileInfo(fd).LinkTarget is { } name
                    && name.StartsWith("socket:[", StringComparison.Ordinal)
                    && uint.TryParse(name.AsSpan(8, name.Length - 9), CultureInfo.InvariantCulture, out uint inode)
                    && all.TryGetValue(inode, out var at))
                {
                    found.Add(at);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It has ended, or is another user's.
            return [];
        }

        return [.. found];
    }

    /// <summary>INET_DIAG_SKV6ONLY, which the kernel tells of every IPv6 socket that listens.</summary>
    private static bool IsOnlyIPv6(ReadOnlySpan<byte> attributes)
    {
        const ushort onlyIPv6 = 11;
        for (var rest = attributes; rest.Length >= 5;)
        {
            int length = BinaryPrimitives.ReadUInt16LittleEndian(rest);
            if (length < 4 || length > rest.Length)
            {
                return false;
            }

            if (BinaryPrimitives.ReadUInt16LittleEndian(rest[2..]) == onlyIPv6)
            {
                return rest[4] != 0;
            }

            rest = rest[Math.Min((length + 3) & ~3, rest.Length)..];
        }

        return false;
    }

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    private static ushort Port(ReadOnlySpan<byte> socket, int at) => BinaryPrimitives.ReadUInt16BigEndian(socket[at..]);

    /// <summary>
    /// struct inet_diag_req_v2 and inet_diag_msg (linux/inet_diag.h). <paramref name="own"/>: only sockets with that
    /// address, as the kernel's filter (INET_DIAG_REQ_BYTECODE) finds them, an IPv4 one also in IPv6 sockets.
    /// </summary>
    private void Dump(byte family, uint states, byte[]? own, Visitor visit, int extension = 0)
    {
        const ushort byFamily = 20, request = 0x301, done = 3, error = 2;
        int filter = own is null ? 0 : 16 + own.Length;
        byte[] b = new byte[HeaderBytes + RequestBytes + filter];
        BinaryPrimitives.WriteInt32LittleEndian(b, b.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(b.AsSpan(4), byFamily);
        BinaryPrimitives.WriteUInt16LittleEndian(b.AsSpan(6), request);
        BinaryPrimitives.WriteUInt32LittleEndian(b.AsSpan(8), ++_sequence);
        b[16] = family;
        b[17] = Tcp;
        b[18] = (byte)(extension == 0 ? 0 : 1 << (extension - 1));
        BinaryPrimitives.WriteUInt32LittleEndian(b.AsSpan(20), states);
        if (own is not null)
        {
            Filter(b.AsSpan(HeaderBytes + RequestBytes), own);
        }

        _socket.Send(b);
        int n;
        while ((n = _socket.Receive(_buffer)) > 0)
        {
            for (var rest = _buffer.AsSpan(0, n); rest.Length >= HeaderBytes;)
            {
                int length = BinaryPrimitives.ReadInt32LittleEndian(rest);
                ushort type = BinaryPrimitives.ReadUInt16LittleEndian(rest[4..]);
                if (length < HeaderBytes || length > rest.Length || type == done)
                {
                    return;
                }

                if (BinaryPrimitives.ReadUInt32LittleEndian(rest[8..]) == _sequence)
                {
                    if (type == error)
                    {
                        throw new LinuxException("sock_diag",
                            -BinaryPrimitives.ReadInt32LittleEndian(rest[HeaderBytes..]));
                    }

                    if (type == byFamily && length >= HeaderBytes + MessageBytes)
                    {
                        var socket = rest[HeaderBytes..length];
                        visit(socket[1], socket);
                    }
                }

                rest = rest[Math.Min((length + 3) & ~3, rest.Length)..];
            }
        }

        throw new LinuxException("sock_diag", n < 0 ? 105 : 110);
    }

    /// <summary>
    /// One condition: "the own address is this one". What fails it jumps behind the end, which rejects.
    /// </summary>
    private static void Filter(Span<byte> attribute, ReadOnlySpan<byte> own)
    {
        const byte sourceCondition = 7;
        int length = 12 + own.Length;
        BinaryPrimitives.WriteUInt16LittleEndian(attribute, (ushort)(4 + length));
        BinaryPrimitives.WriteUInt16LittleEndian(attribute[2..], 1);
        attribute[4] = sourceCondition;
        attribute[5] = (byte)length;
        BinaryPrimitives.WriteUInt16LittleEndian(attribute[6..], (ushort)(length + 4));
        attribute[8] = own.Length == 4 ? FamilyIPv4 : FamilyIPv6;
        attribute[9] = (byte)(own.Length * 8);
        BinaryPrimitives.WriteInt32LittleEndian(attribute[12..], -1);
        own.CopyTo(attribute[16..]);
    }
}
