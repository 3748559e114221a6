using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Agents;

/// <summary>The guard of the agent's addresses: who has one, and what each is told of the cluster.</summary>
internal sealed partial class IpAddressAgent
{
    /// <summary>Longer than the guard listens on after the ring is whole again.</summary>
    private const int IdleGuardMs = 3000;

    private readonly Dictionary<string, AddressGuardHost> _guards = [];

    /// <summary>Guarded resources as they were seen last: what to watch when the ring becomes silent.</summary>
    private readonly Dictionary<string, IpAddressParameters> _known = [];
    private readonly GuardContext? _context = options.Guard;
    private NftSession? _nft;
    private KernelWatch? _watch;

    /// <summary>Link addresses of the interfaces, as they were last.</summary>
    private readonly Dictionary<int, LinkAddress> _stations = [];
    private HashSet<string> _leftRules = [];

    /// <summary>Resources whose old connections were a former daemon's, with the balancers that have them.</summary>
    private readonly Dictionary<string, IReadOnlyList<int>> _relieved = [];
    private EarlyAddresses? _early;
    private bool _opened;
    private bool _wasSuspicious;
    private AwakeGauge? _awake;

    /// <summary>A guard asks and speaks where neighbours are found by asking.</summary>
    private bool IsGuarded(IpAddressParameters p, LinkInfo link) =>
        _context is not null && p.Guard && Announcer.Applies(link);

    private void OpenGuard()
    {
        if (_opened || _context is null)
        {
            return;
        }

        _opened = true;
        _nft = NftSession.Open(out string? why);
        if (_nft is null)
        {
            options.Log(new AgentLogLine("guard", "start", true,
                $"{why}: addresses are guarded by their lifetimes, in whole seconds, instead of nf_tables"));
        }

        _leftRules = [.. _nft?.Resources() ?? []];
        try
        {
            _watch = new KernelWatch(loop, LookAtKernel);
        }
        catch (LinuxException e)
        {
            options.Log(new AgentLogLine("guard", "start", true,
                $"{e.Message}: a firewall that removes the rules of an address is noticed only while the address is "
                    + $"held"));
        }

        _context.Changed += OnContextChanged;
        _context.Holds = address => _guards.Any(g => g.Value.IsHolder && g.Value.Address.Address.Equals(address)
            && _early?.IsProvisional(g.Key) != true);
        _context.HoldsAny = () => _guards.Values.Any(static g => g.IsOwn);
        _awake = new AwakeGauge(EventLoop.Now, Parameters(null).LeaseMs);
        Beat();
    }

    private void Beat()
    {
        _awake!.Look(EventLoop.Now);
        _ = loop.ScheduleAligned(Parameters(null).RenewMs, Beat);
    }

    /// <summary>The holder's word counts if it was heard just now, and by a node that was awake.</summary>
    private bool WasReleased(string resource) => _awake!.IsAwake(EventLoop.Now)
        && _context!.WasReleased(resource, Parameters(null).ReleasedWithinMs);

    private static GuardParameters Parameters(IpAddressParameters? p) =>
        p is null ? new GuardParameters() : new GuardParameters { Probes = p.GuardProbes };

    /// <summary>
    /// Start with a guard: its verdict is the outcome, unless a former holder answers until all is ready here.
    /// </summary>
    private Waiting TakeGuarded(
        AgentRequest request, IpAddressParameters p, LinkInfo link, byte prefix, Action<Outcome> end,
            bool serves = false)
    {
        string id = request.ResourceId;
        _early?.Started(id);
        var waiting = new Waiting(end);
        var guard = Guard(id, p, link, prefix, serves);
        var passage = Passage(id);
        if (_relieved.Remove(id, out var balancers))
        {
            passage.ForgetListeners(balancers);
        }

        waiting.GivenUp = () => passage.Stop(moves: false, 0);
        waiting.Timeout = loop.Schedule(request.TimeoutMs, () =>
            waiting.GiveUp(ProgramRunner.TimedOut(request.TimeoutMs)));
        if (_context!.TakeFrom() is var from && from > EventLoop.Now)
        {
            var wait = loop.Schedule(from - EventLoop.Now, Begin);
            waiting.Left += wait.Cancel;
        }
        else
        {
            Begin();
        }

        return waiting;

        void Begin() => passage.Start(guard, link, refused =>
        {
            if (refused is null)
            {
                Hold(id, p);
                waiting.End(new Outcome(Ocf.Ok));
                return;
            }

            _context!.TellRefused(id);
            loop.Post(() =>
            {
                if (passage.Core.State == HandoverState.Quiet && !guard.IsHolder)
                {
                    Drop(id);
                }
            });
            waiting.End(new Outcome(Ocf.Error, refused) { LeftNothing = true });
        });
    }

    /// <summary>
    /// A monitor found the address, but no guard here holds it: a daemon before this one did. It is asked for as at a
    /// start; where somebody else has it by now it goes from this node. Without rules of that daemon, as after its
    /// orderly end in maintenance, the address answers, and goes on so meanwhile.
    /// </summary>
    private Waiting? Adopt(AgentRequest request, IpAddressParameters p, LinkInfo link, Action<Outcome> end)
    {
        var there = Same(p).FirstOrDefault(a => a.Interface == link.Index);
        return there is null ? null : TakeGuarded(request, p, link, there.PrefixLength, outcome =>
            end(outcome.Status == OperationStatus.Done && outcome.Rc != Ocf.Ok
                ? outcome with { Rc = Ocf.NotRunning } : outcome), serves: !HasLeftRules(request.ResourceId));
    }

    private bool HasLeftRules(string id)
    {
        OpenGuard();
        return _leftRules.Contains(id);
    }

    private AddressGuardHost Guard(string id, IpAddressParameters p, LinkInfo link, byte prefix, bool answers = false)
    {
        OpenGuard();
        var address = p.On(link, prefix);
        if (!p.IsIPv4)
        {
            // The guard has asked already.
            address = address with { Flags = address.Flags | AddressFlags.NoDad };
        }

        if (_guards.TryGetValue(id, out var there))
        {
            if (there.Address == address)
            {
                return there;
            }

            Drop(id);
        }

        _leftRules.Remove(id);
        var drain = KeptDrain.All(options.StateDirectory).FirstOrDefault(k => k.Resource == id);
        bool serves = DrainKeeper.Relieve(options.StateDirectory, id);
        if (serves)
        {
            _relieved[id] = drain?.Balancers ?? [];
        }

        var guard = new AddressGuardHost(loop, new GuardHostOptions
        {
            Resource = id,
            Link = link,
            Address = address,
            Own = Stack.Addresses(AddressFamily.InterNetwork).FirstOrDefault(a =>
                a.Interface == link.Index && !a.Address.Equals(p.Address))?.Address,
            OpenMs = serves ? p.DrainMs : 0,
            Serves = answers,
            Parameters = Parameters(p),
            LeaseUntil = () => _context!.LeaseUntil(),
            IsAnothers = () => _context!.RunsElsewhere(id),
            Session = _nft,
            Stack = Stack,
            Set = a => Set(p, a),
            Remove = () => Same(p).ForEach(a => Stack.Delete(a)),
            Announce = (present, may, packet) => Announcement(id, p, present, p.ArpCount, may, packet),
            Ask = mac => _context!.Ask(mac, p.Address, holds => Answer(id, mac, holds)),
            Report = (notice, text) =>
            {
                _context!.Count(notice);
                options.Log(new AgentLogLine(id, "guard", true, text));
            },
            Lost = why =>
            {
                if (_early?.Lost(id) == true)
                {
                    return;
                }

                // One event is one failure: that the address is gone from the interface follows from it.
                if (_held.Remove(id, out var held))
                {
                    held.Announcer?.Dispose();
                }

                // Another node has it by rights: that must not count against this one for ever.
                _context!.TellRefused(id);
                report(id, new Outcome(Ocf.Error, why));
            },
        });
        _guards[id] = guard;
        TellContext(guard);
        return guard;
    }

    private void Answer(string id, LinkAddress mac, bool holds)
    {
        if (_guards.TryGetValue(id, out var guard))
        {
            guard.HolderAnswered(mac, holds);
        }
    }

    private void Set(IpAddressParameters p, AddressInfo address)
    {
        if (address.ValidLifetime == AddressInfo.Forever)
        {
            Stack.Add(address);
        }
        else
        {
            Stack.Replace(address);
        }

        foreach (var other in Same(p)
            .Where(a => a.Interface != address.Interface || a.PrefixLength != address.PrefixLength))
        {
            Stack.Delete(other);
        }
    }

    /// <summary>Ends a resource's guard: the address goes at once, the rules when there is time.</summary>
    private void Drop(string id, bool lift = true)
    {
        if (!_guards.Remove(id, out var guard))
        {
            return;
        }

        guard.Release();
        guard.Dispose();
        if (lift)
        {
            loop.Post(() =>
            {
                // Unless it was started again meanwhile, with rules of the same name.
                if (!_guards.ContainsKey(id))
                {
                    Lift(id, guard);
                }
            });
        }
    }

    /// <summary>
    /// Removes the rules. First the local route that keeps the address for old connections: the kernel answers for
    /// every address that a route calls local, and only the rules keep it silent.
    /// </summary>
    private void Lift(string id, AddressGuardHost guard)
    {
        try
        {
            Stack.EndLocal(guard.Address.Address);
            guard.Lift();
        }
        catch (LinuxException e)
        {
            options.Log(new AgentLogLine(id, "guard", true, e.Message));
        }
    }

    /// <summary>
    /// A monitor saw that no interface has the address: rules of a former daemon have no purpose, once no route has it
    /// either.
    /// </summary>
    private void LiftLeftRules(string id, IpAddressParameters p)
    {
        OpenGuard();
        if (!DrainKeeper.Serves(options.StateDirectory, id) && _leftRules.Remove(id))
        {
            Stack.EndLocal(p.Address);
            _nft?.Lift(id);
        }
    }

    /// <summary>
    /// A daemon that was killed while it served old connections leaves the address as a local route. Its connections
    /// are over: the holder has ended them. The route goes whether or not the resource is still configured; the rules,
    /// which alone keep the address silent, go later.
    /// </summary>
    private void EndLeftRoutes()
    {
        try
        {
            var served = DrainKeeper.Addresses(options.StateDirectory);
            foreach (var address in Stack.KeptLocal().Where(a => !served.Contains(a)))
            {
                Stack.EndLocal(address);
                options.Log(new AgentLogLine("guard", "start", true,
                    $"{address} was left on this node by a daemon that was killed after a planned move: it was "
                        + $"removed"));
            }
        }
        catch (LinuxException e)
        {
            options.Log(new AgentLogLine("guard", "start", true, $"routes of a former daemon: {e.Message}"));
        }
    }

    /// <summary>
    /// Another link address of an interface (a bond with another active port): neighbours and members have to learn it.
    /// </summary>
    private void OnLinkChanged(LinkInfo link, bool gone)
    {
        if (gone || link.Mac.Length != LinkAddress.Bytes)
        {
            return;
        }

        bool other = _stations.TryGetValue(link.Index, out var known) && known != LinkAddress.From(link.Mac);
        _stations[link.Index] = LinkAddress.From(link.Mac);
        foreach (var (id, guard) in _guards.Where(g => g.Value.Address.Interface == link.Index).ToArray())
        {
            guard.SetLink(link);
            if (_passages.TryGetValue(id, out var passage))
            {
                passage.SetLink(link);
            }
        }

        if (other)
        {
            _context!.TellStationsChanged();
            foreach (var (id, held) in _held.Where(h => !_guards.ContainsKey(h.Key)).ToArray())
            {
                if (Same(held.Parameters).Any(a => a.Interface == link.Index))
                {
                    Announce(id, held, link, held.Parameters.ArpCount);
                }
            }
        }
    }

    /// <summary>Somebody removed rules or routes; perhaps this agent itself, and then all is as it should be.</summary>
    private void LookAtKernel()
    {
        foreach (var (id, passage) in _passages.ToArray())
        {
            passage.LookAtKernel(_guards.ContainsKey(id));
        }

        foreach (var guard in _guards.Values.ToArray())
        {
            guard.LookAtRules();
        }
    }

    private void TellContext(AddressGuardHost guard)
    {
        guard.Tell(new MembersChanged(_context!.Members));
        string? aside = _early?.Denied(guard);
        guard.Tell(new RightChanged(aside ?? _context.Denied, AtOnce: aside is not null));
        guard.Tell(new SuspicionChanged(_context.Suspicious || _early?.Suspects(guard) == true));
    }

    private void OnContextChanged()
    {
        if (_context!.Suspicious && !_wasSuspicious)
        {
            Watch();
        }
        else if (!_context.Suspicious && _wasSuspicious)
        {
            _ = loop.Schedule(IdleGuardMs, DropIdle);
        }

        _wasSuspicious = _context.Suspicious;
        foreach (var guard in _guards.Values.ToArray())
        {
            TellContext(guard);
        }
    }

    /// <summary>3. The ring is silent: ask for every address that this node may be told to take.</summary>
    private void Watch()
    {
        foreach (var (id, p) in _known)
        {
            try
            {
                if (!_guards.ContainsKey(id) && Same(p).Count == 0)
                {
                    _ = MakeGuard(id);
                }
            }
            catch (LinuxException e)
            {
                options.Log(new AgentLogLine(id, "guard", true, e.Message));
            }
        }
    }

    private void DropIdle()
    {
        if (_context!.Suspicious)
        {
            return;
        }

        foreach (var (id, guard) in _guards.ToArray())
        {
            bool used = _passages.TryGetValue(id, out var passage) && passage.Core.State != HandoverState.Quiet;
            if (!used && guard.State is GuardState.Free or GuardState.Gone && _early?.Suspects(guard) != true)
            {
                Drop(id);
            }
        }
    }

    /// <summary>From now on addresses may be answered for before the cluster has decided.</summary>
    public void TakeEarly(EarlyContext context, StandbyBalancers balancers) => _early = new EarlyAddresses(
        loop, context, _context!, balancers,
        new EarlySeams(
            _guards.GetValueOrDefault, MakeGuard, TellContext,
            guard => options.Splice?.GivenBack(guard.Address.Address),
            () => loop.Schedule(IdleGuardMs, DropIdle)),
        (id, text) => options.Log(new AgentLogLine(id, "early", false, text)));

    /// <summary>
    /// A guard in case the holder is lost. There is none beside a keeper: it would relieve the keeper, and end the old
    /// connections when the holder turns out to have been late only.
    /// </summary>
    private (AddressGuardHost Guard, LinkInfo Link)? MakeGuard(string id) =>
        !DrainKeeper.Serves(options.StateDirectory, id) && _known.TryGetValue(id, out var p)
            && Place(p, out var link, out byte prefix) is null
            && IsGuarded(p, link) && link is { IsUp: true, HasCarrier: true }
            ? (_guards.GetValueOrDefault(id) ?? Guard(id, p, link, prefix), link) : null;

    private void DisposeGuards()
    {
        _early?.Dispose();
        foreach (var (id, guard) in _guards)
        {
            if (LeaveToKeeper(id, guard))
            {
                guard.Dispose();
                continue;
            }

            if (IsLeaving(id))
            {
                // Stopped, as the cluster sees it: nobody is left who would take it.
                guard.Release();
                Lift(id, guard);
            }
            else if (_context!.EndsInOrder)
            {
                // Left running on purpose (maintenance, unmanaged): it serves on without a daemon.
                Lift(id, guard);
            }

            guard.Dispose();
        }

        _guards.Clear();
        foreach (var passage in _passages.Values)
        {
            passage.Dispose();
        }

        _passages.Clear();
        _sockets?.Dispose();
        _watch?.Dispose();
        _nft?.Dispose();
    }
}
