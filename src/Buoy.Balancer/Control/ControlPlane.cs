using System.Globalization;
using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Resolvers;
using Buoy.Balancer.State;
using Buoy.Balancer.Stats;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Control;

/// <summary>
/// The control plane. One thread with one event loop owns everything about servers (checks, DNS, the runtime API,
/// statistics) and informs the shards through <see cref="ServerTable"/> and <see cref="IDataPlane.ServersChanged"/>.
/// <code>
///   new ControlPlane(…) → Prepare()            log sockets connected, stats sockets bound (privileges still held)
///                       → Start(dataPlane)     slots filled, thread runs: checks, resolutions, stats sockets
///                       → Stopping()           soft stop: the proxies are reported stopped, stats sockets close
///                       → Dispose()            thread exits, logs are flushed
/// </code>
/// </summary>
public sealed partial class ControlPlane : IDisposable
{
    private const int Warning = 4;
    private readonly EventLoop _loop = new();
    private Replication.QuicReporter? _quic;
    private volatile Thread? _thread;
    private readonly LogSink _logs;
    private readonly HealthChecker _checker;
    private readonly ResolverService _resolvers;
    private readonly ServerOperations _operations;

    /// <summary>
    /// The existing servers, in order. The next list is indexed by <see cref="ServerConfig.Index"/>, and also has the
    /// deleted ones.
    /// </summary>
    private readonly List<ServerRuntime> _servers = [];
    private readonly List<ServerRuntime> _byIndex = [];
    private readonly List<ProxyRuntime> _proxies = [];
    private readonly HashSet<int> _changedBackends = [];
    private readonly Cli.CliServer _cli;
    private IDataPlane? _dataPlane;
    private EventLoop.LoopTimer? _afterReplies;
    private bool _stopping;
    private bool _started;
    private List<string> _startWarnings = [];

    /// <summary>Builds the runtime state; opens nothing.</summary>
    /// <param name="state">Configuration, counters and slots.</param>
    /// <param name="initialAddresses">
    /// Each server's address according to init-addr, by its index. It is null for a server without one.
    /// </param>
    /// <param name="options">The process's settings.</param>
    public ControlPlane(BalancerState state, IReadOnlyList<IPAddress?> initialAddresses, ControlOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(initialAddresses.Count, state.Config.Servers.Count);
        State = state;
        Options = options;
        MaxConn = options.MaxConn;
        TlsRateLimit = state.Config.Global.Tuning.TlsRate;
        var g = state.Config.Global;
        string? host = g.LogSendHostname;
        if (host is "")
        {
            host = HostName.Full;
        }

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
            state, _servers, ReportServer, i => _dataPlane?.ShutdownSessions(i, asked: false),
            backend => _changedBackends.Add(backend));
        _checker = new HealthChecker(_loop, state, (s, report, duration) =>
        {
            _operations.OnCheck(s, report.Status, report.Code, report.Info, duration, EventLoop.Now);
            if (s.FreshChecks is not null)
            {
                _operations.PublishAwaitedChecks(s, EventLoop.Now);
            }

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
        // An exception in one check, DNS response or command must not terminate the process with all its connections.
        _loop.Fault = e => State.ReportInternalError($"Internal error: {e}");
        _logs.Fault = _loop.Fault;
    }

    /// <summary>A candidate opens no socket of its own, and runs no checks, peers, ACME or OCSP.</summary>
    internal bool IsCandidate => State.Trace is not null;

    /// <summary>Orders certificates through ACME.</summary>
    internal Balancer.Acme.AcmeService Acme { get; }

    /// <summary>Fetches the certificates' OCSP responses.</summary>
    internal Outbound.OcspUpdater Statuses { get; }

    private readonly Outbound.OutboundClient _client;
    private readonly Peers.PeerService _peers;
    private readonly Mailers.MailService _mails;

    /// <summary>Runs the peers sections.</summary>
    internal Peers.PeerService Peers => _peers;

    /// <summary>Configuration, counters and slots.</summary>
    public BalancerState State { get; }

    public ControlOptions Options { get; }

    /// <summary>The sink to which shards log.</summary>
    public ILogSink Logs => _logs;

    public bool HasLogSenders => _logs.HasSenders;

    /// <summary>The rings of the configuration by name.</summary>
    internal IReadOnlyDictionary<string, LogRing> Rings => _logs.Rings;

    /// <summary>Serves the statistics page.</summary>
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
    internal ProxyRuntime? FindProxyOrId(ProxySide side, string name)
    {
        if (FindProxy(side, name) is { } named)
        {
            return named;
        }

        if (int.TryParse(name.TrimStart('#'), NumberStyles.None, CultureInfo.InvariantCulture, out int id)
            && State.Config.FindProxy(side, id) is { } found)
        {
            return _proxies[found.Index];
        }

        return null;
    }

    internal IReadOnlyList<ServerRuntime> Servers => _servers;

    /// <summary>Returns the server with this <see cref="ServerConfig.Index"/>, even if it was deleted.</summary>
    internal ServerRuntime ServerAt(int index) => _byIndex[index];

    internal ResolverService Resolvers => _resolvers;

    internal ResolvedServers Resolved { get; }

    internal IDataPlane? DataPlane => _dataPlane;

    /// <summary>
    /// How long <see cref="AfterTurn"/> waits for the shards at most, in milliseconds. Clients of the runtime API do
    /// not wait much longer: the top view 300 ms, socat 500 ms, and a process that takes over the sockets 1000 ms.
    /// </summary>
    private const int TurnLimit = 250;

    /// <summary>
    /// Calls back on this loop when every shard has finished its current loop iteration. A shard updates its counters
    /// after doing the work, so a client may have its response before the counters show it.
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

    /// <summary>The limit per second, or 0 for no limit.</summary>
    internal int ConnectionRateLimit { get; set; }

    /// <summary>The value set with <c>set profiling tasks</c>.</summary>
    internal string Profiling { get; set; } = "auto-off";

    /// <inheritdoc cref="ConnectionRateLimit"/>
    internal int SessionRateLimit { get; set; }

    /// <inheritdoc cref="ConnectionRateLimit"/>
    internal int TlsRateLimit { get; set; }

    /// <summary>Opens what needs privileges or paths outside the chroot: log targets and stats sockets.</summary>
    /// <returns>The error messages, worded as in HAProxy. The list is empty on success.</returns>
    public IReadOnlyList<string> Prepare()
    {
        if (IsCandidate)
        {
            return [.. Extensions.Select(e => e.Prepare(this)).OfType<string>()];
        }

        if (Statuses.IsOn || State.Config.Acme.Count > 0)
        {
            _client.Prepare();
            Acme.Prepare();
        }

        LateNames.Start();
        _startWarnings = State.Config.Global.StatsFile is { } path ? StatsFile.Load(State, path) : [];
        _quic = new(_loop, State.Quic);
        if (_quic.Open(State.Config.ClusterSocket) is { } problem)
        {
            _startWarnings.Add(problem);
        }

        return [.. _logs.Open(), .. _cli.Bind(), .. _peers.Open(),
            .. Extensions.Select(e => e.Prepare(this)).OfType<string>()];
    }

    /// <summary>
    /// In a worker, accepts runtime API connections from the master over <paramref name="channel"/>.
    /// <paramref name="gone"/> is called on the control thread when the master has exited.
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
        _thread = Threads.Start("buoy-control", () =>
        {
            // The loop asks for its owner, perhaps before the start has returned.
            _thread = Thread.CurrentThread;
            _loop.Run();
        });
    }

    /// <inheritdoc/>
    public void BeginServing() => _loop.Post(() =>
    {
        _operations.TrustAgain(EventLoop.Now);
        Flush();
    });

    /// <summary>
    /// Begins a soft stop: reports every proxy as stopped and closes the stats sockets. It may be called from any
    /// thread.
    /// </summary>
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

    /// <summary>Stops the thread, closes everything and sends the queued log lines.</summary>
    public void Dispose()
    {
        LateNames.Dispose();
        if (_started)
        {
            _loop.Post(() => _peers.WhenTaught(_loop.Stop));
            _thread?.Join();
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

    /// <summary>Whether the calling thread may access the servers' state.</summary>
    internal bool IsOwner => !_started || Thread.CurrentThread == _thread;

    /// <summary>Runs an action on the control thread. It may be called from any thread.</summary>
    internal void Post(Action work) => _loop.Post(work);

    /// <summary>Notifies the shards if a server has changed since the last call.</summary>
    internal void Flush()
    {
        if (_changedBackends.Count > 0)
        {
            int[] backends = [.. _changedBackends];
            _changedBackends.Clear();
            _dataPlane?.ServersChanged(backends);
            Extensions.ForEach(static e => e.OnServersChanged());
        }
    }

    /// <summary>
    /// Limits accepted connections per second to the lower of the connection and session rate limits.
    /// </summary>
    internal void LimitRates()
    {
        int connections = ConnectionRateLimit > 0 ? ConnectionRateLimit : int.MaxValue;
        int sessions = SessionRateLimit > 0 ? SessionRateLimit : int.MaxValue;
        int smaller = Math.Min(connections, sessions);
        _dataPlane?.SetAcceptRate(smaller == int.MaxValue ? 0 : smaller);
    }

    /// <summary>Marks a proxy as permanently stopped, and logs that.</summary>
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
        string text = HaproxyTexts.ProxyStopped(p.Config.Name, fe, be);
        _logs.Message(p.Config.Index, Warning, text);
        if (!_stopping)
        {
            // In a soft stop the main thread prints this message instead, before the process exits.
            State.Console?.Invoke(Severity.Warning, text);
        }
    }

    /// <summary>Writes a message about a proxy to its log targets and to the console.</summary>
    internal void Report(int proxy, int level, string text)
    {
        _logs.Message(proxy, level, text);
        State.Console?.Invoke(Severity.Warning, text);
    }

    /// <summary>
    /// Like <see cref="Report"/>, for a message about a server. It may be mailed if the proxy has <c>email-alert</c>.
    /// </summary>
    private void ReportServer(ServerNotice notice)
    {
        _logs.Message(notice.Proxy, notice.Level, notice.Text);
        var severity = notice.ConsoleAlert is null ? Severity.Warning : Severity.Alert;
        State.Console?.Invoke(severity, notice.ConsoleAlert ?? notice.Text);

        // A waiting balancer checks the same servers, so each mail would come twice.
        if (notice.MailLevel is { } level && _cli?.Replica?.IsPassive != true)
        {
            _mails.Notify(notice.Proxy, level, notice.Text);
        }
    }

    /// <summary>Returns the values that <c>show info</c> needs in addition to the counters.</summary>
    internal ProcessInfo.ExternalState Situation() => new(
        _dataPlane?.ActiveConnections ?? 0,
        State.Config.Binds.Count(b => !_proxies[b.Proxy].Stopped && !_proxies[b.Proxy].Paused) + _cli.Listeners,
        _stopping, _logs.Dropped, _resolvers.Failed, MaxConn)
    {
        ConnectionRateLimit = ConnectionRateLimit, SessionRateLimit = SessionRateLimit, ControlSessions = _cli.Taken,
        TlsRateLimit = TlsRateLimit,
        Peers = _peers.Connected, ReceivedLogs = _logs.Received,
    };

    /// <summary>Links a server to the one it tracks, which is known to exist.</summary>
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
        if (IsCandidate)
        {
            return;
        }

        Resolved.Begin(_servers, EventLoop.Now);
        _checker.Start(_servers);
        Replication.FailedServers.Inherit(this);
        _peers.Start();
        State.Tables.KeepSwept(_loop);
        Acme.Start();
        _cli.Listen();
        Tick();
    }

    private void Tick()
    {
        // The next tick is scheduled first, so that an exception below does not stop the ticks.
        _loop.Schedule(1000, Tick);
        Statuses.Poll();
        long now = EventLoop.Now;
        Statistics.Tick(now);
        State.Rates.Tick(now);
        Info.Tick(now);
        _operations.OnTick(now);
        Flush();
    }

    /// <summary>
    /// Called when a round of a resolution has finished. Applies the result to the servers with that name.
    /// </summary>
    private void OnResolved(Resolution r)
    {
        CompleteLookups(r);
        Resolved.Apply(r, EventLoop.Now);

        // The shards are woken only once for all DNS responses of one loop iteration.
        _afterReplies ??= _loop.Schedule(0, () =>
        {
            _afterReplies = null;
            Flush();
            CheckNames();
        });
    }
}
