using System.Net;
using Buoy.Agents.Announcing;
using Buoy.Agents.Operations;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Agents;

/// <summary>
/// In a cluster, each guarded address has an <see cref="AddressHost"/>. This part of the agent connects it to the Linux
/// kernel.
/// </summary>
internal sealed partial class IpAddressAgent : IAddressAgent, ILinuxAddressAgent
{
    private const int PlaceAgainMs = 1000;

    /// <summary>The parameters of each guarded resource, from its last operation.</summary>
    private readonly Dictionary<string, IpAddressParameters> _known = [];

    /// <summary>The last known MAC address of each interface.</summary>
    private readonly Dictionary<int, MacAddress> _macs = [];
    private readonly AddressNode? _node = options.Addresses;
    private readonly HashSet<string> _reported = [];
    private SocketTable? _sockets;
    private Ruleset? _rules;
    private string? _noRules;
    private LocalAddresses? _local;
    private KernelWatch? _watch;
    private SharedSockets? _shared;
    private Announcers? _announcers;
    private EventLoop.LoopTimer? _placeAgain;
    private bool _disposed;

    /// <summary>Called when a resource could not take its address, because another host has it.</summary>
    public Action<string> Refused { get; set; } = static _ => { };

    /// <summary>
    /// Hands the balancers with draining connections over to a <see cref="DrainKeeper"/>, and returns their PIDs.
    /// </summary>
    public Func<IReadOnlyList<int>> LeaveBalancers { get; set; } = static () => [];

    ISplicedDrain? IAddressAgent.Spliced => _disposed ? null : options.Splice?.Drain;

    IQuicConnections? ILinuxAddressAgent.Quic => options.Balancers?.Quic;

    (int First, int Last)? ILinuxAddressAgent.OwnPorts => options.Splice?.Ports;

    public void Begin()
    {
        if (_node is null)
        {
            return;
        }

        _node.Clock = new LoopClock(loop);
        _announcers = new Announcers(loop, options, _node, (id, problem) => ReadinessChanged(id, problem));
        _node.Deleted += id => SetGuarded(id, null);
        _node.Deleted += _announcers.Forget;
        EndLeftRoutes();
        foreach (var link in Stack.View.Links().Where(static l => l.Mac.Length == MacAddress.Bytes))
        {
            _macs[link.Index] = MacAddress.From(link.Mac);
        }

        _monitor!.LinkChanged += OnLinkChanged;
        _monitor.AddressChanged += RemoveSecondOwner;
        _local = new LocalAddresses(Stack, _node, options.Log);
        options.Splice?.CanRouteLocally = _local.CanRouteLocally;
        _rules = Ruleset.TryOpen(loop, out _noRules);
    }

    bool ILinuxAddressAgent.IsSource(IPAddress address) => options.Balancers?.Sources.Contains($"{address}") == true;

    Announcer? ILinuxAddressAgent.Announce(string resource, LinkInfo link, Func<bool> may, byte[] packet)
    {
        if (!_known.TryGetValue(resource, out var p))
        {
            return null;
        }

        return Announcement(resource, p, link, p.ArpCount, may, packet);
    }

    void IAddressAgent.OnFailure(string resource, string reason)
    {
        // Stop watching the address, so that its removal from the interface is not reported as a second failure.
        if (_held.Remove(resource, out var held))
        {
            held.Announcer?.Dispose();
        }

        Refused(resource);
        report(resource, new Outcome(Ocf.Error, reason));
    }

    void IAddressAgent.OnOwnership(IPAddress address, bool isOwn)
    {
        if (_disposed)
        {
            return;
        }

        if (isOwn)
        {
            options.Splice?.OnTaken(address);
        }
        else
        {
            options.Splice?.OnGiven(address);
        }
    }

    void IAddressAgent.OnActive(IPAddress address, bool isActive)
    {
        if (!_disposed)
        {
            options.Splice?.OnActive(address, isActive);
        }
    }

    void IAddressAgent.Log(string resource, string topic, bool isProblem, string text) =>
        options.Log(new AgentLogLine(resource, topic, isProblem, text));

    /// <summary>A guard works where neighbours are found by ARP or neighbour discovery.</summary>
    private bool IsGuarded(IpAddressParameters p, LinkInfo link) =>
        _node is not null && p.Guard && Announcer.Applies(link) && !IsOnSeveralLinks(p);

    /// <summary>
    /// Returns true if a link-local address is configured on several interfaces, as routers have fe80::1 on each
    /// segment. The guard's rules can hold an address only once.
    /// </summary>
    private bool IsOnSeveralLinks(IpAddressParameters p) => p.Address.IsIPv6LinkLocal && _known.Values
        .Concat(_held.Values.Select(static h => h.Parameters)).Any(o => o.Address.Equals(p.Address) && o.Nic != p.Nic);

    private AddressHost? HostOf(string id) => _node?.Find(id) is { Machine: not null } host ? host : null;

    /// <param name="p">The parameters, or null if the resource is no longer guarded.</param>
    private void SetGuarded(string id, IpAddressParameters? p)
    {
        if (_known.Remove(id, out var old) && !old.Address.Equals(p?.Address)
            && !_known.Values.Any(k => k.Address.Equals(old.Address)))
        {
            _ = Stack.Floating.Remove(old.Address);
        }

        if (p is not null && _known.TryAdd(id, p))
        {
            _ = Stack.Floating.Add(p.Address);
        }
    }

    private Ruleset? RulesFor(IPAddress address)
    {
        _watch ??= new KernelWatch(loop, routes => _node!.Hosts
            .Where(h => h.IsOpen && routes?.Contains(h.Kernel!.Address) != false).ToList()
            .ForEach(static h => h.RepairSoon()));
        string? why = _noRules ?? _rules!.Problem(address);
        if (why is not null && _reported.Add(why))
        {
            options.Log(new AgentLogLine("guard", "start", true,
                $"{why}: addresses are guarded by their lifetimes, in whole seconds, instead of nf_tables"));
        }

        return why is null ? _rules : null;
    }

    private PendingStart StartGuarded(
        AgentRequest request, IpAddressParameters p, LinkInfo link, byte prefix, Action<Outcome> end,
        bool answersArp = false)
    {
        string id = request.ResourceId;
        var host = Configure(id, p, link, prefix);
        var waiting = new PendingStart(end) { GivenUp = () => host.Stop(new StopRequested(Moves: false)) };
        waiting.Timeout = loop.Schedule(request.TimeoutMs, () =>
            waiting.GiveUp(ProgramRunner.TimedOut(request.TimeoutMs)));
        ((LinuxAddressKernel)host.Kernel!).WhenInstalled(() =>
        {
            if (waiting.Timeout.Pending && host.Machine is not null)
            {
                host.Start(OnStarted, answersArp);
            }
        });
        return waiting;

        void OnStarted(string? refused)
        {
            if (refused is null)
            {
                Hold(id, p);
                waiting.End(new Outcome(Ocf.Ok));
                return;
            }

            // If another node is known to serve, the address host refuses before it has taken over a previous daemon's
            // rules.
            if (Places.Find(p).Count == 0)
            {
                RemoveStaleRules(id, p);
            }

            Refused(id);
            waiting.End(new Outcome(Ocf.Error, refused) { LeftNothing = true });
        }
    }

    /// <summary>
    /// Adopts an address that a monitor found although it is not started here, because a previous daemon left it. It is
    /// taken as in a start, and is removed if another host has it. If that daemon left no rules, the address already
    /// answers ARP and keeps doing so meanwhile.
    /// </summary>
    private PendingStart? Adopt(AgentRequest request, IpAddressParameters p, LinkInfo link, Action<Outcome> end)
    {
        if (Places.Find(p).Find(a => a.Interface == link.Index) is not { } there)
        {
            return null;
        }

        bool answersArp = _rules?.HasLeft(p.Address) != true;
        return StartGuarded(request, p, link, there.PrefixLength, OnStarted, answersArp);

        void OnStarted(Outcome outcome)
        {
            bool hasFailed = outcome.Status == OperationStatus.Done && outcome.Rc != Ocf.Ok;
            end(hasFailed ? outcome with { Rc = Ocf.NotRunning } : outcome);
        }
    }

    /// <summary>Applies the reloadable parameters that the daemon does not read from the CIB itself.</summary>
    private PendingStart? Reload(AgentRequest request, IpAddressParameters p, Action<Outcome> end)
    {
        string id = request.ResourceId;
        var host = HostOf(id);
        _held.GetValueOrDefault(id)?.Parameters = p;
        if (host is not null && p.Guard)
        {
            SetGuarded(id, p);
            host.Settings = SettingsOf(p, host.Settings!.Announce, host.Settings.IsShared);
        }
        else if (host is { AnswersArp: true, Settings.Announce: AnnounceKind.Arp })
        {
            SetGuarded(id, null);
            host.Unguard();
        }
        else if (host is not null)
        {
            return Up(request, p, end);
        }
        else if (Places.Place(p, out var link, out byte prefix) is null && IsGuarded(p, link))
        {
            SetGuarded(id, p);
            return StartGuarded(request, p, link, prefix, end, answersArp: Places.Find(p).Count > 0);
        }

        end(new Outcome(Ocf.Ok));
        return null;
    }

    private static AddressSettings SettingsOf(IpAddressParameters p, AnnounceKind kind, bool isShared) =>
        new(new GuardParameters { Probes = p.GuardProbes }, p.DrainMs, p.DrainIdleMs, p.IsDrainAsked)
        {
            Announce = kind, IsShared = isShared,
        };

    /// <summary>
    /// Configures an <see cref="AddressHost"/> for each known address that can have one, so that it is ready for an
    /// early takeover.
    /// </summary>
    private void ConfigureKnown(Func<IpAddressParameters, bool> mayHaveChanged)
    {
        foreach (var (id, p) in _known.Where(k => HostOf(k.Key) is not { } host
            || (host is { IsOpen: false, Machine.IsStarted: false } && mayHaveChanged(k.Value))).ToList())
        {
            var nowhere = Places.Place(p, out var link, out byte prefix);
            _announcers!.NotePlace(id, nowhere?.Reason);
            if (nowhere is null && IsGuarded(p, link))
            {
                Configure(id, p, link, prefix);
            }
            else if (nowhere is not null && _placeAgain is not { Pending: true })
            {
                // Retry on a timer. The kernel's notifications only speed this up, and none is received for a new
                // route.
                _placeAgain = loop.Schedule(PlaceAgainMs, () => Changed(
                    other => !_held.Values.Any(h => h.Parameters.Address.Equals(other.Address))));
            }
        }
    }

    private AddressHost Configure(string id, IpAddressParameters p, LinkInfo link, byte prefix)
    {
        var address = p.On(link, prefix);

        // The guard has already probed for duplicates, so the kernel's duplicate address detection is skipped.
        if (!p.IsIPv4)
        {
            address = address with { Flags = address.Flags | AddressFlags.NoDad };
        }

        var terms = _announcers!.SettingsOf(id, p);
        _announcers.NotePlace(id, null);
        address = Announcers.Fit(address, terms);
        var settings = SettingsOf(p, terms.Kind!.Value, terms.IsShared);
        var host = _node!.Host(id);
        if (host.Kernel is LinuxAddressKernel there && there.Info == address && _announcers.Has(id, terms)
            && there.PortMaps.SequenceEqual(p.PortMaps))
        {
            host.Settings = settings;
            return host;
        }

        DrainInherited? drain = null;
        if (DetachedDrain.All(options.StateDirectory)
            .FirstOrDefault(k => k.Resource == id && k.Address.Equals(p.Address))
            is { } kept)
        {
            drain = new DrainInherited(EventLoop.Now + kept.LeftMs, kept.IdleFrom);
            DrainKeeper.Relieve(options.StateDirectory, id);
        }

        if (_shared is null)
        {
            var stack = Stack;
            _sockets ??= new SocketTable();
            _shared = new(loop, stack, _sockets, _node.IsMember);
        }

        options.Splice?.Sockets = _shared.Reader;
        var kernel = new AddressKernelOptions(
            id, link, address, RulesFor(p.Address), Stack, _sockets!, _shared, _node, this)
        {
            PortMaps = p.PortMaps, IsInContainer = Environment.ProcessId == 1,
        };
        host.Configure(new LinuxAddressKernel(loop, _announcers.WithAnnouncer(kernel, terms)), this, settings, drain);
        _links!.Watch(link, p.Address.AddressFamily);
        return host;
    }

    /// <summary>
    /// Restores an address that was removed from its interface. A network manager removes addresses that it does not
    /// know, and that is no reason to fail over.
    /// </summary>
    /// <returns>True if the address is missing, but only waits for its interface to be configured again.</returns>
    private bool PutBack(string id, IpAddressParameters p)
    {
        if (HostOf(id) is not { AnswersArp: true, SharesInterface: false } host
            || host.Kernel is not LinuxAddressKernel { CanBeMuted: true } kernel || Places.Find(p).Count > 0)
        {
            _links?.EndWait(id);
            return false;
        }

        if (!kernel.IsConfigured)
        {
            return _links!.AwaitsConfiguration(id, p, kernel.Link);
        }

        host.Repair();
        options.Log(new AgentLogLine(id, "guard", true,
            $"{p.Address} was removed from its interface, perhaps by a network manager: it is put back"));
        return false;
    }

    /// <summary>
    /// Removes an address that another program, such as a keepalived that still runs, has added while another node
    /// serves it. A passive node has no rules that mute the address, so both nodes would answer ARP.
    /// </summary>
    private void RemoveSecondOwner(AddressInfo added, bool gone)
    {
        if (gone || !Stack.Floating.Contains(added.Address)
            || _held.Values.Any(h => h.Parameters.Address.Equals(added.Address)))
        {
            return;
        }

        foreach (var host in _node!.Hosts.Where(h =>
            h is { IsOpen: false, SharesInterface: false, Machine.IsStarted: false, Kernel: LinuxAddressKernel kernel }
            && kernel.Link.Index == added.Interface && kernel.Address.Equals(added.Address)
            && h.Peers.Any(static p => p is { IsInView: true, Status.AnswersArp: true })))
        {
            string result = "it is removed";
            try
            {
                if (!Stack.Delete(added))
                {
                    return;
                }
            }
            catch (LinuxException e)
            {
                result = $"it cannot be removed: {e.Message}";
            }

            options.Log(new AgentLogLine(host.Resource, "guard", true, $"another program, perhaps keepalived, added "
                + $"{added.Address} here while another node serves it: {result}"));
        }
    }

    /// <summary>
    /// Removes a previous daemon's rules. Called when no interface has the address, so they have no purpose.
    /// </summary>
    private void RemoveStaleRules(string id, IpAddressParameters p)
    {
        if (_rules is null || HostOf(id) is { IsOpen: true } || DrainKeeper.Serves(options.StateDirectory, id))
        {
            return;
        }

        bool hasLeft = _rules.HasLeft(p.Address);
        if (hasLeft)
        {
            _ = Stack.EndLocal(p.Address);
        }

        _rules.RemoveLeft(id, p.Address);
        if (hasLeft)
        {
            Stack.EndSource(p.Address);
            _rules.RestoreAcceptLocal();
            _announcers!.End(Stack, id, p);
        }
    }

    /// <summary>
    /// Removes the local routes that a daemon left when it was killed during a drain, whether or not the resource is
    /// still configured. The rules are removed later, because only they keep the address muted.
    /// </summary>
    private void EndLeftRoutes()
    {
        try
        {
            Announcers.EndLeft(Stack);
            var served = DrainKeeper.Addresses(options.StateDirectory);
            foreach (var address in Stack.KeptLocal().Where(a => !served.Contains(a)))
            {
                // No packet reaches these sockets any more. They would keep an old balancer until their time-outs.
                (_sockets ??= new SocketTable()).ResetAll(address);
                Stack.EndLocal(address);
                options.Log(new AgentLogLine("guard", "start", true,
                    $"{address} was left on this node by a daemon that was killed after a planned move: it was "
                        + $"removed"));
            }
        }
        catch (LinuxException e)
        {
            options.Log(new AgentLogLine("guard", "start", true,
                $"cannot remove the previous daemon's routes: {e.Message}"));
        }
    }

    /// <summary>
    /// A bond may change its MAC address with its active port. Neighbours and cluster members must learn the new one.
    /// </summary>
    private void OnLinkChanged(LinkInfo link, bool gone)
    {
        if (gone || link.Mac.Length != MacAddress.Bytes)
        {
            _macs.Remove(link.Index);
            return;
        }

        bool other = _macs.TryGetValue(link.Index, out var known) && known != MacAddress.From(link.Mac);
        _macs[link.Index] = MacAddress.From(link.Mac);
        foreach (var kernel in _node!.Hosts.Select(static h => h.Kernel).OfType<LinuxAddressKernel>()
            .Where(k => k.Link.Index == link.Index))
        {
            kernel.SetLink(link);
        }

        // Ignore containers' interfaces. They get their MAC address while they are down, or have no IP address of their
        // own.
        if (other && (_known.Values.Any(p => p.Nic == link.Name)
            || Stack.View.Addresses(link.Index).Exists(static a => a.Scope == 0)))
        {
            _node.Cluster?.SendMacs();
            foreach (var (id, held) in _held.Where(h => HostOf(h.Key) is null).ToArray())
            {
                if (Places.Find(held.Parameters).Any(a => a.Interface == link.Index))
                {
                    Announce(id, held, link, held.Parameters.ArpCount);
                }
            }
        }
    }

    private void DisposeHosts()
    {
        _disposed = true;
        _placeAgain?.Cancel();
        foreach (var host in _node?.Hosts.Where(static h => h.Machine is not null).ToList() ?? [])
        {
            var machine = host.Machine!;
            if (machine.Drains && _node!.EndsInOrder && options.KeeperCommand.Count > 0)
            {
                var address = ((LinuxAddressKernel)host.Kernel!).Info;
                host.Kernel.SetAddress(false);
                DrainKeeper.Leave(
                    options.KeeperCommand, options.StateDirectory, host.Resource, address.Address, address.Interface,
                    machine.Until - EventLoop.Now, machine.IdleFrom - EventLoop.Now, LeaveBalancers());
            }
            else if (machine is not { IsStarted: true, Role: AddressRole.Active })
            {
                host.Remove();
            }
            else if (_node!.EndsInOrder)
            {
                // The resource is left running on purpose (maintenance, unmanaged), so the address keeps serving
                // without a daemon.
                host.Kernel!.Close();
            }

            host.Abandon();
        }

        _announcers?.Dispose();
        _shared?.Dispose();
        _sockets?.Dispose();
        _watch?.Dispose();
        _rules?.Dispose();
    }
}
