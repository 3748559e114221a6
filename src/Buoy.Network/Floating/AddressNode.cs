using System.Net;
using Buoy.Network.Guard;
using Buoy.Network.NodeHealth;

namespace Buoy.Network.Floating;

/// <summary>What a floating IP requires of a balancer that the cluster has not started on this node.</summary>
[Flags]
public enum BalancerDemand
{
    None = 0,

    /// <summary>A running balancer must keep running, because it has the address's connections.</summary>
    Keep = 1,

    /// <summary>A balancer must listen, because this node is next in line or has to check the servers.</summary>
    Standby = 2,
}

/// <summary>A floating IP that has moved, and still has connections on its previous node.</summary>
/// <param name="Node">The ID of the node that has the connections.</param>
/// <param name="Answers">True if no successor is ready yet, so that the node still answers ARP for the address.</param>
/// <param name="Clients">The clients' addresses, or a few of them if there are many.</param>
public readonly record struct DrainingAddress(
    string Resource, uint Node, int Connections, long LeftMs, bool Answers, IReadOnlyList<IPAddress> Clients);

/// <summary>
/// The floating IPs of one node, and what they share: the view, the lease and the heartbeats. The daemon reports the
/// cluster's state to it, and the resource agents operate its <see cref="AddressHost"/> objects. It runs on one event
/// loop and does no I/O of its own.
/// </summary>
public sealed partial class AddressNode
{
    private static readonly AddressPlan Unplanned = new(null, true, "its configuration is not known yet", null);
    private readonly Dictionary<string, AddressHost> _hosts = [];
    private readonly Dictionary<uint, AddressHost> _named = [];
    private readonly Dictionary<GuardNotice, long> _counts = [];
    private AddressHost[] _all = [];
    private IAddressClock? _clock;

    /// <summary>A status, a plan or a suspicion has changed.</summary>
    public event Action? Changed;

    /// <summary>Raised when a floating IP's resource is deleted, together with its <see cref="AddressHost"/>.</summary>
    public event Action<string>? Deleted;

    // These collaborators need this object for their own construction, so they register themselves here afterwards. A
    // test can leave any of them out.
    public IAddressCluster? Cluster { get; set; }

    public IAddressQuorum? Quorum { get; set; }

    public IHeartbeatLink? Link { get; set; }

    public IAddressBalancers? Balancers { get; set; }

    public IAddressOperations? Operations { get; set; }

    public IClientStore? Clients { get; set; }

    /// <summary>Gets each failed assertion of a floating IP, after it has been logged.</summary>
    public Action<string>? AssertionFailed { get; set; }

    /// <summary>Returns a report for <see cref="Assertions"/> that logs a failure and has it counted too.</summary>
    public Action<string> Counting(Action<string> log) => text =>
    {
        log(text);
        AssertionFailed?.Invoke(text);
    };

    /// <summary>Id of this node.</summary>
    public uint Node { get; set; }

    public IAddressClock Clock
    {
        get => _clock ?? throw new InvalidOperationException("the floating IPs have no clock yet");
        set
        {
            _clock = value;
            Work = new WorkSlices(value);
        }
    }

    public WorkSlices Work { get; private set; } = null!;

    public IReadOnlyList<AddressHost> Hosts => _all;

    // ── State that the daemon reports ────────────────────────────────────────────────────────────────────────────

    /// <summary>The MAC addresses of the other nodes, including those that are not in the view.</summary>
    public IReadOnlyDictionary<MacAddress, GuardMember> Members { get; private set; } =
        new Dictionary<MacAddress, GuardMember>();

    /// <summary>Ids of the nodes in the view, this one included.</summary>
    public IReadOnlyCollection<uint> Nodes { get; private set; } = [];

    public IReadOnlyDictionary<string, AddressPlan> Plans { get; private set; } = new Dictionary<string, AddressPlan>();

    /// <summary>The ring's sequence number, which increases with each new ring.</summary>
    public ulong Term { get; private set; }

    public int TokenMs { get; set; } = 1000;

    /// <summary>The reason why leases may not be renewed, or null if they may.</summary>
    public string? Denied { get; private set; }

    public PartitionStepDown Yield => field ??= new(this);

    /// <summary>Whether the view has quorum, also where the configuration lets a node serve without it.</summary>
    public bool IsQuorate { get; set; }

    /// <summary>Whether a known node is outside the view.</summary>
    internal bool IsNodeMissing => _isNodeMissing;

    /// <summary>True while the ring's token is overdue.</summary>
    public bool Suspicious { get; private set; }

    /// <summary>A witness decides between this node and the other.</summary>
    public bool HasWitness { get; set; }

    /// <summary>
    /// True if the daemon is exiting cleanly, so that the addresses that it leaves behind are meant to stay in service.
    /// </summary>
    public bool EndsInOrder { get; set; }

    /// <summary>See <see cref="AddressFacts.HasNewMember"/>.</summary>
    public long HasNewMemberUntil { get; set; } = long.MinValue;

    /// <summary>
    /// The counters: how often each guard notice occurred, how many connections are draining here, and how many of the
    /// other nodes' clients are known.
    /// </summary>
    public IEnumerable<KeyValuePair<string, long>> Counters =>
    [
        .. Enum.GetValues<GuardNotice>()
            .Select(n => KeyValuePair.Create("guard." + NoticeNames.Of(n), _counts.GetValueOrDefault(n))),
        new("guard.draining", _all.Sum(static h => h.IsLeaving ? h.Details.Connections : 0)),
        new("guard.known-clients", _all.SelectMany(static h => h.Peers).Sum(static p => p.Clients.Count)),
    ];

    /// <summary>
    /// True if an address was stopped here, and is still served until its successor gets the new clients.
    /// </summary>
    public bool IsHandingOver => Array.Exists(_all, static h => h.IsHandingOver);

    /// <summary>
    /// The interval between one address's non-urgent probes, chosen so that all addresses together send a hundred a
    /// second.
    /// </summary>
    internal int SpacingMs => 10 * _all.Length;

    /// <summary>
    /// The interval at which each address polls the state that changes without an event. With 0, it polls at every
    /// opportunity.
    /// </summary>
    internal int PollMs => _all.Length / TurnTimer.InOneTurn * (_isAlarmed ? 1 : AddressTimes.HeartbeatMs);

    /// <summary>The earliest time for the next datagram that reports new clients.</summary>
    internal long NewClientsAt { get; set; } = PeerContact.Never;

    /// <summary>How often an address has come to this node or left it.</summary>
    internal long Handovers { get; set; }

    /// <summary>
    /// Returns true if no other node could take a floating IP over, and this node needs no lease from another to serve
    /// it.
    /// </summary>
    public bool ServesAlone(string resource) =>
        (Nodes.Count == 1 || PlanOf(resource).HasNoSuccessor) && Denied is null && LeaseUntil() == long.MaxValue;

    /// <summary>True if this node owns any address, even if it is briefly muted.</summary>
    public bool HoldsAny => Array.Exists(_all, static h => h.IsOwn);

    /// <summary>
    /// Returns the <see cref="AddressHost"/> of a resource. If there is none, it creates one that has no address yet.
    /// </summary>
    public AddressHost Host(string resource)
    {
        if (!_hosts.TryGetValue(resource, out var host))
        {
            host = new AddressHost(this, resource);
            _hosts[resource] = host;
            _all = [.. _all, host];
            _named[host.Name] = host;
        }

        return host;
    }

    public long LeaseUntil() => Quorum?.LeaseUntil ?? long.MaxValue;

    public bool RunsElsewhere(string resource) => Quorum?.RunsElsewhere(resource) == true;

    public bool IsMember(MacAddress mac) => Members.ContainsKey(mac);

    public AddressHost? Find(string resource) => _hosts.GetValueOrDefault(resource);

    public bool Holds(IPAddress address) => Array.Exists(_all, h => h.AnswersArp && h.Kernel!.Address.Equals(address));

    /// <summary>The member that serves a resource's address, whatever the cluster has recorded.</summary>
    public uint? ServerOf(string resource)
    {
        if (Find(resource) is not { Machine: null or { IsShared: false } } host)
        {
            return null;
        }

        return host.Peers.Where(static p => p is { IsInView: true, Status.AnswersArp: true })
            .Select(static p => (p.Status.Epoch, p.Node)).Concat(host.AnswersArp ? [(host.Status.Epoch, Node)] : [])
            .OrderByDescending(static s => s.Epoch).Select(static s => (uint?)s.Node).FirstOrDefault();
    }

    /// <summary>
    /// Like <see cref="ServerOf"/>, but returns the successor during a planned move. The previous owner answers ARP
    /// only until the successor requests the address, which can be seconds after the cluster has started the resource
    /// there.
    /// </summary>
    public uint? OwnerOf(string resource)
    {
        if (ServerOf(resource) is not { } server || Find(resource) is not { } host)
        {
            return null;
        }

        var started = host.Peers.Where(static peer => peer is { IsInView: true, Status.IsStarted: true })
            .Select(static peer => peer.Node).ToList();
        if (host.Status.IsStarted)
        {
            started.Add(Node);
        }

        return started is [var only] ? only : server;
    }

    /// <summary>
    /// Returns true if packets for that node's connections arrive at this node and are not forwarded to it.
    /// </summary>
    public bool HasReplaced(uint node, string resource) =>
        Find(resource) is { } host && host.Clients.HasReplaced(host.PeerOf(node));

    public string? BalancerOf(string resource) => PlanOf(resource).Balancer;

    public BalancerDemand DemandOf(string balancer)
    {
        var demand = BalancerDemand.None;
        if (Plans.Values.Any(p =>
            p.Balancer == balancer && p is { HasStandby: true, NotNext: null } or { ChecksServers: true }))
        {
            demand |= BalancerDemand.Standby;
        }

        if (Behind(balancer).Any(static m =>
            m.Drains || m.HasJustArrived || m is { Role: not AddressRole.Passive, IsStarted: false }))
        {
            demand |= BalancerDemand.Keep;
        }

        return demand;
    }

    /// <summary>
    /// Returns true if a floating IP has connections to this balancer on this node, or is getting new ones.
    /// </summary>
    public bool HasClients(string balancer) =>
        Behind(balancer).Any(static m => m.Drains || m.Role == AddressRole.Active);

    /// <summary>Returns true if clients reach this balancer on this node, or may do so in a moment.</summary>
    public bool IsReached(string balancer) =>
        Behind(balancer).Any(static m => m.Role != AddressRole.Passive || m.IsStarted || m.Watch.Suspects);

    /// <summary>Returns the addresses whose connections are draining on any member.</summary>
    public IEnumerable<DrainingAddress> Draining()
    {
        foreach (var host in _all)
        {
            if (host.IsLeaving)
            {
                yield return Report(host, Node, host.Status, host.Details);
            }

            foreach (var peer in host.Peers.Where(static p => p is { IsInView: true, Details.LeftMs: > 0 }
                && (p.Status.Drains || p.Status.Role == AddressRole.Active)))
            {
                yield return Report(host, peer.Node, peer.Status,
                    peer.Details with { LeftMs = Math.Clamp(peer.DrainsUntil - Clock.Now, 0, peer.Details.LeftMs) });
            }
        }

        // A client address that fits into 32 bits is IPv4, because no client has such an IPv6 address (RFC 4291 section
        // 2.5.5.1).
        DrainingAddress Report(AddressHost host, uint node, AddressStatus s, AddressDetails d) => new(
            host.Resource, node, d.Connections, d.LeftMs, !s.Drains && (s.AnswersArp || Denied is null),
            [.. d.Clients.Select(static f => f.Address(v4: f.Client <= uint.MaxValue))]);
    }

    /// <summary>
    /// Returns, for each address, the member that would take over first, and its own estimate of how soon.
    /// </summary>
    public IEnumerable<(string Resource, uint Node, TakeoverEstimate Outlook)> Outlooks() => _all
        .SelectMany(h => h.Peers.Where(static p => p.IsInView).Select(p => (h.Resource, p.Node, p.Details.Outlook))
            .Append((h.Resource, Node, h.Details.Outlook))
            .Where(o => o.Outlook.Ms > 0 && ServerOf(h.Resource) is { } server && server != o.Node)
            .OrderBy(static o => (o.Outlook.Ms, o.Node)).Take(1));

    /// <summary>
    /// Passes a command to a resource that is draining on this node, or with null to all of them. Returns false if none
    /// is draining.
    /// </summary>
    public bool NotifyDraining(string? resource, AddressEvent command)
    {
        var leaving = Array.FindAll(_all, h => h.IsLeaving && (resource is null || h.Resource == resource));
        Array.ForEach(leaving, h => h.Turn(command));
        return leaving.Length > 0;
    }

    /// <summary>Called when the view or the members' MAC addresses have changed.</summary>
    public void SetView(IReadOnlyDictionary<MacAddress, GuardMember> members, ulong term)
    {
        Members = members;
        Term = term;
        _isNodeMissing = members.Values.Any(static m => !m.InView);
        NotifyContext();
        Operations?.OnMembersChanged();
    }

    /// <summary>Sets the nodes that are in the view.</summary>
    /// <param name="leftInOrder">The nodes that have left the view cleanly.</param>
    public void SetNodes(IReadOnlyCollection<uint> nodes, IReadOnlyCollection<uint> leftInOrder)
    {
        Nodes = nodes;
        _sendsStatuses = false;
        _current.IntersectWith(nodes);
        Array.ForEach(_all, h => h.OnView(nodes, leftInOrder));
    }

    public void SetPlans(IReadOnlyDictionary<string, AddressPlan> plans)
    {
        if (plans.Count == Plans.Count && plans.All(p => Plans.TryGetValue(p.Key, out var old) && old == p.Value))
        {
            return;
        }

        foreach (string deleted in Plans.Keys.Except(plans.Keys))
        {
            // An orphan that still runs is stopped by the cluster.
            if (Find(deleted) is { Machine: null or { IsStarted: false } } host)
            {
                host.Remove();
                Clients?.Save(deleted, null, []);
                _hosts.Remove(deleted);
                _named.Remove(host.Name);
                _suspecting.Remove(host);
                _all = [.. _hosts.Values];
                Deleted?.Invoke(deleted);
            }
        }

        Plans = plans;
        StartHeartbeats();
        Turn();
        Changed?.Invoke();
    }

    public void SetDenied(string? denied)
    {
        if (denied != Denied)
        {
            Denied = denied;
            NotifyContext();
        }
    }

    public void SetSuspicious(bool suspicious)
    {
        Suspicious = suspicious;
        Rouse();
        Turn();
    }

    /// <summary>
    /// Called when <see cref="LeaseUntil"/> has changed, so that a lease that is about to expire is renewed at once.
    /// </summary>
    public void NotifyContext() => Array.ForEach(_all, static h => h.NotifyContext());

    /// <summary>
    /// Makes every <see cref="AddressHost"/> process its events and timers, after a change that one of them may be
    /// waiting for.
    /// </summary>
    public void Turn() => Array.ForEach(_all, static h => h.Turn());

    private void Poll() => Array.ForEach(_all, static h => h.Poll());

    internal void OnNotice(string resource, AddressNotice notice)
    {
        if (notice is AddressNotice.GivenBack or AddressNotice.Displaced)
        {
            Clock.After(0, () => Cluster?.OnGivenBack(resource));
        }
    }

    internal void ReportOutage(string resource, long began, long ended) =>
        Clock.After(0, () => Cluster?.NoteOutage(resource, began, ended));

    internal AddressPlan PlanOf(string resource) => Plans.TryGetValue(resource, out var plan) ? plan : Unplanned;

    internal void Count(GuardNotice notice) => _counts[notice] = _counts.GetValueOrDefault(notice) + 1;

    /// <summary>
    /// Returns the state machines of a balancer's addresses. An address without a balancer of its own counts for every
    /// balancer.
    /// </summary>
    private IEnumerable<AddressMachine> Behind(string balancer) => _all
        .Where(h => (PlanOf(h.Resource).Balancer ?? balancer) == balancer).Select(static h => h.Machine)
        .OfType<AddressMachine>();

    /// <summary>Why this node may not take an address over early; null if it may.</summary>
    internal string? Obstacle(AddressPlan plan) => plan.NoEarly ?? plan.NotNext
        ?? (plan.Balancer is { } balancer ? Balancers?.Obstacle(balancer) : null);
}
