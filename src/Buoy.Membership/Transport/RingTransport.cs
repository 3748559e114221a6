using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Membership.Links;

namespace Buoy.Membership.Transport;

/// <summary>
/// All links of one node: multicast with unicast tokens, or unicast to the node list over one to eight links.
/// </summary>
internal sealed class RingTransport : IDisposable
{
    /// <summary>Datagrams fed in one turn; more stay in the kernel's buffer for the next one.</summary>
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

    /// <param name="isFloating">The cluster moves this address.</param>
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

    /// <summary>Called when a datagram may wait.</summary>
    public Action? Readable { get; set; }

    /// <summary>Called when names were resolved, which may have opened a link.</summary>
    public Action? Resolved { get; set; }

    /// <summary>Which links work; runs where there may be several.</summary>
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

    /// <summary>Every link is there and every name is resolved: nothing to check until a send fails.</summary>
    public bool Settled => _allKnown && _links.TrueForAll(l => l.Settled);

    /// <summary>This node listens on a link at least.</summary>
    public bool IsOpen => _links.Exists(l => l.IsOpen);

    /// <summary>
    /// Why this node listens on no configured link, though it has an address there; null where it does, or waits for
    /// one.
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

    /// <summary>This node's addresses on the configured links, open or not. Null: a name is not resolved yet.</summary>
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

    /// <summary>Links are watched by pings.</summary>
    public bool IsMonitored => IsKnet || HasSpare;

    private bool IsKnet => _config.Transport is TransportKind.Knet;

    private bool HasSpare => _config.Links[^1].IsSpare;

    /// <summary>Takes a configuration: links and peers come and go; those that stay go on.</summary>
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
                IsKnet ? config.KnetMtu : config.NetMtu, IsOn);
        }
    }

    /// <summary>
    /// Who has no address on the spare link may be of a version that has none, and answers no ping without knet.
    /// </summary>
    private bool IsOn(uint node, int link) => (IsKnet && !_links[link].IsSpare) || _links[^1].Peers.ContainsKey(node);

    /// <summary>
    /// Who this node is: the node of the list whose address is here, or whose name is this host's; without a list the
    /// id comes from the IPv4 address. Id 0 while that cannot be told yet.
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

    /// <summary>The node of a list that is this host: by an address that is here, else by its name.</summary>
    public NodeSettings? Find(CorosyncConfig config, string hostName)
    {
        var here = Interfaces();
        return config.Nodes.FirstOrDefault(
                n => (UdpAddress.Parse(n.Addresses[0]) ?? _book.Find(n.Addresses[0])) is { } a
                    && UdpLink.IsHere(here, a) && (!a.IsLoopback || Same(n.Name, hostName)))
            ?? config.Nodes.FirstOrDefault(n => Same(n.Name, hostName) || Same(n.Addresses[0], hostName))
            ?? config.Nodes.FirstOrDefault(
                n => UdpAddress.Parse(n.Addresses[0]) is { } a && here.Any(i => i.Address == a));
    }

    /// <summary>Looks up the names that are not known yet.</summary>
    public void Resolve() => _book.Resolve();

    /// <summary>
    /// Opens what can be opened, finds out what is gone, resolves names; cheap enough for every downcheck.
    /// </summary>
    public void Check()
    {
        var self = _self;
        _book.Resolve();
        var here = Interfaces();

        // The spare link may have opened before a name was resolved. Its port is the configured link's.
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
    public bool IsListed(int link, UdpEndpoint from) =>
        !_config.BlockUnlistedIps || (_config.Transport is TransportKind.Multicast && !_links[link].IsSpare)
        || !_allKnown
        || _links[link].IsListed(from);

    /// <summary>Remembers where an authentic datagram of a node came from.</summary>
    public void Learn(int link, uint node, UdpEndpoint from)
    {
        if (link < _links.Count)
        {
            _links[link].Learn(node, from);
        }
    }

    /// <summary>To one node.</summary>
    /// <param name="datagrams">One, or several one after another.</param>
    /// <param name="size">Bytes of each; the last may be shorter.</param>
    /// <param name="everywhere">Over every link, whatever is known of them.</param>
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

    /// <summary>To everybody; otherwise as <see cref="SendTo"/>.</summary>
    public void Broadcast(uint self, ReadOnlySpan<byte> datagrams, int size, bool everywhere)
    {
        if (_links[0].Multicast(datagrams, size))
        {
            BroadcastBeside(self, datagrams, size, everywhere);
            return;
        }

        // Also where the group's link is closed and only the spare one knows who is there.
        foreach (uint node in _peers)
        {
            if (node != self)
            {
                SendTo(node, datagrams, size, everywhere);
            }
        }
    }

    /// <summary>Over the spare link, to whom the group's datagrams do not reach.</summary>
    private void BroadcastBeside(uint self, ReadOnlySpan<byte> datagrams, int size, bool everywhere)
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

    /// <summary>Over one link.</summary>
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

    /// <summary>Hands every waiting datagram over, link by link.</summary>
    public void Drain(LinkHandler feed)
    {
        int budget = MaxDrain;
        for (int i = 0; i < _links.Count; i++)
        {
            _links[i].Drain(_buffer, _unicastBuffer, feed, ref budget);
        }
    }

    /// <summary>Gives all ports back until the next <see cref="Check"/>.</summary>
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
