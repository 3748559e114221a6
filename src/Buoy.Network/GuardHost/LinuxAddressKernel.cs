using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.Local;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>A floating IP in Linux: packet sockets, nf_tables, netlink and the socket table.</summary>
public sealed class LinuxAddressKernel : IAddressKernel, ISegmentAddress, ILeaseOwner, IForwardingOwner
{
    private const int LocalRoute = 2, LocalRouteMs = 50;
    private readonly EventLoop _loop;
    private readonly AddressKernelOptions _options;
    private readonly KernelForwarding? _forwarding;
    private readonly SharedSockets _shared;
    private readonly IdleConnections _idle;
    private readonly LocalTraffic? _local;
    private readonly IAddressLease _lease;
    private GuardWire _wire;
    private AddressHost? _host;
    private SegmentSocket.Listener? _listener;
    private bool _hasForwarded;
    private long _heldUntil, _forwardsUntil;
    private Announcer? _announcer;
    private ClientPacketWatch? _clientPackets;

    /// <summary>
    /// Builds probes for this node's own address. A host that answers those too is an ARP proxy of the network, and not
    /// an owner.
    /// </summary>
    private GuardWire? _control;

    public LinuxAddressKernel(EventLoop loop, AddressKernelOptions options)
    {
        _loop = loop;
        _options = options;
        _shared = options.Shared;
        Link = options.Link;
        _wire = GuardWire.For(Address, Link);
        _idle = new(loop, options.Sockets);
        if (options.Rules is { } rules)
        {
            Lease = new(rules, new(Address, options.Node.Node) { PortMaps = PortMaps }, this);
            _forwarding = new(rules, options.Resource, Address, this);
            _local = new(options, rules, Lease);
        }

        _lease = Lease ?? (IAddressLease)new LifetimeLease(options.Stack, Info);
    }

    public LinkInfo Link { get; private set; }

    /// <summary>The address as it is added.</summary>
    public AddressInfo Info => _options.Address;

    public IPAddress Address => Info.Address;

    public MacAddress Mac => MacAddress.From(Link.Mac);

    public bool CanBeMuted => Lease is { HasFailed: false };

    public bool IsUsable => Link is { IsUp: true, HasCarrier: true };

    /// <inheritdoc cref="NetworkStack.IsReplaced"/>
    public bool IsReplaced => _options.Stack.IsReplaced(Link, Address, Lease?.Rules.Own);

    public bool IsConfigured => !IsReplaced && (!IsCleared || !IsOfNetworkManager());

    private bool IsCleared => !IsUsable || (Lease?.Rules.Own is not null && !_options.Stack.View.Addresses(Link.Index)
        .Exists(a => a.Scope == 0 && !a.Address.Equals(Address) && !_options.Stack.Floating.Contains(a.Address)));

    public bool IsForwardingSettled => _forwarding?.IsSettled != false;

    public IAnnouncer? Announcer => _options.Announcer;

    public IReadOnlyList<PortMap> PortMaps => _options.PortMaps;

    /// <summary>This node's own programs can keep their connections when the address comes or goes.</summary>
    public bool CanRouteLocally => _local?.IsPossible == true;

    /// <summary>False if this node can reach no host on the interface without the floating IP.</summary>
    public bool HasOwnAddress { get; set; } = true;

    /// <summary>Sends the later announcements. Null if this node does not announce the address.</summary>
    internal PeriodicAnnouncer? Reminders { get; private set; }

    PeriodicAnnouncer? ISegmentAddress.Reminders => Reminders;

    internal bool HasTunnel => _options.Tunnel is not null;

    internal KernelLease? Lease { get; }

    /// <summary>
    /// Only an address that is announced by ARP gets the long lease of a lone node. Only another host's probe ends that
    /// lease, and routed addresses get no probes.
    /// </summary>
    bool ILeaseOwner.IsAlone => _options.Kind == AnnounceKind.Arp && _options.Node.ServesAlone(_options.Resource);

    int IForwardingOwner.Exit => _options.Tunnel?.Index ?? Link.Index;

    IEnumerable<int> IForwardingOwner.Entrances
    {
        get
        {
            int[] loopback = _local!.HasRules ? [LocalRules.LoopbackIndex] : [];
            var uplinks = _options.Kind == AnnounceKind.Route ? _options.Stack.Uplinks(Address.AddressFamily) : [];
            return loopback.Concat(uplinks.Take(64).Select(static l => l.Index));
        }
    }

    bool IForwardingOwner.SeesOwnSyns => _options.Kind == AnnounceKind.Arp;

    (int First, int Last)? IForwardingOwner.OwnPorts
    {
        get
        {
            if (_options.Kind == AnnounceKind.Arp && (_options.Agent.IsSource(Address) || Lease!.Rules.Own is null))
            {
                return null;
            }

            return _options.Agent.OwnPorts ?? (0, ushort.MaxValue);
        }
    }

    public IEnumerable<MacAddress> Peers => _host?.Peers.Select(static p => p.Status.Mac) ?? [];

    public void Attach(AddressHost host)
    {
        _host = host;
        _shared.Reader.Add(Address);
        OnOwnAddress();
    }

    /// <summary>
    /// Called when the interface has changed: it has another MAC address, or is up again without its routes.
    /// </summary>
    public void SetLink(LinkInfo link)
    {
        var before = Mac;
        _wire = GuardWire.For(Address, link);
        Link = link;
        _host?.Repair();
        OnOwnAddress();
        if (Mac != before)
        {
            _host?.OnGuardEvent(new MacChanged(Mac));
        }
    }

    /// <summary>Called when one of the node's own addresses was added to the interface or removed from it.</summary>
    public void OnOwnAddress()
    {
        Lease?.Rules = Lease.Rules with { Tunnel = HasTunnel ? new(Link.Mtu, Lease.Rules.Tunnel?.Senders) : null };
        Local(l => l.Update(Link));
    }

    /// <summary>Calls back, now or later, when the address can be opened with its rules.</summary>
    public void WhenInstalled(Action then)
    {
        if (Lease is { IsInstalled: false, HasFailed: false })
        {
            _options.Rules!.Change(then);
            return;
        }

        then();
    }

    public void Open(long openMs, long leaseMs)
    {
        const int notSupported = 95;
        if (_listener is null && _options.Kind == AnnounceKind.Arp)
        {
            _listener = _shared.Segment(Link.Index, _wire.Protocol).Listen(Address, _wire, Receive);
        }

        var trials = _options.Rules?.Trials;
        if (HasTunnel && !Info.IsIPv4 && trials!.IsMissing(RuleFeatures.Mss))
        {
            throw new LinuxException("nf_tables: the tunnel's MSS", notSupported);
        }

        if (PortMaps.Count > 0 && trials?.IsMissing(RuleFeatures.Tproxy) == true)
        {
            _host?.Report("local traffic", $"nf_tables: {PortMap.Parameter} needs the kernel module nft_tproxy");
        }

        if (Info.IsIPv4 && trials is { Rewrites: false })
        {
            // A node that drains must find its clients without claiming the floating IP.
            _options.Stack.AnnouncePrimary(Link.Index);
        }

        // A previous daemon's drain keeps its rule until the new one replaces it. Without a rule this node would reset
        // the other nodes' connections that pass it.
        if (openMs == 0)
        {
            _options.Rules?.Replace(_options.Resource, Address);
        }

        _control = Info.IsIPv4 && _options.Stack.OwnAddress(Address, Link.Index) is { } own
            ? GuardWire.For(own, Link) : null;
        Lease?.Open(drains: openMs > 0, leaseMs);
        OnOwnAddress();
    }

    public void Close()
    {
        CloseSockets();
        _idle.AwaitAll();

        // Remove the local route before the nftables rules. The kernel answers ARP for every address that has a local
        // route, and only the rules keep the address muted.
        _options.Stack.EndLocal(Address);
        _ = _forwarding?.Prepare(null);
        _forwarding?.Apply(null);
        _options.Rules?.Replace(_options.Resource, Address);
        _options.Tunnel?.Close();
        _heldUntil = 0;
        _forwardsUntil = 0;
        _hasForwarded = false;
        _lease.Close();
        _local?.Close();
    }

    public void Read()
    {
        _listener?.Socket.Read();
        Receive();
    }

    private void Receive()
    {
        for (int left = _listener?.Packets.Count ?? 0; left > 0 && _listener?.Packets.Count > 0; left--)
        {
            // A member is never ignored: this node's "own" address may be another floating IP that has moved there.
            var (packet, sender) = _listener.Packets.Dequeue();
            if (_wire.Decode(packet) is { } s && (s.Mac != _listener.Socket.Proxy || _options.Node.IsMember(s.Mac)))
            {
                _host?.OnGuardEvent(new AddressPacketReceived(s.Mac == default
                    ? s with { Mac = sender }
                    : s with { IsRelayed = sender != s.Mac && !_options.Node.IsMember(sender) }));
            }
        }
    }

    public string? Send(AddressPacketKind kind, ulong epoch, MacAddress? to)
    {
        if (kind == AddressPacketKind.Probe && to is null && _control is { } control)
        {
            _listener?.Socket.SendControl(control);
        }

        byte[] packet = _wire.Encode(kind, epoch, _host?.CannotServe == true, OwnStanding());
        if (_listener?.Socket.Send(packet, to?.ToBytes() ?? _wire.Everybody) is { } errno and not 0)
        {
            return new LinuxException("probe", errno).Message;
        }

        return null;
    }

    public void Announce(ulong epoch, Func<bool> may)
    {
        _announcer?.Dispose();
        bool isOnlyRouted = _options.Kind == AnnounceKind.Route && !IsInOwnSubnet();
        byte[] claim = _wire.Encode(AddressPacketKind.Claim, epoch, standing: OwnStanding());
        _announcer = isOnlyRouted ? null : _options.Agent.Announce(_options.Resource, Link, may, claim);

        // With epoch 0 the address may be another node's, and a cloud's network learns nothing from ARP.
        bool repeats = _announcer is { Sent: > 0 } && epoch > 0
            && _options.Kind is AnnounceKind.Arp or AnnounceKind.Route;
        Reminders = repeats ? new PeriodicAnnouncer(_wire, epoch, may, EventLoop.Now, OwnStanding) : null;
    }

    public void PlaceTicket(int ms) => _lease.PlaceTicket(ms);

    public bool Activate(int ms)
    {
        if (!_lease.Activate(ms))
        {
            return false;
        }

        // Wait for an IPv6 address's local route, which a kernel thread adds a moment later. Until then a neighbour's
        // advertisement is dropped, and the packets that wait for that advertisement are a second late.
        long limit = EventLoop.Now + LocalRouteMs;
        while (!Info.IsIPv4 && _options.Stack.RouteTo(Address)?.Kind != LocalRoute && EventLoop.Now < limit)
        {
            Thread.Sleep(1);
        }

        Local(static l => l.OnActivated());
        return true;
    }

    public bool Renew(int ms, long until)
    {
        try
        {
            if (!_lease.Renew(ms, until))
            {
                return false;
            }

            Local(static l => l.OnRenewed());
            return true;
        }
        catch (LinuxException)
        {
            // The next attempt to take the address reports the error.
            return false;
        }
    }

    public void Drop(long openMs)
    {
        _announcer?.Dispose();
        Reminders = null;
        _lease.Drop(drains: openMs > 0);
        Local(static l => l.OnDropped());
    }

    public void SetAddress(bool isThere)
    {
        if (isThere && !IsReplaced)
        {
            _options.Stack.Set(Info);
            Local(static l => l.KeepSource());
        }
        else
        {
            _options.Stack.Remove(Info);
            Lease?.Set(LeaseState.KeepsAlone, false);
        }
    }

    public void SetLocal(bool isLocal)
    {
        if (isLocal)
        {
            _options.Stack.KeepLocal(Address, Link.Index);
        }
        else
        {
            _options.Stack.EndLocal(Address);
        }
    }

    public bool PrepareForwarding(ForwardPlan? drain)
    {
        if (drain is not null && _forwarding?.Rules is null)
        {
            ConnectTunnel();
        }

        return _forwarding?.Prepare(drain) != false;
    }

    public void Forward(ForwardPlan? plan)
    {
        if (plan is not null || _options.Tunnel?.Index is not null)
        {
            ConnectTunnel();
        }

        _forwarding?.Apply(plan);
        FollowForwarding();
    }

    public bool ProbeForwarding(MacAddress to, FlowKey? sample)
    {
        if (_forwarding is null)
        {
            return false;
        }

        bool hasReturned = _forwarding.HasReturned(to);
        var prober = _shared.Sender(
            _wire.Protocol == PacketSocket.ProtocolIPv6 ? PacketSocket.ProtocolIPv6 : PacketSocket.ProtocolIPv4);
        _ = prober.Send(_forwarding.Probe(sample), to.ToBytes(), _options.Tunnel?.Index ?? Link.Index);
        return hasReturned;
    }

    public void AskNeighbours() => _shared.Neighbours.Ask(Link, _host!);

    public SocketFlows Connections() => _options.Sockets.Flows(Address);

    public void CountConnections(Action<SocketFlows> counted) =>
        _shared.Reader.Read(Address, flows => () => counted(_options.Agent.Quic?.AddTo(flows, Address) ?? flows), Run);

    public IReadOnlyCollection<FlowKey> Established() => Connections().Open;

    public void ReadEstablished(Func<IReadOnlyCollection<FlowKey>, Action> work) =>
        _shared.Reader.ReadOpen(Address, flows => work(flows.Open), Run);

    public void AwaitNewClients(Action<IReadOnlyList<FlowKey>> received) =>
        _shared.Syns(Info.IsIPv4).Await(Address, received);

    public bool TakeClientPackets()
    {
        // The packets of a routed address arrive at any interface.
        int link = _options.Kind == AnnounceKind.Route ? 0 : Link.Index;
        var watch = _shared.ClientPackets(link, Info.IsIPv4);
        if (watch != _clientPackets)
        {
            IgnoreClientPackets();
            _clientPackets = watch;
        }

        return watch.Take(Address, EventLoop.Now);
    }

    public void IgnoreClientPackets() => _clientPackets?.Remove(Address);

    public IReadOnlyCollection<ushort> OpenPorts() =>
        [.. _shared.Reader.OpenPorts(Address).Where(port => port != _options.AnnouncerPort)];

    public void CloseConnections(bool onlyIdle)
    {
        _options.Agent.Quic?.Close(Address, onlyIdle);
        _idle.Close(Address, onlyIdle);
    }

    public void HoldResets(long ms)
    {
        _heldUntil = FollowAfter(ms);
        FollowForwarding();
    }

    public void ResetClients(IEnumerable<FlowKey> flows)
    {
        FollowForwarding();
        using var socket = new RawSocket(Address);
        bool v4 = _wire.Protocol == PacketSocket.ProtocolArp;
        foreach (var flow in flows)
        {
            _options.Sockets.EndTimeWait(Address, flow, Link.Index);
            _ = socket.Provoke(flow.Port, flow.Address(v4), flow.ClientPort);
            _ = socket.Provoke(flow.Port, flow.Address(v4), flow.ClientPort, withSyn: true);
        }
    }

    public void ProbeClients(IEnumerable<FlowKey> flows)
    {
        using var socket = new RawSocket(Address, inbound: true);
        bool v4 = _wire.Protocol == PacketSocket.ProtocolArp;
        foreach (var flow in flows)
        {
            _ = socket.Provoke(flow.Port, flow.Address(v4), flow.ClientPort);
        }
    }

    /// <summary>Leaves address, route and rules as they are.</summary>
    public void Dispose()
    {
        _shared.Neighbours.Leave(Link, _host!);
        _shared.Reader.Remove(Address);
        Lease?.Leave();
        _host = null;
        CloseSockets();
        _options.Announcer?.Dispose();
    }

    void ILeaseOwner.OnRulesRestored() => _host?.OnGuardEvent(new RulesRestored());

    void ILeaseOwner.OnRulesFailed(string why) => _host?.Report("rules", why);

    void IForwardingOwner.ReadFlows(Action<IReadOnlyList<FlowKey>> read) =>
        _shared.Reader.Read(Address, flows => () => read(flows.All), Run, isUrgent: true);

    void IForwardingOwner.OnForwarding(string? error)
    {
        if (error is not null)
        {
            _host?.Report("forwarding", error);
        }

        if (_host?.Machine is { Drains: true })
        {
            Lease!.Repeat();
        }

        FollowForwarding();
        _host?.Turn();
    }

    /// <summary>
    /// Updates the lease's state to match the forwarding. Packets that a rule is about to forward get no reset, because
    /// their clients retransmit them.
    /// </summary>
    private void FollowForwarding() => _host?.Try("forwarding", () =>
    {
        bool forwards = _forwarding?.Rules is not null;
        if (_hasForwarded && !forwards)
        {
            _forwardsUntil = FollowAfter(AddressTimes.LastPacketsMs);
        }

        _hasForwarded = forwards;
        Lease?.Set(LeaseState.Forwards, forwards || EventLoop.Now < _forwardsUntil);
        Lease?.Set(LeaseState.Held, EventLoop.Now < _heldUntil
            || _forwarding is { IsSettled: false, Rules.Forward.Plan.Next: not null });
    });

    private long FollowAfter(long ms)
    {
        long at = EventLoop.Now + ms;
        _loop.Schedule(ms, FollowForwarding);
        return at;
    }

    private void ConnectTunnel() => _options.Tunnel?.Connect(Link,
        [.. Peers.Distinct().Select(mac => (mac, _options.Node.Link?.PathsTo(mac) ?? []))], _options.Rules!, Lease!);

    /// <summary>
    /// Returns whether the address is in one of the interface's own subnets. Clients on the segment then find it by
    /// ARP, whatever route is announced.
    /// </summary>
    private bool IsInOwnSubnet() => _host?.Machine is { IsShared: false }
        && _options.Stack.View.Addresses(Link.Index).Exists(a => !a.Address.Equals(Address) && a.Covers(Address));

    private bool IsOfNetworkManager()
    {
        try
        {
            return File.ReadLines($"/run/NetworkManager/devices/{Link.Index}").Contains("managed=true");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private void Run(Action action) => _host?.Work.Run(() => _host?.Try("connections", action));

    /// <summary>
    /// Runs a step for this node's local traffic. A failure is only logged, because it must not take the floating IP
    /// away from other hosts.
    /// </summary>
    private void Local(Action<LocalTraffic> step)
    {
        if (_local is { } local)
        {
            _host?.Try("local traffic", () => step(local));
        }
    }

    private Standing OwnStanding() => _host?.Standing ?? Standing.Unknown;

    private void CloseSockets()
    {
        IgnoreClientPackets();
        _announcer?.Dispose();
        _shared.Syns(Info.IsIPv4).Remove(Address);
        _listener?.Dispose();
        _listener = null;
    }
}

/// <summary>The daemon's loop as the floating IPs' clock.</summary>
public sealed class LoopClock(EventLoop loop) : IAddressClock
{
    public long Now => EventLoop.Now;

    public ILoopTimer Schedule(long ms, Action action) => loop.Schedule(ms, action);
}
