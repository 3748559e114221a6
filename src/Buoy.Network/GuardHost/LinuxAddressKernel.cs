using System.Net;
using Buoy.Linux;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.Local;

namespace Buoy.Network.GuardHost;

/// <summary>What a <see cref="LinuxAddressKernel"/> is given.</summary>
public sealed record AddressKernelOptions
{
    /// <summary>Names the rules in the kernel.</summary>
    public required string Resource { get; init; }

    public required LinkInfo Link { get; init; }

    /// <summary>As it is added.</summary>
    public required AddressInfo Address { get; init; }

    /// <summary>Null: the kernel has no nf_tables, and the address's lifetime is its lease.</summary>
    public required NftSession? Session { get; init; }

    public required NetworkStack Stack { get; init; }

    public required SocketTable Sockets { get; init; }

    /// <summary>Adds the address, or changes its lifetimes.</summary>
    public required Action<AddressInfo> Set { get; init; }

    /// <summary>Takes it away, if it is there.</summary>
    public required Action Remove { get; init; }

    /// <summary>Makes an announcer of a packet; it may only announce while the function says so.</summary>
    public required Func<LinkInfo, Func<bool>, byte[], Announcer?> Announce { get; init; }

    public required Func<LinkAddress, bool> IsMember { get; init; }

    /// <summary>Null: this is the only floating IP.</summary>
    public SharedSockets? Shared { get; init; }

    /// <inheritdoc cref="AddressNode.ServesAlone"/>
    public Func<bool> IsAlone { get; init; } = static () => false;

    /// <inheritdoc cref="KernelForwarding.OwnPorts"/>
    public Func<(int First, int Last)?>? OwnPorts { get; init; }

    /// <summary>Whether a balancer has the address behind <c>source</c>.</summary>
    public Func<bool> IsSource { get; init; } = static () => false;

    /// <summary>Null: there is no built-in balancer.</summary>
    public IQuicConnections? Quic { get; init; }

    public AnnounceKind Kind { get; init; }

    /// <summary>Whether the address is to get <see cref="LocalRules"/>.</summary>
    public Func<bool> WantsLocalRules { get; init; } = static () => false;

    public IReadOnlyList<PortMap> PortMaps { get; init; } = [];

    /// <summary>Other containers are clients, and no daemon may follow that would remove the address.</summary>
    public bool IsInContainer { get; init; }

    /// <inheritdoc cref="IAddressKernel.Announcer"/>
    public IAnnouncer? Announcer { get; init; }

    /// <summary>The announcer's own port, which is open on the active node only.</summary>
    public ushort? AnnouncerPort { get; init; }

    /// <summary>Null: packets are forwarded on the segment.</summary>
    public Tunnel? Tunnel { get; init; }
}

/// <summary>A floating IP in Linux: packet sockets, nf_tables, netlink and the socket table.</summary>
public sealed class LinuxAddressKernel : IAddressKernel, ISegmentAddress
{
    private const int LocalRoute = 2, LocalRouteMs = 50;
    private readonly AddressKernelOptions _options;
    private readonly KernelForwarding? _forwarding;
    private readonly SharedSockets _shared;
    private readonly IdleConnections _idle;
    private readonly LastNodeLease? _lastNode;
    private readonly LocalTraffic? _local;
    private GuardWire _wire;
    private AddressHost? _host;
    private IAddressLease? _lease;
    private SegmentSocket.Listener? _listener;
    private bool _areSynsCopied;
    private Announcer? _announcer;

    /// <summary>Probes for this node's own address. Who answers those too is the network, and no owner.</summary>
    private GuardWire? _control;

    public LinuxAddressKernel(EventLoop loop, AddressKernelOptions options)
    {
        (_options, Link) = (options, options.Link);
        _wire = GuardWire.For(Address, Link);
        _shared = options.Shared ?? new(loop, options.Stack, options.Sockets, options.IsMember);
        _forwarding = options.Session is { } session
            ? new KernelForwarding(session, options.Stack, options.Sockets, options.Resource, Address)
            {
                OwnPorts = options.OwnPorts,
                IsSourceOfAll = () => options.Kind == AnnounceKind.Arp
                    && (options.IsSource() || options.Stack.OwnAddress(Address, Link.Index) is null),
                ReadFlows = read => _shared.Reader.Read(Address, flows => () => read(flows.All), Run, isUrgent: true),
                Later = action => loop.Schedule(0, () => Run(action)),
                Prepared = () => _host?.Turn(),
                Peers = () => _host?.Peers.Select(static p => p.Status.Mac) ?? [],
                Entrances = () => (_local!.HasRules ? [LocalRules.Loopback] : (string[])[]).Concat(
                    (options.Kind == AnnounceKind.Route ? options.Stack.Uplinks(Address.AddressFamily) : [])
                    .Select(static l => l.Name)),
            }
            : null;
        _local = options.Session is null ? null : new LocalTraffic(options, options.Session, () => Link);
        _idle = new IdleConnections(loop, options.Sockets);
        _lastNode = options is { Kind: AnnounceKind.Arp, Session: { } rules }
            ? new LastNodeLease(rules, new LastNodeRules(options.Resource, Address), options.IsAlone) : null;
    }

    public LinkInfo Link { get; private set; }

    /// <summary>The address as it is added.</summary>
    public AddressInfo Info => _options.Address;

    public IPAddress Address => Info.Address;

    public LinkAddress Mac => LinkAddress.From(Link.Mac);

    public bool CanBeSilent => _options.Session is not null;

    public bool IsUsable => Link is { IsUp: true, HasCarrier: true };

    public bool HasRules => _lease?.IsThere == true;

    public IAnnouncer? Announcer => _options.Announcer;

    public IReadOnlyList<PortMap> PortMaps => _options.PortMaps;

    /// <summary>This node's own programs can keep their connections when the address comes or goes.</summary>
    public bool CanRouteLocally => _local?.IsPossible == true;

    /// <summary>False: without the floating IP, this node can reach nobody on the interface.</summary>
    public bool HasOwnAddress { get; set; } = true;

    /// <summary>Null: the address is not announced by this node.</summary>
    internal Reminders? Reminders { get; private set; }

    Reminders? ISegmentAddress.Reminders => Reminders;

    internal bool HasTunnel => _options.Tunnel is not null;

    /// <summary>While <see cref="SynCopies"/> reach the other nodes, this daemon need not hear the SYNs.</summary>
    internal void SetSynsCopied(bool areCopied)
    {
        _areSynsCopied = areCopied;
        if (areCopied)
        {
            _shared.Syns(Info.IsIPv4).Remove(Address);
        }
    }

    public void Attach(AddressHost host)
    {
        _host = host;
        _shared.Reader.Add(Address);
    }

    /// <summary>The interface has changed: its MAC address, or it is up again without its routes.</summary>
    public void SetLink(LinkInfo link)
    {
        var before = Mac;
        (Link, _wire) = (link, GuardWire.For(Address, link));
        _host?.Repair();
        OnOwnAddress();
        if (Mac != before)
        {
            _host?.OnGuardEvent(new StationChanged(Mac));
        }
    }

    /// <summary>An own address of the interface has come or gone.</summary>
    public void OnOwnAddress() => Local(static l => l.Update());

    public void Open(long openMs, long leaseMs)
    {
        _listener ??= _options.Kind == AnnounceKind.Arp
            ? _shared.Segment(Link.Index, _wire.Protocol).Listen(Address, _wire, Hear) : null;
        _options.Tunnel?.LimitSegments(Link);
        _lastNode?.Forget();
        if (Info.IsIPv4 && _options.Session is { Rewrites: false })
        {
            // A node that drains must find its clients without claiming the floating IP.
            _options.Stack.AnnouncePrimary(Link.Index);
        }

        if (_lease is not null)
        {
            _lease.Restore(openMs, leaseMs);
            Local(l => l.Lay(leaseMs > 0 ? 0 : openMs));
            return;
        }

        // A previous daemon's drain keeps its rule until the new one replaces it. Without a rule this node would reset
        // the other nodes' connections that pass it.
        if (openMs == 0)
        {
            _forwarding?.Apply(null, Link);
        }

        var own = _options.Stack.KnownAddresses(System.Net.Sockets.AddressFamily.InterNetwork)
            .FirstOrDefault(a => a.Interface == Link.Index && !a.Address.Equals(Address))?.Address;
        _control = own is not null && Info.IsIPv4 ? GuardWire.For(own, Link) : null;
        _lease = _options.Session is { } session
            ? new NftLease(session, _options.Resource, Info, own, openMs, leaseMs, () => _options.Set(Info))
            {
                Relaid = () => Local(static l => l.Lay(0)),
            }
            : new LifetimeLease(_options.Stack, Info, _options.Set);
        Local(l => l.Lay(openMs));
    }

    public void Close()
    {
        CloseSockets();
        _idle.AwaitAll();

        // The kernel answers for every address that a route calls local, and only the rules keep it silent.
        _options.Stack.EndLocal(Address);
        _forwarding?.Apply(null, Link);
        _options.Tunnel?.Close();
        var lease = _lease;
        _lease = null;
        lease?.Lift();
        _local?.Close();
    }

    public void Read()
    {
        _listener?.Socket.Read();
        Hear();
    }

    private void Hear()
    {
        for (int left = _listener?.Packets.Count ?? 0; left > 0 && _listener?.Packets.Count > 0; left--)
        {
            // A member is never ignored: this node's "own" address may be another floating IP that has moved there.
            var (packet, sender) = _listener.Packets.Dequeue();
            if (_wire.Hear(packet) is { } s && (s.Mac != _listener.Socket.Proxy || _options.IsMember(s.Mac)))
            {
                _host?.OnGuardEvent(new Heard(s.Mac == default ? s with { Mac = sender }
                    : s with { IsRelayed = sender != s.Mac && !_options.IsMember(sender) }));
            }
        }
    }

    public string? Send(SightingKind kind, ulong epoch, LinkAddress? to)
    {
        if (kind == SightingKind.Probe && to is null && _control is { } control)
        {
            _listener?.Socket.SendControl(control);
        }

        byte[] packet = _wire.Say(kind, epoch, _host?.CannotServe == true);
        return _listener?.Socket.Send(packet, to?.ToBytes() ?? _wire.Everybody) is { } errno and not 0
            ? new LinuxException("probe", errno).Message : null;
    }

    public void Announce(ulong epoch, Func<bool> may)
    {
        _announcer?.Dispose();
        _announcer = _options.Kind == AnnounceKind.Route && !IsInOwnSubnet() ? null
            : _options.Announce(Link, may, _wire.Say(SightingKind.Claim, epoch));

        // With epoch 0 the address may be another node's, and a cloud's network learns nothing from ARP.
        Reminders = _announcer is { Sent: > 0 } && epoch > 0 && _options.Kind is AnnounceKind.Arp or AnnounceKind.Route
            ? new Reminders(_wire, epoch, may, EventLoop.Now) : null;
    }

    public void PlaceTicket(int ms) => _lease?.PlaceTicket(ms);

    public bool Activate(int ms)
    {
        if (_lease?.Activate(ms) != true)
        {
            return false;
        }

        // A kernel thread adds an IPv6 address's local route a moment later. Until then a neighbour's advertisement is
        // dropped, and the packets that wait for it are a second late.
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
            if (_lease?.Renew(ms, until) != true)
            {
                return false;
            }

            _lastNode?.OnRenewed(ms);
            Local(static l => l.OnRenewed());
            return true;
        }
        catch (LinuxException)
        {
            // The next take says what is wrong.
            return false;
        }
    }

    public void Drop(long openMs)
    {
        _announcer?.Dispose();
        Reminders = null;
        _lease?.Drop(openMs);
        _lastNode?.OnDropped();
        Local(l => l.OnDropped(openMs));
    }

    public void SetAddress(bool isThere)
    {
        if (isThere)
        {
            _options.Set(Info);
            Local(static l => l.KeepSource());
        }
        else
        {
            _options.Remove();
            _lastNode?.End();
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

    public bool PrepareForwarding(bool isWanted) => _forwarding?.Prepare(isWanted, Link) != false;

    public void Forward(ForwardPlan? plan)
    {
        if (_options.Tunnel is { } tunnel && (plan is not null || tunnel.Index is not null))
        {
            tunnel.Connect(Link, _host?.Peers.Select(static p => p.Status.Mac) ?? []);
        }

        // A repair must not make the preparation begin again.
        if (plan is not null || _forwarding?.IsOnlyPreparing != true)
        {
            _forwarding?.Apply(plan, Link, _options.Tunnel?.Index);
        }
    }

    public bool ProbeForwarding(LinkAddress to, FlowKey? sample)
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
        _shared.Reader.Read(Address, flows => () => counted(_options.Quic?.AddTo(flows, Address) ?? flows), Run);

    public IReadOnlyCollection<FlowKey> Established() => Connections().Open;

    public void ReadEstablished(Func<IReadOnlyCollection<FlowKey>, Action> work) =>
        _shared.Reader.Read(Address, flows => work(flows.Open), Run);

    public void AwaitNewClients(Action<IReadOnlyList<FlowKey>> heard) =>
        (_areSynsCopied ? null : _shared.Syns(Info.IsIPv4))?.Await(Address, heard);

    public IReadOnlyCollection<ushort> OpenPorts() =>
        [.. _shared.Reader.OpenPorts(Address).Where(port => port != _options.AnnouncerPort)];

    public void CloseConnections(bool onlyIdle)
    {
        _options.Quic?.Close(Address, onlyIdle);
        _idle.Close(Address, onlyIdle);
    }

    public void HoldResets(uint node, long ms) =>
        (_options.Session is { } session ? _shared.Resets(session, Info.IsIPv4) : null)?.Hold(Address, node, ms);

    public void ResetClients(IEnumerable<FlowKey> flows)
    {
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
        (_options.Shared is null ? _shared : null)?.Dispose();
        _host = null;
        CloseSockets();
        _options.Announcer?.Dispose();
    }

    /// <summary>Clients on the segment find such an address by ARP, whatever the router is told.</summary>
    private bool IsInOwnSubnet() => _host?.Settings is { IsShared: false }
        && _options.Stack.Addresses(Address.AddressFamily).Any(a => a.Interface == Link.Index
            && !a.Address.Equals(Address) && new IPNetwork(a.Address, a.PrefixLength).Contains(Address));

    private void Run(Action action) => _host?.Work.Run(() => _host?.Try("connections", action));

    /// <summary>A failure here is logged, and must not cost the other hosts their floating IP.</summary>
    private void Local(Action<LocalTraffic> step)
    {
        if (_local is { } local)
        {
            _host?.Try("local traffic", () => step(local));
        }
    }

    private void CloseSockets()
    {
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

    public void After(long ms, Action action) => _ = loop.Schedule(Math.Max(0, ms), action);
}
