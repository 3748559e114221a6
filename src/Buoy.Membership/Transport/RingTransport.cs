using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;
using Buoy.Membership.Links;

namespace Buoy.Membership.Transport;

/// <summary>
/// All links of one node: multicast with unicast tokens, or unicast to the node list over one to eight links.
/// </summary>
internal sealed class RingTransport : IDisposable
{
    /// <summary>Datagrams fed in one event loop iteration; more stay in the kernel's buffer for the next one.</summary>
    private const int MaxDrain = 4096;

    private readonly EventLoop _loop;
    private readonly Action<bool, string> _log;
    private readonly Func<UdpAddress, bool> _isFloating;
    private readonly AddressBook _book;
    private readonly List<UdpLink> _links = [];
    private readonly byte[] _buffer = new byte[65536];
    private readonly byte[] _unicastBuffer = new byte[65536];
    private readonly int[] _route = new int[8];
    private CorosyncConfig _config;
    private NodeSettings? _self;
    private uint[] _peers = [];
    private string? _lastFault;
    private bool _allKnown;

    /// <param name="isFloating">Returns whether an address is one of the cluster's floating addresses.</param>
    public RingTransport(
        EventLoop loop, CorosyncConfig config, Action<bool, string> log, Func<UdpAddress, bool> isFloating)
    {
        _loop = loop;
        _config = config;
        _log = log;
        _isFloating = isFloating;
        _book = new AddressBook(loop, Fault)
        {
            Changed = () =>
            {
                Apply();
                Resolved?.Invoke();
            },
        };
        Use(config, null);
    }

    public Func<IReadOnlyList<UdpInterface>> Interfaces { get; init; } = UdpInterfaces.List;

    /// <summary>Called when a socket becomes readable.</summary>
    public Action? Readable { get; set; }

    /// <summary>Called when names were resolved, which may have opened a link.</summary>
    public Action? Resolved { get; set; }

    /// <summary>
    /// Tracks which links work. It runs only if there may be several links (see <see cref="IsMonitored"/>).
    /// </summary>
    public LinkMonitor Monitor { get; } = new();

    /// <summary>The links, by number.</summary>
    public IReadOnlyList<UdpLink> Links => _links;

    /// <summary>
    /// Addresses of this node on its configured links, as Corosync prints them; empty while it has none.
    /// </summary>
    public string Local =>
        string.Join(' ', _links.Where(l => l is { IsOpen: true, IsSpare: false }).Select(l => l.Local.ToString()));

    /// <summary>Sends that failed.</summary>
    public long SendErrors => _links.Sum(l => l.SendErrors);

    /// <summary>
    /// True if every link is open and every name is resolved, so that nothing needs checking until a send fails.
    /// </summary>
    public bool Settled => _allKnown && _links.TrueForAll(l => l.Settled);

    /// <summary>True if this node listens on at least one link.</summary>
    public bool IsOpen => _links.Exists(l => l.IsOpen);

    /// <summary>
    /// The reason why this node cannot listen on any configured link although it has an address there. It is null if
    /// the node listens, or is still waiting for an address.
    /// </summary>
    public string? Refusal
    {
        get
        {
            if (_links.Exists(l => l.IsOpen && !l.IsSpare)
                || _links.Find(l => l is { Refusal: not null, IsSpare: false }) is not { } link)
            {
                return null;
            }

            return $"link {link.Number}: {link.Refusal}";
        }
    }

    /// <summary>
    /// This node's addresses on the configured links, whether open or not. It is null while a name is unresolved.
    /// </summary>
    public IReadOnlyList<UdpAddress>? OwnAddresses
    {
        get
        {
            var own = new List<UdpAddress>();
            foreach (var link in _links.Where(l => l is { IsSpare: false, IsAbsent: false }))
            {
                if (link.IsOpen)
                {
                    own.Add(link.Local);
                }
                else if (_self?.Addresses.ElementAtOrDefault(link.Number) is { Length: > 0 } name)
                {
                    if (_book.Find(name) is not { } address)
                    {
                        return null;
                    }

                    own.Add(address);
                }
            }

            return own;
        }
    }

    /// <summary>Changes whenever <see cref="Everybody"/> does.</summary>
    public long Generation => ((long)_links.Count << 32) + _links.Sum(l => (long)l.Generation);

    /// <summary>Sockets and addresses that reach all others over every link.</summary>
    public IEnumerable<(int Socket, UdpEndpoint To)> Everybody(uint self) => _links.SelectMany(l => l.Everybody(self));

    /// <summary>True if the links are monitored with pings.</summary>
    public bool IsMonitored => IsKnet || HasSpare;

    private bool IsKnet => _config.Transport is TransportKind.Knet;

    private bool HasSpare => _config.Links[^1].IsSpare;

    /// <summary>
    /// Applies a configuration, adding and removing links and peers. Those that remain keep their state.
    /// </summary>
    public void Use(CorosyncConfig config, NodeSettings? self)
    {
        _config = config;
        _self = self;
        _book.Use(config);
        for (int i = _links.Count - 1; i >= config.Links.Count; i--)
        {
            _links[i].Dispose();
            _links.RemoveAt(i);
        }

        for (int i = _links.Count; i < config.Links.Count; i++)
        {
            _links.Add(new UdpLink(_loop, i, _log, () => Readable?.Invoke(), _isFloating));
        }

        Apply();
        if (self is not null && IsMonitored)
        {
            var links = config.Links.Where(l => !l.IsAbsent).ToDictionary(l => l.LinkNumber, l => new LinkParameters(
                l.Priority, l.PingInterval, l.PingTimeout, l.PongCount, l.PingPrecision, l.IsSpare));
            Monitor.Configure(EventLoop.Now, config.LinkMode, links,
                config.Nodes.Select(n => n.NodeId).Where(id => id != self.NodeId && id != 0), config.PmtudInterval,
                IsKnet ? config.KnetMtu : config.NetMtu, IsPinged);
        }
    }

    /// <summary>
    /// Returns whether a peer should be pinged on a link. A peer without an address on the spare link may run a version
    /// that has no spare link, and such a version answers pings only with knet.
    /// </summary>
    private bool IsPinged(uint node, int link) =>
        (IsKnet && !_links[link].IsSpare) || _links[^1].Peers.ContainsKey(node);

    /// <summary>
    /// Identifies this node: it is the entry of the node list whose address is local, or whose name is this host's.
    /// Without a node list, the ID is derived from the IPv4 address. The ID is 0 while it cannot be determined.
    /// </summary>
    public (uint NodeId, NodeSettings? Node) Identify(string hostName)
    {
        var here = Interfaces();
        if (_config.Nodes.Count > 0)
        {
            var node = Find(_config, hostName);
            if (node is null || node.NodeId != 0)
            {
                return (node?.NodeId ?? 0, node);
            }

            return (IdOf(_links[0].FindLocal(here, _book.Find(node.Addresses[0]))), node);
        }

        return (IdOf(_links[0].FindLocal(here, null)), null);
    }

    /// <summary>
    /// Returns the entry of the node list that is this host, matched by a local address or else by name.
    /// </summary>
    public NodeSettings? Find(CorosyncConfig config, string hostName)
    {
        var here = Interfaces();
        bool HasLocalAddress(NodeSettings node) =>
            (UdpAddress.Parse(node.Addresses[0]) ?? _book.Find(node.Addresses[0])) is { } address
            && UdpLink.IsHere(here, address) && (!address.IsLoopback || Same(node.Name, hostName));
        bool HasHostName(NodeSettings node) => Same(node.Name, hostName) || Same(node.Addresses[0], hostName);
        bool HasInterfaceAddress(NodeSettings node) =>
            UdpAddress.Parse(node.Addresses[0]) is { } address && here.Any(i => i.Address == address);

        return config.Nodes.FirstOrDefault(HasLocalAddress)
            ?? config.Nodes.FirstOrDefault(HasHostName)
            ?? config.Nodes.FirstOrDefault(HasInterfaceAddress);
    }

    /// <summary>Looks up the names that are not known yet.</summary>
    public void Resolve() => _book.Resolve();

    /// <summary>
    /// Resolves names, opens the links that can be opened, and closes those whose address is gone. It is cheap enough
    /// to run at every downcheck.
    /// </summary>
    public void Check()
    {
        var self = _self;
        _book.Resolve();
        var here = Interfaces();

        // The spare link may have opened on a configured link's address before that name was resolved. Release the port
        // for the configured link.
        if (_links[^1] is { IsSpare: true, IsOpen: true } spare && IsConfigured(spare.Local))
        {
            spare.Release();
        }

        foreach (var link in _links.Where(l => !l.IsAbsent))
        {
            UdpAddress? listed = self is not null && link.Number < self.Addresses.Count
                ? _book.Find(self.Addresses[link.Number]) : null;
            bool staysClosed = link.IsSpare && listed is { } address && IsConfigured(address);
            if (!staysClosed)
            {
                link.Check(here, listed);
            }

            Monitor.OnLocal(EventLoop.Now, link.Number, link.IsOpen, link.Mtu);
        }
    }

    /// <summary>Whether a link of corosync.conf uses this address, on any node.</summary>
    public bool IsConfigured(UdpAddress address) => _links.Exists(l => !l.IsSpare && l.Uses(address));

    /// <summary>False for a datagram whose address no listed node has (block_unlisted_ips).</summary>
    /// <param name="isKeyless">
    /// The ring takes datagrams without a key. Only the node list keeps other machines out then, so it holds whatever
    /// the settings say, with multicast too, and while names are not resolved.
    /// </param>
    public bool IsListed(int link, UdpEndpoint from, bool isKeyless)
    {
        if (_links[link].IsListed(from))
        {
            return true;
        }

        // Without a list the ring is keyless only until all members have the key of a reload.
        if (isKeyless && _config.Nodes.Count > 0)
        {
            return false;
        }

        bool isMulticast = _config.Transport is TransportKind.Multicast && !_links[link].IsSpare;
        return !_config.BlockUnlistedIps || isMulticast || !_allKnown;
    }

    /// <summary>Remembers where an authentic datagram of a node came from.</summary>
    public void Learn(int link, uint node, UdpEndpoint from)
    {
        if (link < _links.Count)
        {
            _links[link].Learn(node, from);
        }
    }

    /// <summary>Sends to one node.</summary>
    /// <param name="datagrams">One datagram, or several in a row.</param>
    /// <param name="size">The size of each datagram in bytes. The last may be shorter.</param>
    /// <param name="everywhere">If true, sends on every link, whether it is up or not.</param>
    public void SendTo(uint node, ReadOnlySpan<byte> datagrams, int size, bool everywhere)
    {
        if (_links.Count == 1)
        {
            _links[0].SendTo(node, datagrams, size);
            return;
        }

        int n = Monitor.Route(node, everywhere, _route);
        for (int i = 0; i < n; i++)
        {
            _links[_route[i]].SendTo(node, datagrams, size);
        }
    }

    /// <summary>Sends to all other nodes. The parameters are as for <see cref="SendTo"/>.</summary>
    public void Broadcast(uint self, ReadOnlySpan<byte> datagrams, int size, bool everywhere)
    {
        if (_links[0].Multicast(datagrams, size))
        {
            BroadcastOnSpareLink(self, datagrams, size, everywhere);
            return;
        }

        // Send by unicast. This also covers a closed multicast link, when only the spare link knows the peers.
        foreach (uint node in _peers)
        {
            if (node != self)
            {
                SendTo(node, datagrams, size, everywhere);
            }
        }
    }

    /// <summary>Sends over the spare link to the nodes that the multicast does not reach.</summary>
    private void BroadcastOnSpareLink(uint self, ReadOnlySpan<byte> datagrams, int size, bool everywhere)
    {
        if (!HasSpare)
        {
            return;
        }

        var spare = _links[^1];
        foreach (uint node in spare.Peers.Keys)
        {
            if (node != self && _route.AsSpan(0, Monitor.Route(node, everywhere, _route)).Contains(spare.Number))
            {
                spare.SendTo(node, datagrams, size);
            }
        }
    }

    /// <summary>Sends on one link. With <paramref name="whole"/>, the datagram must not be fragmented.</summary>
    public void SendOn(int link, uint node, ReadOnlySpan<byte> datagram, bool whole)
    {
        if (link < _links.Count && whole)
        {
            _links[link].SendWhole(node, datagram);
        }
        else if (link < _links.Count)
        {
            _links[link].SendTo(node, datagram, datagram.Length);
        }
    }

    /// <summary>Passes every waiting datagram to the handler, link by link.</summary>
    public void Drain(LinkHandler feed)
    {
        int budget = MaxDrain;
        for (int i = 0; i < _links.Count; i++)
        {
            _links[i].Drain(_buffer, _unicastBuffer, feed, ref budget);
        }
    }

    /// <summary>Closes all sockets until the next <see cref="Check"/>.</summary>
    public void Release() => _links.ForEach(l => l.Release());

    public void Dispose() => _links.ForEach(l => l.Dispose());

    private void Apply()
    {
        _links.ForEach(l => l.Use(_config, _book));
        _peers = [.. _links.SelectMany(l => l.Peers.Keys).Distinct().Order()];
        _allKnown = _config.Nodes.All(n => n.Addresses.All(a => a.Length == 0 || _book.Find(a) is not null));
        if (_self is not null && !_links.TrueForAll(l => l.IsOpen || l.IsAbsent))
        {
            Check();
        }
    }

    private uint IdOf(UdpAddress address)
    {
        if (address.IsV6)
        {
            return 0;
        }

        if (_config.ClearNodeHighBit)
        {
            return address.Low & 0x7FFF_FFFF;
        }

        return address.Low;
    }

    private void Fault(string text)
    {
        if (text != _lastFault)
        {
            _lastFault = text;
            _log(true, text);
        }
    }

    private static bool Same(string a, string b) => Short(a).Equals(Short(b), StringComparison.OrdinalIgnoreCase);

    private static string Short(string name) => UdpAddress.Parse(name) is not null ? name : name.Split('.')[0];
}
