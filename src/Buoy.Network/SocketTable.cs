using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Linux;
using Buoy.Linux.Netlink;
using Buoy.Network.Guard;

namespace Buoy.Network;

/// <summary>TCP connections with one of this node's addresses.</summary>
/// <param name="All">All connections that the kernel knows, including half-open and half-closed ones.</param>
/// <param name="Alive">The number of those that this node has not closed, or that still have data to send.</param>
/// <param name="Clients">One live connection for each client, for a limited number of clients.</param>
/// <param name="Open">The connections that their client still considers open.</param>
public readonly record struct SocketFlows(
    IReadOnlyList<FlowKey> All, int Alive, IReadOnlyList<FlowKey> Clients, IReadOnlyList<FlowKey> Open)
{
    /// <summary>The number of connections that are open in both directions, by this node's port.</summary>
    public IReadOnlyDictionary<ushort, int>? ByPort { get; init; }
}

/// <summary>A connection that carries nothing at the moment.</summary>
/// <param name="Inode">The socket's inode number, as in /proc/PID/fd.</param>
/// <param name="Identity">
/// The address family, followed by the kernel's key for the socket (struct inet_diag_sockid).
/// </param>
public readonly record struct IdleSocket(uint Inode, byte[] Identity);

/// <summary>The address of a listening socket that is not bound to an interface.</summary>
/// <param name="EndPoint">The address and its port.</param>
/// <param name="OnlyIPv6">An IPv6 socket that IPv4 clients do not reach.</param>
public readonly record struct ListeningAt(IPEndPoint EndPoint, bool OnlyIPv6);

/// <summary>
/// Lists the TCP connections and listening ports of an address with sock_diag(7), in the network namespace in which it
/// was created. The kernel handles a request during the send call. Failures throw <see cref="LinuxException"/>.
/// </summary>
public sealed class SocketTable : IDisposable
{
    private const byte FamilyIPv4 = 2, FamilyIPv6 = 10, Tcp = 6;
    /// <summary>The most clients in <see cref="SocketFlows.Clients"/>.</summary>
    public const int MaxClients = 16;

    private const ushort ByFamily = 20;
    private const int RequestBytes = 56, MessageBytes = 72;
    private const int Established = 1, SynSent = 2, SynReceived = 3, FinWait1 = 4, FinWait2 = 5, CloseWait = 8;
    private const int LastAck = 9, Listen = 10, Closing = 11, NewSynReceived = 12;

    /// <summary>
    /// The states are listed one by one instead of setting all bits, because the next higher bit makes Linux 6.8 also
    /// walk the table of bound ports.
    /// </summary>
    private const uint Connected = (1 << Established) | (1 << SynSent) | (1 << SynReceived) | (1 << FinWait1)
        | (1 << FinWait2) | (1 << CloseWait) | (1 << LastAck) | (1 << Closing) | (1 << NewSynReceived);

    /// <summary>Linux repeats a SYN-ACK after 1, 3 and 7 s, and gives up after a minute.</summary>
    private const int MaxSynAcks = 3;
    private readonly NetlinkSocket _socket = NetlinkSocket.OpenSocketDiagnosis();
    private readonly byte[] _buffer = new byte[64 * 1024];
    private Microsoft.Win32.SafeHandles.SafeFileHandle? _snmp;
    private uint _sequence;

    private delegate void Visitor(int state, ReadOnlySpan<byte> socket);

    /// <summary>
    /// Returns the connections whose local address is this one. Those in TIME-WAIT are left out: the client may have
    /// reused its port on another node since, and this socket would swallow the packets.
    /// </summary>
    public SocketFlows Flows(IPAddress address) => Flows([address])[address];

    /// <summary>Returns TCP's PassiveOpens and CurrEstab (RFC 1213), or null if /proc does not provide them.</summary>
    public (long Accepted, long Open)? Counters()
    {
        try
        {
            _snmp ??= File.OpenHandle("/proc/thread-self/net/snmp");
            var text = _buffer.AsSpan(0, RandomAccess.Read(_snmp, _buffer, 0));
            if (Encoding.ASCII.GetString(text[(text.LastIndexOf("\nTcp:"u8) + 1)..]).Split(' ', 11)
                is ["Tcp:", _, _, _, _, _, var accepted, _, _, var open, _]
                && long.TryParse(accepted, out long a) && long.TryParse(open, out long o))
            {
                return (a, o);
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>The connections of several addresses, in one walk through the kernel's table.</summary>
    public Dictionary<IPAddress, SocketFlows> Flows(IReadOnlyCollection<IPAddress> addresses)
    {
        var found = addresses.ToDictionary(static a => Number(a.GetAddressBytes()), static a => new Collector(a));
        Dump(Connected,
            addresses.Count == 1 ? addresses.First().GetAddressBytes() : null,
            (state, s) => found.GetValueOrDefault(Number(Own(s)))?.Add(state, s, Peer(s)));
        return found.Values.ToDictionary(static c => c.Address, static c => c.Flows);

        // An IPv4 address becomes its IPv4-mapped form, as IPv6 sockets have it.
        static UInt128 Number(ReadOnlySpan<byte> address)
        {
            if (address.Length == 4)
            {
                return 0xFFFF_0000_0000UL | BinaryPrimitives.ReadUInt32BigEndian(address);
            }

            return BinaryPrimitives.ReadUInt128BigEndian(address);
        }
    }

    /// <summary>
    /// Returns the established connections of the address that have carried no data in either direction for
    /// <paramref name="ms"/>, and have nothing in flight or unread. If <paramref name="ms"/> is null, returns all that
    /// this node has not closed.
    /// </summary>
    public IReadOnlyList<IdleSocket> Idle(IPAddress address, int? ms)
    {
        const ushort information = 2;
        const int lastSent = 44, lastReceived = 52;
        var idle = new List<IdleSocket>();
        byte[] own = address.GetAddressBytes();
        Dump((1u << Established) | (ms is null ? 1u << CloseWait : 0), own, (_, s) =>
        {
            // struct tcp_info (linux/tcp.h)
            if (NetlinkFrame.Attribute(s[MessageBytes..], information) is { Length: >= lastReceived + 4 } info
                && (ms is null || (BinaryPrimitives.ReadUInt64LittleEndian(s[56..]) == 0
                    && BinaryPrimitives.ReadUInt32LittleEndian(info[lastSent..]) >= ms
                    && BinaryPrimitives.ReadUInt32LittleEndian(info[lastReceived..]) >= ms)))
            {
                idle.Add(new IdleSocket(
                    BinaryPrimitives.ReadUInt32LittleEndian(s[68..]), [s[0], .. s.Slice(4, 48)]));
            }
        }, extension: information);
        return idle;
    }

    /// <summary>
    /// Returns the connections to a network of peers that can still carry data, each with its local endpoint.
    /// </summary>
    public List<(IPEndPoint Own, IdleSocket Socket)> With(IPNetwork peers)
    {
        List<(IPEndPoint, IdleSocket)> found = [];
        Dump(Connected, null, (_, s) =>
        {
            if (peers.Contains(Plain(new IPAddress(Peer(s)))))
            {
                found.Add((new IPEndPoint(Plain(new IPAddress(Own(s))), Port(s, 4)),
                    new IdleSocket(BinaryPrimitives.ReadUInt32LittleEndian(s[68..]), [s[0], .. s.Slice(4, 48)])));
            }
        });
        return found;

        static IPAddress Plain(IPAddress a) => a.IsIPv4MappedToIPv6 ? a.MapToIPv4() : a;
    }

    /// <summary>
    /// Resets a connection (SOCK_DESTROY). Returns false if it is already closed, or the kernel does not support this.
    /// </summary>
    public bool Reset(IdleSocket socket)
    {
        const ushort destroy = 21, acknowledge = 4;
        var request = new NetlinkWriter(destroy, acknowledge, ++_sequence, RequestBytes);
        request.Body[0] = socket.Identity[0];
        request.Body[1] = Tcp;
        BinaryPrimitives.WriteUInt32LittleEndian(request.Body[4..], uint.MaxValue);
        socket.Identity.AsSpan(1).CopyTo(request.Body[8..]);
        return request.Ask(_socket) == 0;
    }

    /// <summary>
    /// Removes what an earlier connection with the same ports has left in TIME-WAIT. For a minute, that socket would
    /// swallow the client's packets instead of resetting them. Linux can do this from 6.0 on.
    /// </summary>
    public void EndTimeWait(IPAddress address, FlowKey flow, int link)
    {
        const byte timeWaitTimer = 3;
        bool v4 = address.AddressFamily == AddressFamily.InterNetwork;
        var request = new NetlinkWriter(ByFamily, 0, ++_sequence, RequestBytes);
        var body = request.Body;
        body[0] = v4 ? FamilyIPv4 : FamilyIPv6;
        body[1] = Tcp;
        BinaryPrimitives.WriteUInt16BigEndian(body[8..], flow.Port);
        BinaryPrimitives.WriteUInt16BigEndian(body[10..], flow.ClientPort);
        _ = address.TryWriteBytes(body[12..], out _);
        _ = flow.Address(v4).TryWriteBytes(body[28..], out _);
        BinaryPrimitives.WriteInt32LittleEndian(body[44..], link);
        body[48..].Fill(0xFF); // any cookie
        _socket.Send(request.Finish());
        ReadOnlySpan<byte> response = _buffer.AsSpan(0, Math.Max(0, _socket.Receive(_buffer)));
        if (NetlinkFrame.Next(ref response, out var frame) && frame.Sequence == _sequence
            && frame is { Type: ByFamily, Body.Length: >= MessageBytes } && frame.Body[2] == timeWaitTimer)
        {
            // The response has the old socket's cookie, so the reset cannot hit a new connection with the same ports.
            _ = Reset(new IdleSocket(0, [frame.Body[0], .. frame.Body.Slice(4, 48)]));
        }
    }

    /// <summary>Resets the connections with the address that this node has not closed.</summary>
    public void ResetAll(IPAddress address)
    {
        foreach (var socket in Idle(address, null))
        {
            _ = Reset(socket);
        }
    }

    /// <summary>Returns the listening ports, grouped by the address that they are bound to.</summary>
    internal ILookup<IPAddress, ushort> Listeners()
    {
        HashSet<(IPAddress At, ushort Port)> all = [];
        Dump(1u << Listen, null,
            (_, s) => all.Add((new IPAddress(Own(s)), Port(s, 4))));
        return all.ToLookup(static l => l.At.IsIPv4MappedToIPv6 ? l.At.MapToIPv4() : l.At, static l => l.Port);
    }

    /// <summary>
    /// Returns the listening ports that are reachable at the address, including those bound to a wildcard.
    /// </summary>
    internal static SortedSet<ushort> PortsAt(IPAddress address, ILookup<IPAddress, ushort> listeners) =>
    [
        .. listeners[address], .. listeners[IPAddress.IPv6Any],
        .. address.AddressFamily == AddressFamily.InterNetwork ? listeners[IPAddress.Any] : [],
    ];

    /// <summary>The listening TCP sockets by inode. Those that are bound to an interface are left out.</summary>
    public Dictionary<uint, ListeningAt> ListenersByInode()
    {
        var all = new Dictionary<uint, ListeningAt>();
        Dump(1u << Listen, null, (_, s) =>
        {
            if (BinaryPrimitives.ReadInt32LittleEndian(s[40..]) == 0)
            {
                var address = new IPAddress(Own(s));
                all[BinaryPrimitives.ReadUInt32LittleEndian(s[68..])] =
                    new ListeningAt(new IPEndPoint(address, Port(s, 4)), IsOnlyIPv6(s[MessageBytes..]));
            }
        });
        return all;
    }

    /// <summary>
    /// Returns the distinct addresses at which a process listens, from <see cref="ListenersByInode"/>.
    /// </summary>
    public IReadOnlyList<ListeningAt> ListenersOf(int pid)
    {
        var all = ListenersByInode();
        return [.. InodesOf(pid).Where(all.ContainsKey).Select(inode => all[inode]).Distinct()];
    }

    /// <summary>The other ends of these processes' established connections.</summary>
    public List<IPEndPoint> PeersOf(IEnumerable<int> pids)
    {
        var inodes = pids.SelectMany(InodesOf).ToHashSet();
        var peers = new List<IPEndPoint>();
        Dump(1u << Established, null, (_, s) =>
        {
            if (inodes.Contains(BinaryPrimitives.ReadUInt32LittleEndian(s[68..])))
            {
                peers.Add(new(new IPAddress(Peer(s)), Port(s, 6)));
            }
        });
        return peers;
    }

    private static List<uint> InodesOf(int pid)
    {
        List<uint> found = [];
        try
        {
            foreach (string fd in Directory.GetFiles($"/proc/{pid}/fd"))
            {
                // The link target is null for a descriptor that was closed meanwhile, which is common in a busy
                // balancer.
                if (new FileInfo(fd).LinkTarget is { } name
                    && name.StartsWith("socket:[", StringComparison.Ordinal)
                    && uint.TryParse(name.AsSpan(8, name.Length - 9), CultureInfo.InvariantCulture, out uint inode))
                {
                    found.Add(inode);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has exited, or belongs to another user.
            return [];
        }

        return found;
    }

    /// <summary>Reads INET_DIAG_SKV6ONLY, which the kernel reports for every listening IPv6 socket.</summary>
    private static bool IsOnlyIPv6(ReadOnlySpan<byte> attributes)
    {
        const ushort onlyIPv6 = 11;
        return NetlinkFrame.Attribute(attributes, onlyIPv6) is [not 0, ..];
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _socket.Dispose();
        _snmp?.Dispose();
    }

    private static ushort Port(ReadOnlySpan<byte> socket, int at) => BinaryPrimitives.ReadUInt16BigEndian(socket[at..]);

    private static ReadOnlySpan<byte> Own(ReadOnlySpan<byte> s) => s.Slice(8, s[0] == FamilyIPv4 ? 4 : 16);

    private static ReadOnlySpan<byte> Peer(ReadOnlySpan<byte> s) => s.Slice(24, Own(s).Length);

    /// <summary>
    /// Dumps TCP sockets with struct inet_diag_req and inet_diag_msg (linux/inet_diag.h). The newer request type would
    /// need one walk through the table for each family. If <paramref name="own"/> is given, only sockets with that
    /// local address are visited, and an IPv4 address also matches IPv6 sockets.
    /// </summary>
    private void Dump(uint states, byte[]? own, Visitor visit, int extension = 0)
    {
        const ushort dump = 0x300, bytecode = 1, allFamilies = 18, requestBytes = 60;
        var request = new NetlinkWriter(allFamilies, dump, ++_sequence, requestBytes);
        request.Body[3] = (byte)(extension == 0 ? 0 : 1 << (extension - 1));
        BinaryPrimitives.WriteUInt32LittleEndian(request.Body[52..], states);
        if (own is not null)
        {
            request.Attribute(bytecode, Filter(own));
        }

        _socket.Send(request.Finish());
        int n;
        while ((n = _socket.Receive(_buffer)) > 0)
        {
            ReadOnlySpan<byte> rest = _buffer.AsSpan(0, n);
            while (rest.Length >= NetlinkFrame.HeaderBytes)
            {
                if (!NetlinkFrame.Next(ref rest, out var frame) || frame.Type == NetlinkFrame.Done)
                {
                    return;
                }

                if (frame.Sequence == _sequence && frame.Errno is { } errno)
                {
                    throw new LinuxException("sock_diag", errno);
                }

                if (frame.Sequence == _sequence && frame is { Type: allFamilies, Body.Length: >= MessageBytes })
                {
                    visit(frame.Body[1], frame.Body);
                }
            }
        }

        throw new LinuxException("sock_diag", n < 0 ? 105 : 110);
    }

    /// <summary>
    /// Builds inet_diag bytecode with one condition: the local address equals this one. On a mismatch it jumps past the
    /// end, which rejects the socket.
    /// </summary>
    private static byte[] Filter(ReadOnlySpan<byte> own)
    {
        const byte sourceCondition = 7, anyPort = 0xFF;
        byte length = (byte)(12 + own.Length);
        return
        [
            sourceCondition, length, (byte)(length + 4), 0,
            own.Length == 4 ? FamilyIPv4 : FamilyIPv6, (byte)(own.Length * 8), 0, 0,
            anyPort, anyPort, anyPort, anyPort, .. own,
        ];
    }

    private sealed class Collector(IPAddress address)
    {
        private readonly List<FlowKey> _all = [], _open = [];
        private readonly Dictionary<UInt128, FlowKey> _clients = [];
        private readonly Dictionary<ushort, int> _byPort = [];
        private int _alive;

        public IPAddress Address => address;

        public SocketFlows Flows => new(_all, _alive, [.. _clients.Values], _open) { ByPort = _byPort };

        public void Add(int state, ReadOnlySpan<byte> s, ReadOnlySpan<byte> client)
        {
            var flow = FlowKey.Of(
                address.AddressFamily == AddressFamily.InterNetwork ? client[^4..] : client, Port(s, 6), Port(s, 4));
            _all.Add(flow);
            if (state is Established or FinWait1 or CloseWait or LastAck)
            {
                _open.Add(flow);
                _byPort[flow.Port] = _byPort.GetValueOrDefault(flow.Port) + (state == Established ? 1 : 0);
            }

            bool over;
            if (state == SynReceived)
            {
                // A client that ignores its SYN-ACK has repeated its SYN to another node, or is gone.
                over = s[3] >= MaxSynAcks;
            }
            else
            {
                // A connection that this node has closed is over once the peer has all data, and only the FIN is left.
                over = state is not (Established or CloseWait) && BinaryPrimitives.ReadUInt32LittleEndian(s[60..]) <= 1;
            }

            if (!over)
            {
                _alive++;
            }

            if (!over && _clients.Count < MaxClients)
            {
                _clients.TryAdd(flow.Client, flow);
            }
        }
    }
}
