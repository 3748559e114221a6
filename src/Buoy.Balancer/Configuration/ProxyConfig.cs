using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Configuration;

/// <summary>What a section is.</summary>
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

    /// <summary><see cref="Id"/> was given by <c>id</c>.</summary>
    public bool ForcedId { get; init; }
    public required string Name { get; init; }
    public required ProxyKind Kind { get; init; }
    public required ProxyMode Mode { get; init; }
    public required SourcePlace Place { get; init; }
    public bool HasFrontend => Kind != ProxyKind.Backend;
    public bool HasBackend => Kind != ProxyKind.Frontend;
    public bool Disabled { get; init; }
    public IReadOnlyList<BindConfig> Binds { get; init; } = [];
    /// <summary>Null unless it is a <c>udp-lb</c> section.</summary>
    public UdpConfig? Udp { get; init; }

    bool ICheckedSection.HasUdpChecks => Udp is { HasUdpChecks: true };

    public ServerList Servers { get; init; } = [];

    /// <summary>source; null = the kernel chooses where connections come from.</summary>
    public SourceConfig? Source { get; init; }

    /// <summary>Index of the default backend (itself for listen with servers); null = none.</summary>
    public int? DefaultBackend { get; init; }
    public TimeoutsConfig Timeouts { get; init; } = new();
    public int MaxConn { get; init; }
    public int? Backlog { get; init; }
    public int Retries { get; init; } = 3;

    /// <summary>
    /// option redispatch: 0 = never, N = at every Nth retry, -N = at the Nth before the last (manual 4.2). Where
    /// servers take turns every retry goes to another one, as in the original.
    /// </summary>
    public int Redispatch { get; init; }
    public BalanceConfig Balance { get; init; } = new("roundrobin", null);
    public CookieConfig? Cookie { get; init; }
    public StickTables.StickTableConfig? StickTable { get; init; }

    /// <summary>stick lines in order.</summary>
    internal IReadOnlyList<Rules.StickRule> StickRules { get; init; } = [];
    public RetryOn RetryOn { get; init; } = RetryOn.ConnectFailure;

    /// <summary>Load at which servers with a minconn reach their maxconn; null = a tenth of what may come.</summary>
    public int? FullConn { get; init; }

    /// <summary>option http-buffer-request: a request goes on once its body is here, or the buffer is full.</summary>
    public bool BufferRequest { get; init; }

    /// <summary>option http-pretend-keepalive: servers are not told that their connection ends.</summary>
    public bool PretendKeepAlive { get; init; }

    /// <summary>option idle-close-on-response: a soft stop lets idle clients have one more answer.</summary>
    public bool IdleCloseOnResponse { get; init; }

    /// <summary>option prefer-last-server.</summary>
    public bool PreferLastServer { get; init; }

    /// <summary>option persist: a cookie's server is tried even when it is down.</summary>
    public bool Persist { get; init; }
    public HashTypeConfig HashType { get; init; } = new(false, HashFunction.Sdbm, false);

    /// <summary>hash-preserve-affinity maxconn: a key whose server is full goes to another one.</summary>
    public bool LeavesFullServer { get; init; }

    /// <summary>hash-balance-factor in per cent of the average load, 0 = none.</summary>
    public int BalanceFactor { get; init; }

    /// <summary>Log targets, <c>log global</c> already replaced by the global ones.</summary>
    public IReadOnlyList<LogTargetConfig> Logs { get; init; } = [];
    public LogFormatKind LogFormat { get; init; } = LogFormatKind.None;

    /// <summary>The formats of its own; null where there are none.</summary>
    internal ProxyFormats? Formats { get; init; }

    /// <summary>log-tag of the section; null = the global one.</summary>
    public string? LogTag { get; init; }

    /// <summary>unique-id-header, null = none.</summary>
    public string? UniqueIdHeader { get; init; }

    /// <summary>option log-separate-errors</summary>
    public bool LogSeparateErrors { get; init; }
    public bool DontLogNull { get; init; }
    public bool DontLogNormal { get; init; }
    public bool LogAsap { get; init; }

    /// <summary>log-steps; null = one line, as usual.</summary>
    internal LogStep[]? LogSteps { get; init; }

    /// <summary>option forwarded: run on requests when all rules have passed them.</summary>
    internal Rules.RuleAction? Forwarded { get; init; }
    public bool LogHealthChecks { get; init; }
    public CheckKind Check { get; init; } = CheckKind.Tcp;
    public HttpCheckConfig? HttpCheck { get; init; }

    /// <summary>The rules of its checks and what their options say.</summary>
    public CheckRulesConfig CheckRules { get; init; } = new();

    /// <summary>
    /// Was <c>option tcp-check</c> given? The check is the same without it, its messages name the step with it.
    /// </summary>
    public bool TcpCheckOption { get; init; }
    public bool TcpKeepAliveClient { get; init; }
    public bool TcpKeepAliveServer { get; init; }

    /// <summary>clitcpka-* and srvtcpka-*; null = as the system has it.</summary>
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

    /// <summary>option originalto: as <see cref="ForwardFor"/>, of the address that the client connected to.</summary>
    public ForwardForConfig? OriginalTo { get; init; }

    /// <summary>http-send-name-header: the field that tells the server its name; null = none.</summary>
    public string? SendNameHeader { get; init; }

    /// <summary>option http-ignore-probes: a connection over which no request came is not spoken of.</summary>
    public bool IgnoreProbes { get; init; }

    /// <summary>rate-limit sessions: new sessions per second that a frontend takes, 0 = any number.</summary>
    public int SessionRate { get; init; }

    /// <summary>option nolinger: connections end by a reset, so that nothing of them stays behind.</summary>
    public bool NoLinger { get; init; }

    /// <summary>option h1-case-adjust-bogus-client and -server.</summary>
    public bool AdjustsClientCase { get; init; }
    public bool AdjustsServerCase { get; init; }

    /// <summary>
    /// option http-restrict-req-hdr-names: what becomes of fields whose name has other signs than letters, digits,
    /// hyphens.
    /// </summary>
    public HeaderNamePolicy HeaderNames { get; init; }

    /// <summary>option accept-invalid-http-request and -response.</summary>
    public bool AcceptsInvalidRequests { get; init; }

    /// <summary>
    /// option disable-h2-upgrade: who begins with HTTP/2 on a bind that does not ask for it is refused.
    /// </summary>
    public bool RefusesHttp2 { get; init; }

    /// <summary>
    /// Requests with an absolute target are those of a proxy's clients: they authenticate as such (option
    /// http-use-proxy-header).
    /// </summary>
    public bool UsesProxyHeader { get; init; }
    public bool AcceptsInvalidResponses { get; init; }

    /// <summary>option checkcache.</summary>
    public bool CheckCache { get; init; }

    /// <summary>Its name in a stats file.</summary>
    public string? Guid { get; init; }

    /// <summary><c>mode log</c>: its servers take log lines. In all else it is a TCP backend.</summary>
    public bool IsForLogs { get; init; }

    public bool DropsRequestTrailers { get; init; }

    public bool DropsResponseTrailers { get; init; }

    /// <summary>dynamic-cookie-key; null = none.</summary>
    public string? DynamicCookieKey { get; init; }

    /// <summary>persist rdp-cookie: the cookie's name; null = none.</summary>
    public string? PersistRdpCookie { get; init; }

    /// <summary>
    /// dispatch, option transparent: index of the unseen server for what no other can take; -1 = none.
    /// </summary>
    public int DispatchServer { get; init; } = -1;

    /// <summary>It has that and no <c>balance</c>: only rules and persistence lead to its other servers.</summary>
    public bool OnlyDispatches { get; init; }

    /// <summary>The section itself, and not its defaults, has statistics, a service or a page for 503.</summary>
    public bool HasOwnPage { get; init; }

    /// <summary>email-alert; null = none.</summary>
    internal Mailers.EmailAlertConfig? EmailAlert { get; init; }

    /// <summary>compression; null = none.</summary>
    internal Filters.CompressionConfig? Compression { get; init; }

    /// <summary>Rules of the section; null = none, and nothing is paid for them.</summary>
    internal Rules.ProxyRules? Rules { get; init; }

    public bool HasRules => Rules is not null;

    public bool SwitchesBackends => Rules is { Backends.Length: > 0 };

    bool ILoggedSection.IsHttp => Mode == ProxyMode.Http;

    bool ILoggedSection.HasRules => Rules is not null;

    ProxyFormats? ILoggedSection.Formats => Formats;
}

/// <summary>Time-outs in ms; null = none.</summary>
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
}

/// <summary>balance ALGORITHM ARGUMENT.</summary>
/// <param name="Argument">
/// Draws of random, parameter of url_param, header of hdr (lower-case), cookie of rdp-cookie.
/// </param>
public sealed record BalanceConfig(string Algorithm, string? Argument)
{
    /// <summary>May servers come and go at run time? Not where a map of them all is made beforehand.</summary>
    public bool IsDynamic(HashTypeConfig hash) => Algorithm is "roundrobin" or "leastconn" or "first" or "random"
        or "sticky" || (Algorithm != "static-rr" && hash.Consistent);

    /// <summary>Do servers take turns, or does a key of the request say which one it is?</summary>
    public bool TakesTurns => Algorithm is "roundrobin" or "static-rr" or "leastconn" or "first" or "random";

    /// <summary>uri: the query too.</summary>
    public bool Whole { get; init; }

    /// <summary>uri: without the authority of an absolute one.</summary>
    public bool PathOnly { get; init; }

    /// <summary>uri: at most that many characters, 0 = all.</summary>
    public int Length { get; init; }

    /// <summary>uri: at most that many directories, 0 = all.</summary>
    public int Depth { get; init; }

    /// <summary>url_param: look into the body of a POST.</summary>
    public bool CheckPost { get; init; }

    /// <summary>hdr: only the main label of the domain.</summary>
    public bool DomainOnly { get; init; }

    /// <summary><c>log-hash</c>: its converters make the key of a line.</summary>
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
