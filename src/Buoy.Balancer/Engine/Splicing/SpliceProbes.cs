using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Splicing;

/// <summary>
/// Probes, with one short connection each, which servers respond to which floating IP. A stream that connects without
/// that knowledge is lost with its node, and many streams arrive just when it is missing: after a start or a failover,
/// and when a server comes back. There may be thousands of probes, so they are paced, and a probe that a stream waits
/// for goes first.
/// </summary>
/// <param name="loop">The event loop on which the probes run. Any thread may request them.</param>
/// <param name="nextPort">Returns a free source port from this node's range.</param>
/// <param name="isWanted">
/// Whether a server, given by index and address, may still be connected to from a floating IP.
/// </param>
internal sealed unsafe class SpliceProbes(
    BalancerState state, EventLoop loop, Func<IPAddress, IPEndPoint, int> nextPort,
    Func<SpliceProbes.ProbedIp, int, IPAddress, bool> isWanted)
{
    /// <summary>
    /// How long (ms) streams wait for a probe's response. A firewall that drops the response causes this delay once.
    /// </summary>
    private const int WaitMs = 50;

    /// <summary>The longest total wait (ms) of a stream, in case the event loop is late.</summary>
    private const int MaxWaitMs = 250;

    /// <summary>Only the route to an address of this node has so large an MTU.</summary>
    private const int LoopbackMtu = 65_535;

    private const int ProbeMs = 1000, FirstPauseMs = 250, MaxPauseMs = 30_000, BatchSize = 16, BatchMs = 16;
    private readonly Target?[] _targets = new Target?[state.Servers.Count];
    private readonly Queue<SourceProbe> _due = [];
    private EventLoop.LoopTimer? _nextBatch;

    /// <summary>Called on the event loop when a probe has a result.</summary>
    public Action? Concluded { get; set; }

    /// <summary>A floating IP, from its arrival on this node until it leaves.</summary>
    public sealed class ProbedIp(IPAddress address, int servers)
    {
        public IPAddress Address => address;

        /// <summary>The probes, indexed by server.</summary>
        public SourceProbe?[] Probes { get; } = new SourceProbe?[servers];
    }

    /// <summary>A server at one address. A new instance is made when the address changes.</summary>
    public sealed class Target(int server, IPEndPoint? at)
    {
        /// <summary>Changes with the server's state.</summary>
        public volatile int Generation;

        /// <summary>The state of the last probe's connection, with the server's TCP options and MSS.</summary>
        public TcpInfo Info;

        public int Server => server;

        /// <summary>The server's address, or null if its streams are never spliced.</summary>
        public IPEndPoint? At => at;
    }

    /// <summary>
    /// A probe of whether one server responds to one floating IP. It is repeated until the server responds.
    /// </summary>
    public sealed class SourceProbe(ProbedIp front, Target target)
    {
        public volatile bool Responds;
        public volatile bool IsWorthWaiting = true;

        /// <summary>
        /// Whether NAT forwards an address of this node to the server, as for a container's published port.
        /// </summary>
        public volatile bool IsTranslated;

        /// <summary>When a stream first waited for this probe, or 0 if none has.</summary>
        public long AwaitedSince;

        /// <summary>When the server responded.</summary>
        public long RespondedAt;

        /// <summary>
        /// Whether the probe follows an unanswered connect, in which case it may fail merely because the server is
        /// down.
        /// </summary>
        public bool FollowsSilence { get; init; }

        public ProbedIp ProbedIp => front;

        public Target Target => target;

        public int Generation { get; } = target.Generation;

        public bool IsDue { get; set; } = true;

        public int PauseMs { get; set; } = FirstPauseMs;
    }

    /// <summary>Returns a server's address, or null if it has no fixed IP address and port.</summary>
    public static IPEndPoint? AddressOf(ServerSlot slot)
    {
        if (slot is not { Family: AF_INET or AF_INET6, MapPort: 0, AnyAddress: 0 })
        {
            return null;
        }

        return new IPEndPoint(
            new IPAddress(new ReadOnlySpan<byte>(slot.Address, slot.Family == AF_INET ? 4 : 16)), slot.Port);
    }

    /// <summary>Probes all servers from a floating IP that has arrived on this node.</summary>
    public void TryAll(ProbedIp front)
    {
        for (int server = 0; server < Math.Min(_targets.Length, state.Config.Servers.Count); server++)
        {
            _ = Of(front, TargetOf(server));
        }
    }

    /// <summary>Whether a stream should wait for the probe. If so, the probe starts at once.</summary>
    public bool Await(SourceProbe trial, long now)
    {
        if (!trial.IsWorthWaiting)
        {
            return false;
        }

        if (Interlocked.CompareExchange(ref trial.AwaitedSince, now, 0) == 0)
        {
            Hurry(trial);
        }

        return now - Volatile.Read(ref trial.AwaitedSince) < MaxWaitMs;
    }

    public Target TargetOf(int server)
    {
        var target = Volatile.Read(ref _targets[server]);
        int generation = Volatile.Read(ref state.Servers[server].Generation);
        if (target?.Generation == generation)
        {
            return target;
        }

        var at = AddressOf(server);
        if (target is not null && Equals(target.At, at))
        {
            target.Generation = generation;
            return target;
        }

        _ = Interlocked.CompareExchange(ref _targets[server], new(server, at) { Generation = generation }, target);
        return Volatile.Read(ref _targets[server])!;
    }

    /// <summary>
    /// Returns the current probe, and schedules one if needed. Returns null if the server is not to be connected to
    /// from that floating IP.
    /// </summary>
    public SourceProbe? Of(ProbedIp front, Target target)
    {
        if (target.At?.Address is not { } at || at.AddressFamily != front.Address.AddressFamily
            || !isWanted(front, target.Server, at))
        {
            return null;
        }

        var old = Volatile.Read(ref front.Probes[target.Server]);
        if (old?.Target == target && (old.Responds || old.Generation == target.Generation))
        {
            return old;
        }

        return Renew(old, new SourceProbe(front, target));
    }

    /// <summary>
    /// Called when a connect from the floating IP gets no response. Replaces an older successful probe by a new one.
    /// </summary>
    /// <param name="since">When that connect began.</param>
    public SourceProbe? Doubt(SourceProbe trial, long since)
    {
        if (trial.Responds && trial.RespondedAt <= since)
        {
            return Renew(trial, new SourceProbe(trial.ProbedIp, trial.Target) { FollowsSilence = true });
        }

        return trial;
    }

    /// <summary>
    /// Called when the server has accepted a connect from the node's address instead of the floating IP, so it is up.
    /// Repeats the probe if its result is in doubt.
    /// </summary>
    /// <param name="since">When that connect began.</param>
    public void Recheck(SourceProbe trial, long since)
    {
        if (trial.Responds ? trial.RespondedAt <= since : trial.FollowsSilence)
        {
            _ = Renew(trial, new SourceProbe(trial.ProbedIp, trial.Target));
        }
    }

    private SourceProbe? Renew(SourceProbe? old, SourceProbe next)
    {
        var other = Interlocked.CompareExchange(ref next.ProbedIp.Probes[next.Target.Server], next, old);
        if (other != old)
        {
            return other?.Target == next.Target ? other : null;
        }

        loop.Post(() => Enqueue(next));
        return next;
    }

    /// <summary>A method of its own, so that only this call allocates the closure.</summary>
    private void Hurry(SourceProbe trial) => loop.Post(() => Begin(trial));

    private IPEndPoint? AddressOf(int index)
    {
        var server = state.Config.Servers[index];
        if (state.Config.Proxies[server.Proxy] is { Mode: ProxyMode.Tcp, Source: null, Udp: null }
            && server is { Source: null, Namespace: null, Socks4: null, Tls.IsOn: false })
        {
            return AddressOf(state.Servers[index]);
        }

        return null;
    }

    private void Enqueue(SourceProbe trial)
    {
        _due.Enqueue(trial);
        _nextBatch ??= loop.Schedule(0, BeginBatch);
    }

    private void BeginBatch()
    {
        int begun = 0;
        while (begun < BatchSize && _due.TryDequeue(out var trial))
        {
            if (Begin(trial))
            {
                begun++;
            }
        }

        _nextBatch = begun > 0 ? loop.Schedule(BatchMs, BeginBatch) : null;
    }

    /// <summary>Starts the probe. Returns false if it has already started or is no longer needed.</summary>
    private bool Begin(SourceProbe trial)
    {
        if (!trial.IsDue || trial.Responds || trial.IsTranslated)
        {
            return false;
        }

        trial.IsDue = false;
        if (Of(trial.ProbedIp, TargetOf(trial.Target.Server)) != trial)
        {
            // This probe is not repeated. If it is needed again, a new one is created.
            _ = Interlocked.CompareExchange(ref trial.ProbedIp.Probes[trial.Target.Server], null, trial);
            return false;
        }

        Connect(trial);
        _ = loop.Schedule(trial.PauseMs, () =>
        {
            trial.IsDue = true;
            trial.PauseMs = Math.Min(trial.PauseMs * 2, MaxPauseMs);
            Enqueue(trial);
        });
        return true;
    }

    private void Connect(SourceProbe trial)
    {
        var from = trial.ProbedIp.Address;
        var to = trial.Target.At!;
        int port = nextPort(from, to);
        int fd = ControlSocket.ConnectTcp(to, null, new SourceBinding(from, port, port, null), out _);
        if (fd < 0)
        {
            trial.IsWorthWaiting = false;
            Concluded?.Invoke();
            return;
        }

        EventLoop.LoopTimer? patience = null;
        patience = loop.Schedule(WaitMs, () =>
        {
            // A busy event loop may not yet have seen a response that has arrived.
            Conclude();
            patience = loop.Schedule(ProbeMs - WaitMs, End);
        });
        loop.Add(fd, PollEvents.Writable, _ => End());

        void Conclude()
        {
            if (TcpSequenceState.Info(fd, out var info) && info.State is TcpInfo.Established or TcpInfo.CloseWait)
            {
                trial.Target.Info = info;
                trial.RespondedAt = MonotonicMs();
                trial.IsTranslated = info.PathMtu >= LoopbackMtu && Sockets.Local(fd) is { } local
                    && !LocalSockets.HasConnection(to, local);
                trial.Responds = !trial.IsTranslated;
            }

            trial.IsWorthWaiting = false;
            Concluded?.Invoke();
        }

        void End()
        {
            patience?.Cancel();
            loop.Remove(fd);
            Conclude();
            _ = close(fd);
        }
    }
}
