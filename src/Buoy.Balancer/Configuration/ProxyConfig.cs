using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Configuration;

/// <summary>The kind of a proxy section.</summary>
public enum ProxyKind { Frontend, Backend, Listen }

/// <summary>mode tcp, mode http.</summary>
public enum ProxyMode { Tcp, Http }

/// <summary>A frontend, backend or listen section with its defaults applied.</summary>
public sealed record ProxyConfig : ICheckedSection, ILoggedSection
{
    /// <summary>Position in <see cref="BalancerConfig.Proxies"/>.</summary>
    public required int Index { get; init; }

    /// <summary>
    /// HAProxy's id (iid): counted from 1, or from 2 where the runtime API has a section of its own, unless <c>id</c>
    /// is given.
    /// </summary>
    public required int Id { get; init; }

    /// <summary>Whether <see cref="Id"/> was set with <c>id</c>.</summary>
    public bool ForcedId { get; init; }
    public required string Name { get; init; }
    public required ProxyKind Kind { get; init; }
    public required ProxyMode Mode { get; init; }
    public required SourcePlace Place { get; init; }
    public bool HasFrontend => Kind != ProxyKind.Backend;
    public bool HasBackend => Kind != ProxyKind.Frontend;
    public bool Disabled { get; init; }

    /// <summary>Whether <c>forward-auth</c> asks this backend, so that no guarded request passes without it.</summary>
    public bool IsLoginService { get; init; }
    public IReadOnlyList<BindConfig> Binds { get; init; } = [];
    /// <summary>Null unless it is a <c>udp-lb</c> section.</summary>
    public UdpConfig? Udp { get; init; }

    bool ICheckedSection.HasUdpChecks => Udp is { HasUdpChecks: true };

    public ServerList Servers { get; init; } = [];

    /// <summary><c>source</c>, or null to let the kernel choose the source address.</summary>
    public SourceConfig? Source { get; init; }

    /// <summary>
    /// The index of the default backend, or null if there is none. For a listen section with servers it is its own
    /// index.
    /// </summary>
    public int? DefaultBackend { get; init; }
    public TimeoutsConfig Timeouts { get; init; } = new();
    public int MaxConn { get; init; }
    public int? Backlog { get; init; }
    public int Retries { get; init; } = 3;

    /// <summary>
    /// <c>option redispatch</c>: 0 means never, N at every Nth retry, and -N at the Nth retry before the last (manual
    /// 4.2). With an algorithm that does not hash, every retry goes to another server, as in HAProxy.
    /// </summary>
    public int Redispatch { get; init; }
    public BalanceConfig Balance { get; init; } = new("roundrobin", null);
    public CookieConfig? Cookie { get; init; }
    public StickTables.StickTableConfig? StickTable { get; init; }

    /// <summary>stick lines in order.</summary>
    internal IReadOnlyList<Rules.StickRule> StickRules { get; init; } = [];
    public RetryOn RetryOn { get; init; } = RetryOn.ConnectFailure;

    /// <summary>
    /// <c>fullconn</c>: the load at which servers with a minconn reach their maxconn. If it is null, it is a tenth of
    /// the connections that frontends may send to this backend.
    /// </summary>
    public int? FullConn { get; init; }

    /// <summary>
    /// <c>option http-buffer-request</c>: a request is forwarded only once its body has arrived, or the buffer is full.
    /// </summary>
    public bool BufferRequest { get; init; }

    /// <summary><c>option http-pretend-keepalive</c>: servers are not sent <c>Connection: close</c>.</summary>
    public bool PretendKeepAlive { get; init; }

    /// <summary>
    /// <c>option idle-close-on-response</c>: in a soft stop, idle clients get one more response before they are closed.
    /// </summary>
    public bool IdleCloseOnResponse { get; init; }

    /// <summary>option prefer-last-server.</summary>
    public bool PreferLastServer { get; init; }

    /// <summary>option persist: a cookie's server is tried even when it is down.</summary>
    public bool Persist { get; init; }
    public HashTypeConfig HashType { get; init; } = new(false, HashFunction.Sdbm, false);

    /// <summary>hash-preserve-affinity maxconn: a key whose server is full goes to another one.</summary>
    public bool LeavesFullServer { get; init; }

    /// <summary><c>hash-balance-factor</c> in per cent of the average load, or 0 if it is off.</summary>
    public int BalanceFactor { get; init; }

    /// <summary>Log targets, <c>log global</c> already replaced by the global ones.</summary>
    public IReadOnlyList<LogTargetConfig> Logs { get; init; } = [];
    public LogFormatKind LogFormat { get; init; } = LogFormatKind.None;

    /// <summary>The section's own log formats, or null if it has none.</summary>
    internal ProxyFormats? Formats { get; init; }

    /// <summary>The section's <c>log-tag</c>, or null to use the global one.</summary>
    public string? LogTag { get; init; }

    /// <summary><c>unique-id-header</c>, or null if it is not set.</summary>
    public string? UniqueIdHeader { get; init; }

    /// <summary>option log-separate-errors</summary>
    public bool LogSeparateErrors { get; init; }
    public bool DontLogNull { get; init; }
    public bool DontLogNormal { get; init; }
    public bool LogAsap { get; init; }

    /// <summary><c>log-steps</c>, or null for the usual single log line.</summary>
    internal LogStep[]? LogSteps { get; init; }

    /// <summary><c>option forwarded</c>: the action that runs on a request after it has passed all rules.</summary>
    internal Rules.RuleAction? Forwarded { get; init; }
    public bool LogHealthChecks { get; init; }
    public CheckKind Check { get; init; } = CheckKind.Tcp;
    public HttpCheckConfig? HttpCheck { get; init; }

    /// <summary>The rules and options of its health checks.</summary>
    public CheckRulesConfig CheckRules { get; init; } = new();

    /// <summary>
    /// Whether <c>option tcp-check</c> is set. The check works the same without it, but only with it do its messages
    /// name the step.
    /// </summary>
    public bool TcpCheckOption { get; init; }
    public bool TcpKeepAliveClient { get; init; }
    public bool TcpKeepAliveServer { get; init; }

    /// <summary><c>clitcpka-*</c> and <c>srvtcpka-*</c>, or null for the system's settings.</summary>
    public KeepAliveConfig? ClientKeepAlive { get; init; }
    public KeepAliveConfig? ServerKeepAlive { get; init; }

    /// <summary>option socket-stats: listeners have lines of their own in the statistics.</summary>
    public bool SocketStats { get; init; }

    public bool AbortOnClose { get; init; }
    public bool AllBackups { get; init; }

    /// <summary>Status code to the complete response of <c>errorfile</c>.</summary>
    public IReadOnlyDictionary<int, byte[]> ErrorFiles { get; init; } = new Dictionary<int, byte[]>();
    public StatsConfig? Stats { get; init; }
    public HttpConnectionMode HttpConnection { get; init; } = HttpConnectionMode.KeepAlive;
    public HttpReuse HttpReuse { get; init; } = HttpReuse.Safe;
    public ForwardForConfig? ForwardFor { get; init; }

    /// <summary>
    /// <c>option originalto</c>: like <see cref="ForwardFor"/>, but for the address that the client connected to.
    /// </summary>
    public ForwardForConfig? OriginalTo { get; init; }

    /// <summary>
    /// <c>http-send-name-header</c>: the request header that carries the server's name, or null if there is none.
    /// </summary>
    public string? SendNameHeader { get; init; }

    /// <summary>
    /// <c>option http-ignore-probes</c>: a connection that sent no request gets no error response and is not logged.
    /// </summary>
    public bool IgnoreProbes { get; init; }

    /// <summary>
    /// <c>rate-limit sessions</c>: how many new sessions a frontend accepts per second. 0 means no limit.
    /// </summary>
    public int SessionRate { get; init; }

    /// <summary><c>option nolinger</c>: connections are closed with a reset, so that no socket lingers.</summary>
    public bool NoLinger { get; init; }

    /// <summary>option h1-case-adjust-bogus-client and -server.</summary>
    public bool AdjustsClientCase { get; init; }
    public bool AdjustsServerCase { get; init; }

    /// <summary>
    /// <c>option http-restrict-req-hdr-names</c>: how to treat headers whose names contain characters other than
    /// letters, digits and hyphens.
    /// </summary>
    public HeaderNamePolicy HeaderNames { get; init; }

    /// <summary>option accept-invalid-http-request and -response.</summary>
    public bool AcceptsInvalidRequests { get; init; }

    /// <summary>
    /// <c>option disable-h2-upgrade</c>: a client that starts with HTTP/2 on a bind that is not configured for it is
    /// refused.
    /// </summary>
    public bool RefusesHttp2 { get; init; }

    /// <summary>
    /// <c>option http-use-proxy-header</c>: requests with an absolute target are treated as proxy requests, and use
    /// proxy authentication.
    /// </summary>
    public bool UsesProxyHeader { get; init; }
    public bool AcceptsInvalidResponses { get; init; }

    /// <summary>option checkcache.</summary>
    public bool CheckCache { get; init; }

    /// <summary><c>guid</c>: its identifier in a stats file.</summary>
    public string? Guid { get; init; }

    /// <summary><c>mode log</c>: its servers receive log lines. Otherwise it behaves like a TCP backend.</summary>
    public bool IsForLogs { get; init; }

    public bool DropsRequestTrailers { get; init; }

    public bool DropsResponseTrailers { get; init; }

    /// <summary><c>dynamic-cookie-key</c>, or null if it is not set.</summary>
    public string? DynamicCookieKey { get; init; }

    /// <summary><c>persist rdp-cookie</c>: the cookie's name, or null if it is not set.</summary>
    public string? PersistRdpCookie { get; init; }

    /// <summary>
    /// For <c>dispatch</c> and <c>option transparent</c>, the index of the hidden server that gets the traffic which no
    /// other server takes. It is -1 if there is none.
    /// </summary>
    public int DispatchServer { get; init; } = -1;

    /// <summary>
    /// Whether it has a <see cref="DispatchServer"/> and no <c>balance</c>. Its other servers are then reached only
    /// through rules and persistence.
    /// </summary>
    public bool OnlyDispatches { get; init; }

    /// <summary>
    /// Whether the section itself, and not its defaults, has statistics, a service or a page for 503.
    /// </summary>
    public bool HasOwnPage { get; init; }

    /// <summary><c>email-alert</c>, or null if it is not set.</summary>
    internal Mailers.EmailAlertConfig? EmailAlert { get; init; }

    /// <summary><c>compression</c>, or null if it is not set.</summary>
    internal Filters.CompressionConfig? Compression { get; init; }

    /// <summary>
    /// The section's rules. It is null if there are none, so that requests skip rule processing entirely.
    /// </summary>
    internal Rules.ProxyRules? Rules { get; init; }

    public bool HasRules => Rules is not null;

    public bool SwitchesBackends => Rules is { Backends.Length: > 0 };

    bool ILoggedSection.IsHttp => Mode == ProxyMode.Http;

    bool ILoggedSection.HasRules => Rules is not null;

    ProxyFormats? ILoggedSection.Formats => Formats;
}

/// <summary>The timeouts in milliseconds. Null means that one is not set.</summary>
public sealed record TimeoutsConfig
{
    public int? Client { get; init; }
    public int? Server { get; init; }
    public int? Connect { get; init; }
    public int? Queue { get; init; }
    public int? Check { get; init; }
    public int? HttpRequest { get; init; }
    public int? HttpKeepAlive { get; init; }
    public int? Tunnel { get; init; }
    public int? ClientFin { get; init; }
    public int? ClientHandshake { get; init; }
    public int? ServerFin { get; init; }
    public int? Tarpit { get; init; }

    /// <summary>Whether that time was written without a unit, which means milliseconds.</summary>
    public bool IsClientBare { get; init; }

    /// <inheritdoc cref="IsClientBare"/>
    public bool IsServerBare { get; init; }

    /// <inheritdoc cref="IsClientBare"/>
    public bool IsTunnelBare { get; init; }
}

/// <summary>balance ALGORITHM ARGUMENT.</summary>
/// <param name="Argument">
/// The number of draws for random, the parameter for url_param, the lower-case header name for hdr, or the cookie for
/// rdp-cookie.
/// </param>
public sealed record BalanceConfig(string Algorithm, string? Argument)
{
    /// <summary>
    /// Whether servers can be added and removed at run time. That is impossible for algorithms with a precomputed map
    /// of all servers.
    /// </summary>
    public bool IsDynamic(HashTypeConfig hash) => Algorithm is "roundrobin" or "leastconn" or "first" or "random"
        or "sticky" || (Algorithm != "static-rr" && hash.Consistent);

    /// <summary>Whether the algorithm chooses a server without hashing a key from the request.</summary>
    public bool TakesTurns => Algorithm is "roundrobin" or "static-rr" or "leastconn" or "first" or "random";

    /// <summary><c>uri whole</c>: the query string is hashed too.</summary>
    public bool Whole { get; init; }

    /// <summary><c>uri path-only</c>: the authority of an absolute URI is not hashed.</summary>
    public bool PathOnly { get; init; }

    /// <summary><c>uri len</c>: the maximum number of characters that are hashed, or 0 for all.</summary>
    public int Length { get; init; }

    /// <summary><c>uri depth</c>: the maximum number of directories that are hashed, or 0 for all.</summary>
    public int Depth { get; init; }

    /// <summary><c>url_param check_post</c>: the body of a POST is searched too.</summary>
    public bool CheckPost { get; init; }

    /// <summary><c>hdr use_domain_only</c>: only the main label of the domain is hashed.</summary>
    public bool DomainOnly { get; init; }

    /// <summary><c>log-hash</c>: the converters that compute a log line's hash key.</summary>
    internal SampleExpression? LogKey { get; init; }
}

/// <summary>Functions of hash-type.</summary>
public enum HashFunction { Sdbm, Djb2, Crc32, None }

/// <summary>hash-type METHOD FUNCTION MODIFIER.</summary>
public sealed record HashTypeConfig(bool Consistent, HashFunction Function, bool Avalanche);

/// <summary>option http-keep-alive, http-server-close, httpclose.</summary>
public enum HttpConnectionMode { KeepAlive, ServerClose, Close }

/// <summary>option http-restrict-req-hdr-names.</summary>
public enum HeaderNamePolicy { Preserve, Delete, Reject }

/// <summary>http-reuse.</summary>
public enum HttpReuse { Never, Safe, Aggressive, Always }

/// <summary>option forwardfor.</summary>
public sealed record ForwardForConfig(string Header, bool IfNone, AddressNetwork? Except);
