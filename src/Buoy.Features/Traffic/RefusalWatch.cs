using Buoy.Control;
using Buoy.Network.Guard;
using Buoy.Replication;

namespace Buoy.Features.Traffic;

/// <summary>What a <see cref="RefusalWatch"/> needs to know of the balancer and the node.</summary>
/// <param name="Listens">Whether the balancer has a port, on any address.</param>
/// <param name="IsOpen">Whether any program listens on a port of this floating IP.</param>
/// <param name="HasHadClients">Whether any floating IP on any node has had clients.</param>
/// <param name="ChangedAt">See <see cref="RejectionWatch.Poll"/>.</param>
internal sealed record ListenerFacts(
    Func<int, bool> Listens, Func<int, bool> IsOpen, bool HasHadClients, long ChangedAt);

/// <summary>
/// Finds the <see cref="PortRefusal"/>s of one floating IP. Only the status uses them. This class does no I/O.
/// </summary>
/// <param name="warn">Logs a failed assertion.</param>
internal sealed class RefusalWatch(Action<string> warn)
{
    /// <summary>A port that stays closed for this long while another one is served was closed on purpose.</summary>
    private const int IntendedMs = 3_600_000;

    /// <summary>Each port that has had clients on any node, and when it was last reported.</summary>
    private readonly Dictionary<int, (IReadOnlyList<uint> Regulars, long At)> _known = [];
    private readonly SortedDictionary<int, PortTraffic> _closed = [];
    private readonly SortedDictionary<int, RejectionWatch> _rejections = [];
    private readonly UnboundPorts _unbound = new(warn);

    public bool HasHadClients => _known.Count > 0;

    /// <summary>Remembers the ports in a report of this node or of another one.</summary>
    public void Learn(IEnumerable<PortReport> ports, long now)
    {
        foreach (var port in ports)
        {
            _known[port.Port] = (port.Regulars ?? [], now);
        }
    }

    /// <summary>Returns the current refusals. Called once a second while the address is on this node.</summary>
    public List<PortRefusal> Poll(IReadOnlyList<PortReport> ports, ListenerFacts listener,
        IEnumerable<(FlowKey Flow, bool IsReset)> syns, IEnumerable<ClientCounts> counted, long now)
    {
        Learn(ports, now);
        bool isServed = ports.Any(static p => p.State == PortState.Served);
        foreach (var (port, (regulars, at)) in _known.ToList())
        {
            if (listener.Listens(port))
            {
                _closed.Remove(port);
            }
            else if (isServed && now - at > IntendedMs)
            {
                _closed.Remove(port);
                _known.Remove(port);
            }
            else
            {
                _closed.TryAdd(port, new(port, regulars) { AcceptedAt = at });
                _closed[port].Poll(syns.Where(s => s.Flow.Port == port), [], now);
            }
        }

        var counts = counted.ToLookup(static c => c.At.Port, static c => c.Rejections);
        foreach (int port in ports.Select(static p => p.Port).Where(p => counts[p].Any(static c => c.Served > 0)))
        {
            _rejections.TryAdd(port, new());
        }

        foreach (var (port, watch) in _rejections)
        {
            watch.Poll([.. counts[port]], listener.ChangedAt, now);
        }

        List<int> neverOpen = [];
        if (!HasHadClients)
        {
            var arrivals = syns.Where(static s => !s.IsReset).Select(static s => s.Flow);
            neverOpen = _unbound.Poll(arrivals, listener.Listens, listener.HasHadClients, now);
        }

        return
        [
            .. _closed.Where(p => p.Value.State == PortState.NotAccepted && !listener.IsOpen(p.Key))
                .Select(static p => new PortRefusal(p.Key, RefusalKind.Closed)),
            .. neverOpen.Where(p => !listener.IsOpen(p)).Select(static p => new PortRefusal(p, RefusalKind.NeverOpen)),
            .. _rejections.Where(p => p.Value.IsFailing && !ports.Any(known => known.Port == p.Key && known.IsFailing))
                .Select(static p => new PortRefusal(p.Key, RefusalKind.Rejected)),
        ];
    }
}
