using System.Security.Cryptography;
using System.Text;
using Buoy.Linux;
using Buoy.Linux.Netlink;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;

namespace Buoy.Membership.Transport;

/// <summary>
/// Sockets of one link of this node. A missing interface is no error: the link is down until it appears
/// (<see cref="Check"/>, every downcheck ms).
/// </summary>
/// <param name="isFloating">
/// Returns whether an address is a floating address, which the ring must not depend on.
/// </param>
internal sealed class UdpLink(
    EventLoop loop, int number, Action<bool, string> log, Action readable,
    Func<UdpAddress, bool> isFloating) : IDisposable
{
    private const int ReceiveBuffer = 4 << 20;

    // errno(3)
    private const int ENoDevice = 19, EInvalid = 22, EAddressInUse = 98, EAddressNotAvailable = 99, ENetDown = 100,
        ENetUnreachable = 101;

    private readonly Dictionary<uint, UdpEndpoint> _learned = [];
    private readonly Dictionary<uint, UdpEndpoint> _configured = [];
    private readonly HashSet<UdpEndpoint> _listed = [];
    private UdpSocket? _unicast;
    private UdpSocket? _multicast;
    private UdpEndpoint _group;
    private InterfaceSettings _settings = new();
    private bool _usesMulticast;
    private int _dscp;
    private string _cluster = "";
    private string? _lastFault;
    private UdpAddress _lost;
    private bool _suspect;
    private uint _interface;

    /// <summary>
    /// Reports address changes. Multicast needs it, because no send fails when the local address moves to another
    /// interface.
    /// </summary>
    private NetlinkSocket? _addressNotices;

    /// <summary>Number of the link.</summary>
    public int Number { get; } = number;

    /// <summary>This node's address on the link, or the default value while the link is closed.</summary>
    public UdpAddress Local { get; private set; }

    /// <summary>MTU of its interface, bytes.</summary>
    public int Mtu { get; private set; } = 1500;

    /// <summary>Its sockets are open.</summary>
    public bool IsOpen => _unicast is not null;

    /// <summary>
    /// True if nothing needs checking: no send has failed, and no address has changed since the last call.
    /// </summary>
    public bool Settled => IsAbsent || (IsOpen && !_suspect && _addressNotices?.Discard() != true);

    /// <summary>
    /// True if no node has an address on this link. It was removed, and the higher links keep their numbers.
    /// </summary>
    public bool IsAbsent => _settings.IsAbsent;

    /// <summary>
    /// The reason why the kernel does not let this node listen on the link although it has the address, for example
    /// that another program has the port. It is null if the node listens, or is waiting for an interface.
    /// </summary>
    public string? Refusal { get; private set; }

    /// <summary>
    /// True for the spare link, which is not in corosync.conf and is used when the other links are down.
    /// </summary>
    public bool IsSpare => _settings.IsSpare;

    /// <summary>Sends that failed.</summary>
    public long SendErrors { get; private set; }

    /// <summary>A counter that changes when the link's sockets or its peers' addresses change.</summary>
    public int Generation { get; private set; }

    /// <summary>Peers' addresses by node.</summary>
    public IReadOnlyDictionary<uint, UdpEndpoint> Peers => _configured;

    private ushort Port => (ushort)_settings.McastPort;

    /// <summary>
    /// Applies a configuration. If the port, the group or another socket setting has changed, the sockets are closed,
    /// to be opened again.
    /// </summary>
    public void Use(CorosyncConfig config, AddressBook book)
    {
        var settings = config.Links[Number];
        bool multicast = config.Transport is TransportKind.Multicast && !settings.IsSpare;
        bool endpointChanged = settings.McastPort != _settings.McastPort || settings.McastAddr != _settings.McastAddr
            || settings.BindNetAddr != _settings.BindNetAddr;
        bool optionsChanged = settings.Ttl != _settings.Ttl || config.IpDscp != _dscp;
        bool modeChanged = settings.Broadcast != _settings.Broadcast || settings.IsSpare != _settings.IsSpare
            || multicast != _usesMulticast;
        if (IsOpen && (endpointChanged || optionsChanged || modeChanged || settings.IsAbsent))
        {
            Close();
        }

        _settings = settings;
        _usesMulticast = multicast;
        _cluster = config.ClusterName;
        _dscp = config.IpDscp;
        Generation++;
        _configured.Clear();
        _listed.Clear();
        foreach (var node in config.Nodes.Where(n => Number < n.Addresses.Count))
        {
            if (book.Find(node.Addresses[Number]) is { } address)
            {
                _listed.Add(new UdpEndpoint(address, Port));
                if (node.NodeId != 0)
                {
                    _configured[node.NodeId] = new UdpEndpoint(address, Port);
                }
            }
        }
    }

    /// <summary>The address of a node as known now, or null.</summary>
    public UdpEndpoint? AddressOf(uint node)
    {
        if (_usesMulticast && _learned.TryGetValue(node, out var l))
        {
            return l;
        }

        if (_configured.TryGetValue(node, out var c))
        {
            return c;
        }

        if (_learned.TryGetValue(node, out l))
        {
            return l;
        }

        return null;
    }

    /// <summary>Remembers where an authentic datagram of a node came from.</summary>
    public void Learn(uint node, UdpEndpoint from) => _learned[node] = from;

    /// <summary>Returns true if a node in the node list has this address and port.</summary>
    public bool IsListed(UdpEndpoint from) => _listed.Contains(from);

    /// <summary>Whether some node has this address on the link, as far as names are resolved.</summary>
    public bool Uses(UdpAddress address) =>
        (IsOpen && Local.IsSame(address)) || _listed.Any(listed => listed.Address.IsSame(address));

    /// <summary>
    /// Opens the link if possible, and closes it if its address is gone. Returns true if anything changed.
    /// </summary>
    public bool Check(IReadOnlyList<UdpInterface> here, UdpAddress? listed)
    {
        // A multicast membership belongs to an interface, and the address may have moved to a bridge or a new bond.
        _suspect |= _multicast is not null && !Local.IsLoopback
            && !here.Any(i => i.Index == _interface && i.Address.Bits == Local.Bits);
        if (IsAbsent)
        {
            return false;
        }

        bool spareAddressChanged = IsSpare && listed?.IsSame(Local) == false;
        if (IsOpen && !_suspect && IsHere(here, Local) && !spareAddressChanged)
        {
            return false;
        }

        bool had = IsOpen;
        UdpAddress before = Local;
        Close();
        _suspect = false;
        Refusal = null;
        UdpAddress local = FindLocal(here, listed);
        if (local.IsNone)
        {
            if (had)
            {
                _lost = before;
            }

            Fault(_lost.IsNone ? "no interface has this node's address from corosync.conf yet: waiting for it"
                : $"address {_lost} is gone: waiting for it");
            return had;
        }

        try
        {
            Open(local, here);
            _lastFault = null;
            _lost = default;
            string groupMode = _settings.Broadcast ? "broadcast" : "multicast";
            string how = _multicast is null ? "unicast" : $"{groupMode} to {_group}";
            log(false, $"link {Number}: {how} on {new UdpEndpoint(local, Port)}");
        }
        catch (LinuxException e)
        {
            Close();
            if (e.Errno is ENoDevice or EAddressNotAvailable or ENetDown or ENetUnreachable)
            {
                Fault($"{new UdpEndpoint(local, Port)}: {e.Message}: waiting for the interface");
            }
            else
            {
                Refusal = Explain(new UdpEndpoint(local, Port), e);
                Fault(Refusal);
            }
        }

        return true;
    }

    private static string Explain(UdpEndpoint at, LinuxException e)
    {
        if (e.Errno != EAddressInUse)
        {
            return $"{at}: {e.Message}";
        }

        return $"UDP port {at.Port} of {at.Address} is in use by {UdpPortOwner.Find(at) ?? "another program"}; "
            + "expected a port of the ring's own: stop that program, or set another mcastport on all nodes";
    }

    /// <summary>Closes the link's sockets until the next <see cref="Check"/>.</summary>
    public void Release() => Close();

    /// <summary>Sends to one node. Does nothing if its address is unknown.</summary>
    /// <param name="datagrams">One datagram, or several in a row.</param>
    /// <param name="size">The size of each datagram in bytes. The last may be shorter.</param>
    public void SendTo(uint node, ReadOnlySpan<byte> datagrams, int size)
    {
        if (_unicast is null || AddressOf(node) is not { } to)
        {
            return;
        }

        if (_settings.SpareCrypto is not { } seal)
        {
            Note(_unicast.SendSegments(datagrams, size, to));
            return;
        }

        for (; !datagrams.IsEmpty; datagrams = datagrams[Math.Min(size, datagrams.Length)..])
        {
            Note(_unicast.Send(seal.Protect(datagrams[..Math.Min(size, datagrams.Length)]), to));
        }
    }

    /// <summary>Sends to one node, with fragmentation forbidden.</summary>
    public void SendWhole(uint node, ReadOnlySpan<byte> datagram)
    {
        if (_unicast is not null && AddressOf(node) is { } to)
        {
            _unicast.SetFragmentation(allowed: false);

            // Ignore errors. If the datagram is too large for the interface, the missing pong shows that.
            _ = _unicast.Send(_settings.SpareCrypto is { } seal ? seal.Protect(datagram) : datagram, to);
            _unicast.SetFragmentation(allowed: true);
        }
    }

    /// <summary>Sends to the multicast group. Returns false if the link has no open multicast socket.</summary>
    public bool Multicast(ReadOnlySpan<byte> datagrams, int size)
    {
        if (_multicast is null || _unicast is null)
        {
            return false;
        }

        Note(_unicast.SendSegments(datagrams, size, _group));
        return true;
    }

    /// <summary>Returns the sockets and destinations with which a datagram reaches all other nodes.</summary>
    public IEnumerable<(int Socket, UdpEndpoint To)> Everybody(uint self)
    {
        if (_unicast is not { } socket || _settings.SpareCrypto is not null)
        {
            return [];
        }

        if (_multicast is not null)
        {
            return [(socket.Fd, _group)];
        }

        return _configured.Where(p => p.Key != self).Select(p => (socket.Fd, p.Value));
    }

    /// <summary>
    /// Passes every waiting datagram to the handler. Multicasts are read first, and again before each unicast, so that
    /// a message that was sent before a token is handled before the token.
    /// </summary>
    public void Drain(byte[] buffer, byte[] unicastBuffer, LinkHandler feed, ref int budget)
    {
        DrainMulticast(buffer, feed, ref budget);
        while (budget-- > 0 && _unicast is not null)
        {
            int n = _unicast.Receive(unicastBuffer, out var from, out int size);
            if (n < 0)
            {
                break;
            }

            DrainMulticast(buffer, feed, ref budget);
            Feed(unicastBuffer, n, size, from, feed, ref budget);
        }
    }

    public void Dispose() => Close();

    /// <summary>
    /// Returns true if the address is local. All of 127/8 belongs to the loopback interface, although it lists only one
    /// address.
    /// </summary>
    public static bool IsHere(IReadOnlyList<UdpInterface> here, UdpAddress address) =>
        here.Any(i => i.Address.IsSame(address))
        || (!address.IsV6 && address.IsLoopback && here.Any(i => !i.Address.IsV6 && i.Address.IsLoopback));

    /// <summary>
    /// Returns the node list's address if it is local. Otherwise returns a local address, other than a floating one, in
    /// the network that bindnetaddr names.
    /// </summary>
    public UdpAddress FindLocal(IReadOnlyList<UdpInterface> here, UdpAddress? listed)
    {
        if (listed is { } address && IsHere(here, address))
        {
            return address;
        }

        if (_settings.BindNetAddr is not { } bind || !(_usesMulticast || listed is null)
            || UdpAddress.Parse(bind) is not { } net)
        {
            return default;
        }

        var exact = here.Where(i => i.Address.Bits == net.Bits && i.Address.IsV6 == net.IsV6);
        return exact.Concat(here.Where(i => !net.IsV6 && i.Address.SameNetwork(net, i.Netmask)))
            .FirstOrDefault(i => !isFloating(i.Address)).Address;
    }

    private void DrainMulticast(byte[] buffer, LinkHandler feed, ref int budget)
    {
        while (budget-- > 0 && _multicast is not null)
        {
            int n = _multicast.Receive(buffer, out var from, out int size);
            if (n < 0)
            {
                return;
            }

            Feed(buffer, n, size, from, feed, ref budget);
        }
    }

    /// <summary>
    /// Splits the result of one receive call into datagrams for the handler. An empty datagram counts too.
    /// </summary>
    private void Feed(byte[] buffer, int length, int size, UdpEndpoint from, LinkHandler feed, ref int budget)
    {
        Feed(buffer.AsMemory(0, Math.Min(size, length)), from, feed);
        for (int at = size; at < length; at += size, budget--)
        {
            Feed(buffer.AsMemory(at, Math.Min(size, length - at)), from, feed);
        }
    }

    private void Feed(ReadOnlyMemory<byte> datagram, UdpEndpoint from, LinkHandler feed)
    {
        // An earlier datagram of the same read may have removed this link.
        if (!IsOpen)
        {
            return;
        }

        // A datagram that fails authentication is passed on as an empty one, which is then dropped and counted as
        // drop.not-ours.
        feed(Number, _settings.SpareCrypto is { } seal ? seal.Open(from.Address, datagram.Span) : datagram, from);
    }

    private void Open(UdpAddress local, IReadOnlyList<UdpInterface> here)
    {
        var on = here.FirstOrDefault(i => i.Address.Bits == local.Bits && i.Address.IsV6 == local.IsV6);
        if (on.Name is null)
        {
            on = here.First(i => i.Address.IsLoopback);
        }

        Local = local;
        Generation++;
        _interface = on.Index;
        Mtu = Math.Min(on.Mtu, 65535);
        _unicast = UdpSocket.Open(new UdpEndpoint(local, Port), ReceiveBuffer, reuseAddress: false);
        _unicast.SetFragmentation(allowed: true);
        _unicast.UseSegments();
        _unicast.SetPriority(_dscp);
        loop.Add(_unicast.Fd, PollEvents.Readable, _ => readable());
        if (!_usesMulticast)
        {
            return;
        }

        bool broadcast = _settings.Broadcast && !local.IsV6;
        _group = new UdpEndpoint(broadcast ? BroadcastAddress(local, on.Netmask) : GroupAddress(local.IsV6), Port);
        if (broadcast)
        {
            _unicast.AllowBroadcast();
        }
        else if (local.IsV6)
        {
            _unicast.SetMulticast6(on.Index, _settings.Ttl, loop: local.IsLoopback);
            _group = _group with { Address = _group.Address with { Scope = on.Index } };
        }
        else
        {
            _unicast.SetMulticast(local.Low, _settings.Ttl, loop: local.IsLoopback);
        }

        _multicast = UdpSocket.Open(_group, ReceiveBuffer, reuseAddress: true);
        _multicast.UseSegments();
        _addressNotices =
            NetlinkSocket.Open(local.IsV6 ? NetlinkSocket.GroupIPv6Address : NetlinkSocket.GroupIPv4Address);
        if (local.IsV6)
        {
            _multicast.JoinGroup6(_group.Address, on.Index);
        }
        else if (!broadcast)
        {
            _multicast.JoinGroup(_group.Address.Low, local.Low);
        }

        loop.Add(_multicast.Fd, PollEvents.Readable, _ => readable());
    }

    /// <summary>Returns the broadcast address of the interface's network.</summary>
    private static UdpAddress BroadcastAddress(UdpAddress local, UdpAddress netmask) =>
        UdpAddress.V4(local.Low | ~netmask.Low);

    /// <summary>
    /// Returns mcastaddr, or else an address in 239.192/14 or ff15::/16 that is derived from the cluster's name (man
    /// corosync.conf: cluster_name).
    /// </summary>
    private UdpAddress GroupAddress(bool v6)
    {
        if (_settings.McastAddr is { } given)
        {
            return UdpAddress.Parse(given)!.Value;
        }

        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(_cluster));
        uint low = ((uint)hash[0] << 8) | hash[1];
        if (v6)
        {
            return new UdpAddress(((UInt128)0xFF15 << 112) | low, true);
        }

        return UdpAddress.V4(0xEFC0_0000 | low);
    }

    private void Close()
    {
        _addressNotices?.Dispose();
        _addressNotices = null;
        foreach (var socket in (UdpSocket?[])[_unicast, _multicast])
        {
            if (socket is not null)
            {
                loop.Remove(socket.Fd);
                socket.Dispose();
            }
        }

        Generation++;
        _multicast = null;
        _unicast = null;
        Local = default;
    }

    private void Note(int errno)
    {
        if (errno == 0)
        {
            return;
        }

        SendErrors++;

        // The interface may be gone.
        if (errno is ENoDevice or EInvalid or EAddressNotAvailable or ENetDown or ENetUnreachable)
        {
            _suspect = true;
        }
    }

    private void Fault(string text)
    {
        if (text != _lastFault)
        {
            _lastFault = text;
            log(true, $"link {Number}: {text}");
        }
    }
}

/// <summary>Receives a datagram from a link. The memory is valid only during the call.</summary>
internal delegate void LinkHandler(int link, ReadOnlyMemory<byte> datagram, UdpEndpoint from);
