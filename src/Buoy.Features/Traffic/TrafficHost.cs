using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network.Floating;
using Buoy.Network.GuardHost;
using Buoy.Network.NodeHealth;
using Buoy.Replication;
using Buoy.Service;

namespace Buoy.Features.Traffic;

/// <summary>Measures the clients of this node's floating IPs, and publishes what they get.</summary>
/// <param name="pollFailing">Returns what fails a part of this node's clients. It is called once a second.</param>
internal sealed class TrafficHost(
    EventLoop loop, AddressNode node, BalancerContext balancers, ClusterController controller, TrafficReports published,
    Func<List<FailingTraffic>> pollFailing, Action<string> problem) : IDaemonPart, IDisposable
{
    /// <summary>
    /// A change of state is sent at once. Changed counters alone wait for NumbersMs, because each message wakes the
    /// ring.
    /// </summary>
    private const int PollMs = 1000, NumbersMs = 5000;
    private const int MaxBans = 64;

    private readonly NodeReports<List<TrafficReport>> _reports = published.Nodes;
    private readonly Dictionary<string, AddressTraffic> _addresses = [];
    private readonly List<SynSample> _samples = [];
    private readonly Queue<IPNetwork> _banned = [];
    private readonly List<(HealthRequirement Need, string? Problem)> _verdicts = [];
    private readonly BalancerChanges _changes = new();
    private HashSet<IPAddress> _sampled = [];
    private (string States, long Numbers, long At) _sent = ("", 0, 0);
    private EventLoop.LoopTimer? _timer;

    public RingMessageKind? Kind => RingMessageKind.Traffic;

    public MembershipReport Report(MembershipReport report) => report with { Traffic = [.. published.All] };

    public void OnView(ClusterView view)
    {
        _reports.OnView(view);
        _timer ??= loop.ScheduleAligned(PollMs, Poll);
    }

    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        try
        {
            if (_reports.OnMessage(sender, message) is { } reports && sender != node.Node)
            {
                reports.ForEach(r => Of(r.Resource).Learn(sender, r, EventLoop.Now));
            }
        }
        catch (JsonException e)
        {
            _reports.Forget(sender);
            problem($"cannot read the client counters of node {sender}: {e.Message}");
        }
    }

    /// <summary>
    /// Stops counting banned clients. One that was the busiest before its ban keeps trying, and its failures are
    /// intended.
    /// </summary>
    public void OnDisconnected(IPNetwork clients)
    {
        _banned.Enqueue(clients);
        if (_banned.Count > MaxBans)
        {
            _banned.Dequeue();
        }
    }

    public void Dispose()
    {
        _timer?.Cancel();
        _samples.ForEach(static s => s.Dispose());
    }

    private AddressTraffic Of(string resource)
    {
        if (!_addresses.TryGetValue(resource, out var traffic))
        {
            traffic = new AddressTraffic(IsImpaired, node.Counting(problem));
            _addresses[resource] = traffic;
        }

        return traffic;
    }

    private bool IsImpaired(uint id) =>
        NodeImpairment.Certain(controller.Cib)
            .Any(l => l.Node == NameOf(id) && !l.IsMinor && l.Kind != NodeImpairment.Clients);

    private void Poll()
    {
        _timer = loop.ScheduleAligned(PollMs, Poll);
        if (!loop.Contain("traffic", Count))
        {
            // Counting has failed. Stale counters must not move a floating IP, or show clients as served.
            _verdicts.AddRange(
                from a in _addresses
                where a.Value.Probation.Rollback is not null
                select (new HealthRequirement(
                    a.Key, HealthRequirement.Clients, $"{a.Value.Probation.Rollback!.Value.Node}"), (string?)null));
            _addresses.Clear();
            node.Health.Clients.Clear();
            Publish([]);
        }

        // These calls run the code of the floating IPs, whose exceptions must not be contained.
        _verdicts.ForEach(v => node.Health.Note(v.Need, v.Problem));
        _verdicts.Clear();
    }

    private void Count()
    {
        balancers.ShareProbes();
        var own = node.Hosts.Where(static h => h.Machine?.Role == AddressRole.Active).ToList();
        var reports = Measure(own);
        var impairments = new Lazy<List<NodeImpairment>>(() => [.. NodeImpairment.Certain(controller.Cib)]);
        foreach (var (resource, traffic) in _addresses)
        {
            if (!reports.TryGetValue(resource, out var report))
            {
                traffic.Leave();
            }

            if (traffic.Probation.IsOpen)
            {
                Judge(resource, traffic.Probation, report, impairments.Value);
            }
        }

        List<TrafficReport> all = [.. reports.Values];
        if (pollFailing() is [_, ..] failing && all.Count > 0)
        {
            all[0] = all[0] with { Failing = failing };
        }

        Publish(all);
    }

    private Dictionary<string, TrafficReport> Measure(List<AddressHost> own)
    {
        var counting = balancers.Processes.Where(static p => p.Value.Ports is not null).ToList();
        var counts = counting.SelectMany(static p => p.Value.Counts).ToLookup(static c => c.At.Address);
        balancers.Processes.Values.ToList().ForEach(static p => p.Counts.Clear());
        var syns = Arrivals(balancers.Setups.Count == 0 ? [] : [.. own.Select(static h => h.Kernel!.Address)])
            .ToLookup(static s => s.To, static s => (s.Flow, s.IsReset));
        var reports = new Dictionary<string, TrafficReport>();
        var evidence = node.Health.Clients;
        evidence.Clear();
        _changes.Poll(
            counting.ConvertAll(static p => p.Value), DateTimeOffset.UtcNow.ToUnixTimeSeconds(), EventLoop.Now);
        bool hasHadClients = _addresses.Values.Any(static a => a.Refusals.HasHadClients);
        foreach (var host in own)
        {
            var address = host.Kernel!.Address;
            var traffic = Of(host.Resource);
            traffic.SetAddress($"{address}");
            var behind = counting.FindAll(p => (node.BalancerOf(host.Resource) ?? p.Key) == p.Key);
            int Mapped(int port) =>
                (host.Kernel as LinuxAddressKernel)?.PortMaps.FirstOrDefault(m => m.Port == port)?.ListenerPort ?? port;
            bool Listens(int port) => behind.Exists(p => p.Value.Ports!.Contains(Mapped(port)));
            IReadOnlyCollection<ushort>? open = null;
            bool IsOpen(int port) => (open ??= OpenPorts(host)).Contains((ushort)Mapped(port));
            bool IsKubernetes(int port) => behind.Exists(p => p.Value.KubernetesPorts.Contains(Mapped(port)));
            var ports = behind.Count == 0 ? null : traffic.Poll(
                Listens, syns[address], counts[address], EventLoop.Now, _changes.HasLostCounts, IsKubernetes);
            var report = new TrafficReport(host.Resource, $"{address}", controller.NodeName, ports,

                // If a balancer has several floating IPs, only the first one reports its backends.
                behind.Where(p => !evidence.ContainsKey(p.Key)).SelectMany(static p => p.Value.Down)
                    .DistinctBy(static d => d.Name).ToDictionary(static d => d.Name, static d => d.IsMissed),
                host.Conflict.Stranger(EventLoop.Now)?.ToString())
            {
                ClientRate = traffic.ClientRate,
                Refusals = ports is null ? null : traffic.Refusals.Poll(ports,
                    new(Listens, IsOpen, hasHadClients, _changes.At), syns[address], counts[address], EventLoop.Now),
            };
            report = LimitCauses.AddTo(report, behind.ConvertAll(static p => p.Value.Limits), Mapped);
            reports[host.Resource] = report;
            evidence[host.Resource] = new(report.IsServed, [.. traffic.Closed.Select(static port => $"{port}")]);
            foreach (var (name, process) in behind)
            {
                evidence[name] = new(report.IsServed || evidence.GetValueOrDefault(name) is { AreServed: true },
                    [.. process.Down.Where(static d => !d.IsEmpty).Where(d => d.IsMissed || (!report.IsServed
                        && report.Ports!.Any(static p => p.State == PortState.NotAnswered))).Select(d => d.Name)]);
            }
        }

        return reports;
    }

    private List<(IPAddress To, Network.Guard.FlowKey Flow, bool IsReset)> Arrivals(HashSet<IPAddress> addresses)
    {
        try
        {
            var arrived = _samples.SelectMany(static s => s.Read()).Where(s => IsClient(s.To, s.Flow)).ToList();
            if (!_sampled.SetEquals(addresses))
            {
                _samples.ForEach(static s => s.Dispose());
                _samples.Clear();
                _sampled = [];
                _samples.AddRange(addresses.GroupBy(static a => a.AddressFamily).Select(static a => new SynSample(a)));
                _sampled = addresses;
            }

            return arrived;
        }
        catch (LinuxException e)
        {
            problem($"cannot count the clients that arrive: {e.Message}");
            return [];
        }
    }

    private IReadOnlyCollection<ushort> OpenPorts(AddressHost host)
    {
        try
        {
            return host.Kernel!.OpenPorts();
        }
        catch (LinuxException e)
        {
            problem($"cannot list the listening sockets: {e.Message}");
            return [];
        }
    }

    private bool IsClient(IPAddress to, Network.Guard.FlowKey flow)
    {
        var probes = balancers.Probes ?? ProbeFlows.None;
        if (_banned.Count == 0 && probes.Targets.Count == 0)
        {
            return true;
        }

        var source = flow.Address(to.AddressFamily == AddressFamily.InterNetwork);
        return !_banned.Any(network => network.Contains(source)) && !probes.Contains(source, new(to, flow.Port));
    }

    private void Judge(string resource, MoveProbation trial, TrafficReport? here, List<NodeImpairment> impairments)
    {
        var before = trial.Rollback;
        bool moves = node.Find(resource)?.Machine is { IsShared: false };
        trial.Poll(here, StateOfNode, EventLoop.Now);
        if ((trial.Rollback ?? before) is { } rollback)
        {
            var (from, port) = rollback;
            var requirement = new HealthRequirement(resource, HealthRequirement.Clients, $"{from}");
            string? failure = trial.Rollback is null
                ? null
                : $"clients of port {port} were served by {NameOf(from)}, and failed after the move to this node";
            _verdicts.Add((requirement, failure));
        }

        (TrafficReport? Report, HashSet<string> Lacks)? StateOfNode(uint id)
        {
            if (!moves || !node.Nodes.Contains(id))
            {
                return null;
            }

            return (_reports.ByNode.GetValueOrDefault(id)?.Find(r => r.Resource == resource),
                [.. impairments.Where(l => l.ServesNobody && l.Node == NameOf(id)).Select(static l => l.Kind)]);
        }
    }

    private string? NameOf(uint id) =>
        StatusWriter.FindNode(controller.Cib.Element("status")!, $"{id}")?.NodeName;

    private void Publish(List<TrafficReport> reports)
    {
        string states = string.Concat(reports.Select(static r =>
            $"{r.Resource} {r.Address} {r.Stranger} {string.Concat(r.Down)} {string.Concat(r.Refusals ?? [])} "
            + $"{string.Concat(r.WithoutPorts ?? [])} {string.Concat(r.Queueing ?? [])} "
            + string.Concat(r.Failing?.Select(static f => $"{f.Kind} {f.Name},") ?? [])
            + string.Concat(r.Ports?.Select(static p =>
                $"{p.Port} {p.State} {p.Accepted > 0} {p.Answered > 0} {p.Drop is null} {p.Limit},") ?? ["-"])));
        long numbers = reports.SelectMany(static r => r.Ports ?? []).Sum(static p => p.Arrived + p.Answered)
            + (long)Math.Ceiling(reports.Sum(static r => r.ClientRate ?? 0));
        bool hasNewNumbers = numbers != _sent.Numbers && EventLoop.Now - _sent.At >= NumbersMs;

        // To a new member, no report says the same as an empty one.
        bool isMissed = _reports.IsDue && reports.Count > 0;
        if ((states != _sent.States || hasNewNumbers || isMissed) && _reports.TrySend(TrafficReports.Bounded(reports)))
        {
            _sent = (states, numbers, EventLoop.Now);
        }
    }
}
