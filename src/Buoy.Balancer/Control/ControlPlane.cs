using System.Globalization;
using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Resolvers;
using Buoy.Balancer.State;
using Buoy.Balancer.Stats;
using Buoy.Linux;

namespace Buoy.Balancer.Control;

/// <summary>
/// The control plane: one thread with one loop owns everything about servers (checks, names, the runtime API,
/// statistics) and tells the shards through <see cref="ServerTable"/> and <see cref="IDataPlane.ServersChanged"/>.
/// <code>
///   new ControlPlane(…) → Prepare()            log sockets connected, stats sockets bound (privileges still held)
///                       → Start(dataPlane)     slots filled, thread runs: checks, resolutions, sockets answer
///                       → Stopping()           soft stop: the proxies are reported stopped, stats sockets close
///                       → Dispose()            thread ends, logs are flushed
/// </code>
/// </summary>
public sealed partial class ControlPlane : IDisposable
{
    private const int Warning = 4;
    private readonly EventLoop _loop = new();
    private Replication.QuicReporter? _quic;
    private readonly Thread _thread;
    private readonly LogSink _logs;
    private readonly HealthChecker _checker;
    private readonly ResolverService _resolvers;
    private readonly ServerOperations _operations;

    /// <summary>
    /// Those that are there, in order; by <see cref="ServerConfig.Index"/> also those that were deleted.
    /// </summary>
    private readonly List<ServerRuntime> _servers = [];
    private readonly List<ServerRuntime> _byIndex = [];
    private readonly List<ProxyRuntime> _proxies = [];
    private readonly Cli.CliServer _cli;
    private IDataPlane? _dataPlane;
    private EventLoop.LoopTimer? _afterReplies;
    private bool _stopping;
    private bool _changed;
    private bool _started;
    private List<string> _startWarnings = [];

    /// <summary>Builds the runtime state; opens nothing.</summary>
    /// <param name="state">Configuration, counters and slots.</param>
    /// <param name="initialAddresses">What init-addr made of each server, by its index; null = none.</param>
    /// <param name="options">About the process.</param>
    public ControlPlane(BalancerState state, IReadOnlyList<IPAddress?> initialAddresses, ControlOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(initialAddresses.Count, state.Config.Servers.Count);
        State = state;
        Options = options;
        MaxConn = options.MaxConn;
        TlsRateLimit = state.Config.Global.Tuning.TlsRate;
        var g = state.Config.Global;
        string? host = g.LogSendHostname is { } h ? (h.Length > 0 ? h : HostName.Full) : null;
        _logs = new LogSink(state.Config, new LogIdentity(g.LogTag ?? "haproxy", host, options.Pid),
            name => new LogBackend(state, name));
        state.Events = _logs.Event;
        state.Alerts = text => _logs.Message(-1, level: 1, text.Split('\n')[0]);
        state.PortShortage.Log = backend => Report(
            backend, level: 3, $"Connect() failed for backend {state.Config.Proxies[backend].Name}: no free ports.");
        state.Guards.Write = text =>
        {
            state.Console?.Invoke(Language.Severity.Warning, text);
            _logs.Message(-1, level: 4, text);
        };
        foreach (var p in state.Config.Proxies)
        {
            var runtime = new ProxyRuntime(p);
            runtime.MaxConn = p.MaxConn > 0 ? p.MaxConn : options.MaxConn;
            _proxies.Add(runtime);
        }

        foreach (var s in state.Config.Servers)
        {
            var r = new ServerRuntime(s, _proxies[s.Proxy], initialAddresses[s.Index]);
            if (s.Unseen)
            {
                _byIndex.Add(r);
                continue;
            }

            _servers.Add(r);
            _byIndex.Add(r);
            _proxies[s.Proxy].Servers.Add(r);
        }

        foreach (var s in _servers.Where(s => s.Config.Track is not null))
        {
            Track(s, s.Config.Track!);
        }

        _mails = new Mailers.MailService(_loop, state.Config.Mailers, p => state.Config.Proxies[p].EmailAlert);
        _client = new Outbound.OutboundClient(_loop, state);
        state.Config.Certificates.Register(() => state.Config.Proxies.SelectMany(static p => p.Servers)
            .Select(s => s.Tls.AsClient() with { Renewed = () => state.Servers.RetireConnections(s.Index) }));

        // A deleted server's CA file stays known, for the server that takes its place.
        state.Config.Certificates.Register(
            () => state.Config.Servers.Select(static s => s.Tls.AsClient() with { Context = null }));
        Acme = new Balancer.Acme.AcmeService(_loop, state, _client);
        Statuses = new Outbound.OcspUpdater(state.Config, _client, text => _logs.Message(-1, level: 5, text));
        _operations = new ServerOperations(
            state, _servers, ReportServer, i => _dataPlane?.ShutdownSessions(i, asked: false), () => _changed = true);
        _checker = new HealthChecker(_loop, state, (s, report, duration) =>
        {
            _operations.OnCheck(s, report.Status, report.Code, report.Info, duration, EventLoop.Now);
            _cli!.Replica?.OnChecked(s, duration);
            Flush();
        }, (s, report, duration) =>
        {
            _operations.OnAgent(s, report, duration, EventLoop.Now);
            Flush();
        }, s => _operations.StateHeader(s, g.NodeName ?? HostName.Full))
        {
            Connections = s => state.Counters.Sum(state.Counters.Server(s.Config.Index), Counter.SessionsCurrent),
        };
        _operations.CheckSoon = s => _checker.CheckWithin(s, s.Config.FastInter ?? s.Config.Inter);
        if (state.Observer is { } observer)
        {
            observer.Reached = OnErrors;
        }

        _resolvers = new ResolverService(_loop, OnResolved);
        Resolved = new ResolvedServers(state.Config, _resolvers, _operations, Report);
        foreach (var r in state.Config.Resolvers)
        {
            _resolvers.AddSection(r);
        }

        _peers = new Peers.PeerService(_loop, state.Config.Peers, state.Tables);
        Statistics = new StatCollector(state, _proxies);
        Info = new ProcessInfo(state, options, g.NodeName ?? HostName.Full);
        _cli = new Cli.CliServer(_loop, this);
        Local = new StatsService(this, _loop);
        // A fault in one check, answer or command must not end the connections of everybody.
        _loop.Fault = e => State.ReportInternalError($"Internal error: {e}");
        _thread = new Thread(_loop.Run) { Name = "buoy-control", IsBackground = true };
    }

    /// <summary>Fetches certificates.</summary>
    internal Balancer.Acme.AcmeService Acme { get; }

    /// <summary>Fetches what issuers say of them.</summary>
    internal Outbound.OcspUpdater Statuses { get; }

    private readonly Outbound.OutboundClient _client;
    private readonly Peers.PeerService _peers;
    private readonly Mailers.MailService _mails;

    /// <summary>Peers sections at work.</summary>
    internal Peers.PeerService Peers => _peers;

    /// <summary>Configuration, counters and slots.</summary>
    public BalancerState State { get; }

    /// <summary>About the process.</summary>
    public ControlOptions Options { get; }

    /// <summary>Where shards log.</summary>
    public ILogSink Logs => _logs;

    public bool HasLogSenders => _logs.HasSenders;

    /// <summary>The rings of the configuration by name.</summary>
    internal IReadOnlyDictionary<string, LogRing> Rings => _logs.Rings;

    /// <summary>Answers the statistics page.</summary>
    public ILocalService Local { get; }

    internal StatCollector Statistics { get; }

    internal ProcessInfo Info { get; }

    internal ServerOperations Operations => _operations;

    internal IReadOnlyList<ProxyRuntime> Proxies => _proxies;

    internal ProxyRuntime? FindProxy(ProxySide side, string name)
    {
        if (State.Config.FindProxy(side, name) is not { } found)
        {
            return null;
        }

        return _proxies[found.Index];
    }

    /// <summary>Commands may also name a proxy by its ID, with or without "#".</summary>
    internal ProxyRuntime? FindProxyOrId(ProxySide side, string name) => FindProxy(side, name)
        ?? (int.TryParse(name.TrimStart('#'), NumberStyles.None, CultureInfo.InvariantCulture, out int id)
            && State.Config.FindProxy(side, id) is { } found ? _proxies[found.Index] : null);

    internal IReadOnlyList<ServerRuntime> Servers => _servers;

    /// <summary>The server of that <see cref="ServerConfig.Index"/>, also one that was deleted.</summary>
    internal ServerRuntime ServerAt(int index) => _byIndex[index];

    internal ResolverService Resolvers => _resolvers;

    internal ResolvedServers Resolved { get; }

    internal IDataPlane? DataPlane => _dataPlane;

    /// <summary>
    /// A shard that takes longer for its turn, ms, is not waited for. Clients wait little longer: the top view 300 ms,
    /// socat 500, a process that takes the sockets over 1000.
    /// </summary>
    private const int TurnLimit = 250;

    /// <summary>
    /// Calls back on this loop when every shard has ended the turn that it is in: a shard counts what it did after it
    /// did it, so a client may have its answer before the counters know.
    /// </summary>
    internal void AfterTurn(Action work)
    {
        if (_dataPlane is null)
        {
            work();
            return;
        }

        var limit = _loop.Schedule(TurnLimit, work);
        _dataPlane.Ping(() => _loop.Post(() =>
        {
            if (limit.Pending)
            {
                limit.Cancel();
                work();
            }
        }));
    }

    internal Cli.CliServer Cli => _cli;

    internal int MaxConn { get; set; }

    /// <summary>Per second, 0 = none.</summary>
    internal int ConnectionRateLimit { get; set; }

    /// <summary>What <c>set profiling tasks</c> chose.</summary>
    internal string Profiling { get; set; } = "auto-off";

    /// <inheritdoc cref="ConnectionRateLimit"/>
    internal int SessionRateLimit { get; set; }

    /// <inheritdoc cref="ConnectionRateLimit"/>
    internal int TlsRateLimit { get; set; }

    /// <summary>Opens what needs privileges or paths outside the chroot: log targets and stats sockets.</summary>
    /// <returns>What failed, in HAProxy's words; empty = all well.</returns>
    public IReadOnlyList<string> Prepare()
    {
        if (Statuses.IsOn || State.Config.Acme.Count > 0)
        {
            _client.Prepare();
            Acme.Prepare();
        }

        _startWarnings = State.Config.Global.StatsFile is { } path ? StatsFile.Load(State, path) : [];
        _quic = new(_loop, State.Quic);
        _startWarnings.AddRange(_quic.Open(State.Config.ClusterSocket) is { } problem ? [problem] : []);
        return [.. _logs.Open(), .. _cli.Bind(), .. _peers.Open(),
            .. Extensions.Select(e => e.Prepare(this)).OfType<string>()];
    }

    /// <summary>
    /// In a worker: takes connections of the runtime API from the master over <paramref name="channel"/>;
    /// <paramref name="gone"/> is called on the control thread when the master has ended.
    /// </summary>
    public void AttachMaster(int channel, Action gone) => _loop.Post(() => _cli.AttachMaster(channel, gone));

    /// <summary>Fills the slots, starts the threads, the checks and the resolutions.</summary>
    public void Start(IDataPlane dataPlane)
    {
        _dataPlane = dataPlane;
        _startWarnings.ForEach(problem => State.Console?.Invoke(Severity.Warning, problem));
        ConnectionRateLimit = State.Config.Global.ConnectionRate;
        SessionRateLimit = State.Config.Global.SessionRate;
        if (ConnectionRateLimit + SessionRateLimit > 0)
        {
            LimitRates();
        }

        long now = EventLoop.Now;
        foreach (var p in _proxies)
        {
            p.LastChange = now;
        }

        _operations.Begin(now);
        State.Resolve = AskName;
        Extensions.ForEach(static e => e.OnServersChanged());
        Flush();
        _logs.Start();
        _loop.Post(Begin);
        _started = true;
        _thread.Start();
    }

    /// <inheritdoc/>
    public void BeginServing() => _loop.Post(() =>
    {
        _operations.TrustAgain(EventLoop.Now);
        Flush();
    });

    /// <summary>Soft stop: reports every proxy stopped and closes the stats sockets. From any thread.</summary>
    public void Stopping() => _loop.Post(() =>
    {
        if (_stopping)
        {
            return;
        }

        _stopping = true;
        _cli.StopListening();
        _logs.StopListening();
        Acme.Stop();
        _peers.TeachSuccessor();
        foreach (var p in _proxies.Where(p => p.Config.HasFrontend).Concat(_proxies.Where(p => !p.Config.HasFrontend)))
        {
            StopProxy(p);
        }
    });

    /// <summary>Ends the thread, closes everything, sends the log lines that wait.</summary>
    public void Dispose()
    {
        if (_started)
        {
            _loop.Post(() => _peers.WhenTaught(_loop.Stop));
            _thread.Join();
        }

        _checker.Dispose();
        _resolvers.Dispose();
        _peers.Dispose();
        _mails.Dispose();
        Acme.Dispose();
        _quic?.Dispose();
        _client.Dispose();
        _cli.Dispose();
        _loop.Dispose();
        _logs.Dispose();
    }

    internal List<IControlExtension> Extensions => field ??= [.. State.Config.Extensions.OfType<IControlExtension>()];

    /// <summary>The calling thread may touch the servers' state.</summary>
    internal bool IsOwner => !_started || Thread.CurrentThread == _thread;

    /// <summary>Runs on the control thread, from any.</summary>
    internal void Post(Action work) => _loop.Post(work);

    /// <summary>Tells the shards if something changed since the last time.</summary>
    internal void Flush()
    {
        if (_changed)
        {
            _changed = false;
            _dataPlane?.ServersChanged();
            Extensions.ForEach(static e => e.OnServersChanged());
        }
    }

    /// <summary>The process accepts as many connections per second as the lower of both limits lets.</summary>
    internal void LimitRates()
    {
        int smaller = Math.Min(
            ConnectionRateLimit > 0 ? ConnectionRateLimit : int.MaxValue,
            SessionRateLimit > 0 ? SessionRateLimit : int.MaxValue);
        _dataPlane?.SetAcceptRate(smaller == int.MaxValue ? 0 : smaller);
    }

    /// <summary>Marks a proxy stopped for good, and says so.</summary>
    internal void StopProxy(ProxyRuntime p)
    {
        if (p.Stopped)
        {
            return;
        }

        p.Stopped = true;
        var c = State.Counters;
        long fe = c.Sum(c.Frontend(p.Config.Index), Counter.ConnectionsTotal);
        long be = c.Sum(c.Backend(p.Config.Index), Counter.SessionsTotal);
        string text = FormattableString.Invariant(
            $"Proxy {p.Config.Name} stopped (cumulated conns: FE: {fe}, BE: {be}).");
        _logs.Message(p.Config.Index, Warning, text);
        if (!_stopping)
        {
            // At a soft stop the main thread says so, before it ends the process.
            State.Console?.Invoke(Severity.Warning, text);
        }
    }

    /// <summary>A message about a proxy: to its log targets and to the console.</summary>
    internal void Report(int proxy, int level, string text)
    {
        _logs.Message(proxy, level, text);
        string name = State.Config.Proxies[proxy].Name;
        State.Console?.Invoke(
            level == 0 ? Severity.Alert : Severity.Warning,
            level == 0 ? text.Replace($" {name} has ", $" '{name}' has ", StringComparison.Ordinal) : text);
    }

    /// <summary>As <see cref="Report"/>, about a server: mailed where the proxy wants it.</summary>
    private void ReportServer(int proxy, int level, string text)
    {
        Report(proxy, level, text);
        _mails.Notify(proxy, level, text);
    }

    /// <summary>What <c>show info</c> asks beside the counters.</summary>
    internal ProcessInfo.ExternalState Situation() => new(
        _dataPlane?.ActiveConnections ?? 0,
        State.Config.Binds.Count(b => !_proxies[b.Proxy].Stopped && !_proxies[b.Proxy].Paused) + _cli.Listeners,
        _stopping, _logs.Dropped, _resolvers.Failed, MaxConn)
    {
        ConnectionRateLimit = ConnectionRateLimit, SessionRateLimit = SessionRateLimit, ControlSessions = _cli.Taken,
        TlsRateLimit = TlsRateLimit,
        Peers = _peers.Connected, ReceivedLogs = _logs.Received,
    };

    /// <summary>Ties a server to the one it tracks, which the configuration is known to have.</summary>
    private void Track(ServerRuntime s, string track)
    {
        int slash = track.IndexOf('/');
        var backend = slash < 0
            ? s.Backend : FindProxy(ProxySide.Backend, track[..slash])!;
        s.Tracked = backend.Servers.First(o => o.Config.Name == track[(slash + 1)..]);
        s.Tracked.Trackers.Insert(0, s);
    }

    private void OnErrors(int server, string last) => _loop.Post(() =>
    {
        _operations.OnErrors(_byIndex[server], last, EventLoop.Now);
        Flush();
    });

    private void Begin()
    {
        Resolved.Begin(_servers, EventLoop.Now);
        _checker.Start(_servers);
        _peers.Start();
        State.Tables.KeepSwept(_loop);
        Acme.Start();
        _cli.Listen();
        Tick();
    }

    private void Tick()
    {
        // First, so that an exception below does not end the ticks.
        _loop.Schedule(1000, Tick);
        Statuses.Poll();
        long now = EventLoop.Now;
        Statistics.Tick(now);
        State.Rates.Tick(now);
        Info.Tick(now);
        foreach (var s in _servers)
        {
            _operations.OnTick(s, now);
        }

        Flush();
    }

    /// <summary>A round of a resolution ended: what does it mean for the servers of that name?</summary>
    private void OnResolved(Resolution r)
    {
        CompleteLookups(r);
        Resolved.Apply(r, EventLoop.Now);

        // Both look at all servers, so the answers of one turn share them.
        _afterReplies ??= _loop.Schedule(0, () =>
        {
            _afterReplies = null;
            Flush();
            CheckNames();
        });
    }
}
