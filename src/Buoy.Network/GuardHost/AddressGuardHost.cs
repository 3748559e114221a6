using System.Net;
using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>What an <see cref="AddressGuardHost"/> is given.</summary>
public sealed record GuardHostOptions
{
    /// <summary>Names the rules in the kernel.</summary>
    public required string Resource { get; init; }

    /// <summary>Where it goes.</summary>
    public required LinkInfo Link { get; init; }

    /// <summary>As it is added.</summary>
    public required AddressInfo Address { get; init; }

    /// <summary>The node's own IPv4 address on the link; null: it has none.</summary>
    public IPAddress? Own { get; init; }

    /// <summary>Old connections are here, of a daemon before this one: they go on for so long.</summary>
    public long OpenMs { get; init; }

    /// <summary>
    /// The address has served here without a guard: it does so for a lease more, while the segment is asked.
    /// </summary>
    public bool Serves { get; init; }

    public GuardParameters Parameters { get; init; } = new();

    /// <summary>Until when this node may speak for the address, in the loop's clock.</summary>
    public Func<long> LeaseUntil { get; init; } = static () => long.MaxValue;

    /// <summary>Whether the cluster has the address on another member.</summary>
    public Func<bool> IsAnothers { get; init; } = static () => false;

    /// <summary>Null: the kernel has no nf_tables, lifetimes are used.</summary>
    public NftSession? Session { get; init; }

    public required NetworkStack Stack { get; init; }

    /// <summary>Adds the address or changes its lifetimes.</summary>
    public required Action<AddressInfo> Set { get; init; }

    /// <summary>Takes it away, if it is there.</summary>
    public required Action Remove { get; init; }

    /// <summary>Makes an announcer of a packet; it may only announce while the function says so.</summary>
    public required Func<LinkInfo, Func<bool>, byte[], Announcer?> Announce { get; init; }

    /// <summary>Asks the daemon of a station; <see cref="AddressGuardHost.HolderAnswered"/> is the answer.</summary>
    public required Action<LinkAddress> Ask { get; init; }

    public required Action<GuardNotice, string> Report { get; init; }

    /// <summary>The address was lost while it was held.</summary>
    public required Action<string> Lost { get; init; }
}

/// <summary>
/// Carries out one <see cref="AddressGuard"/>: packets, the lease, timers. Everything happens on the loop. Results that
/// effects have are handled after them, and what has been heard before a tick is handed over first.
/// </summary>
public sealed class AddressGuardHost : IDisposable
{
    private readonly EventLoop _loop;
    private readonly GuardHostOptions _options;
    private LinkInfo _link;
    private GuardWire _wire;
    private readonly IAddressLease _lease;
    private readonly AddressGuard _guard;
    private readonly PacketSocket _socket;
    private readonly EventQueue<GuardEvent> _events;
    private readonly byte[] _buffer = new byte[512];
    private EventLoop.LoopTimer? _timer;
    private Announcer? _announcer;
    private Action<string?>? _taken;
    private ulong _term;

    /// <summary>
    /// Makes it and its rules: from now on the address is silent on this node until it is taken, unless it
    /// <see cref="GuardHostOptions.Serves"/> already. Throws <see cref="LinuxException"/> where socket or rules cannot
    /// be had.
    /// </summary>
    public AddressGuardHost(EventLoop loop, GuardHostOptions options)
    {
        _loop = loop;
        _options = options;
        var address = options.Address;
        var own = LinkAddress.From(options.Link.Mac);
        _link = options.Link;
        _wire = GuardWire.For(address.Address, _link);
        _guard = new AddressGuard(options.Parameters, address.Address.ToString(), own);
        _events = new EventQueue<GuardEvent>(e =>
        {
            _guard.RightUntil = options.LeaseUntil();
            _guard.IsAnothers = _guard.State == GuardState.Probing && options.IsAnothers();
            foreach (var effect in _guard.Handle(e, EventLoop.Now))
            {
                Carry(effect);
            }
        });
        _socket = PacketSocket.Open(options.Link.Index, _wire.Protocol, receive: true);
        try
        {
            if (_wire.Protocol == PacketSocket.ProtocolIPv6)
            {
                _socket.OnlyNeighbourDiscovery();
                _socket.HearMulticast(_wire.Everybody);
                // RFC 4862 section 5.4.2. Where it fails, IPv6 is off on the interface, and the address cannot be
                // there.
                _ = _socket.JoinGroup(_wire.Group);
            }

            _lease = options.Session is { } session
                ? new NftLease(session, options.Resource, address, options.Own, options.OpenMs,
                    options.Serves ? options.Parameters.LeaseMs : 0, () => options.Set(address))
                : new LifetimeLease(options.Stack, address, options.Set);
        }
        catch
        {
            _socket.Dispose();
            throw;
        }

        _loop.Add(_socket.Fd, PollEvents.Readable, _ => Drain());
    }

    /// <summary>Where the address's life stands.</summary>
    public GuardState State => _guard.State;

    /// <summary>The address as it was given.</summary>
    public AddressInfo Address => _options.Address;

    /// <summary>This node may speak for the address now.</summary>
    public bool IsHolder => _guard.IsHolder(EventLoop.Now);

    /// <summary>It is this node's, though perhaps silent for a moment.</summary>
    public bool IsOwn => _guard.IsOwn;

    /// <summary>Takes the address; <paramref name="done"/> gets null, or why it was refused.</summary>
    public void Take(ulong term, bool released, Action<string?> done)
    {
        _taken = done;
        _term = term;
        Feed(new TakeAsked(term, released));
    }

    /// <summary>
    /// The holder has said that it is silent, after <see cref="HandoverExpected"/>: takes the address.
    /// </summary>
    public void TakeOver(ulong term, LinkAddress from, Action<string?> done)
    {
        _taken = done;
        _term = term;
        Feed(new HandedOver(term, from));
    }

    /// <summary>Whether the address can be on the interface and silent.</summary>
    public bool CanBeSilent => _options.Session is not null;

    /// <summary>The address is to be here: it is, or it is asked for.</summary>
    public bool IsWanted => _guard.IsWanted;

    /// <summary>Connections that are not here are not denied for so long; 0: they are.</summary>
    public void Hush(int ms) => Try(() => _lease.Hush(ms));

    /// <summary>Puts the address on the interface, silently: programs can listen at it.</summary>
    public void Prepare() => _options.Set(_options.Address);

    /// <summary>Takes it off again.</summary>
    public void Unprepare() => _options.Remove();

    /// <summary>Nobody waits for the take any more: it is given up.</summary>
    public void Abandon()
    {
        _taken = null;
        Feed(new ReleaseAsked());
    }

    /// <summary>Gives the address up; when it returns the address is off the interface.</summary>
    public void Release() => Abandon();

    /// <summary>Hands over what happened around the node.</summary>
    public void Tell(GuardEvent e) => Feed(e);

    /// <summary>The daemon of a station has answered.</summary>
    public void HolderAnswered(LinkAddress mac, bool holds) => Feed(new HolderAnswered(mac, holds));

    /// <summary>
    /// The interface has changed, perhaps its link address: what is said of the address names the present one.
    /// </summary>
    public void SetLink(LinkInfo link)
    {
        bool other = !link.Mac.AsSpan().SequenceEqual(_link.Mac);
        _link = link;
        _wire = GuardWire.For(Address.Address, link);
        if (other)
        {
            Feed(new StationChanged(LinkAddress.From(link.Mac)));
        }
    }

    /// <summary>Somebody removed rules from the kernel: perhaps these.</summary>
    public void LookAtRules()
    {
        if (!_events.Ended && State != GuardState.Gone && !_lease.IsThere)
        {
            Feed(new RulesRemoved());
        }
    }

    /// <summary>Removes the rules; an address that is there speaks on, without a guard.</summary>
    public void Lift() => _lease.Lift();

    /// <summary>Ends without touching the address: its lease runs out.</summary>
    public void Dispose()
    {
        if (!_events.Ended)
        {
            _events.End();
            _timer?.Cancel();
            _announcer?.Dispose();
            _loop.Remove(_socket.Fd);
            _socket.Dispose();
        }
    }

    private void Feed(GuardEvent e)
    {
        if (_events.Feed(e))
        {
            Rearm();
        }
    }

    private void Rearm()
    {
        _timer?.Cancel();
        _timer = _events.Ended || _guard.NextAt is not { } at ? null : _loop.Schedule(at - EventLoop.Now, () =>
        {
            Drain();
            Feed(new GuardTick());
        });
    }

    private void Drain()
    {
        int n;
        while (!_events.Ended && (n = _socket.Receive(_buffer, out ulong from)) >= 0)
        {
            if (_wire.Hear(_buffer.AsSpan(0, n)) is { } s)
            {
                Feed(new Heard(s.Mac == default ? s with { Mac = new LinkAddress(from) } : s));
            }
        }
    }

    private void Carry(GuardEffect effect)
    {
        switch (effect)
        {
            case SendProbe p:
                Probe(p);
                break;
            case PlaceTicket t:
                PlaceTicket(t);
                break;
            case Activate a:
                _events.Feed(Activation(a.Until));
                break;
            case RenewLease r:
                // Rules that are gone end a lease no less than time does, but it is not this daemon that came too late.
                _events.Feed(Renewal(r.Until) ? new LeaseRenewed(true) : _lease.IsThere ? new LeaseRenewed(false)
                    : new RulesRemoved());
                break;
            case RestoreRules r:
                Try(() => _lease.Restore(r.OpenMs, r.LeaseMs));
                break;
            case DropLease d:
                _announcer?.Dispose();
                Try(() => _lease.Drop(d.OpenMs));
                break;
            case RemoveAddress:
                Try(_options.Remove);
                break;
            case BeginAnnouncing:
                _announcer?.Dispose();
                _announcer = _options.Announce(_link, () => IsHolder, _wire.Say(SightingKind.Claim, _term));
                break;
            case Defend:
                _ = _socket.Send(_wire.Say(SightingKind.Claim, _term), _wire.Everybody);
                break;
            case AskHolder a:
                _options.Ask(a.Mac);
                break;
            case TakeAnswered a:
                var taken = _taken;
                _taken = null;
                taken?.Invoke(a.Refused);
                break;
            case AddressLost l:
                _options.Lost(l.Reason);
                break;
            case GuardReport r:
                _options.Report(r.Notice, r.Text);
                break;
            default:
                throw new InvalidOperationException($"unknown effect {effect.GetType().Name}");
        }
    }

    private void Probe(SendProbe p)
    {
        byte[] packet = _wire.Say(p.Claiming ? SightingKind.Probe : SightingKind.Watch, _term);
        int errno = _socket.Send(packet, p.To?.ToBytes() ?? _wire.Everybody);
        if (errno != 0)
        {
            _events.Feed(new ProbeFailed(new LinuxException("probe", errno).Message));
        }
    }

    private void PlaceTicket(PlaceTicket t)
    {
        string? error = null;
        try
        {
            _lease.PlaceTicket(t.Ms);
        }
        catch (LinuxException e)
        {
            error = e.Message;
        }

        if (t.Confirm)
        {
            Drain();
            _events.Feed(new TicketPlaced(error));
        }
    }

    private Activated Activation(long until)
    {
        try
        {
            return new Activated(_lease.Activate(Lease(until)) ? ActivationResult.Done
                : ActivationResult.TooLate);
        }
        catch (LinuxException e)
        {
            return new Activated(ActivationResult.Failed, e.Message);
        }
    }

    private int Lease(long until) =>
        (int)Math.Clamp(until - EventLoop.Now, 1, _options.Parameters.LeaseMs);

    private bool Renewal(long until)
    {
        try
        {
            return _lease.Renew(_options.Parameters.LeaseMs, until);
        }
        catch (LinuxException e)
        {
            _options.Report(GuardNotice.LeaseLost, e.Message);
            return false;
        }
    }

    private void Try(Action action)
    {
        try
        {
            action();
        }
        catch (LinuxException e)
        {
            _options.Report(GuardNotice.LeaseLost, e.Message);
        }
    }
}
