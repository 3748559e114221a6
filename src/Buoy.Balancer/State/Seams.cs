using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.State;

/// <summary>What the parts of a running balancer share. Immutable but for the tables it points to.</summary>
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

    /// <summary>When the process began, on the clock of the event loop.</summary>
    internal long Begun { get; } = Linux.EventLoop.Now;

    public QuicHooks Quic { get; } = new(Config.SkippedQuic);

    /// <summary>Pipes for splice.</summary>
    public PipeGauge Pipes { get; } = new(Shards);

    /// <summary>Variables of the process, shared by shards and checks.</summary>
    internal Expressions.Samples.ProcessVariables Variables { get; } = new();

    /// <summary>The process waits for a takeover, and does not listen.</summary>
    public bool StandsBy { get; set; }

    /// <summary>When a reload in a cluster started this process, in Unix ms; null: something else did.</summary>
    public long? ReloadedAt { get; set; }

    /// <summary>The process is on its way out and accepts nothing new.</summary>
    public bool Stopping { get; set; }

    /// <summary>A server's current limit of connections, once the data plane is there.</summary>
    internal Func<int, int>? ServerLimit { get; set; }

    /// <summary>
    /// Asks a resolvers section for a name: section, name, IPv4 first, who is told (null = no address).
    /// </summary>
    internal Action<string, string, bool, Action<System.Net.IPAddress?>>? Resolve { get; set; }

    /// <summary>How many warnings the process has printed.</summary>
    public Func<int> Warnings { get; set; } = static () => 0;

    /// <summary>What the process said while it started.</summary>
    public Func<string> StartupLogs { get; init; } = () => "";

    /// <summary>Bad requests and answers.</summary>
    internal CapturedErrors Errors { get; } = new(Config.Proxies.Count);

    /// <summary>
    /// Tells a sink of events (its name, a line): stdout, stderr or a ring; null where there are none.
    /// </summary>
    public Action<string, string>? Events { get; set; }

    /// <summary>Says something on the standard error, from any thread; null where nobody listens.</summary>
    public Action<Severity, string>? Console { get; set; }

    /// <summary>By proxy: cookies made of servers' addresses; null for those without a cookie.</summary>
    internal DynamicCookies?[] DynamicCookies { get; } =
        [.. Config.Proxies.Select(p => p.Cookie is null ? null : new DynamicCookies(p))];

    /// <summary>Sessions and requests per second.</summary>
    internal EventRates Rates { get; } = new(Counters);

    /// <summary>Counts the errors of the traffic; null where no server observes.</summary>
    public TrafficObserver? Observer { get; internal set; } = TrafficObserver.For(Config, Servers.Count);

    /// <summary>How far servers are, and which are silent; null: nobody asks another one meanwhile.</summary>
    public ServerLatency? Reach { get; } = ServerLatency.Open(Servers.Count);
}

/// <summary>A listening socket on its way between processes.</summary>
/// <param name="Interface">The interface it is bound to, empty = any.</param>
public readonly record struct ListeningSocket(int Fd, string Interface);

/// <summary>
/// The data plane as the control thread sees it. Calls are thread-safe: they are posted to the shards' mailboxes.
/// </summary>
public interface IDataPlane : IDisposable
{
    /// <summary>
    /// Opens and binds all listeners. Returns one message per failure in HAProxy's words ("cannot bind socket (Address
    /// already in use) for [0.0.0.0:6443]"), empty = all bound.
    /// </summary>
    IReadOnlyList<(ProxyConfig Proxy, BindConfig Bind, string Error)> Bind();

    /// <summary>Tries again those that <see cref="Bind()"/> could not open, and returns what still fails.</summary>
    IReadOnlyList<(ProxyConfig Proxy, BindConfig Bind, string Error)> Bind(IEnumerable<BindConfig> binds) => Bind();

    /// <summary>
    /// Before <see cref="Bind()"/>: listening sockets of an older process. They are used where a bind line means their
    /// address and closed where none does.
    /// </summary>
    void Adopt(IReadOnlyList<ListeningSocket> sockets)
    {
    }

    /// <summary>
    /// The listening sockets, to be handed over to a younger process; empty after <see cref="StopListening"/>.
    /// </summary>
    IReadOnlyList<ListeningSocket> Listening => [];

    /// <summary>Starts the shards' threads and accepts.</summary>
    void Start();

    /// <summary>Slots of <see cref="BalancerState.Servers"/> changed: every shard looks anew.</summary>
    void ServersChanged();

    /// <summary>Before its slot is published: a server that was added at run time.</summary>
    void ServerAdded(ServerConfig server)
    {
    }

    /// <summary>
    /// Closes all connections to a server (on-marked-down shutdown-sessions, <c>shutdown sessions server</c>).
    /// </summary>
    /// <param name="server">Its index.</param>
    /// <param name="asked">Somebody asked for it; else the server went down. The log tells them apart.</param>
    void ShutdownSessions(int server, bool asked);

    /// <summary>Soft stop: closes the listeners; connections live on.</summary>
    void StopListening();

    /// <summary>From now on, the HTTP clients of just these addresses leave after their next response.</summary>
    /// <param name="closesIdle">Those that stay idle are closed, as in a soft stop.</param>
    void DrainAddresses(IPAddress[] moved, bool closesIdle)
    {
    }

    /// <summary>After a soft stop: whether a kept HTTP client could still send a request. Any thread answers.</summary>
    void FindKeptClients(Action<bool> reply) => reply(false);

    /// <summary>Names the limit on connections that keeps a bind from accepting; null if none does.</summary>
    string? ReachedLimit(BindConfig bind) => null;

    /// <summary>Pauses or resumes one proxy's listeners (disable/enable frontend).</summary>
    void SetFrontend(int proxy, bool enabled);

    /// <summary>Sets the limit of connections of a frontend, or with -1 of the process.</summary>
    void SetMaxConn(int proxy, int maxConn)
    {
    }

    /// <summary>Sets how many connections per second the process takes, 0 = any number.</summary>
    void SetAcceptRate(int perSecond)
    {
    }

    /// <summary>Likewise for connections with TLS.</summary>
    void SetTlsAcceptRate(int perSecond)
    {
    }

    /// <summary>Asks all shards for their streams; the answer comes on any thread.</summary>
    void Sessions(Action<IReadOnlyList<SessionInfo>> reply) => reply([]);

    /// <summary>Ends one stream; the answer, on any thread, is whether it was still there.</summary>
    void ShutdownSession(long id, Action<bool> reply) => reply(false);

    /// <summary>Connections open now, clients' side.</summary>
    int ActiveConnections { get; }

    /// <summary>The callback runs, on any thread, when every shard has done what it was asked before.</summary>
    void Ping(Action allAnswered);

    /// <summary>
    /// The heartbeat, one at a time: a shard answers between two connections, however long its turn is. One that has
    /// too much to do does not hang.
    /// </summary>
    /// <param name="wakes">False: a shard that sleeps for lack of work counts as having answered.</param>
    void Pulse(Action allAnswered, bool wakes = true) => Ping(allAnswered);
}

/// <summary>
/// A request in HTTP mode that the balancer answers itself. Complete head, and the body where there is a short one.
/// </summary>
public sealed record LocalRequest(
    int Proxy, string Method, string Target, IReadOnlyList<KeyValuePair<string, string>> Headers, byte[] Body,
    EndPoint? Client)
{
    /// <summary>A rule lets this client act on servers (<c>stats admin</c>).</summary>
    public bool Admin { get; init; }

    /// <summary>It came in HTTP/1.0, which knows no chunks.</summary>
    public bool Old { get; init; }
}

/// <summary>
/// Answers requests that do not go to a server: the stats page. Called on shards (decide) and on the control thread
/// (answer).
/// </summary>
public interface ILocalService
{
    /// <summary>On a shard, must be quick: is this request (its target as received) answered locally?</summary>
    bool Matches(int proxy, ReadOnlySpan<byte> target);

    /// <summary>
    /// Answers from any thread through <paramref name="reply"/>: a complete HTTP/1.1 response with Content-Length, and
    /// whether the connection is to be closed after it.
    /// </summary>
    void Respond(LocalRequest request, Action<byte[], bool> reply);

    /// <summary>Likewise for the Prometheus exporter. A part of its response is valid until the next is read.</summary>
    void Scrape(LocalRequest request, Action<IEnumerable<ReadOnlyMemory<byte>>> reply) =>
        throw new NotSupportedException();
}
