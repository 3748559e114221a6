using Buoy.Linux;
using Buoy.Network.Announcing;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Runs one floating IP's <see cref="AddressMachine"/> and <see cref="AddressGuard"/> against a kernel. It makes no
/// decisions and does no I/O of its own, so the simulator can run it too. Every event leads to <see cref="Turn()"/>,
/// which brings the kernel and the published status in line with the machine's state.
/// </summary>
public sealed partial class AddressHost
{
    private static readonly Reevaluate Again = new();
    private readonly AddressNode _node;
    private readonly List<AddressPeer> _peers = [];
    private readonly Queue<AddressEvent> _events = new();
    private readonly Queue<GuardEvent> _guardEvents = new();
    private readonly NeighbourCheck _neighbours = new();
    private readonly OutageWatch _outage = new();
    private readonly SpliceOwnership _ownership = new();
    private readonly Forwarder _forwarder;
    private readonly OwnerContest _contest;
    private readonly LocalRoute _local;
    private readonly TurnTimer _timer;
    private readonly Action _decide;
    private Parts? _parts;
    private Action<string?>? _started;
    private bool _isTurning, _isOpen, _isWatching, _isStopping, _awaitsRepair;
    private long _closingUntil, _decidedAt;
    private int _leaseAtOpen;
    private (string What, string Error) _lastError;

    internal AddressHost(AddressNode node, string resource)
    {
        _node = node;
        Resource = resource;
        Name = AddressStatus.NameOf(resource);
        Clients = new(this, node);
        _forwarder = new(this, node);
        _contest = new(this, node);
        _local = new(this);
        _timer = new(node, Turn);
        _decide = () => Decide(_parts!);
    }

    private sealed record Parts(IAddressKernel Kernel, IAddressAgent Agent, AddressGuard Guard, AddressMachine Machine)
    {
        public required AddressSettings Settings { get; set; }

        public required AnnouncerDriver Announcing { get; init; }
    }

    /// <summary>The resource's parameters.</summary>
    public AddressSettings? Settings
    {
        get => _parts?.Settings;
        set
        {
            if (_parts is { } parts)
            {
                parts.Settings = value ?? parts.Settings;
                parts.Guard.Use(parts.Settings.Guard);
            }
        }
    }

    public string Resource { get; }

    public AddressConflict Conflict { get; } = new();

    public bool CannotServe => _node.Yield.CannotServe(Resource);

    public Standing Standing => _contest.Standing;

    internal WorkSlices Work => _node.Work;

    /// <summary>The state machine, or null until an operation has supplied the address and its interface.</summary>
    public AddressMachine? Machine => _parts?.Machine;

    public IAddressKernel? Kernel => _parts?.Kernel;

    public IReadOnlyList<AddressPeer> Peers => _peers;

    /// <summary>True if the kernel currently answers ARP for the address.</summary>
    public bool AnswersArp => _parts?.Guard.IsOwner(Now) == true;

    /// <summary>True if this node owns the address, even if it is briefly muted.</summary>
    public bool IsOwn => _parts?.Guard.IsOwn == true;

    /// <summary>True if the address was stopped on this node, but is still served or drained.</summary>
    public bool IsLeaving => Machine is { IsOffering: true } or { Drains: true };

    /// <summary>
    /// True if the address was started on this node and nothing here delays it, but the node does not own it yet.
    /// </summary>
    public bool IsArriving => Machine is { IsStarted: true, Role: AddressRole.Requesting or AddressRole.Taking };

    /// <summary>True if the address was stopped on this node, but the network still sends new clients here.</summary>
    public bool IsHandingOver => _parts is { Machine.AwaitsQuorum: false } p
        && (p.Machine.IsOffering || p.Machine.AwaitsSuccessor || (p.Machine.Drains && !p.Announcing.IsSettled(Now)));

    /// <summary>
    /// True if a cloud's resource agent announces the address. Such an agent may remove and add the address itself, as
    /// aws-vpc-move-ip does, and fails if Buoy puts it back. So a local route keeps the connections instead.
    /// </summary>
    public bool SharesInterface => _parts is { Settings.Announce: AnnounceKind.Agent, Kernel.CanBeMuted: true };

    /// <summary>True while the nftables rules that mute the address without a lease are installed.</summary>
    public bool IsOpen => _isOpen;

    internal uint Name { get; }

    private long Now => _node.Clock.Now;

    private bool RunsElsewhere => Machine is { IsShared: false } && _node.RunsElsewhere(Resource);

    private AddressPlan Plan => _node.PlanOf(Resource);

    /// <summary>
    /// Binds this host to a kernel interface and settings. If it served an address before, that address is removed
    /// first.
    /// </summary>
    /// <param name="left">
    /// The drain that a previous daemon left. The first status must include it, or the active node would stop
    /// forwarding its connections.
    /// </param>
    public void Configure(
        IAddressKernel kernel, IAddressAgent agent, AddressSettings settings, DrainInherited? left = null)
    {
        Remove();
        string address = kernel.Address.ToString();
        _parts = new(kernel, agent, new AddressGuard(settings.Guard, address, kernel.Mac),
            new AddressMachine(_node.Node, address, _peers, settings.IsShared))
        {
            Settings = settings, Announcing = new AnnouncerDriver(kernel.Announcer, settings.Announce),
        };
        kernel.Attach(this);
        Clients.Load(kernel);
        if (left is not null)
        {
            _events.Enqueue(left);
        }

        NotifyContext();
    }

    /// <summary>
    /// Starts the address. <paramref name="done"/> gets null on success, or the reason for the failure. The address may
    /// still be muted at that point.
    /// </summary>
    /// <param name="answersArp">
    /// True if the address already answers ARP without the lease's nftables rules. It then continues to do so while the
    /// segment is probed.
    /// </param>
    public void Start(Action<string?> done, bool answersArp = false)
    {
        _started = done;
        _leaseAtOpen = answersArp ? _parts!.Settings.Guard.LeaseMs : 0;
        _serviceWait.Begin(Now);
        Turn(new StartRequested());
    }

    /// <summary>Stops the address. When this returns, the cluster may consider it stopped.</summary>
    public void Stop(StopRequested stop)
    {
        _started = null;
        _isStopping = true;
        Turn(stop);
        _isStopping = false;
    }

    /// <summary>Handles an event, such as a command of the operator.</summary>
    public void Turn(AddressEvent e)
    {
        _events.Enqueue(e);
        Turn();
    }

    /// <summary>
    /// Stores the known clients before the daemon exits, because no other node may be left that knows the newest ones.
    /// </summary>
    public void StoreClients()
    {
        if (_parts is { } p && _isOpen)
        {
            Try("connections", () => Clients.StoreAll(p.Kernel, p.Agent.Spliced));
        }
    }

    /// <summary>Stops serving the address, and removes everything that was set up for it.</summary>
    public void Remove()
    {
        if (_parts is { } parts && !_isOpen && !parts.Machine.IsStarted)
        {
            // This object never set the address up, so if the address is on the interface, it must stay there.
            Abandon();
        }
        else if (_parts is { } used)
        {
            // Stop twice, because the first stop leaves a drain behind on a node that was started but never active.
            Stop(new StopRequested(Moves: false));
            Stop(new StopRequested(Moves: false));
            Close(used);
            Abandon();
        }
    }

    /// <summary>
    /// Removes the lease's nftables rules and leaves the address in service. The other nodes stop watching the address,
    /// and end their drains.
    /// </summary>
    public void Unguard()
    {
        if (_parts is { } p)
        {
            Close(p);
            Status = new() { Mac = Status.Mac, Epoch = Status.Epoch, IsStopped = true };
            _published = Status;
            _node.Publish(this);
            Abandon();
        }
    }

    /// <summary>
    /// Stops managing the address without touching it, its connections or its rules. The kernel's lease then expires.
    /// </summary>
    public void Abandon()
    {
        _parts?.Kernel.Dispose();
        _parts = null;
        _forwarder.Plan = null;
        _isOpen = false;
        _isWatching = false;
        _local.Forget();
    }

    /// <summary>Handles a packet about the address, another daemon's response, or a change of the interface.</summary>
    public void OnGuardEvent(GuardEvent e)
    {
        _guardEvents.Enqueue(e);
        Turn();
    }

    public void OnNeighbour()
    {
        _neighbours.OnResponse(Now);
        Poll();
    }

    /// <summary>Runs a periodic <see cref="Turn()"/>, unless one has run recently.</summary>
    internal void Poll()
    {
        if (Now - _decidedAt >= _node.PollMs)
        {
            Turn();
        }
    }

    /// <summary>Schedules <see cref="Repair"/> for the event loop's next free time slice.</summary>
    public void RepairSoon()
    {
        if (!_awaitsRepair)
        {
            _awaitsRepair = true;
            Work.Run(() =>
            {
                _awaitsRepair = false;
                Repair();
            });
        }
    }

    /// <summary>
    /// Restores the address, routes and forwarding after another program has changed the interface or removed them.
    /// </summary>
    public void Repair()
    {
        if (_parts is not { } p || !_isOpen)
        {
            return;
        }

        Try("repair", () =>
        {
            p.Kernel.Forward(_forwarder.Plan);
            if (_local.IsSet && p.Kernel.IsUsable)
            {
                p.Kernel.SetLocal(true);
            }

            if (p.Kernel is { CanBeMuted: true, IsConfigured: true } && !SharesInterface
                && (p.Machine.IsPrepared || p.Guard.State == GuardState.Held))
            {
                p.Kernel.SetAddress(true);
            }

            p.Kernel.Announcer?.Repair();
        });
    }

    /// <summary>
    /// Called when the membership, the permission to renew leases, or the ring's silence has changed.
    /// </summary>
    internal void NotifyContext()
    {
        _guardEvents.Enqueue(new MembersChanged(_node.Members));
        OnGuardEvent(new PermissionChanged(_node.Denied, _node.Yield.IsUrgent));
    }

    /// <summary>
    /// Processes the pending events and timers. A nested call returns at once and leaves the work to the outer one.
    /// </summary>
    public void Turn()
    {
        if (_isTurning)
        {
            return;
        }

        if (_parts is not { } p)
        {
            _guardEvents.Clear();
            return;
        }

        _isTurning = true;
        try
        {
            if (p.Guard.NextAt <= Now)
            {
                // Read the socket first, because packets that arrived before the deadline must be handled before the
                // timeout.
                Try("segment", p.Kernel.Read);
                _guardEvents.Enqueue(new GuardTick());
            }

            // Probes, leases and commands cannot wait. Other work can be deferred, and with hundreds of addresses it
            // must be.
            if (_events.Count == 0 && p.Machine.Role != AddressRole.Taking && _timer.Defers())
            {
                RunGuard(p);
            }
            else
            {
                _node.Work.Charge(_decide);
            }
        }
        finally
        {
            _isTurning = false;
        }

        Rearm(p);
    }

    private void Decide(Parts p)
    {
        _decidedAt = Now;
        CheckPeers(p);
        while (Step(p) || _events.Count > 0 || _guardEvents.Count > 0)
        {
        }

        Settle(p);
    }

    /// <summary>Runs one step of the machine. Returns true if it did something, so that it must run again.</summary>
    private bool Step(Parts p)
    {
        RunGuard(p);
        var role = p.Machine.Role;
        var effects = p.Machine.Handle(_events.TryDequeue(out var e) ? e : Again, Facts(p), Now);
        if (effects.Count > 0 && effects.Contains(new EndService(true)) && _isOpen
            && (_local.IsSet || role == AddressRole.Active))
        {
            _closingUntil = Now + AddressTimes.ClosingMs;
        }

        // Set up the route and forwarding first, because the AddressGuard's next step attracts packets that need them.
        // A node that is barred from the address does not probe for it, because its probes would only end the active
        // node's long lease.
        bool watches = ((_node.Suspicious && !Plan.IsBarred) || p.Machine.Watch.Suspects) && p.Kernel.IsUsable;
        if (!_isOpen && (watches || p.Machine is not { Role: AddressRole.Passive, Drains: false, IsPrepared: false })
            && !Open(p))
        {
            effects = [.. effects.Where(static x => x is not NotifyGuard and not PrepareAddress)];
        }

        Route(p);
        foreach (var effect in effects)
        {
            Carry(p, effect);
        }

        // Ask the AddressGuard again to probe ahead of a takeover, because an attempt to acquire the address ends those
        // probes.
        bool mustRenewWatch = watches && effects.Count > 0 && p.Guard.State != GuardState.Probing
            && p.Machine.Role is AddressRole.Passive or AddressRole.Requesting;
        if (_isOpen && (watches != _isWatching || mustRenewWatch))
        {
            _isWatching = watches;
            _guardEvents.Enqueue(new SuspicionChanged(watches));
        }

        return effects.Count > 0 || role != p.Machine.Role;
    }

    private AddressFacts Facts(Parts p)
    {
        var machine = p.Machine;
        var plan = Plan;
        long now = Now;
        bool starts = machine.Role != AddressRole.Active && (machine.IsStarted || _started is not null);
        bool decides = starts || machine.Drains || (machine.Role == AddressRole.Active && !p.Guard.IsWanted);
        return new AddressFacts
        {
            Mac = p.Kernel.Mac,
            GuardWants = p.Guard.IsWanted,
            AnswersArp = p.Guard.IsOwner(now),
            CanBeMuted = p.Kernel.CanBeMuted,
            IsServiceReady = starts && machine.Role == AddressRole.Passive
                && (machine.IsShared || _node.ShortLeaseUntil > now) && IsServiceReady(p),
            IsPreparingDrain = _forwarder.IsPreparingDrain(machine, p.Kernel),
            MayRenew = _node.Denied is null,
            AllowsEarly = plan.NoEarly is null && _node.SendsHeartbeats,
            MayTakeEarly = _node.Obstacle(plan) is null,
            Neighbours = _neighbours.Verdict(now, p.Guard.State == GuardState.Probing),
            ReachesNeighbours = _neighbours.IsRecent(now),
            HasWitness = _node.HasWitness,
            HasShortLease = _node.HasShortLease,
            IsRingSilent = _node.Suspicious,
            WasReleased = starts && _node.Cluster?.WasReleased(Resource) == true,
            RunsElsewhere = decides && machine.Role == AddressRole.Active && RunsElsewhere,
            IsShared = p.Settings.Announce == AnnounceKind.Route ? plan.IsShared : null,
            IsDisabled = plan.IsDisabled,
            MovesToHealthiest = plan.MovesToHealthiest,
            TakeFrom = decides ? _node.Quorum?.TakeFrom ?? long.MinValue : 0,
            HasNewMember = now < _node.HasNewMemberUntil,
            WeakerEpoch = _contest.WeakerEpoch,
            Ring = _node.Term,
            TokenMs = _node.TokenMs,
            IsUnprobed = p.Settings.Announce != AnnounceKind.Arp,
            MinWaitMs = p.Settings.Announce.LeastWaitMs(),
            ExpectsClients = !p.Announcing.IsSettled(now),
            DrainMs = plan.Drains || p.Settings.IsDrainAsked ? p.Settings.DrainMs : 0,
            DrainIdleMs = p.Settings.DrainIdleMs,
            Members = _node.Members,
        };
    }

    private bool Open(Parts p)
    {
        try
        {
            p.Kernel.Open(p.Machine.Drains ? Math.Max(1, p.Machine.Until - Now) : 0, _leaseAtOpen);
            _isOpen = true;
            _leaseAtOpen = 0;
        }
        catch (LinuxException e)
        {
            Report("guard", e.Message);
            if (p.Machine.Role == AddressRole.Taking)
            {
                _events.Enqueue(new AcquireEnded(e.Message));
            }
        }

        return _isOpen;
    }

    private void Route(Parts p)
    {
        _local.Update(p.Machine, p.Guard.State, p.Kernel, isClosing: Now < _closingUntil);
        _forwarder.Route(p.Machine, p.Kernel, _local.IsSet);
    }

    private void Carry(Parts p, AddressEffect effect)
    {
        Action carry = effect switch
        {
            NotifyGuard t => () => TellGuard(p, t.Event),
            PrepareAddress => () => Try("address", () => p.Kernel.SetAddress(true)),
            SharingChanged => () => OnSharingChanged(p),
            PreserveClients spare => () => Clients.Spare(spare.Of, spare.Since),
            CompleteStart a => () => OnStartEnded(a.Refused),
            ReportFailure f => () => _node.Clock.After(0, () => p.Agent.OnFailure(Resource, f.Reason)),
            EndService end => () => OnServiceEnded(p, end.Closes),
            AddressNote n => () => OnNote(n),
        };
        carry();
    }

    private void TellGuard(Parts p, GuardEvent e)
    {
        _guardEvents.Enqueue(e);
        RunGuard(p);
    }

    private void OnSharingChanged(Parts p)
    {
        p.Kernel.OnOwnAddress();
        RepairSoon();
    }

    private void OnStartEnded(string? refused)
    {
        var started = _started;
        _started = null;
        _node.Clock.After(0, () => started?.Invoke(refused));
    }

    private void OnServiceEnded(Parts p, bool closes)
    {
        if (closes && Now < _closingUntil)
        {
            p.Agent.Spliced?.Close(p.Kernel.Address, onlyIdle: false);
            Try("connections", () => p.Kernel.CloseConnections(onlyIdle: false));
        }

        TellGuard(p, new ReleaseRequested());
    }

    private void OnNote(AddressNote note)
    {
        Log(note.Notice, note.Text);
        _node.OnNotice(Resource, note.Notice);
    }

    /// <summary>
    /// Called when the machine has no more steps to take. Updates everything that depends on its state.
    /// </summary>
    private void Settle(Parts p)
    {
        Try("announcement", () => p.Announcing.Poll(p.Machine, p.Guard.IsOwn, _peers, Now));
        if (_isOpen && !_local.IsSet && !_isWatching && p.Guard.State is GuardState.Free or GuardState.Gone
            && p.Machine is { Role: AddressRole.Passive, Drains: false, IsPrepared: false })
        {
            Close(p);
        }

        if (_ownership.Follow(p.Machine, p.Agent, p.Kernel.Address, isEnding: _isStopping && !IsLeaving))
        {
            _node.Handovers++;
        }

        Publish(p);
        Clients.Listen(p.Kernel);
        ReportOutage();
        if (_split.HasEnded(_peers, Now) && AnswersArp && !p.Machine.IsUnproven)
        {
            _contest.AnnounceAfterReturn();
        }

        int lost = Clients.ResetLost(p.Machine, p.Kernel);
        if (lost > 0)
        {
            Log(AddressNotice.ClientsReset, $"{lost} clients of the previous node are reset");
        }
    }

    private void Close(Parts p)
    {
        if (_isOpen)
        {
            _isOpen = false;
            _forwarder.Plan = null;
            _local.Forget();
            Try("rules", p.Kernel.Close);
        }
    }

    private void Rearm(Parts p)
    {
        var m = p.Machine;
        bool forwardingNeedsPolls =
            _forwarder.Plan is { } plan && (!plan.IsShared || _local.IsSet || !_node.SendsHeartbeats);
        bool isBusy = forwardingNeedsPolls || _neighbours.IsUrgent(Now) || SeeksOwner(m)
            || (m.IsStarted && m.Role != AddressRole.Active);
        long at = long.MaxValue;
        if (isBusy)
        {
            at = _timer.Next(Math.Max(AddressTimes.HeartbeatMs, _node.PollMs));
        }
        else if (_isOpen || m.Watch.Owner is not null)
        {
            at = _timer.Next(ClientLedger.PollMs);
        }

        _timer.WakeAt(Math.Min(Math.Min(at, _timer.AwaitsSlice ? at : Clients.NextAt), p.Guard.NextAt ?? at));
    }

    internal void Try(string what, Action action)
    {
        try
        {
            action();
        }
        catch (LinuxException e)
        {
            Report(what, e.Message);
        }
    }

    /// <summary>
    /// Logs an error, unless it is the same as the last one, so that a failure that recurs at every step is logged only
    /// once.
    /// </summary>
    internal void Report(string what, string error)
    {
        if (_lastError != (what, error))
        {
            _lastError = (what, error);
            _parts?.Agent.Log(Resource, "guard", true, $"{what}: {error}{Fields(_parts, AddressNotice.KernelError)}");
        }
    }

    internal void Log(AddressNotice notice, string text)
    {
        if (_parts is null)
        {
            return;
        }

        string line = text + Fields(_parts, notice);
        bool isError = notice is AddressNotice.AssertionFailed or AddressNotice.TooManyClients;
        _parts.Agent.Log(Resource, "handover", isError, line);
        if (notice == AddressNotice.AssertionFailed)
        {
            _node.AssertionFailed?.Invoke(line);
        }
    }

    /// <summary>
    /// Formats the fields at the end of a log line. All these lines have the same message number, so scripts
    /// distinguish them by the event's name.
    /// </summary>
    private string Fields<T>(Parts p, T notice)
        where T : struct, Enum =>
        $" [event={NoticeNames.Of(notice)} resource={Resource} address={p.Kernel.Address} epoch={p.Machine.Epoch}]";
}
