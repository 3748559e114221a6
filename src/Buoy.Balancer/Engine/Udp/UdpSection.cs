using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Balance;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Engine.Udp;

/// <summary>One shard's part of a <c>udp-lb</c> section: it admits, balances and logs flows.</summary>
internal sealed unsafe class UdpSection(ShardServices shard, ProxyConfig proxy)
{
    private readonly Plane _plane = shard.Context.Plane;
    private readonly Counters _counters = shard.Context.Counters;
    private readonly List<UdpListener> _listeners = [];
    private bool _isDisabled;

    public ShardServices Shard => shard;

    public ProxyConfig Proxy => proxy;

    public UdpFlowPool Pool => field ??= new(this);

    public FailingServers Failing { get; } = new(shard, proxy.Index);

    public bool IsStopping { get; private set; }

    public long* Frontend => _counters.Block(shard.Context.Id, _counters.Frontend(proxy.Index));

    private long* Backend => _counters.Block(shard.Context.Id, _counters.Backend(proxy.Index));

    private long* CountersOf(int server) => _counters.Block(shard.Context.Id, _counters.Server(server));

    public void Listen(UdpListener listener, int fd)
    {
        _listeners.Add(listener);
        if (!shard.WatchDatagrams(listener, fd))
        {
            throw new LinuxException("epoll_ctl", shard.Context.Errno);
        }
    }

    /// <summary>Starts a flow for a datagram. Returns null if the datagram is dropped, which is counted.</summary>
    public UdpFlow? BeginFlow(UdpListener listener, in DatagramPath path)
    {
        Frontend[(int)Counter.ConnectionsTotal]++;
        if (IsBlocked(path.Remote))
        {
            Frontend[(int)Counter.DeniedConnections]++;
            return null;
        }

        ref int flows = ref _plane.Udp.FlowsOf(proxy.Index);
        if (Interlocked.Increment(ref flows) > Volatile.Read(ref _plane.FrontendMaxConn[proxy.Index]) || _isDisabled)
        {
            Interlocked.Decrement(ref flows);
            Frontend[(int)Counter.DeniedConnections]++;
            if (!_isDisabled)
            {
                _plane.State.Guards.Report(Guard.UdpFlows, proxy.Name);
            }

            return null;
        }

        StreamCounters.Enter(Frontend);
        StreamCounters.Enter(Backend);
        uint? hash = HashOf(path.Remote.Unmapped());
        int server = Failing.Replace(shard.PickServer(proxy.Index, avoid: -1, hash), hash);
        if (server < 0 || !_plane.TakePlace(server))
        {
            Backend[(int)Counter.ConnectErrors]++;
            Finish(new() { Path = path, Server = -1, BegunAt = shard.Now }, "SC");
            return null;
        }

        var flow = Connect(ref server, path.Local.Port, hash);
        StreamCounters.Enter(CountersOf(server));
        Count(server, Counter.Selected);
        Backend[(int)Counter.LastSession] = CountersOf(server)[(int)Counter.LastSession] = shard.Now / 1000;
        var record = new FlowRecord { Path = path, Server = server, BegunAt = shard.Now };
        if (flow is null)
        {
            Finish(record, "RC");
        }

        flow?.Begin(listener, record);
        return flow;
    }

    /// <summary>
    /// Connects to the server, or to another one if it has no route. Nothing has been sent yet, so no datagram is lost.
    /// </summary>
    private UdpFlow? Connect(ref int server, int askedPort, uint? hash)
    {
        while (true)
        {
            var flow = Pool.Connect(server, askedPort, out bool isUnreachable);
            if (!isUnreachable)
            {
                Count(server, Counter.ConnectErrors, flow is null ? 1 : 0);
                return flow;
            }

            CountRefusal(server);
            int other = Failing.Replace(server, hash);
            if (other == server || !_plane.TakePlace(other))
            {
                return null;
            }

            _plane.RemoveConnection(server);
            server = other;
        }
    }

    /// <summary>Called when an ICMP error has arrived, or there is no route to the server.</summary>
    public void CountRefusal(int server)
    {
        Count(server, Counter.ConnectErrors);
        _plane.State.Observer?.ConnectFailed(server, timedOut: false);
        Failing.OnRefusal(server);
    }

    private bool IsBlocked(DatagramAddress client) => shard.Context.Gate.Blocks(*(SocketAddressBytes*)&client);

    private uint? HashOf(DatagramAddress client)
    {
        if (proxy.Balance.Algorithm != "source")
        {
            return null;
        }

        return Hashes.OfAddress(proxy.HashType, Sockets.Bytes((SocketAddressBytes*)&client));
    }

    /// <summary>Counts at the server and the backend.</summary>
    public void Count(int server, Counter counter, long amount = 1)
    {
        CountersOf(server)[(int)counter] += amount;
        Backend[(int)counter] += amount;
    }

    /// <param name="termination">The two-letter termination state for the log.</param>
    public void Finish(in FlowRecord flow, string termination)
    {
        if (shard.Context.Logs.Wants(proxy.Index))
        {
            Log(flow, termination);
        }

        Frontend[(int)Counter.SessionsCurrent]--;
        Backend[(int)Counter.SessionsCurrent]--;
        if (flow.Server >= 0)
        {
            CountersOf(flow.Server)[(int)Counter.SessionsCurrent]--;
            StreamCounters.CountTimes(CountersOf(flow.Server), 0, 0, 0, shard.Now - flow.BegunAt);
            StreamCounters.CountTimes(Backend, 0, 0, 0, shard.Now - flow.BegunAt);
            _plane.RemoveConnection(flow.Server);
        }

        Interlocked.Decrement(ref _plane.Udp.FlowsOf(proxy.Index));
    }

    private void Log(in FlowRecord flow, string termination)
    {
        var client = flow.Path.Remote;
        var local = flow.Path.Local;
        long ms = shard.Now - flow.BegunAt;
        int flows = Volatile.Read(ref _plane.Udp.FlowsOf(proxy.Index)), reached = flow.Server < 0 ? -1 : 0;
        shard.Context.Logs.Session(new SessionLog
        {
            Frontend = proxy.Index, Bind = -1, Backend = proxy.Index, Server = flow.Server, Termination = termination,
            Client = LogAddress.Of(*(SocketAddressBytes*)&client), Local = LogAddress.Of(*(SocketAddressBytes*)&local),
            ServerAddress = LogAddress.Of(flow.Target), Accepted = DateTimeOffset.UtcNow.AddMilliseconds(-ms),
            QueueMs = reached, ConnectMs = reached, RequestMs = -1, ResponseMs = -1, TotalMs = ms, Status = -1,
            BytesFromClient = flow.BytesIn, BytesToClient = flow.BytesOut,
            ActiveConnections = _plane.ActiveConnections, FrontendConnections = flows, BackendConnections = flows,
            ServerConnections = flow.Server < 0 ? 0 : _plane.Connections(flow.Server),
        });
    }

    /// <summary>Starts a soft stop: flows take no more requests and only wait for their responses.</summary>
    public void Stop()
    {
        _listeners.ForEach(static listener => listener.Stop());
        IsStopping = true;
        Array.ForEach(Pool.Active(), static flow => flow.TakeNoMore());
    }

    public static void Enable(UdpSection[] sections, int index, bool enabled) =>
        Array.Find(sections, s => s.Proxy.Index == index)?._isDisabled = !enabled;

    public static void EndBlockedFlows(UdpSection[] sections)
    {
        foreach (var flow in sections.SelectMany(static s => s.Pool.Active().Where(f => s.IsBlocked(f.Client))))
        {
            flow.End("KD");
        }
    }

    /// <param name="asked">True if the runtime API requested it, and false if a health check did.</param>
    public static void EndFlowsTo(UdpSection[] sections, int server, bool asked)
    {
        foreach (var flow in sections.SelectMany(static s => s.Pool.Active()).Where(f => f.Server == server))
        {
            flow.End(asked ? "KD" : "DD");
        }
    }
}
