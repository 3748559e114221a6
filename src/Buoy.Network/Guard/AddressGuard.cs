namespace Buoy.Network.Guard;

/// <summary>
/// Keeps two nodes from answering ARP for one address. It is pure: (event, now) goes in, and effects come out.
/// 1. The guard knows the MAC addresses of the cluster's nodes (<see cref="MembersChanged"/>).
/// 2. The address answers ARP only while a lease in the kernel lasts, so a daemon that hangs loses it by itself.
/// 3. Before a node takes the address, it sends a window of probes to the segment. It skips them if the owner has
///    just released the address, or if the address is shared.
/// 4. If a foreign host responds, the take is refused. If a node responds, its daemon is queried: a valid lease
///    refuses the take, and without a response the guard waits for the lease to end. If the node still answers ARP
///    after two lease times, the take is refused.
/// 5. If two nodes probe at once, the higher epoch has precedence, and then the higher MAC address.
/// 6. If nobody responds, the address is activated, but only while that result is fresh.
/// 7. An owner gives the address up when a node with precedence announces it, and otherwise announces it again.
/// 8. An owner whose lease has ended is muted, and probes before it answers again.
/// 9. Probes prove nothing about nodes that cannot reach each other's segment. That is left to quorum and fencing.
/// Rules 3 to 6 are in AddressGuard.Probing.cs, and 2, 7 and 8 in AddressGuard.Holding.cs. design/address.md has more.
/// <code>
///            AcquireRequested, suspicion                window over, no response
///   Free -------------------------> Probing -----------------------------------> Held
///    ^                               |   ^                                        |
///    |  refused, suspicion over      |   |  stalled longer than the lease,        |  a rival has precedence,
///    +-------------------------------+   |  or the permission is back             |  or the lease ran out
///                                        +--------------- Muted &lt;---------------+
///   any --ReleaseRequested--> Gone --AcquireRequested, suspicion--> Probing
///   Held --DrainRequested--> Draining --AcquireRequested, suspicion--> Probing --refused--> Draining
/// </code>
/// </summary>
/// <remarks>
/// The guard's own clock checks cannot see a stall between a check and the call that follows it. Both calls that make
/// an address live therefore have a condition in the kernel. A lease is only granted while the ticket lasts, which is a
/// short-lived entry that was placed with the last probe. And it is only renewed while it has not ended.
/// </remarks>
public sealed partial class AddressGuard(GuardParameters parameters, string address, MacAddress own)
{
    private readonly List<GuardEffect> _effects = [];
    private IReadOnlyDictionary<MacAddress, GuardMember> _members = new Dictionary<MacAddress, GuardMember>();
    private string? _denied;
    private ulong _epoch;

    /// <summary>The time until which draining connections are served here, whichever node owns the address.</summary>
    private long? _servesUntil;
    private long _now;

    /// <summary>The node that handed the address over to this one, if that is how it came here.</summary>
    private MacAddress? _previousOwner;

    /// <summary>
    /// The time until which this node may answer ARP for the address, even if its daemon stalls. The caller sets it
    /// before each event.
    /// </summary>
    public long PermittedUntil { get; set; } = long.MaxValue;

    /// <summary>
    /// True if the cluster has the address on another member, so that this node does not take it back after a loss. The
    /// caller sets it before each event in the state Probing.
    /// </summary>
    public bool RunsElsewhere { get; set; }

    /// <summary>True if any other node that answers ARP has precedence. The caller sets it before each event.</summary>
    public bool Yields { get; set; }

    /// <summary>
    /// The minimum time between probes that are not urgent. It grows with the number of the node's addresses, which
    /// share one segment.
    /// </summary>
    public int SpacingMs { get; set; }

    public GuardState State { get; private set; }

    /// <summary>
    /// The time at which the next <see cref="GuardTick"/> is due, in the clock of <c>now</c>, or null if none is
    /// needed.
    /// </summary>
    public long? NextAt => State switch
    {
        GuardState.Probing => NextProbing,
        GuardState.Held => Math.Min(_nextRenewal, _leaseUntil),
        _ => null,
    };

    public void Use(GuardParameters changed) => parameters = changed;

    /// <summary>Whether this node may answer ARP for the address now.</summary>
    public bool IsOwner(long now) => State == GuardState.Held && now < _leaseUntil;

    /// <summary>
    /// The address is this node's, though it may be muted for a moment: the daemon came too late to renew its lease,
    /// and probes to get it again.
    /// </summary>
    public bool IsOwn => State == GuardState.Held || (_denied is null && (MayRetake || IsRetaking));

    /// <summary>The address should be here: it is held, is being taken, or is only muted for a while.</summary>
    public bool IsWanted => State == GuardState.Held || MayRetake
        || (State == GuardState.Probing && _purpose != Purpose.Watch);

    private Assertions Assertions =>
        field ??= new(() => $"the guard of {address} in state {State}", text => Do(new GuardAssertionFailed(text)));

    private bool MayRetake => State == GuardState.Muted && _retakeable;

    private bool IsRetaking => State == GuardState.Probing && _purpose == Purpose.Retake;

    /// <summary>Handles one event; the effects are to be carried out in order.</summary>
    public IReadOnlyList<GuardEffect> Handle(GuardEvent e, long now)
    {
        _effects.Clear();
        _now = now;
        if (State == GuardState.Held && now >= _leaseUntil && e is not ReleaseRequested)
        {
            // Rule 8: the daemon has stalled or was not allowed to renew. End the lease first, so that no event is
            // handled as if this node were still the owner.
            OnLeaseOver(now);
        }

        Action handle = e switch
        {
            AcquireRequested t => () => OnAcquireRequested(t, now),
            AcquireCancelled when State == GuardState.Probing && _purpose == Purpose.Take && _phase != Phase.Deciding =>
                () => EnterRest(),
            EpochRaised raised => () => OnEpochRaised(raised.Term),
            ReleaseRequested => () => EnterGone(),
            DrainRequested d => () => EnterDraining(d.Ms),
            HandoverExpected x => () => Do(new PlaceTicket(x.Ms, Confirm: false)),
            HandedOver h => () => OnHandedOver(h, now),
            SuspicionChanged s => () => OnSuspicion(s.Suspicious, now),
            AddressPacketReceived h when h.AddressPacket.Mac != own => () => OnPacket(h.AddressPacket, now),
            OwnerResponded a => () => OnOwnerResponded(a),
            PermissionChanged r => () => OnPermission(r, now),
            MembersChanged m => () => _members = m.Members,
            TicketPlaced t => () => OnTicketPlaced(t.Error, now),
            Activated a => () => OnActivated(a, now),
            LeaseRenewed r => () => OnLeaseRenewed(r.Renewed, now),
            ProbeFailed p => () => OnProbeFailed(p.Error, now),
            MacChanged m => () => OnMacChanged(m.Own),
            RulesRestored => () => Report(GuardNotice.RulesRestored, $"the nf_tables rules of {address} were removed, "
                + "perhaps by a firewall that was reloaded: they are in place again"),
            GuardTick when State == GuardState.Probing => () => OnProbingTick(now),
            GuardTick when State == GuardState.Held => () => OnHoldingTick(now),
            AcquireCancelled or AddressPacketReceived or GuardTick => static () => { },
        };
        handle();

        AssertInvariants();
        return _effects.ToArray();
    }

    /// <summary>Asserts what must hold after each event.</summary>
    private void AssertInvariants()
    {
        // Only an owner renews (rule 2), and only a node that has probed or got a handover activates (rules 3 and 6).
        bool renews = _effects.Exists(static e => e is RenewLease);
        bool activates = _effects.Exists(static e => e is Activate);
        Assertions.That(!renews || (IsOwner(_now) && _denied is null && PermittedUntil > _now));
        Assertions.That(!activates || (State == GuardState.Probing && _purpose != Purpose.Watch));
        Assertions.That(!activates || (_phase == Phase.Deciding && PermittedUntil > _now));
        Assertions.That(State != GuardState.Held || _servesUntil is null);
    }

    private void OnEpochRaised(ulong epoch)
    {
        _epoch = epoch;
        Do(new BeginAnnouncing());
    }

    private void OnPermission(PermissionChanged permission, long now)
    {
        if (permission is { Denied: not null, AtOnce: true })
        {
            _leaseUntil = Math.Min(_leaseUntil, now);
        }

        OnPermissionChanged(permission.Denied, now);
    }

    private void OnMacChanged(MacAddress mac)
    {
        own = mac;
        if (State == GuardState.Held)
        {
            Do(new BeginAnnouncing());
        }
    }

    private void OnPacket(AddressPacket packet, long now)
    {
        bool isOldClaim = packet.Kind == AddressPacketKind.Claim && packet.Mac == _previousOwner
            && packet.Term <= _epoch;
        if (isOldClaim && (State == GuardState.Held || _phase == Phase.Deciding))
        {
            // The previous owner sent this claim before the handover, and it is read only now. An owner announces the
            // address again, because neighbours may have believed the claim.
            if (State == GuardState.Held)
            {
                Do(new BeginAnnouncing());
            }

            return;
        }

        if (State == GuardState.Probing)
        {
            OnPacketWhileProbing(packet, now);
        }
        else if (State == GuardState.Held && packet.Kind == AddressPacketKind.Claim)
        {
            OnClaimWhileHolding(packet, now);
        }
    }

    /// <summary>
    /// Whether the sender has precedence over this node. The higher epoch wins, and then the higher MAC address.
    /// </summary>
    private bool HasPrecedence(AddressPacket other) =>
        other.Term != _epoch ? other.Term > _epoch : other.Mac.CompareTo(own) > 0;

    private string NameOf(MacAddress mac) => _members.TryGetValue(mac, out var m) ? $"{m.Name} ({mac})" : $"{mac}";

    private void Do(GuardEffect effect) => _effects.Add(effect);

    private void Report(GuardNotice notice, string text) => Do(new GuardReport(notice, text));

    private void EnterGone()
    {
        State = GuardState.Gone;
        _servesUntil = null;
        Do(new DropLease());
        Do(new RemoveAddress());
    }

    private void EnterDraining(long ms)
    {
        State = GuardState.Draining;
        _servesUntil = _now + ms;
        Mute();
        Do(new RemoveAddress());
    }

    /// <summary>Leaves the state Probing without the address. A drain goes on.</summary>
    private void EnterRest() => State = _servesUntil is null ? GuardState.Free : GuardState.Draining;

    private void Mute() => Do(new DropLease(_servesUntil is { } until ? Math.Max(1, until - _now) : 0));
}
