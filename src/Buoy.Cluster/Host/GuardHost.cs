using System.Net;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Cluster.Host;

/// <summary>
/// What the daemon does for the guard of addresses: what it is told of the cluster (<see cref="GuardStanding"/>), the
/// stations (<see cref="GuardLink"/>), and the paths of the heartbeats.
/// </summary>
internal sealed class GuardHost : IDisposable
{
    private const int LookMs = 250, PathsMs = 1000, MostPaths = 8;
    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly GuardStanding _standing;
    private readonly AddressNode _context;
    private readonly GuardLink _link;
    private readonly ClientFiles _clients;
    private readonly StationTable _table = new();
    private IReadOnlyList<IPAddress> _paths = [];
    private long _pathsAt;
    private CibVersion? _told;
    private bool _disposed;

    public GuardHost(
        EventLoop loop, IClusterEngine engine, AddressNode context, ClusterController controller,
        ISchedulerSeam scheduler, string stations, Action<byte[]> send, Action<string> problem)
    {
        _loop = loop;
        _engine = engine;
        _controller = controller;
        _context = context;
        _standing = new GuardStanding(controller, context, _table, scheduler, Votes);
        _link = new GuardLink(
            loop, engine, context, _table, _standing.OnStations, Path.GetFullPath(stations), send, problem);
        context.SendHeartbeat = SendHeartbeat;
        context.PathsTo = PathsTo;
        context.Clients = _clients = new ClientFiles(
            Path.GetFullPath(Path.Combine(stations, "..", "clients")), text => loop.Post(() => problem(text)));
        Look();
    }

    /// <summary>The addresses that the other nodes reported last, also those of absent nodes.</summary>
    public IEnumerable<IPAddress> NodeAddresses => _table.Addresses();

    /// <summary>This node answers for an address now.</summary>
    public bool Speaks => _context.Hosts.Any(static h => h.Answers && h.Machine!.IsStarted);

    private IEnumerable<IPAddress> Floating =>
        FloatingAddresses.Of(_controller.Cib).Select(static f => IPAddress.Parse(f.Address.ToString()));

    public void OnView(ClusterView view)
    {
        _standing.OnView(view);
        _link.TellStations();
        _pathsAt = 0;
    }

    public void OnTurn() => _standing.OnTurn();

    public void OnQuorum(bool quorate) => _standing.OnQuorum(quorate);

    public void OnMessage(uint sender, ReadOnlySpan<byte> message) => _link.OnMessage(sender, message);

    public void Dispose()
    {
        _disposed = true;
        _link.Dispose();
        foreach (var host in _context.Hosts)
        {
            host.StoreClients();
        }

        _clients.Dispose();
    }

    /// <summary>no-quorum-policy and the balancer's health may change at any time.</summary>
    private void Look()
    {
        if (!_disposed)
        {
            TellRing();
            _context.TokenMs = _engine.TokenMs;
            _standing.Look();
            _ = _loop.ScheduleAligned(LookMs, Look);
        }
    }

    private RingVotes Votes()
    {
        var s = _engine.Status;
        return new RingVotes(s.Flags.Contains("Qdevice"), node =>
            s.TotalVotes - s.Nodes.Where(n => n.NodeId == node && n.Present).Sum(static n => n.Votes) >= s.Quorum);
    }

    private void SendHeartbeat(ReadOnlySpan<byte> datagram)
    {
        FindPaths();
        foreach (var path in _paths)
        {
            _link.Send(datagram, path);
        }
    }

    /// <summary>The interface's own addresses come first: the ring may have a thin link of its own.</summary>
    private IPAddress[] PathsTo(LinkAddress mac)
    {
        if (_table.Find(mac) is not var (node, own, others))
        {
            return [];
        }

        var ring = _engine.Status.Nodes.Where(n => n.NodeId == node).SelectMany(static n => n.Addresses)
            .Select(static a => IPAddress.TryParse(a, out var ip) ? ip : null).OfType<IPAddress>();
        return [.. own.OrderBy(static a => a.AddressFamily).Concat(ring).Concat(others)
            .Where(static a => !a.IsIPv6LinkLocal).Except(Floating)];
    }

    /// <summary>
    /// Heartbeats take the ring's links, every network that the nodes share, and the way of routed clients. That
    /// stands in for probes: a node that the router reaches is heard.
    /// </summary>
    private void FindPaths()
    {
        if (EventLoop.Now < _pathsAt)
        {
            return;
        }

        _pathsAt = EventLoop.Now + PathsMs;
        var routed = _context.Hosts.Where(static h => h.Settings is { Announce: not AnnounceKind.Arp })
            .SelectMany(static h => h.Peers).SelectMany(p => PathsTo(p.Status.Mac).Take(1));
        try
        {
            _paths = [.. _link.Addresses().Except(Floating).Take(MostPaths).Union(routed)];
        }
        catch (LinuxException)
        {
            // Those of a second ago stay.
        }
    }

    /// <summary>The ring must not stand on an address that moves, and may run over its segment.</summary>
    private void TellRing()
    {
        var version = _controller.Version with { NumUpdates = 0 };
        if (version != _told)
        {
            _told = version;
            _engine.UseFloating(FloatingAddresses.Of(_controller.Cib));
        }
    }
}
