using System.Net;
using System.Net.Sockets;
using Buoy.Linux;

namespace Buoy.Network;

/// <summary>
/// Interfaces, addresses and routes of the network namespace it was made in, by rtnetlink requests. The kernel answers
/// such a request while it is being sent, so nothing here waits. Failures are <see cref="LinuxException"/>.
/// </summary>
public sealed class NetworkStack : IDisposable
{
    private const uint MainTable = 254;
    private const uint LocalTable = 255;
    private const byte Unicast = 1, Local = 2, LinkScope = 253;

    /// <summary>Tells routes of <see cref="KeepLocal"/> from the kernel's own: any number but 0 would do.</summary>
    private const uint KeptMetric = 5415;

    /// <summary>Of the kernel's own routes, and of those of <see cref="KeepSource"/>.</summary>
    private const byte KernelProtocol = 2, SourceProtocol = 215;
    private readonly NetlinkSocket _socket = NetlinkSocket.Open();
    private readonly byte[] _buffer = new byte[64 * 1024];
    private readonly List<NetlinkMessage> _messages = [];
    private AddressCache? _cache;
    private uint _sequence;

    /// <summary>How many the last answer took, without the one that only ends it.</summary>
    private int _datagrams;

    /// <summary>Tells floating IPs from the node's own addresses.</summary>
    public Func<IPAddress, bool> IsFloating { get; init; } = static _ => false;

    /// <summary>All interfaces.</summary>
    public IReadOnlyList<LinkInfo> Links() =>
        [.. Ask(NetlinkCodec.DumpLinks(++_sequence), "RTM_GETLINK")
            .Where(static m => m.Link is not null).Select(static m => m.Link!)];

    /// <summary>An interface by its name; null: there is none.</summary>
    public LinkInfo? Link(string name) => Links().FirstOrDefault(l => l.Name == name);

    /// <summary>All addresses of a family (unspecified = both).</summary>
    public IReadOnlyList<AddressInfo> Addresses(AddressFamily family = AddressFamily.Unspecified) =>
        [.. Ask(NetlinkCodec.DumpAddresses(++_sequence, family), "RTM_GETADDR")
            .Where(static m => m.Address is not null).Select(static m => m.Address!)];

    /// <summary>Makes <see cref="KnownAddresses"/> cheap, for a caller that changes hundreds of addresses.</summary>
    public void CacheAddresses() => _cache ??= new AddressCache(() => Addresses(AddressFamily.InterNetwork));

    /// <summary>As <see cref="Addresses"/>, but valid only until the next call, and without current lifetimes.
    /// </summary>
    public IReadOnlyList<AddressInfo> KnownAddresses(AddressFamily family) =>
        family == AddressFamily.InterNetwork && _cache is not null ? _cache.Read() : Addresses(family);

    /// <summary>
    /// The most specific unicast route of the main table to a network on the link itself that covers an address: the
    /// interface and prefix length that an address of that network gets. Neither the default route nor one behind a
    /// gateway says where an address belongs.
    /// </summary>
    public RouteInfo? ConnectedRoute(IPAddress address, int? onInterface = null) =>
        Ask(NetlinkCodec.DumpRoutes(++_sequence, address.AddressFamily), "RTM_GETROUTE")
            .Select(static m => m.Route).OfType<RouteInfo>().Where(IsConnected)
            .Where(r => r.Covers(address) && (onInterface is null || r.Interface == onInterface))
            .OrderByDescending(static r => r.PrefixLength).ThenBy(static r => r.Metric).FirstOrDefault();

    /// <summary>A route to a network on the link itself.</summary>
    public static bool IsConnected(RouteInfo r) =>
        r is { Table: MainTable, Kind: Unicast, PrefixLength: > 0, Interface: > 0, Gateway: null }
        && (r.Scope == LinkScope || r.Destination.AddressFamily != AddressFamily.InterNetwork);

    /// <summary>Stations that have answered on any interface. They come and go: one may be missing.</summary>
    public IReadOnlyList<NeighbourInfo> Neighbours() =>
        Run(NetlinkCodec.DumpNeighbours(++_sequence), dump: true) is not 0 and var errno
            ? throw new LinuxException("RTM_GETNEIGH", errno)
            : [.. _messages.Select(static m => m.Neighbour).OfType<NeighbourInfo>()];

    /// <summary>The route that the kernel would take to an address; null: it is unreachable.</summary>
    public RouteInfo? RouteTo(IPAddress address, IPAddress? source = null, uint mark = 0)
    {
        int errno = Run(NetlinkCodec.LookupRoute(++_sequence, address, source, mark), dump: false);
        return errno == 0 ? _messages.FirstOrDefault(static m => m.Route is not null).Route : null;
    }

    /// <summary>The route to any client. An address of RFC 5737 or RFC 3849 stands for one; nothing is sent.</summary>
    public RouteInfo? DefaultRoute(AddressFamily family) =>
        RouteTo(IPAddress.Parse(family == AddressFamily.InterNetwork ? "203.0.113.213" : "2001:db8:fa2::1"));

    /// <summary>The routers that this node reaches through an interface: its default ones, if it has any.</summary>
    public IReadOnlyList<IPAddress> Gateways(int link) =>
        [.. ((AddressFamily[])[AddressFamily.InterNetwork, AddressFamily.InterNetworkV6])
            .SelectMany(family => Ask(NetlinkCodec.DumpRoutes(++_sequence, family), "RTM_GETROUTE")
                .Select(static m => m.Route).Where(r => r is { Gateway: not null } && r.Interface == link)
                .GroupBy(static r => r!.PrefixLength > 0, static r => r!.Gateway).MinBy(static g => g.Key)?.ToList()
                ?? [])
            .OfType<IPAddress>().Except([IPAddress.Any, IPAddress.IPv6Any])];

    /// <summary>Adds an address; false: it is there already with that prefix length.</summary>
    public bool Add(AddressInfo address) =>
        !Do(NetlinkCodec.AddAddress(++_sequence, address, false), "RTM_NEWADDR", 17);

    /// <summary>Adds an address or changes flags and lifetimes of the one that is there.</summary>
    public void Replace(AddressInfo address) =>
        Do(NetlinkCodec.AddAddress(++_sequence, address, true), "RTM_NEWADDR", 0);

    /// <summary>
    /// Removes an address; false: it was not there. Others of its subnet stay, also where it was the primary one.
    /// </summary>
    public bool Delete(AddressInfo address)
    {
        if (address.IsIPv4 && !address.Flags.HasFlag(AddressFlags.Secondary)
            && KnownAddresses(AddressFamily.InterNetwork)
            .Any(a => a.Interface == address.Interface && a.Flags.HasFlag(AddressFlags.Secondary)))
        {
            Do(NetlinkCodec.PromoteSecondaries(++_sequence, address.Interface), "RTM_NEWLINK", 0);
        }

        EndSource(address.Address);
        return !Do(NetlinkCodec.DeleteAddress(++_sequence, address), "RTM_DELADDR", 99);
    }

    /// <summary>
    /// From now on packets to an address are for this node also where no interface has it: connections with it go on
    /// when it is taken off.
    /// </summary>
    public void KeepLocal(IPAddress address, int link) =>
        AddLocalRoute(address, link, OwnAddress(address, link));

    /// <summary>The address from which this node would reach a floating IP on another node; null: it has none.
    /// </summary>
    public IPAddress? OwnAddress(IPAddress floating, int link) => KnownAddresses(floating.AddressFamily)
        .Where(a => a.Interface == link && a.Scope == 0 && !a.Flags.HasFlag(AddressFlags.Tentative))
        .OrderBy(a => (!new IPNetwork(a.Address, a.PrefixLength).Contains(floating), a.PreferredLifetime == 0,
            a.Flags.HasFlag(AddressFlags.Secondary)))
        .FirstOrDefault(a => !a.Address.Equals(floating) && !IsFloating(a.Address))?.Address;

    /// <summary>This node's own connections to one of its addresses come from <paramref name="source"/>.</summary>
    internal void KeepSource(AddressInfo to, IPAddress source)
    {
        // An IPv6 route loses its source when that is away for a moment, so it is replaced.
        uint metric = to.IsIPv4 ? 0u : 1u;
        Do(NetlinkCodec.LocalRoute(++_sequence, to.Address, to.Interface, metric, add: true, source, SourceProtocol),
            "RTM_NEWROUTE", 17);
        if (!to.IsIPv4)
        {
            // No IPv6 route can go before the kernel's own. Replacing the address brings that one back.
            DeleteLocalRoute(to.Address, KernelProtocol);
        }
    }

    /// <summary>IPv6 sockets keep their route to an address that has become local, until the main table changes.
    /// </summary>
    internal void RerouteSockets(AddressInfo to)
    {
        AddHostRoute(to.Address, to.Interface, (byte)MainTable, SourceProtocol, KeptMetric);
        DeleteHostRoute(to.Address, (byte)MainTable, SourceProtocol);
    }

    /// <summary>Ends <see cref="KeepSource"/>, of a previous daemon too.</summary>
    public void EndSource(IPAddress address) => DeleteLocalRoute(address, SourceProtocol);

    private void AddLocalRoute(IPAddress address, int link, IPAddress? source) =>
        Do(NetlinkCodec.LocalRoute(++_sequence, address, link, KeptMetric, add: true, source), "RTM_NEWROUTE", 0);

    private void DeleteLocalRoute(IPAddress address, byte protocol) =>
        Do(NetlinkCodec.LocalRoute(++_sequence, address, 0, 0, add: false, null, protocol), "RTM_DELROUTE", 3);

    /// <summary>Ends <see cref="KeepLocal"/>, of a former daemon too; false: it was not so.</summary>
    public bool EndLocal(IPAddress address) =>
        !Do(NetlinkCodec.LocalRoute(++_sequence, address, 0, KeptMetric, add: false), "RTM_DELROUTE", 3);

    /// <summary>Addresses that are kept by <see cref="KeepLocal"/>, by a former daemon too.</summary>
    public IReadOnlyList<IPAddress> KeptLocal() =>
        [.. ((AddressFamily[])[AddressFamily.InterNetwork, AddressFamily.InterNetworkV6])
            .SelectMany(f => Ask(NetlinkCodec.DumpRoutes(++_sequence, f), "RTM_GETROUTE")
                .Where(static m => m.Route is { Table: LocalTable, Kind: Local, Metric: KeptMetric })
                .Select(static m => m.Route!.Destination).ToList())];

    /// <summary>The routes of all tables.</summary>
    public IReadOnlyList<RouteInfo> Routes() =>
        [.. ((AddressFamily[])[AddressFamily.InterNetwork, AddressFamily.InterNetworkV6])
            .SelectMany(f => Ask(NetlinkCodec.DumpRoutes(++_sequence, f), "RTM_GETROUTE")
                .Select(static m => m.Route).OfType<RouteInfo>().ToList())];

    /// <summary>Adds a route to one address, unless it is there.</summary>
    public void AddHostRoute(IPAddress address, int link, byte table, byte protocol, uint metric) =>
        Do(NetlinkCodec.HostRoute(++_sequence, address, link, table, protocol, metric), "RTM_NEWROUTE", 17);

    /// <summary>Removes one of <see cref="AddHostRoute"/>; false: there is none.</summary>
    public bool DeleteHostRoute(IPAddress address, byte table, byte protocol) =>
        Run(NetlinkCodec.HostRoute(++_sequence, address, 0, table, protocol, 0), dump: false) switch
        {
            0 => true,

            // No such route, no such table, or no IPv6.
            2 or 3 or 95 or 97 => false,
            var errno => throw new LinuxException("RTM_DELROUTE", errno),
        };

    /// <summary>
    /// The Ethernet interfaces with addresses, through which clients behind a router may come. That of the default
    /// route is the first.
    /// </summary>
    public IReadOnlyList<LinkInfo> Uplinks(AddressFamily family)
    {
        var addressed = Addresses().Where(static a => !a.Address.IsIPv6LinkLocal).Select(static a => a.Interface)
            .ToHashSet();
        int? first = Ask(NetlinkCodec.DumpRoutes(++_sequence, family), "RTM_GETROUTE").Select(static m => m.Route)
            .Where(static r => r is { Table: MainTable, Kind: Unicast, PrefixLength: 0 })
            .MinBy(static r => r!.Metric)?.Interface;
        return [.. Links().Where(l => Announcer.Applies(l) && (addressed.Contains(l.Index) || l.Index == first))
            .OrderBy(l => (l.Index != first, l.Index))];
    }

    /// <summary>Carries out a request that is made with its sequence number.</summary>
    internal void Change(Func<uint, byte[]> request, string what) => Do(request(++_sequence), what, 0);

    /// <inheritdoc cref="NetlinkCodec.AnnouncePrimary"/>
    internal void AnnouncePrimary(int link) => Do(NetlinkCodec.AnnouncePrimary(++_sequence, link), "RTM_NEWLINK", 0);

    /// <inheritdoc cref="NetlinkCodec.SetNeighbour"/>
    internal void SetNeighbour(int link, IPAddress address, Guard.LinkAddress? mac) =>
        Do(NetlinkCodec.SetNeighbour(++_sequence, link, address, mac), "neighbour entry", mac is null ? 2 : 0);

    /// <summary>Sets an interface administratively up.</summary>
    public void SetUp(int link) => Do(NetlinkCodec.SetLinkUp(++_sequence, link), "RTM_NEWLINK", 0);

    /// <inheritdoc/>
    public void Dispose()
    {
        _socket.Dispose();
        _cache?.Dispose();
    }

    /// <summary>True: the kernel answered <paramref name="expected"/>; false: it was done.</summary>
    private bool Do(byte[] request, string call, int expected)
    {
        int errno = Run(request, dump: false);
        return errno == 0 ? false : errno == expected ? true : throw new LinuxException(call, errno);
    }

    /// <summary>
    /// A dump. One that something changed during is asked for again, as the kernel wants. One of several datagrams must
    /// say the same twice: the kernel does not mark a change that falls into its last part.
    /// </summary>
    private List<NetlinkMessage> Ask(byte[] request, string call)
    {
        Dictionary<object, NetlinkMessage>? all = null, before = null;
        for (int tries = 1; ; tries++)
        {
            int errno = Run(request, dump: true);
            if (errno != 0)
            {
                throw new LinuxException(call, errno);
            }

            bool interrupted = _messages.Exists(static m => m.Interrupted);
            if (!interrupted && _datagrams <= 1)
            {
                return _messages;
            }

            var now = new Dictionary<object, NetlinkMessage>();
            foreach (var m in _messages)
            {
                if (((object?)m.Link?.Index ?? m.Address?.Place ?? m.Route) is { } key)
                {
                    now[key] = m;
                }
            }

            if (!interrupted && before?.Count == now.Count && now.Keys.All(before.ContainsKey))
            {
                return [.. now.Values];
            }

            before = interrupted ? null : now;
            all ??= [];
            foreach (var (key, m) in now)
            {
                all[key] = m;
            }

            if (tries == NetlinkCodec.DumpTries)
            {
                return [.. all.Values];
            }
        }
    }

    /// <summary>Sends and collects until the acknowledgement, the end of the dump, or a single answer.</summary>
    private int Run(byte[] request, bool dump)
    {
        const int timedOut = 110;
        _messages.Clear();
        _datagrams = 0;
        _socket.Send(request);
        while (true)
        {
            int start = _messages.Count;
            int n = _socket.Receive(_buffer);
            if (n <= 0)
            {
                return timedOut;
            }

            NetlinkCodec.Read(_buffer.AsSpan(0, n), _messages);
            _messages.RemoveAll(m => m.Sequence != _sequence);
            _datagrams += _messages.Count > start && _messages[start].Kind != NetlinkKind.DumpDone ? 1 : 0;
            for (int i = Math.Min(start, _messages.Count); i < _messages.Count; i++)
            {
                var m = _messages[i];
                if (m.Kind == NetlinkKind.Ack)
                {
                    return m.Errno;
                }

                if (m.Kind == NetlinkKind.DumpDone || !dump)
                {
                    return 0;
                }
            }
        }
    }
}
