using Buoy.Control;
using Buoy.Network.Guard;
using Buoy.Replication;

namespace Buoy.Features.Traffic;

/// <summary>
/// The traffic on the ports of one floating IP. It is measured while the address is on this node, and otherwise taken
/// from other nodes' reports. This class does no I/O.
/// </summary>
/// <param name="isImpaired">
/// Whether a node fails a check. A move away from a healthy node is taken to be the operator's wish.
/// </param>
/// <param name="warn">Logs a failed assertion.</param>
internal sealed class AddressTraffic(Func<uint, bool> isImpaired, Action<string> warn)
{
    /// <summary>Limits the ports that are tracked, because a scanner can try every port of a range.</summary>
    private const int MaxPorts = 256;
    private const int RateSeconds = 60;

    /// <summary>The number of clients accepted in each of the last seconds.</summary>
    private readonly Queue<int> _accepted = [];
    private readonly SortedDictionary<int, PortTraffic> _ports = [];
    private readonly Dictionary<int, (PortReport? Report, long? ServedAt)> _known = [];

    /// <summary>The ports that have responded on any node.</summary>
    private readonly HashSet<int> _responding = [];
    private (uint Node, TrafficReport Report)? _previous;
    private bool _isHere;
    private string? _address;

    public MoveProbation Probation { get; } = new();

    public RefusalWatch Refusals { get; private set; } = new(warn);

    /// <inheritdoc cref="TrafficReport.ClientRate"/>
    public double ClientRate => Math.Round(_accepted.DefaultIfEmpty().Average(), 3);

    /// <summary>
    /// The ports at which clients are not accepted. While no port has had clients yet, any connection attempt counts as
    /// a client.
    /// </summary>
    public IEnumerable<int> Closed => _ports.Where(p => p.Value.State == PortState.NotAccepted
        || (p.Value.IsAsked && !_ports.Values.Any(static any => any.HasHadClients))).Select(static p => p.Key);

    /// <summary>Takes in another node's report.</summary>
    public void Learn(uint node, TrafficReport report, long now)
    {
        SetAddress(report.Address);
        _previous = (node, report);
        NoteResponses(report.Ports ?? []);
        Refusals.Learn(report.Ports ?? [], now);
        foreach (var port in report.Ports ?? [])
        {
            long? servedAt = null;
            if (port.State == PortState.Served)
            {
                servedAt = now;
            }
            else if (!port.IsFailing)
            {
                servedAt = _known.GetValueOrDefault(port.Port).ServedAt;
            }

            _known[port.Port] = (port, servedAt);
        }
    }

    /// <summary>
    /// Forgets all traffic if the resource's address has changed: the old address's clients say nothing about the new
    /// one.
    /// </summary>
    public void SetAddress(string address)
    {
        if (address != _address && _address is not null)
        {
            _ports.Clear();
            _known.Clear();
            _responding.Clear();
            Refusals = new(warn);
        }

        _address = address;
    }

    /// <summary>Called when this node does not have the address.</summary>
    public void Leave()
    {
        _ports.Clear();
        _accepted.Clear();
        _isHere = false;
    }

    /// <summary>
    /// Updates the ports and returns their reports. Called once a second while the address is on this node.
    /// </summary>
    /// <param name="hasLostCounts">Whether a reload has lost a balancer's last counts.</param>
    /// <param name="mustRespond">Whether the configuration shows that a port's clients expect a response.</param>
    public List<PortReport> Poll(Func<int, bool> listens, IEnumerable<(FlowKey Flow, bool IsReset)> syns,
        IEnumerable<ClientCounts> counted, long now, bool hasLostCounts = false, Func<int, bool>? mustRespond = null)
    {
        if (!_isHere && _previous is { } previous && isImpaired(previous.Node))
        {
            var (from, last) = previous;
            Probation.Begin(
                from, _known.Where(k => now - k.Value.ServedAt < MoveProbation.ProbationMs).Select(k => k.Key),
                last.Ports ?? [], now);
        }

        _isHere = true;
        _previous = null;
        var arrived = syns.ToLookup(static s => (int)s.Flow.Port);
        var counts = counted.ToLookup(static c => c.At.Port);
        _ports.Keys.Where(p => !listens(p) && !counts.Contains(p)).ToList().ForEach(p => _ports.Remove(p));
        _responding.RemoveWhere(p => !listens(p));
        foreach (int port in counts.Select(static c => c.Key)
            .Union(_known.Keys.Union(arrived.Select(static a => a.Key)).Where(listens)).Except(_ports.Keys)
            .Take(MaxPorts - _ports.Count).ToList())
        {
            var (known, servedAt) = _known.GetValueOrDefault(port);
            _ports[port] = new(port, known?.Regulars ?? [], known?.Usual ?? default) { AcceptedAt = servedAt };
        }

        _accepted.Enqueue(counts.Sum(static port => port.Sum(static c => c.Accepted)));
        if (_accepted.Count > RateSeconds)
        {
            _accepted.Dequeue();
        }

        foreach (var (port, traffic) in _ports)
        {
            traffic.Responds |= _responding.Contains(port) || mustRespond?.Invoke(port) == true;
            traffic.Poll(arrived[port], [.. counts[port]], now, hasLostCounts);
        }

        var reports = _ports.Values.Where(static p => p.HasHadClients).Select(static p => p.Report).ToList();
        NoteResponses(reports);
        return reports;
    }

    private void NoteResponses(IEnumerable<PortReport> ports) =>
        _responding.UnionWith(ports.Where(static p => p.Answered > 0 || p.Responds == true).Select(static p => p.Port));
}
