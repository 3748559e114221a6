using System.Net;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Cluster.Addresses;

/// <summary>
/// The I/O that all floating IPs share: the heartbeats with their paths, and the files of clients and MAC addresses.
/// </summary>
internal sealed class GuardHost : IDaemonPart, IDisposable, IHeartbeatLink
{
    private const int PathsMs = 1000, CalmPathsMs = 10_000, MaxPathsOfNode = 8;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly AddressNode _context;
    private readonly GuardLink _link;
    private readonly ClientFiles _clients;
    private readonly NodeMacTable _table;
    private UdpAddress[][] _paths = [];
    private (CibVersion? Version, HashSet<IPAddress> Addresses) _floating = (null, []);
    private long _pathsAt = long.MinValue, _heartbeatCount;

    /// <param name="fileProblem">Gets what is wrong with the files of clients and MAC addresses.</param>
    public GuardHost(DaemonContext daemon, NodeMacTable table, Action<string> fileProblem)
    {
        _engine = daemon.Engine;
        _controller = daemon.Controller;
        _context = daemon.Addresses!;
        _table = table;
        _link = new GuardLink(daemon.Loop, _engine, _context, table, Path.Combine(daemon.StateDirectory, "stations"),
            text => Log.Guard(daemon.Logger, text), fileProblem);
        _context.Link = this;
        _context.Clients = _clients = new ClientFiles(
            Path.Combine(daemon.StateDirectory, "clients"), text => daemon.Loop.Post(() => fileProblem(text)));
    }

    /// <summary>The addresses that the other nodes reported last, also those of absent nodes.</summary>
    public IEnumerable<IPAddress> NodeAddresses => _table.Addresses();

    private HashSet<IPAddress> Floating
    {
        get
        {
            var version = _controller.Version with { NumUpdates = 0 };
            if (version != _floating.Version)
            {
                _floating = (version,
                    [.. FloatingAddresses.Of(_controller.Cib).Select(static f => IPAddress.Parse($"{f.Address}"))]);
            }

            return _floating.Addresses;
        }
    }

    public void OnView(ClusterView view)
    {
        _pathsAt = long.MinValue;
        _floating.Version = null;
    }

    public void StoreMacs(string text) => _link.Save(text);

    public void Dispose()
    {
        _link.Dispose();
        foreach (var host in _context.Hosts)
        {
            host.StoreClients();
        }

        _clients.Dispose();
    }

    public void Read() => _link.Read();

    public void ReadNewClients() => _link.ReadNewClients();

    public void Listen(bool isAwaited) => _link.Await(isAwaited);

    public void Ask(MacAddress mac, IPAddress address, Action<bool> answered) => _link.Ask(mac, address, answered);

    public void Send(ReadOnlySpan<byte> datagram)
    {
        FindPaths();

        // The paths take turns while all is well. Each stays in use, and a broken one costs single heartbeats.
        bool takesOne = _context.IsCalm && Heartbeats.Is(datagram);
        if (takesOne)
        {
            _heartbeatCount++;
        }

        foreach (var paths in _paths)
        {
            Span<UdpAddress> chosen = paths;
            if (takesOne)
            {
                chosen = paths.AsSpan((int)(_heartbeatCount % paths.Length), 1);
            }

            foreach (var path in chosen)
            {
                _link.Send(datagram, path);
            }
        }
    }

    /// <summary>
    /// Returns the addresses of the node with this MAC address. Those of that interface come first, because the ring
    /// may use a separate link with little bandwidth.
    /// </summary>
    public IReadOnlyList<IPAddress> PathsTo(MacAddress mac)
    {
        if (_table.Find(mac) is not var (node, own, others))
        {
            return [];
        }

        var ring = _engine.Status.Nodes.Where(n => n.NodeId == node).SelectMany(static n => n.Addresses)
            .Select(static a => IPAddress.TryParse(a, out var ip) ? ip : null).OfType<IPAddress>();
        return [.. own.OrderBy(static a => a.AddressFamily).Concat(ring).Concat(others)
            .Where(a => !a.IsIPv6LinkLocal && !Floating.Contains(a)).Distinct()];
    }

    /// <summary>
    /// Chooses the paths for heartbeats: the ring's links, every network that the nodes share, and the path that routed
    /// clients take. This replaces probing: if the router can reach a node, that node's heartbeats arrive.
    /// </summary>
    private void FindPaths()
    {
        if (EventLoop.Now < _pathsAt + (_context.IsCalm ? CalmPathsMs : PathsMs))
        {
            return;
        }

        _pathsAt = EventLoop.Now;
        var routed = _context.Hosts.Where(static h => h.Settings is { Announce: not AnnounceKind.Arp })
            .SelectMany(static h => h.Peers).DistinctBy(static p => p.Status.Mac)
            .SelectMany(p => PathsTo(p.Status.Mac).Take(1), static (p, address) => (p.Node, Address: address));
        try
        {
            _paths = [.. routed.Union(_link.Addresses(Floating))
                .GroupBy(static p => p.Node, static p => UdpAddress.Of(p.Address))
                .Select(static paths => paths.Take(MaxPathsOfNode).ToArray())];
        }
        catch (LinuxException)
        {
            // Keep the paths that were found last time.
        }
    }
}
