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
    internal const uint KeptMetric = 5415;

    /// <summary>Of the kernel's own routes, and of those of <see cref="KeepSource"/>.</summary>
    private const byte KernelProtocol = 2, SourceProtocol = 215;
    private readonly KernelTables _kernel = new();

    public NetworkView View { get; } = NetworkView.Share();

    /// <summary>Tells floating IPs from the node's own addresses.</summary>
    public HashSet<IPAddress> Floating { get; } = [];

    /// <summary>An interface, as the kernel has it now: a notice of its carrier can be a second late.</summary>
    public LinkInfo? Link(int index) => _kernel.Get(s => NetlinkCodec.LookupLink(s, index, null)).Link;

    /// <inheritdoc cref="Link(int)"/>
    public LinkInfo? Link(string name) => _kernel.Get(s => NetlinkCodec.LookupLink(s, 0, name)).Link;

    /// <summary>
    /// The most specific network on a link itself that covers an address: the interface and prefix length that an
    /// address of that network gets. Neither the default route nor one behind a gateway says where an address belongs.
    /// </summary>
    public RouteInfo? ConnectedRoute(IPAddress address, int? onInterface = null)
    {
        // A local route hides the network's, so the next address is looked up too.
        byte[] next = address.GetAddressBytes();
        next[^1] ^= 1;
        var subnets = View.Addresses(static l => l.IsUp && !l.Flags.HasFlag(LinkFlags.Loopback))
            .Select(static e => e.Address).Where(a => a is not { IsIPv4: true, PrefixLength: 32 } && a.Covers(address))
            .Select(static a =>
                new RouteInfo(a.Address, a.PrefixLength, a.Interface, null, MainTable, LinkScope, Unicast, 0));
        return ((RouteInfo?[])[EntryFor(address), EntryFor(new(next))]).Concat(subnets)
            .Where(r => r is { Table: MainTable, Kind: Unicast, PrefixLength: > 0, Interface: > 0, Gateway: null }
                && (r.Scope == LinkScope || !address.IsIPv4()) && r.Covers(address)
                && (onInterface ?? r.Interface) == r.Interface)
            .MaxBy(static r => r!.PrefixLength);
    }

    /// <summary>Hosts that have responded on an interface, or with 0 on any. One may be missing.</summary>
    public IReadOnlyList<NeighbourInfo> Neighbours(int link = 0)
    {
        List<NeighbourInfo?> all = [];
        if (_kernel.Run(s => NetlinkCodec.DumpNeighbours(s, link), m => all.Add(m.Neighbour)) is not 0 and var errno)
        {
            throw new LinuxException("RTM_GETNEIGH", errno);
        }

        return [.. all.OfType<NeighbourInfo>()];
    }

    /// <summary>The route that the kernel would take to an address; null: it is unreachable.</summary>
    public RouteInfo? RouteTo(IPAddress address, IPAddress? source = null, uint mark = 0) =>
        _kernel.Get(s => NetlinkCodec.LookupRoute(s, address, source, mark)).Route;

    /// <summary>The route to any client.</summary>
    public RouteInfo? DefaultRoute(AddressFamily family) => RouteTo(AnyClient(family));

    /// <summary>The routers that this node reaches through an interface: its default ones, if it has any.</summary>
    public IReadOnlyList<IPAddress> Gateways(int link) =>
        [.. View.Routes().Where(r => r.Gateway is not null && r.Interface == link)
            .GroupBy(static r => r.Destination.AddressFamily)
            .SelectMany(static f => f.GroupBy(static r => r.PrefixLength > 0).MinBy(static g => g.Key)!)
            .Select(static r => r.Gateway!).Except([IPAddress.Any, IPAddress.IPv6Any])];

    /// <summary>Adds an address; false: it is there already with that prefix length.</summary>
    public bool Add(AddressInfo address) =>
        !Do(s => NetlinkCodec.AddAddress(s, address, false), "RTM_NEWADDR", 17);

    /// <summary>Adds an address, or changes its lifetime, and removes its other entries but those on lo.</summary>
    public void Set(AddressInfo address)
    {
        Do(s => NetlinkCodec.AddAddress(s, address, address.ValidLifetime != AddressInfo.Forever), "RTM_NEWADDR", 17);
        Remove(address, address.Place);
    }

    /// <summary>Removes an address from all interfaces but lo, where LVS real servers keep one.</summary>
    internal void Remove(AddressInfo address, object? but = null) => View.Find(address.Address)
        .FindAll(a => a.Interface > 1 && !a.Place.Equals(but)
            && (!IsOnlyOfItsLink(a) || a.Interface == address.Interface)).ForEach(a => Delete(a));

    /// <summary>
    /// The same address on another interface is another one: it is link-local, or on a dummy that is down, where
    /// kube-proxy keeps those of Services.
    /// </summary>
    public bool IsOnlyOfItsLink(AddressInfo a) => a.Address.IsIPv6LinkLocal || (a.PrefixLength is 32 or 128
        && Link(a.Interface) is { IsUp: false } link && link.Flags.HasFlag(LinkFlags.NoArp));

    /// <summary>Adds an address or changes flags and lifetimes of the one that is there.</summary>
    public void Replace(AddressInfo address) =>
        Do(s => NetlinkCodec.AddAddress(s, address, true), "RTM_NEWADDR", 0);

    /// <summary>
    /// Removes an address; false: it was not there. Others of its subnet stay, also where it was the primary one.
    /// </summary>
    public bool Delete(AddressInfo address)
    {
        if (address.IsIPv4 && !address.Flags.HasFlag(AddressFlags.Secondary)
            && View.Addresses(address.Interface)
                .Exists(static a => a.IsIPv4 && a.Flags.HasFlag(AddressFlags.Secondary)))
        {
            Do(s => NetlinkCodec.PromoteSecondaries(s, address.Interface), "RTM_NEWLINK", 0);
        }

        EndSource(address.Address);
        return !Do(s => NetlinkCodec.DeleteAddress(s, address), "RTM_DELADDR", 99);
    }

    /// <summary>
    /// From now on packets to an address are for this node also where no interface has it: connections with it go on
    /// when it is taken off.
    /// </summary>
    public void KeepLocal(IPAddress address, int link) =>
        AddLocalRoute(address, link, OwnAddress(address, link));

    /// <summary>The address from which this node would reach a floating IP on another node; null: it has none.
    /// </summary>
    public IPAddress? OwnAddress(IPAddress floating, int link) => View.Addresses(link)
        .Where(a => a.IsIPv4 == floating.IsIPv4() && a.Scope == 0 && !a.Flags.HasFlag(AddressFlags.Tentative)
            && !a.Address.Equals(floating) && !Floating.Contains(a.Address))
        .MinBy(a => (!a.Covers(floating), a.PreferredLifetime == 0, a.Flags.HasFlag(AddressFlags.Secondary)))?.Address;

    /// <summary>
    /// Whether an interface has handed its work to another one: it has no own address, and it is a port, or its former
    /// address is elsewhere. A floating IP there would bring a subnet route that cuts the whole node off.
    /// </summary>
    public bool IsReplaced(LinkInfo link, IPAddress floating, IPAddress? formerOwn = null) =>
        OwnAddress(floating, link.Index) is null && (link.IsPort || (formerOwn is not null
            && View.Find(formerOwn).Exists(a => a.Interface != link.Index && a.Covers(floating))));

    /// <summary>This node's own connections to one of its addresses come from <paramref name="source"/>.</summary>
    internal void KeepSource(AddressInfo to, IPAddress source)
    {
        // An IPv6 route loses its source when that is away for a moment, so it is replaced.
        uint metric = to.IsIPv4 ? 0u : 1u;
        Do(s => NetlinkCodec.LocalRoute(s, to.Address, to.Interface, metric, add: true, source, SourceProtocol),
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
        Do(s => NetlinkCodec.LocalRoute(s, address, link, KeptMetric, add: true, source), "RTM_NEWROUTE", 0);

    private void DeleteLocalRoute(IPAddress address, byte protocol) =>
        Do(s => NetlinkCodec.LocalRoute(s, address, 0, 0, add: false, null, protocol), "RTM_DELROUTE", 3);

    /// <summary>Ends <see cref="KeepLocal"/>, of a former daemon too; false: it was not so.</summary>
    public bool EndLocal(IPAddress address) =>
        !Do(s => NetlinkCodec.LocalRoute(s, address, 0, KeptMetric, add: false), "RTM_DELROUTE", 3);

    /// <summary>Addresses that are kept by <see cref="KeepLocal"/>, by a former daemon too.</summary>
    public IReadOnlyList<IPAddress> KeptLocal() =>
        [.. View.Routes().Where(static r => r is { Table: LocalTable, Kind: Local, Metric: KeptMetric })
            .Select(static r => r.Destination)];

    /// <summary>Adds a route to one address, unless it is there.</summary>
    public void AddHostRoute(IPAddress address, int link, byte table, byte protocol, uint metric) =>
        Do(s => NetlinkCodec.HostRoute(s, address, link, table, protocol, metric), "RTM_NEWROUTE", 17);

    /// <summary>Removes one of <see cref="AddHostRoute"/>; false: there is none.</summary>
    public bool DeleteHostRoute(IPAddress address, byte table, byte protocol) =>
        _kernel.Run(s => NetlinkCodec.HostRoute(s, address, 0, table, protocol, 0)) switch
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
        var addressed = View.Addresses(Announcer.Applies).Where(static e => !e.Address.Address.IsIPv6LinkLocal)
            .Select(static e => e.Link.Index).ToHashSet();
        int? first = EntryFor(AnyClient(family))?.Interface;
        return [.. View.Links().Where(l => Announcer.Applies(l) && (addressed.Contains(l.Index) || l.Index == first))
            .OrderBy(l => (l.Index != first, l.Index))];
    }

    /// <summary>Carries out a request that is made with its sequence number.</summary>
    internal void Change(Func<uint, byte[]> request, string what) => Do(request, what, 0);

    /// <inheritdoc cref="NetlinkCodec.AnnouncePrimary"/>
    internal void AnnouncePrimary(int link) => Do(s => NetlinkCodec.AnnouncePrimary(s, link), "RTM_NEWLINK", 0);

    /// <inheritdoc cref="NetlinkCodec.SetNeighbour"/>
    internal void SetNeighbour(int link, IPAddress address, Guard.MacAddress? mac) =>
        Do(s => NetlinkCodec.SetNeighbour(s, link, address, mac), "neighbour entry", mac is null ? 2 : 0);

    /// <summary>Sets an interface administratively up.</summary>
    public void SetUp(int link, LinkFlags cleared = default) =>
        Do(s => NetlinkCodec.SetLinkUp(s, link, cleared), "RTM_NEWLINK", 0);

    /// <inheritdoc/>
    public void Dispose()
    {
        _kernel.Dispose();
        View.Release();
    }

    /// <summary>An address of RFC 5737 or RFC 3849 stands for one; nothing is sent.</summary>
    private static IPAddress AnyClient(AddressFamily family) =>
        IPAddress.Parse(family == AddressFamily.InterNetwork ? "203.0.113.213" : "2001:db8:fa2::1");

    private RouteInfo? EntryFor(IPAddress to) => _kernel.Get(s => NetlinkCodec.LookupRoute(s, to, asEntry: true)).Route;

    /// <summary>True: the kernel answered <paramref name="expected"/>; false: it was done.</summary>
    private bool Do(Func<uint, byte[]> request, string call, int expected)
    {
        int errno = _kernel.Run(request);
        if (errno == 0)
        {
            return false;
        }

        if (errno == expected)
        {
            return true;
        }

        throw new LinuxException(call, errno);
    }
}
