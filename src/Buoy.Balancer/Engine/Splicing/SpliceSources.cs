using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Splice;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Splicing;

/// <summary>
/// Decides before a stream connects whether it could continue on another node. For that, its server must see the
/// floating IP as the source, from a port that no other node uses, and with the client's TCP options. Shared by all
/// shards.
/// </summary>
internal sealed unsafe class SpliceSources
{
    /// <summary>On a busy frontend, a connection that lives shorter than this (ms) is not worth handing over.</summary>
    private const int WorthMs = 1000;

    /// <summary>The number of connections per second above which a frontend is busy.</summary>
    private const int BusyRate = 100;

    /// <summary>
    /// The most unsent bytes that a socket may hold before the handover, because a slow reader must first receive them
    /// all.
    /// </summary>
    private const int MaxUnsent = 1 << 16;
    private const int MaxTries = 8;

    /// <summary>A connect is late after this many round trips, but not before this many ms.</summary>
    private const int LateTrips = 3, LateMs = 100;

    /// <summary>The time (ms) by which the kernel has retransmitted a lost SYN.</summary>
    private const int RepeatedMs = 1100;
    private readonly BalancerState _state;
    private readonly SpliceProbes _probes;
    private readonly bool[] _sensitive, _kubernetes;

    /// <summary>The connection counts of the current and the previous second, by frontend.</summary>
    private readonly (long Second, int Now, int Before)[] _rates;

    private volatile KnownFloatingIps _known = new(ProtectionScope.None, 0, null, 0);

    public SpliceSources(BalancerState state, EventLoop loop)
    {
        var config = state.Config;
        _state = state;
        _probes = new SpliceProbes(state, loop, NextPort, IsWanted);
        _sensitive = [.. config.Proxies.Select(p => p.HasBackend && SourceSensitivity.Of(config, p.Index) != null)];
        _kubernetes = [.. config.Proxies.Select(p => p.HasBackend && SourceSensitivity.IsKubernetes(config, p))];
        _rates = new (long, int, int)[config.Proxies.Count];
    }

    public SourcePorts Ports { get; } = new(KernelRandom.UInt16());

    /// <summary>The floating IPs with protection that this node has.</summary>
    public IReadOnlyList<IPAddress> Fronts => _known.Fronts.Addresses;

    /// <summary>
    /// Whether handovers are suspended, because no daemon or no successor node would take a connection.
    /// </summary>
    public bool IsPaused => _known.Fronts is { Paused: true } or { Addresses.Count: 0 };

    /// <summary>Whether the stream uses neither HTTP nor TLS with the client.</summary>
    public static bool IsPlain(Stream* c) => !c->Has(StreamFlags.Http) && !c->Client.Has(LinkFlags.Channeled);

    /// <summary>Returns the time from which a connected stream is worth handing over.</summary>
    public static long DueOf(Stream* c) => c->StateSince + (c->Has(StreamFlags.LeavesAtOnce) ? 0 : WorthMs);

    /// <summary>Returns the IP address of a socket address, or the default value if it has none.</summary>
    public static WireAddress AddressOf(SocketAddressBytes* a) => *(ushort*)a switch
    {
        AF_INET => new WireAddress(0, ((ulong)*(uint*)((byte*)a + 4) << 32) | 0xFFFF0000),
        AF_INET6 => MemoryMarshal.Read<WireAddress>(new ReadOnlySpan<byte>((byte*)a + 8, 16)),
        _ => default,
    };

    /// <summary>The address that a client has connected to.</summary>
    public static WireAddress FrontOf(Stream* c)
    {
        SocketAddressBytes own = default;
        uint length = (uint)sizeof(SocketAddressBytes);
        _ = getsockname(c->Client.Fd, &own, &length);
        return AddressOf(&own);
    }

    /// <summary>Applies the daemon's latest report of floating IPs. Runs on the event loop.</summary>
    public void Use(ProtectionScope fronts)
    {
        var former = _known;
        _known = new KnownFloatingIps(fronts, _state.Servers.Count, former, MonotonicMs());
        foreach (var front in _known.Own.Except(former.Own))
        {
            _probes.TryAll(front);
        }
    }

    /// <inheritdoc cref="SpliceProbes.Concluded"/>
    public void OnProbe(Action concluded) => _probes.Concluded = concluded;

    /// <summary>
    /// Returns why a new client's connection from a floating IP to a server would be unprotected. Also returns None if
    /// that is not known yet, the server gets no clients, or the setting excludes its backend.
    /// </summary>
    public (UnprotectedReason Reason, IPAddress? Server) ObstacleOf(IPAddress front, int server)
    {
        var known = _known;
        int backend = _state.Config.Servers[server].Proxy;
        if (known.Find(WireAddress.Of(front)) is not { } local || LeftOut(local, backend) is not null
            || _state.Servers[server].Eligible == 0 || _probes.TargetOf(server) is not { At: { } at } target)
        {
            return (UnprotectedReason.None, null);
        }

        var trial = ProbeOf(known, local, target, backend);
        if (trial is { Responds: true } or { IsWorthWaiting: true })
        {
            return (UnprotectedReason.None, null);
        }

        return (WhyNot(known, local, target, trial, backend, isClientOnNode: false), at.Address);
    }

    /// <summary>Whether it will be known in a moment if this stream can connect from a floating IP.</summary>
    public bool IsPending(Stream* c, long now)
    {
        var known = _known;
        var target = _probes.TargetOf(c->Server);
        if (known.IsEmpty || target.At is null)
        {
            return false;
        }

        var address = FrontOf(c);
        if (known.Find(address) is not { } local)
        {
            return known.IsArriving(address, now);
        }

        return ProbeOf(known, local, target, c->Backend) is { } trial && _probes.Await(trial, now);
    }

    /// <summary>
    /// Binds a stream's server socket to a floating IP if possible, and records the result in the stream.
    /// </summary>
    public void Bind(Stream* c, int fd, long now)
    {
        c->Unprotected = !IsPlain(c) ? UnprotectedReason.None : Bind(c, fd);
        c->Set(StreamFlags.MayLeave, c->Unprotected == UnprotectedReason.Young);
        c->Set(StreamFlags.LeavesAtOnce, c->Has(StreamFlags.MayLeave) && !IsBusy(c->Frontend, now) && !IsPaused);
        if (c->Has(StreamFlags.LeavesAtOnce))
        {
            TcpSequenceState.LimitUnsent(c->Client.Fd, MaxUnsent);
            TcpSequenceState.LimitUnsent(fd, MaxUnsent);
        }
    }

    /// <summary>
    /// Whether a connect from the floating IP has waited long enough. A new probe distinguishes a lost SYN from a
    /// firewall.
    /// </summary>
    public bool IsIgnored(Stream* c, long now)
    {
        long late = now - c->ServerLink->LastActivity
            - Math.Max(LateMs, LateTrips * (_probes.TargetOf(c->Server).Info.RoundTripMicros / 1000));
        if (late < 0 || !Sockets.IsConnecting(c->ServerLink->Fd))
        {
            return false;
        }

        if (late >= RepeatedMs || Doubt(c) is not { } trial)
        {
            return true;
        }

        return !_probes.Await(trial, now) && !trial.Responds;
    }

    /// <inheritdoc cref="SpliceProbes.Doubt"/>
    public SpliceProbes.SourceProbe? Doubt(Stream* c)
    {
        if (ProbeOf(c) is not { } trial)
        {
            return null;
        }

        return _probes.Doubt(trial, c->ServerLink->LastActivity);
    }

    /// <inheritdoc cref="SpliceProbes.Recheck"/>
    public void Recheck(Stream* c)
    {
        if (ProbeOf(c) is { } trial)
        {
            _probes.Recheck(trial, c->ServerLink->LastActivity);
        }
    }

    /// <summary>Undoes what was noted in a stream for a connect from the floating IP.</summary>
    public static void Withdraw(Stream* c, UnprotectedReason reason)
    {
        if (c->Has(StreamFlags.LeavesAtOnce))
        {
            TcpSequenceState.LimitUnsent(c->Client.Fd, 0);
        }

        c->Flags &= ~(StreamFlags.MayLeave | StreamFlags.LeavesAtOnce);
        c->Unprotected = reason;
    }

    private UnprotectedReason Bind(Stream* c, int fd)
    {
        var known = _known;
        if (known.IsEmpty || known.Find(FrontOf(c)) is not { } local)
        {
            // The stream is only counted as unprotected if its address gets protection later.
            return UnprotectedReason.NoAnswer;
        }

        var front = local.Front.Address;
        var target = _probes.TargetOf(c->Server);
        bool v6 = front.AddressFamily == AddressFamily.InterNetworkV6;
        if (_state.Config.Servers[c->Server].Tls.IsOn)
        {
            return UnprotectedReason.Terminated;
        }

        var trial = ProbeOf(known, local, target, c->Backend);
        if (trial is not { Responds: true, ProbedIp.Address: var source }
            || known.Nodes.Contains(AddressOf(&c->Address)))
        {
            return WhyNot(known, local, target, trial, c->Backend, known.Nodes.Contains(AddressOf(&c->Address)));
        }

        _ = TcpSequenceState.Info(c->Client.Fd, out var client);
        var obstacle = HandoverRules.Forecast(client, target.Info, v6);
        if (obstacle != UnprotectedReason.None)
        {
            return obstacle;
        }

        int one = 1;
        _ = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(int));
        for (int i = 0; i < MaxTries; i++)
        {
            int port = NextPort(source, target.At!);
            if (port <= 0)
            {
                break;
            }

            SocketAddressBytes address;
            uint length = Sockets.Write(source, port, &address);
            if (bind(fd, &address, length) == 0)
            {
                ClientOptions.Mirror(client, fd, v6, target.Info.AdvertisedMss + target.Info.OptionBytes);
                return UnprotectedReason.Young;
            }
        }

        return UnprotectedReason.Full;
    }

    /// <summary>Returns why a server is not connected to from a floating IP.</summary>
    private UnprotectedReason WhyNot(
        KnownFloatingIps known, KnownFloatingIps.Local local, SpliceProbes.Target target,
        SpliceProbes.SourceProbe? trial, int backend,
        bool isClientOnNode)
    {
        if (target.At is null || target.At.AddressFamily != local.Front.Address.AddressFamily)
        {
            return UnprotectedReason.Source;
        }

        if (LeftOut(local, backend) is { } reason)
        {
            return reason;
        }

        if (IsOnNode(known, target.At.Address) || isClientOnNode)
        {
            return UnprotectedReason.OnNode;
        }

        if (known.IsEncrypted(target.At.Address))
        {
            return UnprotectedReason.Encrypted;
        }

        if (trial is { IsTranslated: true })
        {
            return UnprotectedReason.Unseen;
        }

        if (local.IsShared)
        {
            return UnprotectedReason.NoReturnAddress;
        }

        return UnprotectedReason.NoAnswer;
    }

    private SpliceProbes.SourceProbe? ProbeOf(Stream* c)
    {
        if (_known is { IsEmpty: false } known && known.Find(FrontOf(c)) is { } local)
        {
            return ProbeOf(known, local, _probes.TargetOf(c->Server), c->Backend);
        }

        return null;
    }

    /// <summary>
    /// Returns the probe of the source address that would be used to connect a floating IP's client to the server.
    /// </summary>
    private SpliceProbes.SourceProbe? ProbeOf(
        KnownFloatingIps known, KnownFloatingIps.Local local, SpliceProbes.Target target, int backend)
    {
        if (!local.IsShared)
        {
            return _probes.Of(local.Front, target);
        }

        if (LeftOut(local, backend) is not null || target.At?.AddressFamily != local.Front.Address.AddressFamily)
        {
            return null;
        }

        // All nodes have this floating IP, so the server must respond to another one.
        SpliceProbes.SourceProbe? first = null;
        foreach (var front in known.Own)
        {
            var trial = _probes.Of(front, target);
            if (trial is { Responds: true })
            {
                return trial;
            }

            first ??= trial;
        }

        return first;
    }

    private bool IsWanted(SpliceProbes.ProbedIp front, int server, IPAddress at)
    {
        var known = _known;
        if (known.Find(WireAddress.Of(front.Address)) is not { IsShared: false } local || local.Front != front)
        {
            return false;
        }

        return LeftOut(local, _state.Config.Servers[server].Proxy) is null
            && !IsOnNode(known, at) && !known.IsEncrypted(at);
    }

    /// <summary>Returns why a floating IP's setting excludes a backend, or null if it does not.</summary>
    private UnprotectedReason? LeftOut(KnownFloatingIps.Local local, int backend)
    {
        if (local.IsForKubernetes && !_kubernetes[backend])
        {
            return UnprotectedReason.NotKubernetes;
        }

        if (local.IsAuto && _sensitive[backend])
        {
            return UnprotectedReason.AddressMatters;
        }

        return null;
    }

    private static bool IsOnNode(KnownFloatingIps known, IPAddress server) =>
        IPAddress.IsLoopback(server) || known.Nodes.Contains(WireAddress.Of(server));

    /// <summary>
    /// Counts a connection and returns whether the frontend is busy. All threads share the count. It stops at the
    /// limit, and a race only loses one.
    /// </summary>
    private bool IsBusy(int frontend, long now)
    {
        ref var rate = ref _rates[frontend];
        long second = now / 1000;
        if (rate.Second != second)
        {
            rate = (second, 0, rate.Second == second - 1 ? rate.Now : 0);
        }

        return rate.Now > BusyRate || Math.Max(++rate.Now, rate.Before) > BusyRate;
    }

    private int NextPort(IPAddress source, IPEndPoint server)
    {
        var fronts = _known.Fronts;
        return Ports.Next(Flow.Between(source, server), fronts.FirstPort, fronts.LastPort);
    }
}
