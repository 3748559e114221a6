using Buoy.Agents.Announcing;
using Buoy.Agents.NodeHealth;
using Buoy.Agents.Operations;
using Buoy.Catalog;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Agents;

/// <summary>
/// The built-in agent ocf:heartbeat:IPaddr2. It adds one address by netlink and sends the announcements itself. It
/// behaves like the IPaddr2 script, with these differences:
/// - monitor returns 1, not 7, when the address is on another interface than <c>nic</c>, and stop removes it
///   from there too: a cluster address that is left anywhere still answers ARP;
/// - <c>check_link_status</c> (of newer versions) is on unless turned off: an address on a dead link serves nobody;
/// - in a cluster an address is guarded unless <c>guard</c> is off (IpAddressAgent.Floating.cs);
/// - announcements always go on in the background (<c>arp_bg</c> changes nothing), closer together at first.
/// </summary>
internal sealed partial class IpAddressAgent(
    EventLoop loop, AgentExecutorOptions options, Action<string, Outcome> report) : IAgent, IDisposable
{
    private const string RouteFlush = "/proc/sys/net/ipv4/route/flush";
    private readonly Dictionary<string, Held> _held = [];
    private readonly Dictionary<ushort, PacketSocket> _senders = [];
    private NetworkStack? _stack;
    private NetworkMonitor? _monitor;
    private LinkHealth? _links;
    private NetworkChanges? _notices;

    /// <summary>A resource whose address is up, or that is monitored.</summary>
    private sealed class Held(IpAddressParameters parameters)
    {
        public IpAddressParameters Parameters { get; set; } = parameters;

        public Announcer? Announcer { get; set; }
    }

    private readonly List<PendingStart> _waiting = [];

    /// <summary>Called when the kernel reported a change of an interface or an address.</summary>
    public Action NetworkChanged { get; set; } = static () => { };

    /// <summary>
    /// Called with the reason why this node could not announce a resource's address, or with null when it can again.
    /// </summary>
    public Action<string, string?> ReadinessChanged { get; set; } = static (_, _) => { };

    public FirstClientWatch FirstClients => field ??= new FirstClientWatch(loop, _node, _held.ContainsKey);

    private AddressPlacement Places => field ??= new(Stack, _links!, () => _node?.Members.Count > 0);

    private NetworkStack Stack
    {
        get
        {
            if (_stack is null)
            {
                // Both are created before either is stored, so that a failure leaves the next call to try again.
                var stack = new NetworkStack();
                var monitor = new NetworkMonitor(loop);
                _stack = stack;
                _monitor = monitor;
                _links = new LinkHealth(loop, options, _stack, () => Changed(static _ => true));
                _monitor.LinkChanged += _links.OnLinkChanged;
                _monitor.LinkChanged += (link, _) => Notices.Links.Add(link);
                _monitor.AddressChanged += (address, _) => Notices.Addresses.Add(address);
                _monitor.Overrun += () => Notices.AreLost = true;
            }

            return _stack;
        }
    }

    /// <summary>The kernel's notifications from this iteration of the event loop, which are handled together.</summary>
    private NetworkChanges Notices
    {
        get
        {
            if (_notices is null)
            {
                _ = loop.Schedule(0, OnNotices);
                _notices = new();
            }

            return _notices;
        }
    }

    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        if (request.Task == "meta-data")
        {
            end(new Outcome(Ocf.Ok, Output: BuiltInAgents.IpAddress.MetaData()));
            return null;
        }

        var parameters = IpAddressParameters.Read(request.Attributes, out var failure);
        switch (request.Task)
        {
            case "start":
                // A start waits for the network and for the kernel, so a timeout does not mean that the next start will
                // fail.
                if (parameters is null)
                {
                    return Now(end, failure);
                }

                return Up(request, parameters, outcome => end(
                    outcome.Status == OperationStatus.Timeout ? outcome with { Transient = TransientFailure.Unknown }
                        : outcome));
            case "stop":
                // With invalid parameters nothing can have been started, so the stop succeeds, as in the IPaddr2
                // script.
                return Now(end, parameters is null ? new Outcome(Ocf.Ok) : Down(request, parameters));
            case "monitor" or "status":
                return Monitor(request, parameters, failure, end);
            case "validate-all":
                return Now(end, BuiltInParameters.Validate(BuiltInAgents.IpAddress, request.Attributes));
            case "reload-agent":
                if (parameters is null)
                {
                    return Now(end, failure);
                }

                return Reload(request, parameters, end);
            default:
                return Now(end, new Outcome(Ocf.Unimplemented, $"IPaddr2 has no action {request.Task}"));
        }
    }

    public void Dispose()
    {
        foreach (var held in _held.Values)
        {
            held.Announcer?.Dispose();
        }

        _held.Clear();
        _links?.Dispose();
        DisposeHosts();
        FirstClients.Dispose();
        foreach (var sender in _senders.Values)
        {
            sender.Dispose();
        }

        _senders.Clear();
        _monitor?.Dispose();
        _stack?.Dispose();
    }

    private static IRunningOperation? Now(Action<Outcome> end, Outcome outcome)
    {
        end(outcome);
        return null;
    }

    /// <summary>
    /// Starts the resource: finds the interface and prefix, checks the link, checks whether the address is already here
    /// and whether it is free, then adds and announces it.
    /// </summary>
    private PendingStart? Up(AgentRequest request, IpAddressParameters p, Action<Outcome> end)
    {
        foreach (string name in p.Unknown)
        {
            options.Log(new AgentLogLine(request.ResourceId, "start", true, $"parameter {name} is unknown to IPaddr2"));
        }

        if (Places.Place(p, out var link, out byte prefix) is { } nowhere)
        {
            end(nowhere);
            return null;
        }

        if (p.LabelFailure(link) is { } tooLong)
        {
            end(tooLong);
            return null;
        }

        if (Places.IsLeftDown(p, link))
        {
            end(new Outcome(Ocf.Error, $"interface {link.Name} is down", Transient: Places.Until(p)));
            return null;
        }

        if (!link.IsUp)
        {
            // An interface that was just brought up gets its carrier later; the monitor operation checks it.
            Stack.SetUp(link.Index);
        }
        else if (p.CheckLink && !link.HasCarrier && !_links!.HasOtherUplink(p))
        {
            end(new Outcome(Ocf.Error, $"interface {link.Name} has no carrier", Transient: Places.Until(p)));
            return null;
        }

        if (IsGuarded(p, link))
        {
            SetGuarded(request.ResourceId, p);
            return StartGuarded(request, p, link, prefix, end);
        }

        if (p.Announce.IsBeyondSegment)
        {
            end(new Outcome(Ocf.Error, $"parameter announce needs a cluster and an Ethernet interface; {link.Name} "
                + "would have the address"));
            return null;
        }

        SetGuarded(request.ResourceId, null);
        HostOf(request.ResourceId)?.Remove();
        _rules?.RemoveLeft(request.ResourceId, p.Address);
        bool there = Places.Find(p).Any(a => a.Interface == link.Index && a.PrefixLength == prefix);
        if (p is { ProbeFirst: true, IsIPv4: true } && !there && Announcer.Applies(link))
        {
            return ProbeAndTake(request, p, link, prefix, end);
        }

        return Take(request, p, link, prefix, end);
    }

    private PendingStart ProbeAndTake(
        AgentRequest request, IpAddressParameters p, LinkInfo link, byte prefix, Action<Outcome> end)
    {
        var waiting = new PendingStart(end);
        waiting.Probe = new AddressProbeHost(loop, link, p.Address, probe =>
        {
            switch (probe.Verdict)
            {
                case ProbeVerdict.Free:
                    waiting.Probe = null;
                    _ = Take(request, p, link, prefix, waiting.End);
                    break;
                case ProbeVerdict.Taken:
                    waiting.End(new Outcome(
                        Ocf.Error,
                        $"{p.Address} is in use by {AddressProbeHost.MacText(probe.OwnerMac ?? [])} on {link.Name}",
                        Transient: InUse(p)));
                    break;
                default:
                    waiting.End(new Outcome(
                        Ocf.Error, $"no probe for {p.Address} could be sent on {link.Name}", Transient: InUse(p)));
                    break;
            }
        });
        waiting.Timeout = loop.Schedule(request.TimeoutMs, () =>
            waiting.End(ProgramRunner.TimedOut(request.TimeoutMs)));
        return waiting;
    }

    private PendingStart? Take(
        AgentRequest request, IpAddressParameters p, LinkInfo link, byte prefix, Action<Outcome> end)
    {
        try
        {
            Stack.Set(p.On(link, prefix));
        }
        catch (LinuxException e)
        {
            bool denied = e.Errno is 1 or 13;
            int rc = denied ? Ocf.NoPermission : Ocf.Error;
            end(new Outcome(rc, $"{p.Address}/{prefix} on {link.Name}: {e.Message}",
                Transient: denied ? null : Places.Until(p)));
            return null;
        }

        var held = Hold(request.ResourceId, p);
        if (p.IsIPv4 || Places.Tentative(p) == false)
        {
            Announce(request.ResourceId, held, link, p.ArpCount);
            end(new Outcome(Ocf.Ok));
            return null;
        }

        // For IPv6 without nodad, wait for duplicate address detection. A tentative address cannot be bound or used.
        var waiting = new PendingStart(end);
        waiting.Poll = () =>
        {
            if (Places.Tentative(p) is not { } tentative)
            {
                waiting.End(new Outcome(Ocf.Error, $"{p.Address} is a duplicate: another host on {link.Name} has it",
                    Transient: InUse(p)));
            }
            else if (!tentative)
            {
                Announce(request.ResourceId, held, link, p.ArpCount);
                waiting.End(new Outcome(Ocf.Ok));
            }
        };
        waiting.Left = () => _waiting.Remove(waiting);
        _waiting.Add(waiting);
        waiting.Timeout = loop.Schedule(request.TimeoutMs, () =>
            waiting.End(ProgramRunner.TimedOut(request.TimeoutMs)));
        waiting.Poll();
        return waiting;
    }

    private Outcome Down(AgentRequest request, IpAddressParameters p)
    {
        if (_held.Remove(request.ResourceId, out var held))
        {
            held.Announcer?.Dispose();
        }

        var host = HostOf(request.ResourceId);
        bool removed = host?.IsOpen == true;
        host?.Stop(AddressMove.StopOf(request));
        if (host?.Machine is { Drains: true } or { Role: AddressRole.Active })
        {
            // This node answers ARP for the address until its successor does, and keeps its connections.
            return new Outcome(Ocf.Ok);
        }

        options.Splice?.OnStopped(p.Address, request.Attributes.ContainsKey(AddressMove.Successor));
        foreach (var address in Places.Find(p))
        {
            removed |= Stack.Delete(address);
        }

        if (host?.IsOpen != true)
        {
            _announcers?.End(Stack, request.ResourceId, p);
        }

        if (removed && p is { FlushRoutes: true, IsIPv4: true })
        {
            File.WriteAllText(RouteFlush, "1");
        }

        return new Outcome(Ocf.Ok);
    }

    private PendingStart? Monitor(AgentRequest request, IpAddressParameters? p, Outcome failure, Action<Outcome> end)
    {
        string id = request.ResourceId;
        if (_node is not null && p is { Guard: true })
        {
            SetGuarded(id, p);
            ConfigureKnown(IsCurrent);
            PreviousAddress.Replace(loop, p.Address,
                host: () => !_disposed && IsCurrent(_known.GetValueOrDefault(id)) ? HostOf(id) : null,
                configure: () => Changed(IsCurrent));

            bool IsCurrent(IpAddressParameters? known) => ReferenceEquals(known, p);
        }

        if (HostOf(id)?.Machine is { IsStarted: false } and ({ Drains: true } or { Role: not AddressRole.Passive }))
        {
            // A drain or an early takeover does not concern the cluster, for which the resource is not running here.
            end(new Outcome(Ocf.NotRunning));
            return null;
        }

        var outcome = MonitorOutcome(request, p, failure);
        if (_node is not null && p is { Guard: true } && HostOf(id)?.Machine?.IsStarted != true)
        {
            if (outcome.Rc == Ocf.NotRunning)
            {
                RemoveStaleRules(id, p);
            }
            else if (outcome.Rc == Ocf.Ok && !p.Announce.IsShared && _node.RunsElsewhere(id))
            {
                Places.Find(p).ForEach(a => Stack.Delete(a));
                RemoveStaleRules(id, p);
                outcome = new Outcome(Ocf.NotRunning);
            }
            else if (outcome.Rc == Ocf.Ok && Places.Place(p, out var link, out _) is null && IsGuarded(p, link)
                && Adopt(request, p, link, end) is { } adoption)
            {
                return adoption;
            }
        }

        end(outcome);
        return null;
    }

    private Outcome MonitorOutcome(AgentRequest request, IpAddressParameters? p, Outcome failure)
    {
        if (p is null)
        {
            // As in the IPaddr2 script, a missing ip is an error, while with other invalid parameters the resource is
            // not running.
            if (request.Attributes.TryGetValue("ip", out string? ip) && ip.Trim().Length > 0)
            {
                return failure with { Rc = Ocf.NotRunning };
            }

            return failure;
        }

        var outcome = Inspect(request.ResourceId, p, out var link);
        if (request.IntervalMs > 0 || outcome.Rc == Ocf.Ok)
        {
            var held = Hold(request.ResourceId, p);
            if (outcome.Rc == Ocf.Ok && p.ArpCountRefresh > 0 && link is not null
                && held.Announcer is null or { Done: true })
            {
                Announce(request.ResourceId, held, link!, p.ArpCountRefresh);
            }
        }

        return outcome;
    }

    private Outcome Inspect(string id, IpAddressParameters p, out LinkInfo? link)
    {
        if (HostOf(id) is { Machine.IsStarted: true, Kernel: LinuxAddressKernel { IsReplaced: true } kernel })
        {
            // The stop may need the ring, which the address's subnet route would cut.
            kernel.SetAddress(false);
            link = kernel.Link;
            return Places.Replaced(link, p);
        }

        bool waits = PutBack(id, p);
        var found = Places.Find(p);
        link = p.Nic is null ? null : Stack.Link(p.Nic);
        int? wanted = link?.Index;
        if (found.Count == 0)
        {
            // If another node serves the address for the moment, this node has requested it, and the address host
            // reports if that fails.
            bool isExpected = waits || HostOf(id) is { Machine.IsStarted: true }
                and ({ Machine.Role: not AddressRole.Active } or { SharesInterface: true });
            return new Outcome(isExpected ? Ocf.Ok : Ocf.NotRunning);
        }

        var address = p.Nic is null ? found[0] : found.FirstOrDefault(a => a.Interface == wanted);
        if (address is null)
        {
            string where = Stack.Link(found[0].Interface)?.Name ?? "another interface";
            return new Outcome(Ocf.Error, $"{p.Address} is on {where}, expected on {p.Nic}");
        }

        link ??= Stack.Link(address.Interface);
        if (p.PrefixLength is { } prefix && address.PrefixLength != prefix)
        {
            return new Outcome(
                Ocf.NotRunning, $"{p.Address} has prefix length {address.PrefixLength}, expected {prefix}");
        }

        if (address.Flags.HasFlag(AddressFlags.DadFailed))
        {
            return new Outcome(Ocf.Error, $"{p.Address} is a duplicate: another host has it", Transient: InUse(p));
        }

        if (p.CheckLink && link is { } l && !_links!.IsUsable(id, p, l))
        {
            return new Outcome(Ocf.Error, $"interface {l.Name} {(l.IsUp ? "has no carrier" : "is down")}",
                Transient: Places.Until(p));
        }

        return new Outcome(Ocf.Ok);
    }

    /// <summary>
    /// Returns the failure for a resource whose address the guard refused; see
    /// <see cref="InUse(IpAddressParameters)"/>.
    /// </summary>
    public TransientFailure? InUse(string resource) => _known.TryGetValue(resource, out var p) ? InUse(p) : null;

    /// <summary>
    /// Returns the transient failure for an address that is in use. It clears when no host answers for the address any
    /// more, or when a node of the current membership does, because the cluster then knows where the address is.
    /// </summary>
    private TransientFailure InUse(IpAddressParameters p) => new(report =>
    {
        if (Places.Place(p, out var link, out _) is not null || !link.HasCarrier)
        {
            report(false);
            return;
        }

        void OnInquired(MacAddress? owner, bool asked)
        {
            bool isFreeOrOurs = asked
                && (owner is not { } mac || (_node?.Members.TryGetValue(mac, out var m) == true && m.InView));
            report(isFreeOrOurs);
        }

        _ = new AddressInquiry(loop, link, p.Address, OnInquired)
        {
            CannotServe = _node?.Hosts.Any(h => p.Address.Equals(h.Kernel?.Address) && h.CannotServe) == true,
        };
    });

    private Held Hold(string resourceId, IpAddressParameters p)
    {
        if (!_held.TryGetValue(resourceId, out var held))
        {
            held = new Held(p);
            _held[resourceId] = held;
        }

        held.Parameters = p;
        return held;
    }

    private void Announce(string resourceId, Held held, LinkInfo link, int count)
    {
        held.Announcer?.Dispose();
        var host = HostOf(resourceId);
        if (host is null)
        {
            options.Splice?.OnTaken(held.Parameters.Address);
        }

        if (!Announcer.Applies(link))
        {
            held.Announcer = null;
            return;
        }

        Func<bool>? mayAnnounce = host is null ? null : () => host.AnswersArp;
        held.Announcer = Announcement(resourceId, held.Parameters, link, count, mayAnnounce, null);
    }

    private Announcer? Announcement(
        string resourceId, IpAddressParameters p, LinkInfo link, int count, Func<bool>? may, byte[]? packet)
    {
        try
        {
            ushort protocol = Announcer.ProtocolFor(p.Address);
            if (!_senders.TryGetValue(protocol, out var sender))
            {
                sender = PacketSocket.OpenSender(protocol);
                _senders[protocol] = sender;
            }

            var announcer = new Announcer(
                loop, sender, link, p.Address, count, p.ArpIntervalMs,
                text => options.Log(new AgentLogLine(resourceId, "start", true, text)), p.ArpRepliesOnly, may, packet);
            loop.Post(() => FirstClients.NoteAnnounced(resourceId, p.Address));
            return announcer;
        }
        catch (LinuxException e)
        {
            // The address still works. Neighbours with a stale cache entry find it when that entry expires.
            options.Log(new AgentLogLine(resourceId, "start", true, $"{p.Address} is not announced: {e.Message}"));
            return null;
        }
    }

    private void OnNotices()
    {
        var changes = _notices!;
        _notices = null;
        try
        {
            if (_disposed)
            {
                return;
            }

            Stack.View.Follow();
            if (changes.AreLost && _node is not null)
            {
                Stack.View.Links().ForEach(link => OnLinkChanged(link, gone: false));
                changes.Addresses.AddRange(Stack.View.Addresses(static l => l.IsUp).Select(static e => e.Address));
            }

            var concerned = _held.Select(static h => (h.Key, h.Value.Parameters)).Concat(_known.Select(static k =>
                (k.Key, Parameters: k.Value))).Where(r => changes.Concern(Stack, r.Parameters, HostOf(r.Key)))
                .Select(static r => r.Parameters.Address).ToHashSet();
            if (concerned.Count > 0)
            {
                Changed(p => concerned.Contains(p.Address));
                NetworkChanged();
            }

            _local?.OnChanged(changes.Addresses);
        }
        catch (LinuxException e)
        {
            options.Log(new AgentLogLine("guard", "monitor", true, e.Message));
        }
    }

    /// <summary>Called after a change in the kernel. Inspects the resources that it may affect.</summary>
    private void Changed(Func<IpAddressParameters, bool> concerns)
    {
        foreach (var waiting in _waiting.ToArray())
        {
            waiting.Poll?.Invoke();
        }

        try
        {
            ConfigureKnown(concerns);
        }
        catch (LinuxException e)
        {
            options.Log(new AgentLogLine("guard", "monitor", true, e.Message));
        }

        foreach (var (id, held) in _held.ToArray())
        {
            if (!concerns(held.Parameters))
            {
                continue;
            }

            try
            {
                var outcome = Inspect(id, held.Parameters, out _);
                if (outcome.Rc != Ocf.Ok)
                {
                    held.Announcer?.Dispose();
                }

                if (outcome.Rc == Ocf.NotRunning && outcome.Reason.Length == 0)
                {
                    outcome = outcome with { Reason = $"{held.Parameters.Address} was removed" };
                }

                report(id, outcome);
            }
            catch (LinuxException e)
            {
                report(id, new Outcome(Ocf.Error, e.Message));
            }
        }
    }
}
