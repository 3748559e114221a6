using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network;
using Buoy.Splice;

namespace Buoy.Features.Protection;

/// <summary>This node's interfaces and routes, as <see cref="SpliceService"/> needs them.</summary>
internal sealed class SpliceNetwork(NetworkStack stack) : ISpliceNetwork
{
    /// <summary>How long a route from the kernel is cached, and how many routes are cached.</summary>
    private const int HoldMs = 1000, MaxCount = 4096;
    private const int Ethernet = 1;
    private readonly Dictionary<(IPAddress Peer, IPAddress Source, uint Mark), RouteInfo?> _known = [];
    private HashSet<int> _ethernet = [];
    private HashSet<IPAddress> _own = [];
    private List<(IPNetwork Subnet, IPAddress Own)> _subnets = [];
    private long _since;

    /// <summary>Loads the BPF programs. Throws <see cref="LinuxException"/> where this node cannot splice.</summary>
    public static SpliceService Open(ISpliceJournal journal, string directory, Action<string> log) =>
        new(SpliceKernel.Open(AllLinks()), new SpliceNetwork(new NetworkStack()), journal, directory, log);

    /// <summary>
    /// Whether a previous daemon left its BPF programs attached. Their connections need the service even if protection
    /// is off.
    /// </summary>
    public static bool IsLeft()
    {
        try
        {
            return SpliceKernel.IsLeft(AllLinks());
        }
        catch (LinuxException)
        {
            // If this fails, no previous daemon could have attached the programs either.
            return false;
        }
    }

    /// <summary>
    /// Returns the listening socket for a balancer that is about to start. A service that is opened later finds it in
    /// the directory.
    /// </summary>
    public static int? SocketForBalancer(SpliceService? service, string directory)
    {
        if (service is null)
        {
            // This connects only to remove the sockets of balancers that have exited.
            BalancerSockets.Connect(directory, static _ => false).ForEach(static b => ControlSocket.Close(b.Fd));
        }

        int? listener = BalancerSockets.Listen(directory);
        service?.FindBalancers();
        return listener;
    }

    /// <inheritdoc/>
    public bool IsNeighbour(IPAddress peer, IPAddress source) => RouteTo(peer, source) is { Gateway: null };

    /// <inheritdoc/>
    public bool RoutesByMark(IPAddress peer, IPAddress source, uint mark) =>
        RouteTo(peer, source) is not { } plain || RouteTo(peer, source, mark) is not { } marked
        || plain.Interface != marked.Interface || !Equals(plain.Gateway, marked.Gateway);

    /// <inheritdoc/>
    public int LinkTo(IPAddress peer, IPAddress source)
    {
        if (_own.Contains(peer))
        {
            return Splice.Links.Loopback;
        }

        if (RouteTo(peer, source) is { } route && _ethernet.Contains(route.Interface))
        {
            return route.Interface;
        }

        return 0;
    }

    /// <summary>
    /// Looks up a route. Linux returns no IPv4 route for a source address that the node does not have, so a passive
    /// node asks with its own address in that subnet.
    /// </summary>
    private RouteInfo? RouteTo(IPAddress peer, IPAddress source, uint mark = 0)
    {
        if (EventLoop.Now - _since > HoldMs || _known.Count > MaxCount)
        {
            _known.Clear();
            _since = EventLoop.Now;
        }

        if (_known.TryGetValue((peer, source, mark), out var route))
        {
            return route;
        }

        route = stack.RouteTo(peer, source, mark) ?? stack.RouteTo(peer, OwnAddressInSubnetOf(source), mark);
        _known[(peer, source, mark)] = route;
        return route;
    }

    private IPAddress? OwnAddressInSubnetOf(IPAddress floating) =>
        _subnets.Find(s => s.Subnet.Contains(floating) && !s.Own.Equals(floating)).Own;

    /// <inheritdoc/>
    public IReadOnlyList<SpliceLink> Links()
    {
        var links = stack.View.Links().Where(static l => l.HardwareType == Ethernet).ToList();
        _ethernet = [.. links.Select(static l => l.Index)];

        // Ports of bonds and bridges, and most containers' interfaces, have at most a link-local address.
        var all = stack.View.Addresses(static l => l.HardwareType == Ethernet && (l.IsUp || Announcer.Applies(l)))
            .Select(static e => e.Address).Where(static a => !a.Address.IsIPv6LinkLocal).ToList();
        var addresses = all.ToLookup(static a => a.Interface, static a => a.Address);
        _subnets = [.. all.Select(static a => (new IPNetwork(a.Address, a.PrefixLength), a.Address))];
        _own = [.. links.Where(Announcer.Applies).SelectMany(l => addresses[l.Index])];
        return [.. links.Where(l => addresses.Contains(l.Index))
            .Select(l => new SpliceLink(l.Index, l.Name, [.. addresses[l.Index]]))];
    }

    private static int[] AllLinks()
    {
        using var own = new NetworkStack();
        return [.. own.View.Links().Where(static l => l.HardwareType == Ethernet).Select(static l => l.Index),
            Splice.Links.Loopback];
    }
}
