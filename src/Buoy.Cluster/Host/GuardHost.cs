using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network.Guard;

namespace Buoy.Cluster.Host;

/// <summary>
/// What the daemon does for the guard of addresses: what it is told of the cluster (<see cref="GuardStanding"/>), the
/// stations (<see cref="GuardLink"/>), and what is known of stops.
/// </summary>
internal sealed class GuardHost : IDisposable
{
    private const int LookMs = 250;
    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly GuardStanding _standing;
    private readonly GuardContext _context;
    private readonly GuardLink _link;
    private readonly StationTable _table = new();
    private CibVersion? _told;
    private bool _disposed;

    public GuardHost(
        EventLoop loop, IClusterEngine engine, GuardContext context, ClusterController controller, string stations,
        Action<byte[]> send, Action<string> problem)
    {
        _loop = loop;
        _engine = engine;
        _controller = controller;
        _context = context;
        _standing = new GuardStanding(controller, context, _table);
        _link = new GuardLink(loop, engine, context, _table, _standing.OnStations, Path.GetFullPath(stations),
            () => controller.AllKnow, send, problem);
        context.WasReleased = (resource, ms) => controller.WasReleased(resource, EventLoop.Now, ms);
        Look();
    }

    /// <summary>What asks the other nodes past the ring.</summary>
    public GuardLink Link => _link;

    /// <summary>The addresses that the other nodes reported last, also those of absent nodes.</summary>
    public IEnumerable<System.Net.IPAddress> NodeAddresses => _table.Addresses();

    /// <summary>This node answers for an address now.</summary>
    public bool Speaks => FloatingAddresses.Of(_controller.Cib)
        .Any(f => _context.Holds(System.Net.IPAddress.Parse(f.Address.ToString())));

    public void OnView(ClusterView view)
    {
        _standing.OnView(view);
        _link.TellStations();
    }

    public void OnQuorum(bool quorate) => _standing.OnQuorum(quorate);

    public void OnMessage(uint sender, ReadOnlySpan<byte> message) => _link.OnMessage(sender, message);

    public void Dispose()
    {
        _disposed = true;
        _link.Dispose();
    }

    /// <summary>no-quorum-policy and the balancer's health may change at any time.</summary>
    private void Look()
    {
        if (!_disposed)
        {
            TellRing();
            _standing.Judge();
            _ = _loop.ScheduleAligned(LookMs, Look);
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
