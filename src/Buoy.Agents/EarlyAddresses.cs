using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Agents;

/// <summary>What <see cref="EarlyAddresses"/> needs of the address agent.</summary>
/// <param name="Guard">The guard that an address has; null: none.</param>
/// <param name="Make">The same, made where there is none; null: this node cannot have the address now.</param>
/// <param name="Judge">Tells a guard anew what it may do.</param>
/// <param name="Left">What a guard answered for is its former holder's again, and so are its connections.</param>
/// <param name="Idle">A guard may not be needed any more.</param>
internal sealed record EarlySeams(
    Func<string, AddressGuardHost?> Guard, Func<string, (AddressGuardHost Guard, LinkInfo Link)?> Make,
    Action<AddressGuardHost> Judge, Action<AddressGuardHost> Left, Action Idle);

/// <summary>
/// Carries out <see cref="EarlyTakeover"/> and <see cref="EarlyReturn"/> for each address with a plan: beats, the
/// guard, the balancer that waits. The cluster knows nothing of it: what is provisional counts as not running.
/// </summary>
internal sealed class EarlyAddresses : IDisposable
{
    private readonly EventLoop _loop;
    private readonly EarlyContext _context;
    private readonly GuardContext _cluster;
    private readonly StandbyBalancers _balancers;
    private readonly EarlySeams _seams;
    private readonly Action<string, string> _log;
    private readonly Dictionary<string, Entry> _entries = [];
    private readonly EarlyParameters _times = new() { TokenMs = 0 };
    private EventLoop.LoopTimer? _timer;

    private sealed class Entry(string id, EarlyParameters times, string address)
    {
        public string Id { get; } = id;

        public uint Name { get; } = Beat.NameOf(id);

        public EarlyTakeover Takeover { get; } = new(times, address);

        public EarlyReturn Return { get; } = new(times, address);

        public EventQueue<EarlyEvent>? Events { get; set; }

        /// <summary>What its guard does is done for the early takeover, not for the cluster.</summary>
        public bool IsEarly { get; set; }

        public bool Suspected { get; set; }

        public bool WasAside { get; set; }

        public SegmentEar? Ear { get; set; }
    }

    public EarlyAddresses(
        EventLoop loop, EarlyContext context, GuardContext cluster, StandbyBalancers balancers, EarlySeams seams,
        Action<string, string> log)
    {
        (_loop, _context, _cluster, _balancers, _seams, _log) = (loop, context, cluster, balancers, seams, log);
        _context.Planned += OnPlans;
        _context.Heard += OnBeat;
        _context.Provisional = () => [.. _entries.Keys.Where(IsProvisional)];
    }

    /// <summary>The address is here, or is being taken, only until the cluster has decided.</summary>
    public bool IsProvisional(string id) => _entries.TryGetValue(id, out var e) && e.IsEarly;

    /// <summary>The segment is to be watched though the ring is whole.</summary>
    public bool Suspects(AddressGuardHost guard) => Of(guard) is { Takeover.Suspects: true };

    /// <summary>Why the address is to be silent at once; null: it is not.</summary>
    public string? Denied(AddressGuardHost guard) =>
        Of(guard) is { Return.IsAside: true } ? "another node answers for it" : null;

    /// <summary>Another node answers provisionally: that a former holder gave the address up says nothing.</summary>
    public bool IsElsewhere(string id) => _entries.TryGetValue(id, out var e) && e.Return.IsContested;

    /// <summary>The cluster starts it here: what is provisional stays, and is its own from now on.</summary>
    public void Started(string id)
    {
        if (_entries.TryGetValue(id, out var e) && e.IsEarly)
        {
            e.IsEarly = false;
            Feed(e, new EarlyStarted());
            _seams.Guard(id)?.Hush(0);
            _log(id, "the cluster has started here what was answered for already");
        }
    }

    /// <summary>The cluster stops it here.</summary>
    public void Stopped(string id)
    {
        if (_entries.TryGetValue(id, out var e) && e.IsEarly)
        {
            GiveBack(e);
            Feed(e, new EarlyLost());
        }
    }

    /// <summary>The guard lost an address; true: it was provisional, and the cluster knows nothing of it.</summary>
    public bool Lost(string id)
    {
        if (!_entries.TryGetValue(id, out var e) || !e.IsEarly)
        {
            return false;
        }

        e.IsEarly = false;
        Leave(e);
        Feed(e, new EarlyLost());
        return true;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer?.Cancel();
        foreach (var e in _entries.Values)
        {
            End(e);
        }

        _entries.Clear();
    }

    private Entry? Of(AddressGuardHost guard) => _entries.Values.FirstOrDefault(e => _seams.Guard(e.Id) == guard);

    private void OnPlans()
    {
        foreach (var (id, e) in _entries.Where(e => !_context.Plans.ContainsKey(e.Key)).ToArray())
        {
            End(e);
            _entries.Remove(id);
        }

        foreach (string id in _context.Plans.Keys.Take(Beat.Most).Where(id => !_entries.ContainsKey(id)))
        {
            var e = new Entry(id, _times with { TokenMs = _context.TokenMs }, id);
            e.Events = new EventQueue<EarlyEvent>(x => Handle(e, x));
            _entries[id] = e;
        }

        _balancers.Want([.. _context.Plans.Values.Where(static p => p.Denied is null).Select(static p => p.Balancer)]);
        if (_timer is null && _entries.Count > 0)
        {
            Tick();
        }
    }

    private void Tick()
    {
        _timer = _entries.Count == 0 ? null : _loop.ScheduleAligned(_times.BeatMs, Tick);
        foreach (var e in _entries.Values)
        {
            var plan = _context.Plans[e.Id];
            Feed(e, new EarlyRightChanged(
                plan.Denied ?? (_balancers.IsReady(plan.Balancer) ? null : "no balancer is ready here")));
            Feed(e, new EarlyTick(Here(e)));
        }

        Send();
    }

    private Standing Here(Entry e) => e.IsEarly || _seams.Guard(e.Id) is not { } guard ? Standing.None
        : guard.IsHolder ? Standing.Speaks : guard.IsWanted ? Standing.Asks : Standing.None;

    private void Send() => _context.Send([.. _entries.Values.Select(e =>
        (e.Name, e.Return.Claim != Standing.None ? e.Return.Claim : e.Takeover.Claim))]);

    private void OnBeat(uint from, uint resource, Standing claim)
    {
        foreach (var e in _entries.Values.Where(e => e.Name == resource))
        {
            Feed(e, new BeatHeard(from, claim));
        }
    }

    private static void Feed(Entry e, EarlyEvent x) => e.Events!.Feed(x);

    private void Handle(Entry e, EarlyEvent x)
    {
        long now = EventLoop.Now;
        List<EarlyEffect> effects = [.. e.Takeover.Handle(x, now), .. e.Return.Handle(x, now)];
        if (e.Suspected != e.Takeover.Suspects)
        {
            e.Suspected = e.Takeover.Suspects;
            OnSuspicion(e);
        }

        if (e.WasAside != e.Return.IsAside)
        {
            e.WasAside = e.Return.IsAside;
            Judge(e);
        }

        foreach (var effect in effects)
        {
            Carry(e, effect);
        }
    }

    private void Judge(Entry e)
    {
        if (_seams.Guard(e.Id) is { } guard)
        {
            _seams.Judge(guard);
        }
    }

    /// <summary>All that takes time is done while the holder may still come back.</summary>
    private void OnSuspicion(Entry e)
    {
        if (!e.Suspected)
        {
            e.Ear?.Dispose();
            e.Ear = null;
            Judge(e);
            if (Here(e) == Standing.None)
            {
                _balancers.Listen(_context.Plans.GetValueOrDefault(e.Id).Balancer, false);
                _seams.Idle();
            }

            return;
        }

        try
        {
            if (_seams.Make(e.Id) is var (_, link))
            {
                e.Ear = new SegmentEar(_loop, link, _cluster.Members.ContainsKey,
                    () => Feed(e, new StrangerAnswered()));
                _balancers.Listen(_context.Plans[e.Id].Balancer, true);
                Judge(e);
            }
        }
        catch (LinuxException problem)
        {
            // Without it nobody is heard, and the address waits for the ring.
            _log(e.Id, $"no early takeover: {problem.Message}");
        }
    }

    private void Carry(Entry e, EarlyEffect effect)
    {
        var guard = _seams.Guard(e.Id);
        switch (effect)
        {
            case TakeEarly when guard is null:
                Feed(e, new EarlyTakeEnded("this node cannot have it"));
                break;
            case TakeEarly:
                e.IsEarly = true;
                // Clients of a holder that only sleeps must not hear that their connections are over.
                guard.Hush(_context.TokenMs + _times.DecideMs);
                guard.Take(0, released: false, refused =>
                {
                    if (refused is not null)
                    {
                        e.IsEarly = false;
                    }

                    Feed(e, new EarlyTakeEnded(refused));
                });
                break;
            case TellGuard { Event: ReleaseAsked }:
                GiveBack(e);
                break;
            case TellGuard t:
                guard?.Tell(t.Event);
                break;
            case TakeBack:
                guard?.Tell(new HandedOver(_cluster.Term, default));
                break;
            case AskStrangers:
                e.Ear?.Ask();
                break;
            case BeatNow:
                Send();
                break;
            case EarlyReport r:
                _log(e.Id, r.Text);
                break;
            default:
                throw new InvalidOperationException($"unknown effect {effect.GetType().Name}");
        }
    }

    private void GiveBack(Entry e)
    {
        if (e.IsEarly)
        {
            e.IsEarly = false;
            _seams.Guard(e.Id)?.Release();
            _seams.Guard(e.Id)?.Hush(0);
            Leave(e);
        }
    }

    private void Leave(Entry e)
    {
        if (_seams.Guard(e.Id) is { } guard)
        {
            _seams.Left(guard);
        }
    }

    private void End(Entry e)
    {
        e.Events!.End();
        e.Ear?.Dispose();
        GiveBack(e);
    }
}
