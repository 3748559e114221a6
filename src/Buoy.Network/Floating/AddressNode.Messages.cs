using System.Security.Cryptography;
using Buoy.Linux;
using Buoy.Network.NodeHealth;
using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

// An address's status is sent over the ring when it changes. If early takeovers are allowed, every heartbeat repeats
// it.
public sealed partial class AddressNode
{
    /// <summary>The first bytes of this class's messages in the ring.</summary>
    public const byte ClientsPrefix = 3, StatusPrefix = 6;

    private const byte KeyKind = 1, StatusKind = 2, HealthKind = 3, PortsKind = 4;

    private readonly byte[] _datagram = new byte[Heartbeats.MaxBytes];
    private readonly (uint, AddressStatus)[] _statuses = new (uint, AddressStatus)[Heartbeats.MaxAddresses];

    /// <summary>Members that have sent their key, and so send statuses.</summary>
    private readonly HashSet<uint> _current = [];
    private readonly HashSet<AddressHost> _suspecting = [], _unsent = [];
    private readonly Queue<AddressHost> _informed = new();
    private (AddressHost? Host, long At) _lastUpdate;
    private long _calmAt, _heartbeatAt, _nextHeartbeatAt = long.MaxValue;
    private (long Since, int Peers) _steady;
    private int _nextStatus;
    private ulong _number;
    private bool _sendsStatuses, _allowsEarly, _wantsWitness, _suspects, _tellsChange, _isNodeMissing, _isAlarmed;
    private long _shortSince, _shortUntil = PeerContact.Never;
    private bool _follows;
    private ILoopTimer? _heartbeatTimer;
    private PeerContact? _other;
    private Heartbeats.Receiver? _receiver;

    /// <summary><see cref="WantsWitness"/> has changed.</summary>
    public event Action? WitnessWanted;

    /// <summary>Raised when another node's <see cref="ReportPorts"/> message arrives.</summary>
    internal event Action<uint, byte[]>? PortsReported;

    /// <summary>
    /// True while all nodes are in contact and nothing changes. Each heartbeat may then take just one path and need not
    /// be read at once, and the floating IPs need not be polled at every heartbeat.
    /// </summary>
    public bool IsCalm { get; private set; }

    /// <summary>Heartbeats are being sent.</summary>
    public bool SendsHeartbeats { get; private set; }

    /// <summary>
    /// True if this node has promised, or is about to promise, that its lease expires soon after the other node last
    /// confirmed it by heartbeat.
    /// </summary>
    public bool HasShortLease => Clock.Now < _shortUntil;

    /// <summary>
    /// The time at which the short lease expires, or <see cref="long.MaxValue"/> without one. The other node's
    /// heartbeats grant that lease.
    /// </summary>
    public long ShortLeaseUntil
    {
        get
        {
            if (HasShortLease)
            {
                return _other!.Evidence + WitnessTakeMs - MarginMs;
            }

            return long.MaxValue;
        }
    }

    /// <summary>
    /// The time at which this node must stop answering ARP if it is isolated, in a cluster where a majority decides.
    /// That is one lease after the last of its heartbeats that another node has received. It cannot wait for the loss
    /// of the Totem token, because a standby may take over earlier.
    /// </summary>
    public long IsolatedUntil
    {
        get
        {
            if (SendsHeartbeats && Suspicious && Nodes.Count > 1)
            {
                return Nodes.Where(n => n != Node).Select(Heartbeats.Of)
                    .Max(static c => c.HadContact ? c.Echo.Ours + LeaseMs : long.MaxValue);
            }

            return long.MaxValue;
        }
    }

    /// <summary>True if heartbeats have been missing for so long that the witness must decide.</summary>
    public bool WantsWitness => _wantsWitness;

    /// <summary>The failed health checks that keep a node from serving.</summary>
    public NodeHealthTracker Health => field ??= new(() => Clock, message => SendToMembers(HealthKind, message));

#pragma warning disable RS0030 // No decision depends on the key.
    internal Heartbeats Heartbeats { get; } = new(RandomNumberGenerator.GetBytes(Heartbeats.KeyBytes));
#pragma warning restore RS0030

    internal bool SendsClients => _sendsStatuses && Nodes.Count > 1;

    /// <summary>Returns true if a message of the ring is for this class.</summary>
    public static bool Owns(ReadOnlySpan<byte> message) => message is [ClientsPrefix or StatusPrefix, ..];

    /// <summary>
    /// Called with each new view. The statuses are sent before the members' state, so that the cluster's first decision
    /// knows which node has the clients.
    /// </summary>
    public void SendStatuses()
    {
        _sendsStatuses = true;
        SendToMembers(KeyKind, Heartbeats.Key);
        Array.ForEach(Array.FindAll(_all, static h => h.Machine is not null), Publish);
    }

    /// <summary>Called when the members of a new view have exchanged their state. Sends them the rest.</summary>
    public void OnMembersSynced()
    {
        Array.ForEach(_all, static h => h.Repeat());
        Health.OnMembers(Nodes);
    }

    /// <summary>Handles a message from the ring. Returns false if it is malformed.</summary>
    public bool Receive(uint sender, ReadOnlySpan<byte> message)
    {
        if (sender == Node)
        {
            return true;
        }

        if (message[0] == ClientsPrefix)
        {
            if (ClientListMessage.Read(message[1..]) is not var (resource, list))
            {
                return false;
            }

            ClientLedger.Receive(Host(resource).PeerOf(sender).Clients, list);
        }
        else if (message is [_, KeyKind, .. { Length: Heartbeats.KeyBytes } key])
        {
            // The last reports of a previous daemon can be verified only with its key.
            Link?.ReadNewClients();
            _current.Add(sender);
            if (Heartbeats.SetKey(sender, key))
            {
                Array.ForEach(_all, h => h.OnNewDaemon(sender));
            }
        }
        else if (message is [_, HealthKind, ..])
        {
            Health.Receive(sender, message[2..]);
        }
        else if (message is [_, PortsKind, ..])
        {
            PortsReported?.Invoke(sender, message[2..].ToArray());
        }
        else if (message is [_, StatusKind, ..] && _current.Contains(sender))
        {
            if (StatusMessage.Read(message[2..]) is not { } m)
            {
                return false;
            }

            var host = Host(m.Resource);
            if (host.PeerOf(sender).Receive(m.Number, m.Status))
            {
                Rouse();
            }

            host.PeerOf(sender).Set(m.Details, Clock.Now);
            host.Turn();
        }

        return true;
    }

    /// <summary>Handles a datagram, which may be a heartbeat or a report of new clients.</summary>
    public void ReceiveHeartbeat(ReadOnlySpan<byte> datagram)
    {
        if (NewClients.Is(datagram))
        {
            if (NewClients.Read(datagram, Heartbeats) is { } report)
            {
                var (node, resource, flows) = report;
                _named.GetValueOrDefault(resource)?.PeerOf(node).NewClients.Add(flows, Clock.Now);
            }

            return;
        }

        long before = ShortLeaseUntil;
        if (!Heartbeats.Read(datagram, Node, Clock.Now, _receiver ??= OnStatus))
        {
            return;
        }

        if (_follows)
        {
            // Without a response this node would be late at the next tick. The pause keeps two standbys from
            // responding to each other without end.
            ScheduleHeartbeat((int)Math.Max(0, _heartbeatAt + (TickMs / 2) - Clock.Now));
        }

        while (_informed.TryDequeue(out var host))
        {
            host.Turn();
        }

        if (_suspects)
        {
            Poll();
        }

        if (before - Clock.Now < WitnessTakeMs / 2 && ShortLeaseUntil > before)
        {
            NotifyContext();
        }
    }

    private void OnStatus(uint node, ulong number, uint resource, AddressStatus status)
    {
        if (_named.GetValueOrDefault(resource) is { } host && host.PeerOf(node).Receive(number, status))
        {
            _informed.Enqueue(host);
            Rouse();
        }
    }

    internal void Publish(AddressHost host)
    {
        if (_sendsStatuses && Nodes.Count > 1)
        {
            Cluster?.SendOrdered([StatusPrefix, StatusKind,
                .. new StatusMessage(host.Resource, ++_number, host.Status, host.Details).Write()]);
        }
    }

    internal void ReportPorts(byte[] report) => SendToMembers(PortsKind, report);

    private void SendToMembers(byte kind, ReadOnlySpan<byte> message)
    {
        if (SendsClients)
        {
            Cluster?.SendOrdered([StatusPrefix, kind, .. message]);
        }
    }

    internal void SendClients(byte[] list) => Cluster?.SendOrdered([ClientsPrefix, .. list]);

    /// <summary>
    /// Called when an <see cref="AddressHost"/> has processed its pending events and published its status.
    /// </summary>
    internal void OnTurn(AddressHost host, bool hasNewStatus)
    {
        if (host.Machine!.Watch.Suspects)
        {
            _suspecting.Add(host);
        }
        else
        {
            _suspecting.Remove(host);
        }

        if (hasNewStatus && SendsHeartbeats)
        {
            Rouse();
            SendUpdate(host);
        }

        bool isSuspecting = _suspecting.Count > 0;
        if ((hasNewStatus || isSuspecting != _suspects) && !_tellsChange)
        {
            _tellsChange = true;
            Clock.After(0, () =>
            {
                _tellsChange = false;
                Changed?.Invoke();
            });
        }

        _suspects = _suspecting.Count > 0;
    }

    /// <summary>Sends a changed status in a heartbeat. Floating IPs that change together share one heartbeat.</summary>
    private void SendUpdate(AddressHost host)
    {
        _ = _unsent.Add(host);
        if (_lastUpdate.Host == host || _lastUpdate.At != Clock.Now || _unsent.Count == _statuses.Length)
        {
            _lastUpdate = (host, Clock.Now);
            Send();
        }
        else if (_unsent.Count == 1)
        {
            Clock.After(0, Send);
        }
    }

    private void Rouse()
    {
        _calmAt = Clock.Now + CalmAfterMs;
        Heartbeats.Rests = false;
        IsCalm = false;
        Link?.Listen(true);
        ScheduleHeartbeat(HeartbeatMs);
    }

    /// <summary>
    /// Stops expecting heartbeats from a member that has long forwarded the Totem token without exchanging any, because
    /// it must be behind a firewall. From then on only the ring decides whether the member is alive. Otherwise the
    /// member would stay suspect, and never get a floating IP.
    /// </summary>
    private void ForgetBlockedContacts(long now)
    {
        if (Suspicious || _current.Count != _steady.Peers)
        {
            _steady = (now, _current.Count);
        }

        foreach (uint id in _current)
        {
            var peer = Heartbeats.Of(id);
            if (now - Math.Max(peer.ContactAt, _steady.Since) > 2L * Math.Max(TokenMs, LeaseMs))
            {
                peer.ContactAt = PeerContact.Never;
            }
        }
    }

    /// <summary>Returns the ms until the next heartbeat.</summary>
    private int JudgeCalm(long now)
    {
        long silentMs = 0;
        bool allRest = true;
        foreach (var peer in _current.Select(Heartbeats.Of))
        {
            silentMs = Math.Max(silentMs, now - peer.ContactAt);
            allRest = allRest && peer.Rests;
        }

        _isAlarmed = _suspects || (silentMs >= SuspectMs && silentMs <= TokenMs);
        bool isHeartbeatLate = Math.Max(silentMs, now - _heartbeatAt) >= LateMs;
        bool lacksPeers = _current.Count == 0 || _isNodeMissing;
        if (isHeartbeatLate || Suspicious || _suspects || lacksPeers)
        {
            _calmAt = now + CalmAfterMs;
        }

        // With a witness the heartbeats stay frequent, because the short lease leaves no time for rare ones.
        _heartbeatAt = now;
        IsCalm = now >= _calmAt;
        Heartbeats.Rests = IsCalm && !HasWitness;

        // At the slow heartbeat rate, a standby reads each heartbeat at once, so that its timeout counts from the right
        // moment. In a cluster of two it also sends its own heartbeat then, and needs no timer for it.
        bool rests = Heartbeats.Rests && allRest;
        bool watches = rests && Array.Exists(_all, static h => h.Machine?.Watch.Owner is not null);
        _follows = watches && _current.Count == 1 && !HoldsAny;
        Link?.Listen(!IsCalm || watches);
        if (!rests)
        {
            return HeartbeatMs - (int)(now % HeartbeatMs);
        }

        return (int)Math.Min(_follows ? LateMs : UntilTick(now), LateMs - silentMs);
    }

    /// <summary>Schedules the next heartbeat, unless one is already scheduled for sooner.</summary>
    private void ScheduleHeartbeat(int ms)
    {
        if (SendsHeartbeats && Clock.Now + ms < _nextHeartbeatAt)
        {
            _heartbeatTimer?.Cancel();
            _nextHeartbeatAt = Clock.Now + ms;
            _heartbeatTimer = Clock.Schedule(ms, OnHeartbeatDue);
        }
    }

    private void StartHeartbeats()
    {
        _allowsEarly = Plans.Values.Any(static p => p.NoEarly is null);
        if (_allowsEarly && !SendsHeartbeats)
        {
            SendsHeartbeats = true;
            OnHeartbeatDue();
        }
    }

    private void OnHeartbeatDue()
    {
        Link?.Read();
        long now = Clock.Now, due = _nextHeartbeatAt;
        _nextHeartbeatAt = long.MaxValue;
        if (!_allowsEarly && !HasShortLease)
        {
            SendsHeartbeats = false;
            _wantsWitness = false;
            Heartbeats.Pause();
            Rouse();
            return;
        }

        Heartbeats.Tick(now, now - due);
        ForgetBlockedContacts(now);
        KeepPromise(now);
        ScheduleHeartbeat(JudgeCalm(now));
        if (!IsCalm)
        {
            Poll();
        }

        Send();
        bool wants = NeedsWitness(now);
        if (wants != _wantsWitness)
        {
            _wantsWitness = wants;
            WitnessWanted?.Invoke();
        }
    }

    private bool NeedsWitness(long now)
    {
        if (!HasShortLease)
        {
            return false;
        }

        if (HoldsAny)
        {
            return now - _other!.Evidence >= AskWitnessMs;
        }

        return _suspects && now - _other!.ConsentedAt >= WitnessTakeMs * 2 / 3;
    }

    /// <summary>
    /// With a witness, a standby may take over early only if the active node has promised that its lease expires that
    /// early. The promise is kept for two token timeouts after the last heartbeat that carried it, because the standby
    /// may act on it for one.
    /// </summary>
    private void KeepPromise(long now)
    {
        if (!Promises)
        {
            return;
        }

        if (!HasShortLease)
        {
            _other = Nodes.Where(n => n != Node).Select(Heartbeats.Of)
                .FirstOrDefault(c => now - c.Evidence < SuspectMs);
            if (_other is null)
            {
                return;
            }

            _shortSince = now;
        }

        // The promise has no end time yet, so that it cannot expire while this daemon stalls.
        _shortUntil = long.MaxValue;
    }

    private bool Promises => _allowsEarly && HasWitness && TokenMs > WitnessTakeMs && !IsUnheard;

    /// <summary>
    /// True if the ring works but heartbeats no longer get through. The promise of a short lease would then leave this
    /// node without any lease.
    /// </summary>
    private bool IsUnheard =>
        HasShortLease && Nodes.Count > 1 && !Suspicious && Clock.Now - _other!.Evidence > TokenMs;

    private void Send()
    {
        // Changed statuses go first. If not all the others fit, they are sent round-robin.
        int count = 0;
        foreach (var host in _unsent)
        {
            Add(host);
        }

        for (int i = 0; i < _all.Length && count < _statuses.Length; i++)
        {
            _nextStatus = (_nextStatus + 1) % _all.Length;
            if (!_unsent.Contains(_all[_nextStatus]))
            {
                Add(_all[_nextStatus]);
            }
        }

        _unsent.Clear();
        long now = Clock.Now;
        if (!Promises && _shortUntil == long.MaxValue)
        {
            _shortUntil = now + (2L * TokenMs);
        }

        // Send the promise only once any longer lease from before it has expired.
        bool promises = _shortUntil == long.MaxValue && now - _shortSince >= LeaseMs;
        Link?.Send(_datagram.AsSpan(
            0, Heartbeats.Write(_datagram, Node, ++_number, promises, _statuses.AsSpan(0, count), now)));

        void Add(AddressHost host)
        {
            if (host.Machine is not null && PlanOf(host.Resource).NoEarly is null)
            {
                _statuses[count++] = (host.Name, host.Status);
            }
        }
    }
}
