using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Stats;

/// <summary>
/// The process's figures (<c>show info</c>, management manual 9.3). A figure that does not apply to Buoy is 0.
/// </summary>
public sealed class ProcessInfo(BalancerState state, ControlOptions options, string node)
{
    private readonly FrequencyCounter _connections = new(), _sessions = new(), _bytes = new();
    private readonly FrequencyCounter _handshakes = new(), _agreements = new();
    private readonly FrequencyCounter _compressedIn = new(), _compressedOut = new(), _processor = new();
    private readonly ProxyConfig[] _frontends = [.. state.Config.Proxies.Where(static p => p.HasFrontend)];
    private readonly long _begun = EventLoop.Now;
    private readonly long _bootMs = EventLoop.Now - state.Config.LoadBegunAt;
    private readonly long _startTime = DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    /// <summary>Figures that other components hold. They are collected again for each output.</summary>
    public sealed record ExternalState(
        int CurrentConnections, int Listeners, bool Stopping, long DroppedLogs, long FailedResolutions, int MaxConn)
    {
        /// <summary>The limit of accepted connections per second, or 0 for no limit.</summary>
        public int ConnectionRateLimit { get; init; }

        /// <inheritdoc cref="ConnectionRateLimit"/>
        public int SessionRateLimit { get; init; }

        /// <inheritdoc cref="ConnectionRateLimit"/>
        public int TlsRateLimit { get; init; }

        /// <summary>
        /// Connections to the runtime API since the start. HAProxy counts them like any other connection.
        /// </summary>
        public long ControlSessions { get; init; }

        /// <summary>Peers that are connected.</summary>
        public int Peers { get; init; }

        /// <summary>The number of messages that log-forward sections have received.</summary>
        public long ReceivedLogs { get; init; }
    }

    /// <summary>Processor time of the process, in microseconds.</summary>
    private static long ProcessorTime => (long)Environment.CpuUsage.TotalTime.TotalMicroseconds;

    /// <summary>
    /// Returns a limit of the global section that is only reported and not enforced, or 0 if it is not set.
    /// </summary>
    private long Limit(string name)
    {
        if (!state.Config.Global.Kept.TryGetValue(name, out string? text))
        {
            return 0;
        }

        return Math.Max(0, Language.Units.Atol(text, out _));
    }

    /// <summary>Share of the last second that the shards' threads had nothing to do.</summary>
    private long Idle(long now)
    {
        const long Second = 1_000_000;
        return 100 - Math.Clamp(_processor.Read(ProcessorTime, now) * 100 / (Second * state.Shards), 0, 100);
    }

    /// <summary>One figure.</summary>
    public sealed record Item(int Position, string Name, string Tags, string Type, string Value, string Description);

    /// <summary>Updates the rates. Called once a second.</summary>
    public void Tick(long now)
    {
        _connections.Tick(Sum(Counter.ConnectionsTotal), now);
        _sessions.Tick(Sum(Counter.SessionsTotal), now);
        _bytes.Tick(Sum(Counter.BytesOut), now);
        _handshakes.Tick(Handshakes, now);
        _agreements.Tick(Agreements, now);
        _compressedIn.Tick(Sum(Counter.CompressedIn), now);
        _compressedOut.Tick(Sum(Counter.CompressedOut), now);
        _processor.Tick(ProcessorTime, now);
    }

    /// <summary>Resets the peak rates, for <c>clear counters</c>.</summary>
    public void ClearMax()
    {
        _connections.ClearMax();
        _sessions.ClearMax();
        _handshakes.ClearMax();
        _agreements.ClearMax();
    }

    /// <summary>All figures in HAProxy's order and with its positions.</summary>
    public IReadOnlyList<Item> Items(ExternalState at, long now)
    {
        var list = new List<Item>(72);
        long up = (now - _begun) / 1000, limit = ControlSocket.DescriptorLimit();
        void Text(int pos, string name, string tags, string value, string about) =>
            list.Add(new Item(pos, name, tags, "str", value, about));
        void Number(int pos, string name, string tags, long value, string about, string type = "u32") =>
            list.Add(new Item(pos, name, tags, type, value.ToString(CultureInfo.InvariantCulture), about));
        void Absent(string tags, int first, params string[] names)
        {
            foreach (string n in names)
            {
                Number(first++, n, tags, 0, "not applicable");
            }
        }

        Text(0, "Name", "POS", options.Name, "Product");
        Text(1, "Version", "POS", options.Version, "Version");
        Text(2, "Release_date", "POS", options.ReleaseDate, "Date of the release");
        Number(3, "Nbthread", "CGS", state.Shards, "Shards, one thread each");
        Number(4, "Nbproc", "CGS", 1, "Worker processes, always 1");
        Number(5, "Process_num", "KGP", 1, "Number of this worker, always 1");
        Number(6, "Pid", "SGP", options.Pid, "Process id");
        Text(7, "Uptime", "MDP", FormattableString.Invariant(
            $"{up / 86400}d {up / 3600 % 24}h{up / 60 % 60:00}m{up % 60:00}s"), "Time since the start");
        Number(8, "Uptime_sec", "MDP", up, "Seconds since the start");
        Number(9, "Memmax_MB", "CLP", 0, "Memory limit in MB, 0 = none");
        long heap = GC.GetTotalMemory(false);
        Number(10, "PoolAlloc_MB", "MGP", heap >> 20, "Managed memory in MB");
        Number(11, "PoolUsed_MB", "MGP", heap >> 20, "Managed memory in use in MB");
        Number(12, "PoolFailed", "MCP", 0, "Failed allocations");
        Number(13, "Ulimit-n", "CLP", limit, "Limit of open descriptors");
        Number(14, "Maxsock", "CLP", limit, "Limit of sockets");
        Number(15, "Maxconn", "CLP", at.MaxConn, "Limit of connections");
        Number(16, "Hard_maxconn", "CLP", options.MaxConn, "Limit of connections at start");
        Number(17, "CurrConns", "MGP", at.CurrentConnections, "Connections now");
        Number(18, "CumConns", "MCP", Sum(Counter.ConnectionsTotal) + at.ControlSessions,
            "Connections since the start");
        Number(19, "CumReq", "MCP", Sum(Counter.Requests) + at.ControlSessions, "Requests since the start");
        Number(20, "MaxSslConns", "MMP", Limit("maxsslconn"), "Limit of connections with TLS, 0 = none");
        Number(21, "CurrSslConns", "MGP", TlsConnections, "Clients' connections with TLS now");
        Number(22, "CumSslConns", "MCP", Sum(Counter.TlsSessions) + Sum(Counter.TlsFailed),
            "Clients' connections with TLS since the start");
        Number(23, "Maxpipes", "CLP", Limit("maxpipes"), "Limit of pipes, 0 = none");
        Number(24, "PipesUsed", "MGP", state.Pipes.Used, "Pipes that hold bytes of a connection");
        Number(25, "PipesFree", "MGP", state.Pipes.Free, "Empty pipes kept for later");
        Number(
            26, "ConnRate", "MRP", _connections.Read(Sum(Counter.ConnectionsTotal), now),
                "Connections in the last second");
        Number(27, "ConnRateLimit", "CLP", at.ConnectionRateLimit, "Limit of ConnRate, 0 = none");
        Number(28, "MaxConnRate", "MMP", _connections.Max, "Highest ConnRate");
        Number(29, "SessRate", "MRP", _sessions.Read(Sum(Counter.SessionsTotal), now), "Sessions in the last second");
        Number(30, "SessRateLimit", "CLP", at.SessionRateLimit, "Limit of SessRate, 0 = none");
        Number(31, "MaxSessRate", "MRP", _sessions.Max, "Highest SessRate");
        long handshakes = _handshakes.Read(Handshakes, now), agreements = _agreements.Read(Agreements, now);
        Number(32, "SslRate", "MRP", handshakes, "Clients' TLS handshakes in the last second");
        Number(33, "SslRateLimit", "CLP", at.TlsRateLimit, "Limit of SslRate, 0 = none");
        Number(34, "MaxSslRate", "MMP", _handshakes.Max, "Highest SslRate");
        Number(35, "SslFrontendKeyRate", "MGP", agreements, "Those of them that agreed on new keys");
        Number(36, "SslFrontendMaxKeyRate", "MMP", _agreements.Max, "Highest SslFrontendKeyRate");
        Number(37, "SslFrontendSessionReuse_pct", "MGP",
            handshakes > 0 ? 100 - Math.Min(100, agreements * 100 / handshakes) : 0,
            "Share of handshakes that went on with an earlier session");
        Number(38, "SslBackendKeyRate", "MRP", 0, "not counted");
        Number(39, "SslBackendMaxKeyRate", "MMP", 0, "not counted");
        Absent("MCP", 40, "SslCacheLookups", "SslCacheMisses");
        Number(42, "CompressBpsIn", "MRP", _compressedIn.Read(Sum(Counter.CompressedIn), now),
            "Bytes taken to compress in the last second");
        Number(43, "CompressBpsOut", "MRP", _compressedOut.Read(Sum(Counter.CompressedOut), now),
            "Bytes that came of them");
        Absent("CLP", 44, "CompressBpsRateLim");
        Absent("MGP", 47, "Tasks", "Run_queue");
        Number(49, "Idle_pct", "MaP", Idle(now), "Idle share of the threads in the last second");
        Text(50, "node", "COS", node, "Name of the node");
        if (state.Config.Global.Description is { } about)
        {
            Text(51, "description", "COS", about, "Text of the configuration");
        }

        Number(52, "Stopping", "MGP", at.Stopping ? 1 : 0, "1 while a soft stop is under way");
        Number(53, "Jobs", "MGP", at.CurrentConnections + at.Listeners, "Connections and listeners");
        Absent("MGP", 54, "Unstoppable Jobs");
        Number(55, "Listeners", "MGP", at.Listeners, "Listeners that accept");
        Number(56, "ActivePeers", "MGP", at.Peers, "Peers that are connected");
        Number(57, "ConnectedPeers", "MGP", at.Peers, "Peers that are connected");
        Number(58, "DroppedLogs", "MGP", at.DroppedLogs, "Log lines lost");
        Absent("MGP", 59, "BusyPolling");
        Number(60, "FailedResolutions", "MGP", at.FailedResolutions, "Name resolutions without an address");
        Number(61, "TotalBytesOut", "MGP", Sum(Counter.BytesOut), "Bytes sent to clients", "u64");
        Number(62, "TotalSplicdedBytesOut", "MGP", Sum(Counter.BytesSpliced), "Of these, through a pipe", "u64");
        Number(
            63, "BytesOutRate", "MRP", _bytes.Read(Sum(Counter.BytesOut), now), "Bytes sent in the last second", "u64");
        Absent("MGP", 64, "DebugCommandsIssued");
        Number(65, "CumRecvLogs", "MCP", at.ReceivedLogs, "Messages taken by log-forward sections");
        Text(66, "Build info", "POS", options.Version, "Version");
        Number(67, "Memmax_bytes", "CLP", 0, "Memory limit, 0 = none");
        Number(68, "PoolAlloc_bytes", "MGP", heap, "Managed memory", "u64");
        Number(69, "PoolUsed_bytes", "MGP", heap, "Managed memory in use", "u64");
        Number(70, "Start_time_sec", "MDP", _startTime, "Unix time of the start");
        Text(71, "Tainted", "SGP", "0", "Experimental features in use");
        Number(72, "TotalWarnings", "MCP", state.Warnings(), "Warnings since the start");
        Number(73, "MaxconnReached", "MCP", Sum(Counter.MaxConnReached), "Times that the global maxconn was reached");
        Number(74, "BootTime_ms", "MDP", _bootMs, "Time that the start took");
        Absent("MGP", 75, "Niced_tasks");
        Number(76, "CurrStreams", "MGP", StreamsInBackends(),
            "Requests and TCP sessions that are in a backend now", "u64");
        Number(77, "CumStreams", "MGP", at.ControlSessions + _frontends.Sum(p => state.Counters.Sum(
            state.Counters.Frontend(p.Index), p.Mode == ProxyMode.Http ? Counter.Requests : Counter.SessionsTotal)),
            "Requests and TCP sessions since the start", "u64");
        Absent("MGP", 78, "BlockedTrafficWarnings");
        return list;
    }

    /// <summary>Formats the figures as <c>show info</c> prints them.</summary>
    public static string Print(IEnumerable<Item> items, bool typed, bool json, bool description)
    {
        var s = new StringBuilder();
        if (json)
        {
            s.Append('[');
            foreach (var i in items)
            {
                s.Append(s.Length > 1 ? "," : "").Append('{');
                StatFormats.JsonField(s, i.Position, i.Name, i.Tags, i.Type, i.Value);
                s.Append('}');
            }

            return s.Append("]\n").ToString();
        }

        foreach (var i in items)
        {
            if (typed)
            {
                s.Append(FormattableString.Invariant($"{i.Position}.{i.Name}.1:{i.Tags}:{i.Type}:{i.Value}"));
            }
            else
            {
                s.Append(i.Name).Append(": ").Append(i.Value);
            }

            s.Append(description ? $":\"{StatDescriptions.Info(i.Name) ?? i.Description}\"\n" : "\n");
        }

        return s.ToString();
    }

    private long Handshakes => Sum(Counter.TlsSessions);

    private long Agreements => Handshakes - Sum(Counter.TlsResumed);

    private long TlsConnections => state.Config.Binds.Where(static b => b.Tls is { IsOn: true })
        .Sum(b => state.Counters.Sum(state.Counters.Bind(b.Index), Counter.SessionsCurrent));

    private long StreamsInBackends()
    {
        long sum = 0;
        int proxies = state.Config.Proxies.Count;
        for (int p = 0; p < proxies; p++)
        {
            sum += state.Counters.Sum(state.Counters.Backend(p), Counter.SessionsCurrent);
        }

        return sum;
    }

    /// <summary>Sums a counter over the frontend sides of all proxies.</summary>
    internal long Sum(Counter counter)
    {
        long sum = 0;
        foreach (var p in _frontends)
        {
            sum += state.Counters.Sum(state.Counters.Frontend(p.Index), counter);
        }

        return sum;
    }
}
