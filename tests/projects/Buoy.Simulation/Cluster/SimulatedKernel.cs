using System.Net;
using Buoy.Network;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// What a machine's kernel has of the floating IP: address, lease, forwarding rule and connections. It outlives the
/// daemon. The product's <see cref="AddressHost"/> operates it.
/// </summary>
internal sealed class SimulatedKernel(Machine machine) : IAddressKernel, ISegmentAddress, ISplicedDrain
{
    private const ushort Port = 6443;
    private readonly Queue<AddressPacket> _inbox = new();
    private readonly HashSet<MacAddress> _returned = [];
    private AddressHost? _host;
    private SimulatedDaemon? _daemon;
    private Action<IReadOnlyList<FlowKey>>? _awaitsClients;
    private Queue<FlowKey>? _syns;
    private long _ticketUntil, _leaseUntil, _openUntil, _resetsFrom;
    private bool _isLocal, _listens, _watchesPackets, _hasPacket;
    private int _announcement;

    public Machine Machine => machine;

    public IPAddress Address { get; } = IPAddress.Parse("192.0.2.20");

    public MacAddress Mac => machine.Mac;

    public LinkInfo Link { get; } = new(2, "eth0", LinkFlags.Up | LinkFlags.LowerUp, 1500, 1, machine.Mac.ToBytes());

    public GuardWire Wire => field ??= GuardWire.For(Address, Link);

    public bool HasOwnAddress { get; set; }

    public PeriodicAnnouncer? Reminders { get; private set; }

    public bool CanBeMuted => true;

    public bool IsUsable => true;

    public bool HasRules { get; private set; }

    public bool HasAddress { get; private set; }

    public IAnnouncer? Announcer { get; set; }

    public ForwardPlan? Plan { get; private set; }

    /// <summary>The clients' connections that have sockets here.</summary>
    public HashSet<int> Sockets { get; } = [];

    /// <summary>
    /// The table of protected connections: it forwards their packets wherever they began. This and
    /// <see cref="Replicate"/> stand in for the BPF programs and their service, which need a real kernel.
    /// </summary>
    public HashSet<int> Records { get; } = [];

    /// <summary>The product has said that the protected connections are this node's.</summary>
    public bool OwnsRecords
    {
        get;
        set => (field, OwnsSince) = (value, Now);
    }

    public long OwnsSince { get; private set; }

    /// <summary>When it answered for the address, without the seams of renewals.</summary>
    public List<(long From, long To)> Spoken { get; } = [];

    public bool Speaks => (HasAddress || _isLocal) && (!HasRules || Now < _leaseUntil);

    /// <summary>Packets to the address reach its TCP.</summary>
    public bool Receives => (HasAddress || _isLocal) && (!HasRules || Now < _openUntil);

    public bool HoldsResets => Now < _resetsFrom;

    private ClusterWorld World => machine.World;

    private long Now => machine.World.Now;

    public void Attach(AddressHost host) => (_host, _daemon) = (host, machine.Daemon);

    public void Dispose()
    {
        (_host, _daemon, _listens, Reminders) = (null, null, false, null);
        IgnoreClientPackets();
        (_awaitsClients, _syns) = (null, null);
        _inbox.Clear();
    }

    /// <summary>The power goes.</summary>
    public void Clear()
    {
        Dispose();
        (HasAddress, _isLocal, HasRules, Plan) = (false, false, false, null);
        SetLease(0, 0);
        World.Segment.End(this, "its machine is off");
        Sockets.Clear();
        Records.Clear();
    }

    /// <summary>The members of the view get these records.</summary>
    public void Replicate(int[] connections)
    {
        foreach (var to in World.Machines.Where(m => m != machine && machine.Daemon!.Context.Nodes.Contains(m.Id)))
        {
            to.Daemon?.After(2, () => to.Kernel.Records.UnionWith(connections.Where(World.Segment.IsOpen)));
        }
    }

    IReadOnlyList<FlowKey> ISplicedDrain.Of(IPAddress address) => [];

    IReadOnlyCollection<FlowKey> ISplicedDrain.Known(IPAddress address) => [.. Records.Select(Flow)];

    IEnumerable<FlowKey> ISplicedDrain.Current(IPAddress address) => Records.Select(Flow);

    void ISplicedDrain.Close(IPAddress address, bool onlyIdle)
    {
    }

    public void Open(long openMs, long leaseMs)
    {
        (Plan, HasRules, _listens, _ticketUntil) = (_listens ? Plan : null, true, true, 0);
        SetLease(leaseMs, Math.Max(openMs, leaseMs));
    }

    public void Close()
    {
        (_isLocal, HasRules, Plan, _listens) = (false, false, null, false);
        (_awaitsClients, _syns) = (null, null);
        SetLease(0, 0);
    }

    /// <summary>A client connects.</summary>
    public void Accept(int connection)
    {
        Sockets.Add(connection);
        _syns?.Enqueue(Flow(connection));
        _daemon?.After(0, ReadSyns);
    }

    public void AwaitNewClients(Action<IReadOnlyList<FlowKey>> heard)
    {
        (_awaitsClients, _syns) = (heard, _syns ?? []);
        if (_syns.Count > 0)
        {
            _daemon!.After(0, ReadSyns);
        }
    }

    /// <summary>A packet about the address arrives.</summary>
    public void Hear(AddressPacket sighting)
    {
        if (_listens)
        {
            _inbox.Enqueue(sighting);
            _daemon!.After(0, Read);
        }
    }

    public void Read()
    {
        while (_inbox.TryDequeue(out var sighting))
        {
            _host?.OnGuardEvent(new AddressPacketReceived(sighting));
        }
    }

    public string? Send(AddressPacketKind kind, ulong epoch, MacAddress? to)
    {
        if (Announcer is null && (kind == AddressPacketKind.Claim || !_daemon!.Has(ClusterMutation.NeverProbes)))
        {
            byte[] packet = Wire.Encode(kind, epoch, _host?.CannotServe == true, OwnStanding());
            World.Segment.Send(this, Wire.Decode(packet)!.Value, to);
        }

        return null;
    }

    public void Announce(ulong epoch, Func<bool> may)
    {
        int announcement = ++_announcement;
        Reminders = Announcer is null && epoch > 0 ? new PeriodicAnnouncer(Wire, epoch, may, Now, OwnStanding) : null;
        _ = Send(AddressPacketKind.Claim, epoch, null);
        for (int i = 1; AnnouncementSchedule.Offset(i, 6, 0) is { } offset; i++)
        {
            _daemon!.After(offset, () => _ = announcement == _announcement && may()
                ? Send(AddressPacketKind.Claim, epoch, null) : null);
        }
    }

    public void PlaceTicket(int ms) => _ticketUntil = Now + ms;

    public bool Activate(int ms)
    {
        HasAddress = true;
        if (Now >= _ticketUntil)
        {
            return false;
        }

        _ticketUntil = 0;
        SetLease(ms, ms);
        return true;
    }

    public bool Renew(int ms, long until)
    {
        long left = Math.Min(ms, until - Now);
        if (Now >= _leaseUntil || left <= 0)
        {
            return false;
        }

        SetLease(left, left);
        return true;
    }

    public void Drop(long openMs)
    {
        (_ticketUntil, Reminders) = (0, null);
        SetLease(0, openMs);
    }

    public void SetAddress(bool isThere)
    {
        HasAddress = isThere;
        NoteSpoken();
    }

    public void SetLocal(bool isLocal)
    {
        _isLocal = isLocal;
        NoteSpoken();
    }

    public void Forward(ForwardPlan? plan) => Plan = plan;

    public bool ProbeForwarding(MacAddress to, FlowKey? sample)
    {
        var other = World.Machines.Single(m => m.Mac == to);
        if (World.Reaches(machine.Id, other.Id) && other is { Kernel.Plan: not null, IsAsleep: false })
        {
            World.After(2, () => _returned.Add(to));
        }

        return _returned.Remove(to);
    }

    public void AskNeighbours()
    {
        if (machine.IsPlugged)
        {
            _daemon!.After(1, _host!.OnNeighbour);
        }
    }

    public SocketFlows Connections() => new([.. Established()], Sockets.Count, [], [.. Established()]);

    public IReadOnlyCollection<FlowKey> Established() => [.. Sockets.Select(Flow)];

    /// <summary>A client's packet reaches the interface.</summary>
    public void NotePacket() => _hasPacket = true;

    public bool TakeClientPackets()
    {
        bool hasArrived = _watchesPackets && _hasPacket;
        (_watchesPackets, _hasPacket) = (true, false);
        return hasArrived;
    }

    public void IgnoreClientPackets() => _watchesPackets = false;

    public IReadOnlyCollection<ushort> OpenPorts() => machine.Listens ? [Port] : [];

    public void CloseConnections(bool onlyIdle) => World.Segment.End(this, "its drain is over");

    public void OnOwnAddress()
    {
        // The model has no clients on the nodes.
    }

    public void HoldResets(long ms) => _resetsFrom = Now + ms;

    public void ResetClients(IEnumerable<FlowKey> flows)
    {
        foreach (var flow in flows.Where(_ => machine.ReachesClients))
        {
            World.Segment.Provoke((int)flow.Client);
        }
    }

    public void ProbeClients(IEnumerable<FlowKey> flows) =>
        Sockets.ExceptWith(flows.Select(static f => (int)f.Client).Where(c => !World.Segment.IsOpen(c)));

    private static FlowKey Flow(int connection) => new((uint)connection, 1, Port);

    private Standing OwnStanding() => _host?.Standing ?? Standing.Unknown;

    private void ReadSyns()
    {
        if (_awaitsClients is { } heard && _syns is { Count: > 0 } syns)
        {
            _awaitsClients = null;
            heard([.. Enumerable.Range(0, Math.Min(syns.Count, NewClients.AtOnce)).Select(_ => syns.Dequeue())]);
        }
    }

    private void SetLease(long leaseMs, long openMs)
    {
        leaseMs = leaseMs > 0 && World.Setup.Mutation.HasFlag(ClusterMutation.EndlessLease) ? int.MaxValue : leaseMs;
        (_leaseUntil, _openUntil) = (Now + leaseMs, Now + openMs);
        NoteSpoken();
    }

    /// <summary>A killed daemon's lease answers nothing once the next daemon has removed the address.</summary>
    private void NoteSpoken()
    {
        long until = HasAddress || _isLocal ? Math.Max(Now, _leaseUntil) : Now;
        if (Spoken is [.., var last] && Now < last.To)
        {
            Spoken[^1] = (last.From, until);
        }
        else if (until > Now)
        {
            Spoken.Add((Now, until));
        }
    }
}
