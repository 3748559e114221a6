using System.Net;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Sockets;
using Buoy.Membership;
using Buoy.Network;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Cluster.Addresses;

/// <summary>
/// What the floating IPs need when the ring is down: the file with the members' last known MAC addresses, and the UDP
/// port at which one daemon asks another, without the ring, whether it holds an address.
/// </summary>
/// <remarks>
/// A request is "BUOYQ", an 8-byte nonce and the address (4 or 16 bytes). The response is "BUOYA", the nonce, and 1 if
/// the node holds the address or 0 if not. Only the known addresses of members are answered. There is no
/// authentication: a response can only make a node refuse an address that is already answered for on the segment.
/// </remarks>
internal sealed class GuardLink : IDisposable
{
    /// <summary>The UDP port. It lies above the ports of the ring's eight links, which start at 5405.</summary>
    private const ushort Port = 5415;

    private const int NonceBytes = 8, MaxOpen = 4096;
    private readonly EventLoop _loop;
    private readonly AddressNode _context;
    private readonly IClusterEngine _engine;
    private readonly Action<string> _problem, _fileProblem;
    private readonly string _file;
    private readonly NodeMacTable _table;
    private readonly HeartbeatSenders _senders;
    private readonly Dictionary<ulong, Action<bool>> _open = [];
    private readonly List<UdpSocket> _sockets = [];
    private readonly List<NewClientsInbox> _inboxes = [];
    private readonly byte[] _buffer = new byte[Heartbeats.MaxBytes];
    private readonly DiskQueue _disk = new("stations");
    private bool _isAwaited = true;
    private ulong _nonce = (ulong)EventLoop.NowMicros << 16;

    /// <summary>Reads the last known MAC addresses from <paramref name="file"/> and opens the port.</summary>
    /// <param name="table">The known MAC addresses of the nodes.</param>
    public GuardLink(
        EventLoop loop, IClusterEngine engine, AddressNode context, NodeMacTable table, string file,
        Action<string> problem, Action<string> fileProblem)
    {
        _table = table;
        _loop = loop;
        _engine = engine;
        _context = context;
        _file = file;
        _problem = problem;
        _fileProblem = fileProblem;
        _senders = new HeartbeatSenders(() => RingAddresses().Select(static a => a.Address).Concat(table.Addresses()));
        Load();
        foreach (string any in (string[])["0.0.0.0", "::"])
        {
            Listen(UdpAddress.Parse(any)!.Value);
        }
    }

    /// <summary>Returns the other nodes' addresses on the ring's links and on directly connected networks.</summary>
    public IReadOnlyList<(uint Node, IPAddress Address)> Addresses(IEnumerable<IPAddress> floating)
    {
        using var stack = new NetworkStack();
        HashSet<IPAddress> unfit = [.. floating];
        return [.. RingAddresses().Concat(_table.AddressesOfNodes().Where(a => !a.Address.IsIPv6LinkLocal
                && !unfit.Contains(a.Address) && stack.ConnectedRoute(a.Address) is not null))
            .Where(a => unfit.Add(a.Address) && stack.View.Find(a.Address).Count == 0)];
    }

    /// <summary>Sends to another node's port.</summary>
    public void Send(ReadOnlySpan<byte> datagram, UdpAddress to)
    {
        foreach (var socket in _sockets)
        {
            if (socket.IsV6 == to.IsV6)
            {
                _ = socket.Send(datagram, new UdpEndpoint(to, Port));
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var socket in _sockets)
        {
            _loop.Remove(socket.Fd);
            socket.Dispose();
        }

        _sockets.Clear();
        _inboxes.ForEach(static inbox => inbox.Dispose());
        _disk.Dispose();
    }

    /// <inheritdoc cref="Daemon.IDaemonHost.Interfaces"/>
    public static Dictionary<MacAddress, IPAddress[]> Interfaces()
    {
        using var stack = new NetworkStack();

        // Interfaces with addresses are sorted first, because a floating IP's interface may have been created after
        // those of hundreds of containers.
        var addresses = stack.View.Addresses(Announcer.Applies)
            .ToLookup(static e => e.Link.Index, static e => e.Address.Address);
        return stack.View.Links().Where(static l => Announcer.Applies(l) && l.IsUp)
            .OrderBy(l => addresses[l.Index].All(static a => a.IsIPv6LinkLocal))
            .DistinctBy(static l => MacAddress.From(l.Mac)).Take(NodeMacTable.MaxMacs)
            .ToDictionary(static l => MacAddress.From(l.Mac), l => addresses[l.Index].ToArray());
    }

    public void Read() => _sockets.ForEach(OnReadable);

    public void ReadNewClients() => _inboxes.ForEach(static inbox => inbox.Flush());

    /// <summary>
    /// Sets whether an arriving datagram wakes the loop. Waking up for each heartbeat would be a third of an idle
    /// node's cost.
    /// </summary>
    public void Await(bool isAwaited)
    {
        if (_isAwaited != isAwaited)
        {
            _sockets.ForEach(s => _loop.Modify(s.Fd, isAwaited ? PollEvents.Readable : PollEvents.None));
        }

        _isAwaited = isAwaited;
    }

    public void Save(string text) =>
        _ = _disk.Run(() => AtomicFile.Write(_file, text), why => _loop.Post(() => _fileProblem($"{_file}: {why}")));

    private IEnumerable<(uint Node, IPAddress Address)> RingAddresses() =>
        _engine.Status.Nodes.Where(n => n.NodeId != _engine.LocalNodeId).SelectMany(static n => n.Addresses
            .Select(static a => IPAddress.TryParse(a, out var ip) ? ip : null).OfType<IPAddress>()
            .Select(a => (Node: n.NodeId, Address: a)));

    /// <summary>The heartbeats' keys cross the ring, so they prove nothing if that has no key.</summary>
    private bool Admits(UdpAddress sender) => !_engine.IsKeyless || _senders.Has(sender, EventLoop.Now);

    private void Load()
    {
        try
        {
            if (!File.Exists(_file))
            {
                return;
            }

            foreach (string part in _table.Load(File.ReadAllText(_file)))
            {
                _fileProblem($"{_file}: '{part}' is no node with its stations");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _fileProblem($"{_file}: {e.Message}");
        }
    }

    private void Listen(UdpAddress any)
    {
        try
        {
            var bound = new UdpEndpoint(any, Port);
            var socket = UdpSocket.Open(bound, 256 * 1024, reuseAddress: false);
            _sockets.Add(socket);
            _loop.Add(socket.Fd, PollEvents.Readable, _ => OnReadable(socket));
            if (NewClientsInbox.Open(_loop, _context, socket, bound, Admits) is { } inbox)
            {
                _inboxes.Add(inbox);
            }
        }
        catch (LinuxException e)
        {
            // A failure on IPv6 is not reported: if the kernel has no IPv6, no node is reached over it.
            if (!any.IsV6)
            {
                _problem($"cannot listen on UDP port {Port} for heartbeats of floating IPs: {e.Message}. An active "
                    + $"node that only lost the ring will be treated as stalled. Free that port");
            }
        }
    }

    public void Ask(MacAddress mac, IPAddress address, Action<bool> answered)
    {
        if (_table.AddressOf(mac, address) is not { } to)
        {
            return;
        }

        if (_open.Count >= MaxOpen)
        {
            _open.Clear();
        }

        ulong nonce = ++_nonce;
        _open[nonce] = answered;
        byte[] query = [.. "BUOYQ"u8, .. BitConverter.GetBytes(nonce), .. address.GetAddressBytes()];
        Send(query, UdpAddress.Of(to));
    }

    private void OnReadable(UdpSocket socket)
    {
        int n;
        while (socket.Fd >= 0 && (n = socket.Receive(_buffer, out var from)) >= 0)
        {
            if (!Admits(from.Address))
            {
                continue;
            }

            var message = _buffer.AsSpan(0, n);
            if (Heartbeats.Is(message) || NewClients.Is(message))
            {
                _context.ReceiveHeartbeat(message);
                continue;
            }

            if (!_table.Addresses().Any(a => UdpAddress.Of(a) == from.Address))
            {
                continue;
            }

            if (message.StartsWith("BUOYQ"u8) && n is 5 + NonceBytes + 4 or 5 + NonceBytes + 16)
            {
                bool holds = _context.Holds(new IPAddress(message[(5 + NonceBytes)..]));
                byte[] reply =
                    [.. "BUOYA"u8, .. message.Slice(5, NonceBytes), holds ? (byte)1 : (byte)0];
                _ = socket.Send(reply, from);
            }
            else if (message.StartsWith("BUOYA"u8) && n == 5 + NonceBytes + 1
                && _open.Remove(BitConverter.ToUInt64(message[5..]), out var answered))
            {
                answered(message[^1] == 1);
            }
        }
    }
}
