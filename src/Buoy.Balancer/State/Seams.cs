using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.State;

/// <summary>
/// The state that the parts of a running balancer share. It is immutable, except for the tables that it points to.
/// </summary>
public sealed record BalancerState(BalancerConfig Config, Counters Counters, ServerTable Servers, int Shards)
    : Expressions.Samples.IRunningBalancer
{
    /// <summary>Stick tables, shared by all shards.</summary>
    internal StickTables.StickTableSet Tables { get; } = new(
        [
            .. Config.Proxies.Select(p => (p.Name, p.StickTable)),
            .. Config.Peers.SelectMany(
                p => p.Tables.Select(t => ($"{p.Name}/{t.Name}", (StickTables.StickTableConfig?)t.Table))),
        ],
        Config.Proxies.SelectMany(p => p.StickRules.Select(r => r.Table ?? p.Name)).ToHashSet(),
        Config.Peers.Where(p => p.Shards > 0).Select(p => (p.Name, p.Shards)));

    /// <summary>Null unless the balancer is a candidate.</summary>
    internal Trials.CandidateTrace? Trace { get; init; }

    Trials.CandidateTrace? Expressions.Samples.IRunningBalancer.Trace => Trace;

    /// <summary>The dead servers of the previous process, unless a cluster's daemon passes them on.</summary>
    internal byte[] FailedServers { get; init; } = [];

    /// <summary>Null without a cluster, or if the sample is turned off.</summary>
    internal RecentRequests? RecentRequests { get; init; }

    /// <summary>Null without a cluster.</summary>
    internal TrafficTallies? Traffic { get; init; }

    internal ClientGate Gate { get; } = new();

    internal InternalErrors InternalErrors { get; } = new();

    internal GuardLog Guards { get; } = new();

    internal ClientTallies Tallies { get; } = new();

    internal PortShortage PortShortage { get; } = new(Config.Proxies.Count);

    /// <summary>Sends a line to the global log targets, from any thread.</summary>
    internal Action<string>? Alerts { get; set; }

    internal void ReportInternalError(string message)
    {
        if (InternalErrors.Add())
        {
            Console?.Invoke(Language.Severity.Alert, message);
            Alerts?.Invoke(message);
        }
    }

    void Expressions.Samples.IRunningBalancer.ReportFailure(int proxy, string reason) =>
        ReportInternalError($"Internal error{(proxy < 0 ? "" : $" in '{Config.Proxies[proxy].Name}'")}: {reason}.");

    /// <summary>When the process started, on the clock of the event loop.</summary>
    internal long Begun { get; } = Linux.EventLoop.Now;

    public QuicHooks Quic { get; } = new(Config.SkippedQuic);

    /// <summary>Pipes for splice.</summary>
    public PipeGauge Pipes { get; } = new(Shards);

    /// <summary>Variables of the process, shared by shards and checks.</summary>
    internal Expressions.Samples.ProcessVariables Variables { get; } = new();

    /// <summary>The process waits for a takeover, and does not listen.</summary>
    public bool StandsBy { get; set; }

    /// <summary>
    /// When a reload in a cluster started this process, in Unix ms. Null if it was not started by such a reload.
    /// </summary>
    public long? ReloadedAt { get; set; }

    /// <summary>The process is shutting down and accepts no new connections.</summary>
    public bool Stopping { get; set; }

    /// <summary>Returns a server's current connection limit. It is set once the data plane exists.</summary>
    internal Func<int, int>? ServerLimit { get; set; }

    /// <summary>
    /// Resolves a name through a resolvers section. The arguments are the section, the name, whether IPv4 is preferred,
    /// and a callback, which gets null if there is no address.
    /// </summary>
    internal Action<string, string, bool, Action<System.Net.IPAddress?>>? Resolve { get; set; }

    /// <summary>How many warnings the process has printed.</summary>
    public Func<int> Warnings { get; set; } = static () => 0;

    /// <summary>Returns the messages that the process printed while it started.</summary>
    public Func<string> StartupLogs { get; init; } = () => "";

    /// <summary>Captured invalid requests and responses.</summary>
    internal CapturedErrors Errors { get; } = new(Config.Proxies.Count);

    /// <summary>
    /// Writes a line (second argument) to the named event sink (first argument): stdout, stderr or a ring. Null if
    /// there are no sinks.
    /// </summary>
    public Action<string, string>? Events { get; set; }

    /// <summary>Writes a message to standard error, from any thread. Null if no handler is attached.</summary>
    public Action<Severity, string>? Console { get; set; }

    /// <summary>
    /// The cookies that are derived from servers' addresses, by proxy index. A proxy without a cookie has null.
    /// </summary>
    internal DynamicCookies?[] DynamicCookies { get; } =
        [.. Config.Proxies.Select(p => p.Cookie is null ? null : new DynamicCookies(p))];

    /// <summary>Sessions and requests per second.</summary>
    internal EventRates Rates { get; } = new(Counters);

    /// <summary>Counts errors in live traffic. Null if no server has <c>observe</c>.</summary>
    public TrafficObserver? Observer { get; internal set; } = TrafficObserver.For(Config, Servers.Count);

    /// <summary>
    /// Tracks how fast servers accept connections, and which are unresponsive. Null if hedged connects (trying a second
    /// server while the first has not answered) are turned off.
    /// </summary>
    public ServerLatency? Latency { get; } = ServerLatency.Open(Servers.Count);
}

/// <summary>A listening socket that is passed from one process to another.</summary>
/// <param name="Interface">The interface that it is bound to. Empty means any.</param>
public readonly record struct ListeningSocket(int Fd, string Interface);

/// <summary>
/// The data plane as the control thread sees it. Calls are thread-safe: they are posted to the shards' mailboxes.
/// </summary>
public interface IDataPlane : IDisposable
{
    /// <summary>
    /// Opens and binds all listeners. Returns one message per failure ("cannot bind socket
    /// (Address already in use) for [0.0.0.0:6443]"). The list is empty if all are bound.
    /// </summary>
    IReadOnlyList<(ProxyConfig Proxy, BindConfig Bind, string Error)> Bind();

    /// <summary>
    /// Retries the binds that <see cref="Bind()"/> could not open, and returns those that still fail.
    /// </summary>
    IReadOnlyList<(ProxyConfig Proxy, BindConfig Bind, string Error)> Bind(IEnumerable<BindConfig> binds) => Bind();

    /// <summary>
    /// Takes over the listening sockets of an older process. Call it before <see cref="Bind()"/>. A socket is used if a
    /// bind line has its address, and is closed otherwise.
    /// </summary>
    void Adopt(IReadOnlyList<ListeningSocket> sockets)
    {
    }

    /// <summary>Closes the connections of the clients that are blocked now.</summary>
    void CloseBlocked()
    {
    }

    /// <summary>
    /// The listening sockets, to be handed over to a newer process. Empty after <see cref="StopListening"/>.
    /// </summary>
    IReadOnlyList<ListeningSocket> Listening => [];

    /// <summary>Starts the shards' threads and begins to accept connections.</summary>
    void Start();

    /// <summary>Makes every shard read <see cref="BalancerState.Servers"/> again, because slots have changed.</summary>
    /// <param name="backends">The indexes of the proxies whose servers have changed.</param>
    void ServersChanged(int[] backends);

    /// <summary>Called for a server that was added at run time, before its slot is published.</summary>
    void ServerAdded(ServerConfig server)
    {
    }

    /// <summary>
    /// Closes all connections to a server (on-marked-down shutdown-sessions, <c>shutdown sessions server</c>).
    /// </summary>
    /// <param name="server">The server's index.</param>
    /// <param name="asked">
    /// True if the shutdown was requested, false if the server went down. The log distinguishes the two.
    /// </param>
    void ShutdownSessions(int server, bool asked);

    /// <summary>Closes the listeners for a soft stop. Established connections stay open.</summary>
    void StopListening();

    /// <summary>
    /// From this call on, HTTP connections to these addresses, and only these, are closed after their next response.
    /// </summary>
    /// <param name="closesIdle">Also closes connections that stay idle, as in a soft stop.</param>
    void DrainAddresses(IPAddress[] moved, bool closesIdle)
    {
    }

    /// <summary>
    /// Reports, after a soft stop, whether an HTTP keep-alive client could still send a request. The callback may run
    /// on any thread.
    /// </summary>
    void FindKeptClients(Action<bool> reply) => reply(false);

    /// <summary>Names the limit on connections that keeps a bind from accepting; null if none does.</summary>
    string? ReachedLimit(BindConfig bind) => null;

    /// <summary>Pauses or resumes one proxy's listeners (disable/enable frontend).</summary>
    void SetFrontend(int proxy, bool enabled);

    /// <summary>Sets a frontend's connection limit, or the process's if <paramref name="proxy"/> is -1.</summary>
    void SetMaxConn(int proxy, int maxConn)
    {
    }

    /// <summary>Sets how many connections per second the process accepts. 0 means no limit.</summary>
    void SetAcceptRate(int perSecond)
    {
    }

    /// <summary>Sets how many TLS connections per second the process accepts. 0 means no limit.</summary>
    void SetTlsAcceptRate(int perSecond)
    {
    }

    /// <summary>Collects the streams of all shards. The callback may run on any thread.</summary>
    void Sessions(Action<IReadOnlyList<SessionInfo>> reply) => reply([]);

    /// <summary>Closes one stream. The callback, on any thread, gets whether the stream still existed.</summary>
    void ShutdownSession(long id, Action<bool> reply) => reply(false);

    /// <summary>The number of open client connections.</summary>
    int ActiveConnections { get; }

    /// <summary>The callback runs, on any thread, when every shard has done what it was asked before.</summary>
    void Ping(Action allAnswered);

    /// <summary>
    /// Sends a heartbeat to all shards. Only one may be outstanding at a time. A shard responds between two
    /// connections, however long its loop iteration takes, so that an overloaded shard does not count as hung.
    /// </summary>
    /// <param name="wakes">If false, a shard that sleeps because it is idle counts as having responded.</param>
    void Pulse(Action allAnswered, bool wakes = true) => Ping(allAnswered);
}

/// <summary>
/// A request in HTTP mode that the balancer answers itself. It has all headers, and the body if that is short.
/// </summary>
public sealed record LocalRequest(
    int Proxy, string Method, string Target, IReadOnlyList<KeyValuePair<string, string>> Headers, byte[] Body,
    EndPoint? Client)
{
    /// <summary>A rule lets this client act on servers (<c>stats admin</c>).</summary>
    public bool Admin { get; init; }

    /// <summary>The request came in HTTP/1.0, which has no chunked encoding.</summary>
    public bool IsHttp10 { get; init; }
}

/// <summary>A response to a <see cref="LocalRequest"/>, or a part of it. The first part has all headers.</summary>
/// <param name="Bytes">They are valid until <paramref name="AskForMore"/> is called.</param>
/// <param name="Close">The connection is to be closed after the response.</param>
/// <param name="AskForMore">Null in the last part. Any thread may call it once, for the next part.</param>
public sealed record LocalReply(ReadOnlyMemory<byte> Bytes, bool Close, Action? AskForMore = null);

/// <summary>
/// Answers requests that do not go to a server, such as those for the stats page. The shards match the requests, and
/// the control thread responds to them.
/// </summary>
public interface ILocalService
{
    /// <summary>
    /// Returns whether a request with this target, as received, is answered locally. It runs on a shard and must be
    /// quick.
    /// </summary>
    bool Matches(int proxy, ReadOnlySpan<byte> target);

    /// <summary>
    /// Answers from any thread through <paramref name="reply"/>, with an HTTP/1.1 response. It runs on a shard, and
    /// must leave the work to another thread.
    /// </summary>
    void Respond(LocalRequest request, Action<LocalReply> reply);

    /// <summary>
    /// Responds to a request for the Prometheus exporter. Each part of the response is valid until the next is read.
    /// </summary>
    void Scrape(LocalRequest request, Action<IEnumerable<ReadOnlyMemory<byte>>> reply) =>
        throw new NotSupportedException();
}
