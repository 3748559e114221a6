using System.Net;
using System.Net.Sockets;
using Buoy.Linux;

namespace Buoy.Network;

/// <summary>
/// Reads and changes interfaces, addresses and routes by rtnetlink, in the network namespace in which it was created.
/// The kernel handles a request during the send call, so nothing here waits. Failures throw
/// <see cref="LinuxException"/>.
/// </summary>
public sealed class NetworkStack : IDisposable
{
    private const uint MainTable = 254;
    private const uint LocalTable = 255;
    private const byte Unicast = 1, Local = 2, LinkScope = 253;

    /// <summary>
    /// The metric that distinguishes the routes of <see cref="KeepLocal"/> from the kernel's own. Any number but 0
    /// would do.
    /// </summary>
    internal const uint KeptMetric = 5415;

    /// <summary>
    /// The routing protocol numbers of the kernel's own routes, and of the routes of <see cref="KeepSource"/>.
    /// </summary>
    private const byte KernelProtocol = 2, SourceProtocol = 215;
    private readonly KernelTables _kernel = new();

    public NetworkView View { get; } = NetworkView.Share();

    /// <summary>The floating IPs, so that they can be distinguished from the node's own addresses.</summary>
    public HashSet<IPAddress> Floating { get; } = [];

    /// <summary>
    /// Queries an interface from the kernel directly, because the notification of a carrier change can be a second
    /// late.
    /// </summary>
    public LinkInfo? Link(int index) => _kernel.Get(s => NetlinkCodec.LookupLink(s, index, null)).Link;

    /// <inheritdoc cref="Link(int)"/>
    public LinkInfo? Link(string name) => _kernel.Get(s => NetlinkCodec.LookupLink(s, 0, name)).Link;

    /// <summary>
    /// Returns the most specific directly connected network that covers an address. It gives the interface and prefix
    /// length for that address. The default route and routes through a gateway do not count, because they do not show
    /// where an address belongs.
    /// </summary>
    public RouteInfo? ConnectedRoute(IPAddress address, int? onInterface = null)
    {
        // Look up the adjacent address too, because a local route for the address itself hides the network's route.
        byte[] next = address.GetAddressBytes();
        next[^1] ^= 1;
        var subnets = View.Addresses(static l => l.IsUp && !l.Flags.HasFlag(LinkFlags.Loopback))
            .Select(static e => e.Address).Where(a => a is not { IsIPv4: true, PrefixLength: 32 } && a.Covers(address))
            .Select(static a =>
                new RouteInfo(a.Address, a.PrefixLength, a.Interface, null, MainTable, LinkScope, Unicast, 0));
        return ((RouteInfo?[])[EntryFor(address), EntryFor(new(next))]).Concat(subnets)
            .Where(static r =>
                r is { Table: MainTable, Kind: Unicast, PrefixLength: > 0, Interface: > 0, Gateway: null })
            .Where(r => IsMatch(r!))
            .MaxBy(static r => r!.PrefixLength);

        bool IsMatch(RouteInfo r)
        {
            bool isOnLink = r.Scope == LinkScope || !address.IsIPv4();
            return isOnLink && r.Covers(address) && (onInterface is null || onInterface == r.Interface);
        }
    }

    /// <summary>
    /// Returns the neighbours on an interface, or with 0 on all interfaces. The dump may miss an entry.
    /// </summary>
    public IReadOnlyList<NeighbourInfo> Neighbours(int link = 0)
    {
        List<NeighbourInfo?> all = [];
        int errno = _kernel.Run(s => NetlinkCodec.DumpNeighbours(s, link), m => all.Add(m.Neighbour));
        if (errno != 0)
        {
            throw new LinuxException("RTM_GETNEIGH", errno);
        }

        return [.. all.OfType<NeighbourInfo>()];
    }

    /// <summary>Returns the route that the kernel would take to an address, or null if it is unreachable.</summary>
    public RouteInfo? RouteTo(IPAddress address, IPAddress? source = null, uint mark = 0) =>
        _kernel.Get(s => NetlinkCodec.LookupRoute(s, address, source, mark)).Route;

    /// <summary>Returns the route that the kernel would take to an arbitrary remote client.</summary>
    public RouteInfo? DefaultRoute(AddressFamily family) => RouteTo(AnyClient(family));

    /// <summary>
    /// Returns the gateways that this node reaches through an interface. If there are default gateways in an address
    /// family, only those are returned for it.
    /// </summary>
    public IReadOnlyList<IPAddress> Gateways(int link) =>
        [.. View.Routes().Where(r => r.Gateway is not null && r.Interface == link)
            .GroupBy(static r => r.Destination.AddressFamily)
            .SelectMany(static f => f.GroupBy(static r => r.PrefixLength > 0).MinBy(static g => g.Key)!)
            .Select(static r => r.Gateway!).Except([IPAddress.Any, IPAddress.IPv6Any])];

    /// <summary>Adds an address. Returns false if it already exists with that prefix length.</summary>
    public bool Add(AddressInfo address) =>
        !Do(s => NetlinkCodec.AddAddress(s, address, false), "RTM_NEWADDR", 17);

    /// <summary>
    /// Adds an address or changes its lifetime, and removes all other entries of that address except those on lo.
    /// </summary>
    public void Set(AddressInfo address)
    {
        Do(s => NetlinkCodec.AddAddress(s, address, address.ValidLifetime != AddressInfo.Forever), "RTM_NEWADDR", 17);
        Remove(address, address.Key);
    }

    /// <summary>Removes an address from all interfaces but lo, where LVS real servers keep one.</summary>
    internal void Remove(AddressInfo address, object? but = null) => View.Find(address.Address)
        .FindAll(a => a.Interface > 1 && !a.Key.Equals(but)
            && (!IsOnlyOfItsLink(a) || a.Interface == address.Interface)).ForEach(a => Delete(a));

    /// <summary>
    /// Returns true if an address is unrelated to the same address on another interface. That is so if it is
    /// link-local, or is on a dummy interface that is down, where kube-proxy keeps the addresses of Services.
    /// </summary>
    public bool IsOnlyOfItsLink(AddressInfo a) => a.Address.IsIPv6LinkLocal || (a.PrefixLength is 32 or 128
        && Link(a.Interface) is { IsUp: false } link && link.Flags.HasFlag(LinkFlags.NoArp));

    /// <summary>Adds an address or changes flags and lifetimes of the one that is there.</summary>
    public void Replace(AddressInfo address) =>
        Do(s => NetlinkCodec.AddAddress(s, address, true), "RTM_NEWADDR", 0);

    /// <summary>
    /// Removes an address. Returns false if it did not exist. The other addresses of its subnet stay, even if it was
    /// the primary one.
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
    /// Adds a local route, so that this node accepts packets to an address even if no interface has it. The address's
    /// connections then survive its removal from the interface.
    /// </summary>
    public void KeepLocal(IPAddress address, int link) =>
        AddLocalRoute(address, link, OwnAddress(address, link));

    /// <summary>
    /// Returns the source address from which this node would reach a floating IP on another node, or null if it has
    /// none.
    /// </summary>
    public IPAddress? OwnAddress(IPAddress floating, int link) => View.Addresses(link)
        .Where(a => a.IsIPv4 == floating.IsIPv4() && a.Scope == 0 && !a.Flags.HasFlag(AddressFlags.Tentative)
            && !a.Address.Equals(floating) && !Floating.Contains(a.Address))
        .MinBy(a => (!a.Covers(floating), a.PreferredLifetime == 0, a.Flags.HasFlag(AddressFlags.Secondary)))?.Address;

    /// <summary>
    /// Returns true if another interface has replaced <paramref name="link"/>. That is so if the link has no address of
    /// its own, and either is a port or has lost its former address to another interface. A floating IP on such a link
    /// would add a subnet route that cuts the whole node off.
    /// </summary>
    public bool IsReplaced(LinkInfo link, IPAddress floating, IPAddress? formerOwn = null) =>
        OwnAddress(floating, link.Index) is null && (link.IsPort || (formerOwn is not null
            && View.Find(formerOwn).Exists(a => a.Interface != link.Index && a.Covers(floating))));

    /// <summary>
    /// Makes this node's own connections to one of its addresses use <paramref name="source"/> as their source.
    /// </summary>
    internal void KeepSource(AddressInfo to, IPAddress source)
    {
        // An IPv6 route loses its source address if that is briefly removed, so the route is replaced.
        uint metric = to.IsIPv4 ? 0u : 1u;
        Do(s => NetlinkCodec.LocalRoute(s, to.Address, to.Interface, metric, add: true, source, SourceProtocol),
            "RTM_NEWROUTE", 17);
        if (!to.IsIPv4)
        {
            // Delete the kernel's own local route, because no IPv6 route can take precedence over it. Replacing the
            // address brings the kernel's route back.
            DeleteLocalRoute(to.Address, KernelProtocol);
        }
    }

    /// <summary>
    /// Adds and removes a route to make IPv6 sockets look their route up again. They would otherwise keep their cached
    /// route to an address that has become local, until the main table changes.
    /// </summary>
    internal void RerouteSockets(AddressInfo to)
    {
        AddHostRoute(to.Address, to.Interface, (byte)MainTable, SourceProtocol, KeptMetric);
        DeleteHostRoute(to.Address, (byte)MainTable, SourceProtocol);
    }

    /// <summary>Removes the route of <see cref="KeepSource"/>, even if a previous daemon added it.</summary>
    public void EndSource(IPAddress address) => DeleteLocalRoute(address, SourceProtocol);

    private void AddLocalRoute(IPAddress address, int link, IPAddress? source) =>
        Do(s => NetlinkCodec.LocalRoute(s, address, link, KeptMetric, add: true, source), "RTM_NEWROUTE", 0);

    private void DeleteLocalRoute(IPAddress address, byte protocol) =>
        Do(s => NetlinkCodec.LocalRoute(s, address, 0, 0, add: false, null, protocol), "RTM_DELROUTE", 3);

    /// <summary>
    /// Removes the route of <see cref="KeepLocal"/>, even if a previous daemon added it. Returns false if there was
    /// none.
    /// </summary>
    public bool EndLocal(IPAddress address) =>
        !Do(s => NetlinkCodec.LocalRoute(s, address, 0, KeptMetric, add: false), "RTM_DELROUTE", 3);

    /// <summary>
    /// Returns the addresses that have a route of <see cref="KeepLocal"/>, including those of a previous daemon.
    /// </summary>
    public IReadOnlyList<IPAddress> KeptLocal() =>
        [.. View.Routes().Where(static r => r is { Table: LocalTable, Kind: Local, Metric: KeptMetric })
            .Select(static r => r.Destination)];

    /// <summary>Adds a route to one address, unless it is there.</summary>
    public void AddHostRoute(IPAddress address, int link, byte table, byte protocol, uint metric) =>
        Do(s => NetlinkCodec.HostRoute(s, address, link, table, protocol, metric), "RTM_NEWROUTE", 17);

    /// <summary>Removes one route of <see cref="AddHostRoute"/>. Returns false if there is none.</summary>
    public bool DeleteHostRoute(IPAddress address, byte table, byte protocol) =>
        _kernel.Run(s => NetlinkCodec.HostRoute(s, address, 0, table, protocol, 0)) switch
        {
            0 => true,

            // No such route, no such table, or no IPv6.
            2 or 3 or 95 or 97 => false,
            var errno => throw new LinuxException("RTM_DELROUTE", errno),
        };

    /// <summary>
    /// Returns the Ethernet interfaces with addresses, through which clients behind a router may arrive. The default
    /// route's interface is first.
    /// </summary>
    public IReadOnlyList<LinkInfo> Uplinks(AddressFamily family)
    {
        var addressed = View.Addresses(Announcer.Applies).Where(static e => !e.Address.Address.IsIPv6LinkLocal)
            .Select(static e => e.Link.Index).ToHashSet();
        int? first = EntryFor(AnyClient(family))?.Interface;
        return [.. View.Links().Where(l => Announcer.Applies(l) && (addressed.Contains(l.Index) || l.Index == first))
            .OrderBy(l => (l.Index != first, l.Index))];
    }

    /// <summary>Builds a request from its sequence number and runs it.</summary>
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

    /// <summary>
    /// Returns a documentation address (RFC 5737, RFC 3849) that stands for any client in a route lookup. Nothing is
    /// sent to it.
    /// </summary>
    private static IPAddress AnyClient(AddressFamily family) =>
        IPAddress.Parse(family == AddressFamily.InterNetwork ? "203.0.113.213" : "2001:db8:fa2::1");

    private RouteInfo? EntryFor(IPAddress to) => _kernel.Get(s => NetlinkCodec.LookupRoute(s, to, asEntry: true)).Route;

    /// <summary>
    /// Runs a request. Returns false on success and true if it failed with the errno <paramref name="expected"/>, and
    /// throws for any other errno.
    /// </summary>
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
