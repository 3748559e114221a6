namespace Buoy.Network.Guard;

/// <summary>
/// The guard of one address on one node: (event, now) in, effects out. It asks the segment before the node takes the
/// address, and keeps a lease in the kernel while the node has it, so that a daemon that hangs loses it by itself.
/// <code>
///            AcquireRequested, suspicion                window over, nobody heard
///   Free -------------------------> Probing -----------------------------------> Held
///    ^                               |   ^                                        |
///    |  refused, suspicion over      |   |  slept longer than the lease,          |  contested by a higher right,
///    +-------------------------------+   |  or the right to renew is back         |  or the lease ran out
///                                        +--------------- Muted &lt;---------------+
///   any --ReleaseRequested--> Gone --AcquireRequested, suspicion--> Probing
///   Held --DrainRequested--> Draining --AcquireRequested, suspicion--> Probing, and back to Draining where it is
/// refused
/// </code>
/// The rules, with what carries them here: <see cref="MembersChanged"/> (1); the lease (2) and what it is worth after a
/// sleep (8) in AddressGuard.Holding.cs; probes (3), answers (4), rivals (5) and activation (6) in
/// AddressGuard.Probing.cs; announcements of others (7) in Holding. That nothing is proven about a segment which both
/// cannot reach (9) is for quorum and fencing. design/address.md has the whole.
/// </summary>
/// <remarks>
/// The core's own clock checks cannot see a freeze between a check and the call that follows it. Both calls that make
/// an address live are therefore conditions in the kernel: a lease is only granted while the ticket lasts that
/// was placed with the last probe, and only renewed while it is not over.
/// </remarks>
public sealed partial class AddressGuard(GuardParameters parameters, string address, MacAddress own)
{
    private readonly List<GuardEffect> _effects = [];
    private IReadOnlyDictionary<MacAddress, GuardMember> _members = new Dictionary<MacAddress, GuardMember>();
    private string? _denied;
    private ulong _term;

    /// <summary>Until then draining connections are served here, whichever node owns the address.</summary>
    private long? _servesUntil;
    private long _now;

    /// <summary>The node that handed the address over to this one, if that is how it came here.</summary>
    private MacAddress? _former;

    /// <summary>
    /// Until when this node may answer ARP for the address, even if its daemon stalls. The host sets it before each
    /// event.
    /// </summary>
    public long PermittedUntil { get; set; } = long.MaxValue;

    /// <summary>
    /// The cluster has the address on another member, so this node does not take it back after a loss. The host sets it
    /// before each event while the guard is probing.
    /// </summary>
    public bool IsAnothers { get; set; }

    /// <summary>Any other node that answers has precedence. The host sets it before each event.</summary>
    public bool Yields { get; set; }

    /// <summary>
    /// The minimum time between probes that are not urgent. It grows with the number of the node's addresses, which
    /// share one segment.
    /// </summary>
    public int SpacingMs { get; set; }

    public GuardState State { get; private set; }

    /// <summary>
    /// When the next <see cref="GuardTick"/> is due, in the clock of <c>now</c>, or null if none is needed.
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
    /// The address is this node's, though it may be silent for a moment: the daemon came too late to renew its lease,
    /// and asks for it again.
    /// </summary>
    public bool IsOwn => State == GuardState.Held || (_denied is null
        && ((State == GuardState.Muted && _retakeable) || (State == GuardState.Probing && _purpose == Purpose.Retake)));

    /// <summary>It is to be here: it is, or is asked for, or is silent for a while.</summary>
    public bool IsWanted => State == GuardState.Held || (State == GuardState.Muted && _retakeable)
        || (State == GuardState.Probing && _purpose != Purpose.Watch);

    /// <summary>Handles one event; the effects are to be carried out in order.</summary>
    public IReadOnlyList<GuardEffect> Handle(GuardEvent e, long now)
    {
        _effects.Clear();
        _now = now;
        if (State == GuardState.Held && now >= _leaseUntil && e is not ReleaseRequested)
        {
            // Rule 8: the daemon has stalled or was not allowed to renew. No event may find it still as the owner.
            OnLeaseOver(now);
        }

        switch (e)
        {
            case AcquireRequested t:
                OnTakeAsked(t, now);
                break;
            case AcquireCancelled
                when State == GuardState.Probing && _purpose == Purpose.Take && _phase != Phase.Deciding:
                EnterRest();
                break;
            case EpochRaised raised:
                _term = raised.Term;
                Do(new BeginAnnouncing());
                break;
            case ReleaseRequested:
                EnterGone();
                break;
            case DrainRequested d:
                EnterDraining(d.Ms);
                break;
            case HandoverExpected x:
                Do(new PlaceTicket(x.Ms, Confirm: false));
                break;
            case HandedOver h:
                OnHandedOver(h, now);
                break;
            case SuspicionChanged s:
                OnSuspicion(s.Suspicious, now);
                break;
            case AddressPacketReceived h when h.AddressPacket.Mac != own:
                OnPacket(h.AddressPacket, now);
                break;
            case OwnerResponded a:
                OnOwnerResponded(a);
                break;
            case PermissionChanged r:
                if (r is { Denied: not null, AtOnce: true })
                {
                    _leaseUntil = Math.Min(_leaseUntil, now);
                }

                OnPermissionChanged(r.Denied, now);
                break;
            case MembersChanged m:
                _members = m.Members;
                break;
            case TicketPlaced t:
                OnTicketPlaced(t.Error, now);
                break;
            case Activated a:
                OnActivated(a, now);
                break;
            case LeaseRenewed r:
                OnLeaseRenewed(r.Renewed, now);
                break;
            case ProbeFailed p:
                OnProbeFailed(p.Error, now);
                break;
            case MacChanged s:
                own = s.Own;
                if (State == GuardState.Held)
                {
                    Do(new BeginAnnouncing());
                }

                break;
            case RulesRestored:
                Report(GuardNotice.RulesRestored, $"the nf_tables rules of {address} were removed, perhaps by a "
                    + "firewall that was reloaded: they are in place again");
                break;
            case GuardTick when State == GuardState.Probing:
                OnProbingTick(now);
                break;
            case GuardTick when State == GuardState.Held:
                OnHoldingTick(now);
                break;
        }

        return _effects.ToArray();
    }

    private void OnPacket(AddressPacket s, long now)
    {
        if (s.Kind == AddressPacketKind.Claim && s.Mac == _former && s.Term <= _term
            && (State == GuardState.Held || _phase == Phase.Deciding))
        {
            // Said before it handed the address over, read after that. Neighbours may have believed it.
            if (State == GuardState.Held)
            {
                Do(new BeginAnnouncing());
            }

            return;
        }

        if (State == GuardState.Probing)
        {
            OnPacketWhileProbing(s, now);
        }
        else if (State == GuardState.Held && s.Kind == AddressPacketKind.Claim)
        {
            OnClaimWhileHolding(s, now);
        }
    }

    /// <summary>
    /// Whether the sender has precedence over this node. The higher epoch wins, and then the higher MAC address.
    /// </summary>
    private bool GoesBefore(AddressPacket other) =>
        other.Term != _term ? other.Term > _term : other.Mac.CompareTo(own) > 0;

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
        Silence();
        Do(new RemoveAddress());
    }

    /// <summary>Leaves the state Probing without the address. A drain goes on.</summary>
    private void EnterRest() => State = _servesUntil is null ? GuardState.Free : GuardState.Draining;

    private void Silence() => Do(new DropLease(_servesUntil is { } until ? Math.Max(1, until - _now) : 0));
}
