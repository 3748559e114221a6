using System.Diagnostics;
using System.Runtime.CompilerServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Balance;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Balancer.Engine.Udp;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine;

/// <summary>What a mailbox message asks of a shard.</summary>
internal enum CommandKind
{
    ServersChanged,
    ShutdownSessions,
    StopListening,
    CloseBlocked,

    /// <summary>
    /// The payload has the floating IPs that have moved away. If the flag is set, their idle clients are closed too.
    /// </summary>
    DrainAddresses,

    /// <summary>
    /// The payload is a callback that receives whether a dismissed client could still send a request.
    /// </summary>
    FindKeptClients,
    SetFrontend,
    Ping,

    /// <summary>Capacity has become free, so paused listeners and queues try again.</summary>
    Resume,

    /// <summary>Connection slots have been reserved for clients that wait at this shard's listeners.</summary>
    Admit,

    /// <summary>Serve the <see cref="AcceptedClient"/> in the payload.</summary>
    TakeClient,

    /// <summary>Close pipes and idle connections (<see cref="DescriptorShortage"/>).</summary>
    FreeDescriptors,

    /// <summary>
    /// A connection slot has become free in a backend, and this shard has the next stream in its queue. A is the
    /// backend, and Set holds the shards that the message has already passed.
    /// </summary>
    Serve,

    /// <summary>
    /// A response from the local service. A is the connection's index, B its generation, and the payload has the bytes.
    /// </summary>
    Reply,
    Stop,

    /// <summary>Add the shard's streams to the query in the payload, then call its callback.</summary>
    Sessions,

    /// <summary>Resumes the rules of the stream with index A and generation B.</summary>
    Wake,

    /// <summary>Close a stream, then report whether it was on this shard.</summary>
    KillSession,

    /// <summary>Give an idle server connection to another shard.</summary>
    Lend,

    /// <summary>The response to <see cref="Lend"/>.</summary>
    Lent,

    /// <summary>A stream that was handed to the kernel ended, came back, or is to be adopted.</summary>
    Spliced,

    /// <summary>
    /// The splice daemon no longer reports what happens to the streams that were handed to the kernel.
    /// </summary>
    SpliceLost,

    /// <summary>Add the unprotected streams to the payload.</summary>
    SpliceCensus,
}

/// <summary>A request to all shards about their streams.</summary>
internal sealed record SessionQuery(List<SessionInfo> Found, long Id, Action<bool> Answered);

/// <summary>A mailbox message.</summary>
internal readonly record struct Command(
    CommandKind Kind, int A = 0, int B = 0, bool Flag = false, object? Payload = null, ulong Set = 0);

/// <summary>A shard as the other shards and the control thread see it: something one can post to.</summary>
internal interface IMailbox
{
    void Post(in Command command);

    /// <summary>
    /// Fills the request with an idle connection, on the caller's thread. Returns false if the shard is busy or has
    /// none that fits.
    /// </summary>
    bool TryLend(BorrowRequest loan) => false;
}

/// <summary>A shard, as the control thread uses it.</summary>
internal interface IShard : IMailbox, IDisposable
{
    /// <summary>Opens the poller. Throws <see cref="Linux.LinuxException"/> where the kernel refuses it.</summary>
    void Open();

    void AddListener(int fd, BindConfig bind, bool shared);

    void Start();

    /// <inheritdoc cref="IDataPlane.Pulse"/>
    void Pulse(Action answered, bool wakes);

    /// <summary>
    /// Called after all shards have stopped. Closes the sockets that were sent to this shard too late.
    /// </summary>
    void DropMail();
}

/// <summary>
/// The state that the shards of one data plane share. The few fields that several shards write are documented as such.
/// </summary>
internal sealed unsafe class Plane : IServerLoad, IDisposable
{
    /// <summary>
    /// The distance between two shards' counters, in ints. Each shard gets its own pair of cache lines.
    /// </summary>
    private const int Pad = 32;
    private readonly int* _active;
    private readonly ServerLoad* _loads;
    private readonly uint* _turns;
    private readonly bool[] _counted;
    private readonly bool[] _stamped;
    private readonly int* _serverQueue;
    private readonly int[] _minConn;
    private readonly int[] _fullConn;

    /// <summary>
    /// Whether every server has a shared connection count. Log lines would otherwise add up a server's connections over
    /// all shards.
    /// </summary>
    private readonly bool _countsAllServers;

    /// <summary>
    /// The request counter. It has its own cache line, since every request reads the fields of this object.
    /// </summary>
    private readonly uint* _requests = (uint*)Alloc(Pad);

    /// <summary>
    /// A server's load. It is not padded, because leastconn reads the loads of a whole backend, which then take fewer
    /// cache lines.
    /// </summary>
    private struct ServerLoad
    {
        public int Connections;

        /// <summary>The clock orders the changes of all shards without a shared counter.</summary>
        public long ChangedAt;
    }

    public Plane(BalancerState state, ILogSink logs, ILocalService? local, IChannelFactory? channels = null)
    {
        State = state;
        Udp = new UdpPlane(state);
        Pickers = new PickerTable(state, this);
        Channels = channels;
        Transport = state.Config.Extensions.OfType<ITransport>().SingleOrDefault();
        MaxConn = state.Config.Global.MaxConn ?? 0;
        SharesIdle = state.Shards > 1
            && !(state.Config.Global.Kept.TryGetValue("tune.idle-pool.shared", out string? shared)
            && shared == "off");
        SessionRates = [.. state.Config.Proxies.Select(_ => new PerSecondCounter())];
        FrontendMaxConn = [.. state.Config.Proxies.Select(p => p.MaxConn > 0 ? p.MaxConn : int.MaxValue)];
        TlsAcceptRate = state.Config.Global.Tuning.TlsRate;
        Logs = logs;
        Local = local;
        SetVariables(state.Config);
        _active = Alloc(state.Shards * Pad);
        Waiting = Alloc(state.Config.Proxies.Count + 1);
        Queues = new QueueOrder(state.Config.Proxies.Count, state.Shards);
        Clients = new ClientCounts(state.Config);
        bool hasScriptsOrAgents = state.Config.Extensions.Any(static e => e is IShardExtension);
        NumbersRequests = state.Config.UsesRequestNumber || hasScriptsOrAgents;
        Admissions = new Admissions(this);
        Shortage = new DescriptorShortage(this);
        int servers = state.Servers.Count;
        _loads = (ServerLoad*)Alloc((servers + 1) * (sizeof(ServerLoad) / sizeof(int)));
        _countsAllServers = state.Shards > 1 && state.Config.Proxies.Any(static p => p.Logs.Count > 0);
        _turns = (uint*)Alloc(state.Config.Proxies.Count * Pad);
        _counted = new bool[servers];
        _stamped = new bool[servers];
        _serverQueue = Alloc(servers + 1);
        Shutdowns = new int[state.Config.Proxies.Count];
        _ending = new int[state.Config.Proxies.Count];
        _served = new int[state.Config.Proxies.Count + servers + 1];
        _minConn = new int[servers];
        int[] usual = FullConn.Defaults(state.Config.Proxies, state.Config.Global.MaxConn ?? 2000);
        _fullConn = [.. state.Config.Proxies.Select(p => p.FullConn ?? usual[p.Index])];
        foreach (var s in state.Config.Servers)
        {
            Prepare(s);
        }

        state.ServerLimit = Limit;
    }

    /// <summary>Decides what is counted for a server. Called before the server takes its first connection.</summary>
    public void Prepare(ServerConfig s)
    {
        if (s.Tls.IsOn)
        {
            // The first server that uses TLS may be added at run time.
            Channels ??= new Tls.TlsChannels();
        }

        var backend = State.Config.Proxies[s.Proxy];
        bool hasLimits = s.MaxConn > 0 || s.MinConn > 0;
        bool balancesByLoad =
            backend.BalanceFactor > 0 || backend.Balance.Algorithm is "leastconn" or "random" or "first";
        _counted[s.Index] = _countsAllServers || s.Dynamic || hasLimits || balancesByLoad;
        _stamped[s.Index] = backend.Balance.Algorithm == "leastconn";
        _minConn[s.Index] = s.MinConn < s.MaxConn ? s.MinConn.Value : 0;
        Stamp(s.Index);
        bool bringsExpressions = s.Dynamic && (s.ProxyValues.Length > 0 || s.Tls.TrafficName is not null);
        if (bringsExpressions)
        {
            NumbersRequests = true;
        }
    }

    private void SetVariables(BalancerConfig config)
    {
        if (config.Variables.Count == 0)
        {
            return;
        }

        using var run = new Rules.RuleRun();
        using var stream = new Rules.StreamRules();
        run.Scope.Config = config;
        run.Scope.ProcessVariables = ProcessVariables;
        run.Begin(run.Scope.Request, stream);
        _ = run.Run(new([.. config.Variables]));
    }

    public BalancerState State { get; }

    public PickerTable Pickers { get; }

    /// <summary>The process's connection limit, which the runtime API can change. 0 means no limit.</summary>
    public int MaxConn;

    /// <summary>Whether a shard may use another shard's idle server connections.</summary>
    public bool SharesIdle { get; }

    /// <summary>The connections per second that the process may accept. 0 means no limit.</summary>
    public int AcceptRate;

    /// <summary>The TLS connections per second that the process may accept. 0 means no limit.</summary>
    public int TlsAcceptRate;

    /// <summary>
    /// Until this time (ms), no shard logs again that descriptors are exhausted. All shards notice that at once.
    /// </summary>
    public long ExhaustedQuietUntil;

    private readonly PerSecondCounter _rate = new();

    /// <summary>Counts the TLS clients accepted in this second, for <c>maxsslrate</c>.</summary>
    public PerSecondCounter TlsRate { get; } = new();

    /// <summary>Counts the sessions accepted in this second, by proxy index, for <c>rate-limit sessions</c>.</summary>
    public PerSecondCounter[] SessionRates { get; }

    /// <summary>Limits of connections of the frontends, by proxy. At 0, all new clients wait.</summary>
    public int[] FrontendMaxConn { get; }

    /// <summary>
    /// Returns how many more connections <see cref="AcceptRate"/> allows in the current second. The time is in ms.
    /// </summary>
    public int RateRemaining(long now) => _rate.Remaining(now, Volatile.Read(ref AcceptRate));

    /// <summary>Counts an accepted connection against <see cref="AcceptRate"/>.</summary>
    public void CountRate() => _rate.Count();

    public ILogSink Logs { get; }

    /// <summary>Whether anything in the configuration can ask for a request's number.</summary>
    public bool NumbersRequests { get; private set; }

    /// <summary>%rt: counts requests (HTTP) and sessions (TCP) from 0, if a log or a rule can ask.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public uint NextRequestNumber()
    {
        SharedAccessCounter.Count(SharedAccess.CommonWrite);
        return Interlocked.Increment(ref *_requests) - 1;
    }

    /// <summary>Variables of the scope "proc".</summary>
    public ProcessVariables ProcessVariables => State.Variables;

    public ILocalService? Local { get; }

    /// <summary>
    /// Creates the channels for connections that are not plain sockets, such as TLS. It is null if all are plain.
    /// </summary>
    public IChannelFactory? Channels { get; private set; }

    /// <summary>Serves the binds whose clients arrive in datagrams. It is null if there are none.</summary>
    public ITransport? Transport { get; }

    public UdpPlane Udp { get; }

    public IMailbox[] Mailboxes { get; set; } = [];

    /// <summary>
    /// The splice daemon, which takes over streams that only relay bytes. If it is null, such streams stay here.
    /// </summary>
    public SpliceDaemonClient? Splices { get; set; }

    /// <summary>Written by all shards (Interlocked): streams that wait in the queue of each backend.</summary>
    public int* Waiting { get; }

    /// <summary>The order of the streams in the backends' queues.</summary>
    public QueueOrder Queues { get; }

    /// <summary>
    /// The number of <c>shutdown sessions</c> in progress, by backend. The backend's queue is not served meanwhile.
    /// </summary>
    public int[] Shutdowns { get; }

    public Admissions Admissions { get; }

    public DescriptorShortage Shortage { get; }

    /// <summary>The number of a shard's clients, including those that are being passed to it (Interlocked).</summary>
    public ref int Active(int shard) => ref _active[shard * Pad];

    /// <summary>
    /// The connection slots that a shard is about to fill. It shares the cache line of <see cref="Active"/>, and only
    /// that shard writes it.
    /// </summary>
    public ref long ClaimOf(int shard) => ref *(long*)(_active + (shard * Pad) + 2);

    public ClientCounts Clients { get; }

    public int ActiveConnections => Clients.Total;

    /// <inheritdoc/>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Connections(int server)
    {
        if (!_counted[server])
        {
            return (int)State.Counters.Sum(State.Counters.Server(server), Counter.SessionsCurrent);
        }

        SharedAccessCounter.Count(SharedAccess.ServerRead);
        return Volatile.Read(ref _loads[server].Connections);
    }

    /// <inheritdoc/>
    public long LastChange(int server) => Volatile.Read(ref _loads[server].ChangedAt);

    /// <inheritdoc/>
    public ref uint Turn(int backend) => ref _turns[backend * Pad];

    /// <inheritdoc/>
    public int NextTurn(int backend, int length, int loop)
    {
        SharedAccessCounter.Count(SharedAccess.CommonWrite);
        ref uint turn = ref Turn(backend);
        while (true)
        {
            uint seen = Volatile.Read(ref turn);
            uint at = seen < (uint)length ? seen : (uint)loop;
            if (State.Shards == 1)
            {
                turn = at + 1;
                return (int)at;
            }

            if (Interlocked.CompareExchange(ref turn, at + 1, seen) == seen)
            {
                return (int)at;
            }
        }
    }

    /// <inheritdoc/>
    public int Limit(int server)
    {
        ref var slot = ref State.Servers[server];
        int max = slot.MaxConn, min = _minConn[server], withheld = slot.Withheld;
        int limit = min == 0 || min >= max ? max : Ramp(server, min, max);
        if (withheld == 0 || limit <= 0)
        {
            return limit;
        }

        return (int)Math.Max(1, limit * (1000L - withheld) / 1000);
    }

    public bool HasCapacity(int server)
    {
        int limit = Limit(server);
        return limit <= 0 || Connections(server) < limit;
    }

    /// <summary>
    /// Returns true if a stream waits for one particular server of the backend, and that server has a free slot.
    /// </summary>
    public bool CanServeWaiting(int backend)
    {
        if (Volatile.Read(ref Waiting[backend]) == Queues.ForAny(backend))
        {
            return false;
        }

        foreach (var s in State.Config.Proxies[backend].Servers.Span)
        {
            if (Volatile.Read(ref ServerQueue(s.Index)) > 0 && HasCapacity(s.Index))
            {
                return true;
            }
        }

        return false;
    }

    private readonly int[] _served;

    /// <summary>
    /// The number of streams that have left a server's queue with a connection slot, or the backend's queue if the
    /// server is -1. Written by all shards (Interlocked).
    /// </summary>
    public ref int Served(int backend, int server) =>
        ref _served[server < 0 ? backend : State.Config.Proxies.Count + server];

    /// <summary>Streams that wait for one server; written by all shards (Interlocked).</summary>
    public ref int ServerQueue(int server) => ref _serverQueue[server];

    private readonly int[] _ending;

    /// <summary>
    /// An ending stream still counts as load while its slot is given to the queue. Another shard serves the queue only
    /// after that stream is gone, so it counts the stream here meanwhile. That way minconn gives the same limit on
    /// every shard.
    /// </summary>
    public void CountEnding(int backend, int change) => Interlocked.Add(ref _ending[backend], change);

    /// <summary>minconn at no load, maxconn at fullconn, a straight line between (manual, "fullconn").</summary>
    private int Ramp(int server, int min, int max)
    {
        int proxy = State.Config.Servers[server].Proxy;
        int backend = State.Counters.Backend(proxy);
        long load = State.Counters.Sum(backend, Counter.SessionsCurrent); // This includes the queued sessions.
        load += Volatile.Read(ref _ending[proxy]);
        int full = _fullConn[proxy];
        return load >= full ? max : (int)Math.Max(min, max * load / full);
    }

    /// <summary>
    /// Takes a connection slot at a server. Returns false if another shard was faster and the server is full.
    /// </summary>
    public bool TakePlace(int server)
    {
        if (!_counted[server])
        {
            return true;
        }

        SharedAccessCounter.Count(SharedAccess.ServerWrite);
        ref int connections = ref _loads[server].Connections;
        int limit = Limit(server), seen;
        do
        {
            seen = Volatile.Read(ref connections);
            if (limit > 0 && seen >= limit)
            {
                return false;
            }
        }
        while (Interlocked.CompareExchange(ref connections, seen + 1, seen) != seen);
        Stamp(server);
        return true;
    }

    /// <summary>Counts one more connection at a server, even if it is full.</summary>
    public void AddConnection(int server)
    {
        if (_counted[server])
        {
            SharedAccessCounter.Count(SharedAccess.ServerWrite);
            Interlocked.Increment(ref _loads[server].Connections);
            Stamp(server);
        }
    }

    public void RemoveConnection(int server)
    {
        if (_counted[server])
        {
            SharedAccessCounter.Count(SharedAccess.ServerWrite);
            Interlocked.Decrement(ref _loads[server].Connections);
            Stamp(server);
        }
    }

    public void Dispose()
    {
        Transport?.Dispose();
        (Channels as IDisposable)?.Dispose();
        NativeMemory.AlignedFree(_active);
        NativeMemory.AlignedFree(Waiting);
        NativeMemory.AlignedFree(_loads);
        NativeMemory.AlignedFree(_serverQueue);
        NativeMemory.AlignedFree(_requests);
        NativeMemory.AlignedFree(_turns);
    }

    private void Stamp(int server)
    {
        if (_stamped[server])
        {
            SharedAccessCounter.Count(SharedAccess.ServerWrite);
            Volatile.Write(ref _loads[server].ChangedAt, Stopwatch.GetTimestamp());
        }
    }

    private static int* Alloc(int count)
    {
        nuint bytes = (nuint)(Math.Max(1, count) * sizeof(int));
        var p = (int*)NativeMemory.AlignedAlloc(bytes, 128);
        NativeMemory.Clear(p, bytes);
        return p;
    }
}
