using System.Net;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Resolvers;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Configuration;

/// <summary>
/// haproxy.cfg, read: the immutable model that everything behind the parser works on. Times are milliseconds, sizes
/// bytes; null means "not set". Indexes are positions in the lists of <see cref="BalancerConfig"/>.
/// </summary>
public sealed record BalancerConfig : ISampleSettings, ILoggingConfig
{
    public required GlobalConfig Global { get; init; }

    /// <summary>
    /// frontend, backend and listen sections in file order; a listen section is one entry that is both.
    /// </summary>
    public required IReadOnlyList<ProxyConfig> Proxies { get; init; }
    public IReadOnlyList<ResolversConfig> Resolvers { get; init; } = [];
    public IReadOnlyList<UserListConfig> UserLists { get; init; } = [];
    public IReadOnlyList<RingConfig> Rings { get; init; } = [];

    /// <summary>mailers sections.</summary>
    internal IReadOnlyList<Mailers.MailersConfig> Mailers { get; init; } = [];

    /// <summary>peers sections.</summary>
    internal IReadOnlyList<Peers.PeersConfig> Peers { get; init; } = [];

    /// <summary>cache sections, with what they keep.</summary>
    internal IReadOnlyList<Filters.Caching.HttpCache> Caches { get; init; } = [];
    public IReadOnlyList<LogForwardConfig> LogForwards { get; init; } = [];

    /// <summary>Helpers that a master process is to keep.</summary>
    public IReadOnlyList<ProgramConfig> Programs { get; init; } = [];

    /// <summary>Maps and lists of patterns; the runtime API and rules change their contents.</summary>
    internal Expressions.Patterns.PatternStore Patterns { get; init; } = new();

    /// <summary>global set-var and set-var-fmt: run once, before the first connection.</summary>
    internal IReadOnlyList<Rules.Rule> Variables { get; init; } = [];

    /// <summary>Certificates and authorities, by their files.</summary>
    public Buoy.Tls.CertificateStore Certificates { get; init; } = new();

    /// <summary>The socket that a cluster gave this balancer; null = no cluster started it.</summary>
    public string? ClusterSocket { get; init; }

    /// <summary>log-profile sections.</summary>
    internal Dictionary<string, LogProfile> LogProfiles { get; init; } = [];

    string? ILoggingConfig.TagOf(string profile) => LogProfiles[profile].Tag;

    /// <summary>acme sections, and the certificates that are had from them.</summary>
    public IReadOnlyList<Acme.AcmeConfig> AcmeSections { get; init; } = [];

    /// <inheritdoc cref="AcmeSections"/>
    public IReadOnlyList<Acme.AcmeCertificate> Acme { get; init; } = [];

    /// <summary>What session tickets of clients are sealed with; null = no listener speaks TLS.</summary>
    public Buoy.Tls.TicketKeys? Tickets { get; init; }

    /// <summary>What state files say of servers, by backend and server.</summary>
    public IReadOnlyDictionary<(string, string), SavedServer> SavedServers { get; init; } =
        new Dictionary<(string, string), SavedServer>();

    public IReadOnlyList<IReadOnlyList<LogTargetConfig>> OtherLogs { get; init; } = [];

    /// <summary>When the first file was opened, ms.</summary>
    internal long LoadBegunAt { get; init; } = Linux.EventLoop.Now;

    internal IReadOnlyList<IExtension> Extensions { get; init; } = [];

    /// <summary>QUIC binds that are left out, each with the reason.</summary>
    public IReadOnlyList<string> SkippedQuic { get; init; } = [];

    /// <summary>All servers of all proxies in order; <see cref="ServerConfig.Index"/> is the position here.</summary>
    public required ServerList Servers { get; init; }

    /// <summary>
    /// All bind addresses of all proxies in order; <see cref="BindConfig.Index"/> is the position here.
    /// </summary>
    public required IReadOnlyList<BindConfig> Binds { get; init; }

    int ISampleSettings.BufferSize => Global.BufferSize;

    int ISampleSettings.RewriteRoom => Math.Min(Global.Tuning.Rewrite, Global.BufferSize / 2);

    int ISampleSettings.CapturedHello => Global.Tuning.CapturedHello;

    IReadOnlyList<LogTargetConfig> ILoggingConfig.GlobalLogs => Global.Logs;

    IReadOnlyList<ILoggedSection> ILoggingConfig.Sections => Proxies;

    string ILogNames.SectionName(int section) => Proxies[section].Name;

    string ILogNames.ServerName(int server) => Servers[server].Name;

    int ILogNames.BindId(int bind) => Binds[bind].Id;
}

/// <summary>The global section (configuration manual, chapter 3).</summary>
public sealed record GlobalConfig
{
    /// <summary>http-err-codes, http-fail-codes.</summary>
    internal StickTables.StatusFaults Faults { get; } = new();

    /// <summary>h1-case-adjust: lower-case names of fields, and how bogus peers want them.</summary>
    public IReadOnlyDictionary<string, string> HeaderCase { get; init; } = new Dictionary<string, string>();

    /// <summary>maxconnrate and maxsessrate, per second; 0 = any number.</summary>
    public int ConnectionRate { get; init; }
    public int SessionRate { get; init; }
    public IReadOnlyList<LogTargetConfig> Logs { get; init; } = [];
    public string? LogTag { get; init; }
    public string? LogSendHostname { get; init; }
    public string? Chroot { get; init; }
    public string? User { get; init; }
    public string? Group { get; init; }
    public int? Uid { get; init; }
    public int? Gid { get; init; }
    public bool Daemon { get; init; }
    public string? PidFile { get; init; }
    public int? NbThread { get; init; }
    public int? MaxConn { get; init; }
    public int? UlimitN { get; init; }
    public int StatsTimeout { get; init; } = 10_000;
    public int? StatsMaxConn { get; init; }
    public IReadOnlyList<StatsSocketConfig> StatsSockets { get; init; } = [];
    public string? CaBase { get; init; }
    public string? CrtBase { get; init; }
    public string? NodeName { get; init; }
    public string? Description { get; init; }
    public int? HardStopAfter { get; init; }

    /// <summary>Wait between the request for a soft stop and the stop, ms.</summary>
    public int Grace { get; init; }
    public bool MasterWorker { get; init; }

    /// <summary>master-worker no-exit-on-failure.</summary>
    public bool NoExitOnFailure { get; init; }

    /// <summary>Reloads that a worker may survive; null = any number.</summary>
    public int? MaxReloads { get; init; }
    public int SpreadChecks { get; init; }

    /// <summary>server-state-file; null = none.</summary>
    public string? ServerStateFile { get; init; }

    /// <summary>max-spread-checks, ms; null = none.</summary>
    public int? MaxSpreadChecks { get; init; }

    /// <summary>external-check: programs may be run as checks.</summary>
    public bool ExternalCheck { get; init; }

    /// <summary><c>external-check preserve-env</c>.</summary>
    public bool ChecksKeepEnvironment { get; init; }

    /// <summary>Where the counters' first values are.</summary>
    public string? StatsFile { get; init; }

    /// <summary>Protocol errors after which an HTTP/2 connection is closed; 0 = no limit.</summary>
    public int ClientGlitches { get; init; }

    public int ServerGlitches { get; init; }

    /// <summary>insecure-fork-wanted.</summary>
    public bool InsecureForkWanted { get; init; }
    public int BufferSize { get; init; } = 16384;
    public TuningConfig Tuning { get; init; } = new();

    /// <summary>dns-accept-family; null = both.</summary>
    public System.Net.Sockets.AddressFamily? DnsFamily { get; init; }

    /// <summary>setcap: one bit for each capability that outlasts the change of user.</summary>
    public uint Capabilities { get; init; }

    /// <summary>The text of ssl-dh-param-file; null = none.</summary>
    public string? DhParameters { get; init; }

    /// <summary>tune.ssl.lifetime, seconds; 0 = OpenSSL's default.</summary>
    public int TlsSessionLifetime { get; init; }

    /// <summary>close-spread-time infinite: a soft stop leaves idle connections open.</summary>
    public bool KeepsIdleClients { get; init; }

    /// <summary>Accepted settings without effect here or kept for later (ssl-default-*, tune.*), by keyword.</summary>
    public IReadOnlyDictionary<string, string> Kept { get; init; } = new Dictionary<string, string>();
}

/// <summary>A <c>stats socket</c> of the global section.</summary>
/// <param name="Level">user, operator, admin.</param>
/// <param name="Mode">Octal permission bits, null = umask decides.</param>
public sealed record StatsSocketConfig(
    string Address, string Level, int? Mode, string? User, string? Group, bool ExposeListeners, SourcePlace Place)
{
    /// <summary>What its sessions begin with: none, number or string.</summary>
    public string SeverityOutput { get; init; } = "none";
}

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

    /// <summary>max-keep-alive-queue: the last server is preferred while no more wait for it; -1 = always.</summary>
    public int MaxKeepAliveQueue { get; init; } = -1;
    public bool SpliceRequest { get; init; }
    public bool SpliceResponse { get; init; }
    public bool SpliceAuto { get; init; }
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

    /// <summary>Clients whose addresses are not told: they count for a frontend in TCP mode, too.</summary>
    public AddressNetwork? ForwardForExcept { get; init; }

    /// <inheritdoc cref="ForwardForExcept"/>
    public AddressNetwork? OriginalToExcept { get; init; }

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

    /// <summary>email-alert; null = none.</summary>
    internal Mailers.EmailAlertConfig? EmailAlert { get; init; }

    /// <summary>compression; null = none.</summary>
    internal Filters.CompressionConfig? Compression { get; init; }

    /// <summary>Rules of the section; null = none, and nothing is paid for them.</summary>
    internal Rules.ProxyRules? Rules { get; init; }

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
        || (Algorithm != "static-rr" && hash.Consistent);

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

/// <summary>One address of a bind line.</summary>
public sealed record BindConfig
{
    public required int Index { get; init; }

    /// <summary>Index of its proxy.</summary>
    public required int Proxy { get; init; }

    /// <summary>As written, for messages: <c>*:6443</c>.</summary>
    public required string Text { get; init; }

    /// <summary><c>proto</c>: h1, h2, or none, which is TCP; null = as the section's mode has it.</summary>
    public string? Protocol { get; init; }

    /// <summary>Null for a Unix socket or an inherited descriptor.</summary>
    public IPEndPoint? EndPoint { get; init; }
    public string? UnixPath { get; init; }

    /// <summary>Permission bits of the Unix socket, null = umask decides.</summary>
    public int? UnixMode { get; init; }

    /// <summary>Owner of the Unix socket, null = as created.</summary>
    public int? UnixUser { get; init; }

    /// <summary>Group of the Unix socket, null = as created.</summary>
    public int? UnixGroup { get; init; }

    /// <summary>Inherited listening descriptor of <c>fd@N</c>.</summary>
    public int? Fd { get; init; }
    public string? Name { get; init; }
    public string? Interface { get; init; }

    /// <summary>namespace; null = the process's own.</summary>
    public Linux.NetworkNamespace? Namespace { get; init; }

    /// <summary>v6only or v4v6; null = as the system has it (net.ipv6.bindv6only).</summary>
    public bool? V6Only { get; init; }
    public bool Transparent { get; init; }
    public int? MaxConn { get; init; }
    public int? Backlog { get; init; }
    public bool TcpFastOpen { get; init; }
    public bool DeferAccept { get; init; }

    /// <summary>With its number among the addresses of its line, its name in a stats file.</summary>
    public string? GuidPrefix { get; init; }
    public bool AcceptProxy { get; init; }

    /// <summary>accept-netscaler-cip: the magic number of its header; null = none is awaited.</summary>
    public uint? NetScalerMagic { get; init; }

    /// <summary>What it says of TLS; null = nothing.</summary>
    public BindTls? Tls { get; init; }

    public QuicBind? Quic { get; init; }

    /// <summary>mss; null = the system's.</summary>
    public int? Mss { get; init; }

    /// <summary>tcp-ut, ms; null = the system's.</summary>
    public int? TcpUserTimeout { get; init; }

    /// <summary>
    /// HAProxy's id of the listener: counted from 1 in its proxy, unless <c>id</c> is given. 0 = not yet numbered.
    /// </summary>
    public int Id { get; init; }
    public required SourcePlace Place { get; init; }
}

/// <summary>A server line with default-server applied.</summary>
public sealed record ServerConfig
{
    public required int Index { get; init; }

    /// <summary>Index of its proxy.</summary>
    public required int Proxy { get; init; }

    /// <summary>HAProxy's id (sid): counted from 1 in its backend, unless <c>id</c> is given.</summary>
    public required int Id { get; init; }
    public required string Name { get; init; }

    /// <summary><see cref="Id"/> was given by <c>id</c>.</summary>
    public bool ForcedId { get; init; }

    /// <summary><c>proto</c>: h1, h2, or none, which is TCP; null = as the section's mode has it.</summary>
    public string? Protocol { get; init; }

    /// <summary><c>ws</c>: how WebSockets go to it: h1, h2, or auto.</summary>
    public string WebSockets { get; init; } = "auto";

    /// <summary>
    /// WebSockets go in HTTP/1.1, whatever else is spoken: where the line says so, and where a handshake may choose.
    /// </summary>
    internal bool WebSocketsInHttp1 => WebSockets == "h1"
        || (WebSockets == "auto" && Protocol is null && Tls.IsOn && Tls.TrafficProtocols.Contains("http/1.1"));

    /// <summary>The line as it counts for the connection of a WebSocket: a handshake offers one version.</summary>
    internal ServerConfig ForWebSockets =>
        !Tls.IsOn || Tls.TrafficProtocols.Count == 0 || (!WebSocketsInHttp1 && WebSockets != "h2") ? this
        : this with { Tls = Tls with { TrafficWire = CheckTls.Wire([WebSockets == "h2" ? "h2" : "http/1.1"]) } };

    /// <summary>Does a connection speak HTTP/2 although no handshake has agreed on it?</summary>
    internal bool SpeaksHttp2(bool webSocket) => webSocket && WebSockets != "auto"
        ? WebSockets == "h2" && (!Tls.IsOn || Protocol == "h2")
        : Protocol == "h2";

    /// <summary><c>check-proto</c>, as <see cref="Protocol"/>.</summary>
    public string? CheckProtocol { get; init; }

    /// <summary>Host part as written: an address or a name.</summary>
    public required string Host { get; init; }
    public required int Port { get; init; }

    /// <summary><see cref="Port"/> is added to the port that the client connected to.</summary>
    public bool MapPort { get; init; }

    /// <summary>socks4: the proxy on the way to it; null = none.</summary>
    public IPEndPoint? Socks4 { get; init; }

    /// <summary>check-via-socks4: checks go that way, too.</summary>
    public bool CheckViaSocks4 { get; init; }

    /// <summary>source; null = that of the backend.</summary>
    public SourceConfig? Source { get; init; }

    /// <summary>True where <see cref="Host"/> is a name that must be resolved.</summary>
    public bool IsName { get; init; }

    /// <summary>The address, where it is one.</summary>
    public IPAddress? Address { get; init; }

    /// <summary>
    /// Path of a Unix socket, or an abstract name behind a NUL; null = an internet address or a name.
    /// </summary>
    public string? UnixPath { get; init; }
    public int Weight { get; init; } = 1;
    public bool Backup { get; init; }
    public bool Disabled { get; init; }

    /// <summary>Rules, expressions or other servers' tracking name it: it cannot be deleted at run time.</summary>
    public bool Pinned { get; init; }

    /// <summary>It was added at run time.</summary>
    public bool Dynamic { get; init; }

    /// <summary>A dynamic server that is not to begin in maintenance (<c>enabled</c>).</summary>
    public bool Enabled { get; init; }
    public int? MaxConn { get; init; }

    /// <summary>Lowest value of the limit that follows the backend's load up to <see cref="MaxConn"/>.</summary>
    public int? MinConn { get; init; }

    /// <summary>Streams that may wait for this server; more go to others. 0 = any number.</summary>
    public int MaxQueue { get; init; }

    /// <summary>Idle connections kept, -1 = any number.</summary>
    public int PoolMaxConn { get; init; } = -1;

    /// <summary>How long an idle connection is kept, ms.</summary>
    public int PoolPurgeDelay { get; init; } = 5000;

    /// <summary>How often a connection may be used again, -1 = any number.</summary>
    public int MaxReuse { get; init; } = -1;

    /// <summary>Idle connections below which a thread takes none that another keeps (pool-low-conn).</summary>
    public int PoolLowConn { get; init; }
    public bool Check { get; init; }
    public int Inter { get; init; } = 2000;
    public int? FastInter { get; init; }
    public int? DownInter { get; init; }
    public int Rise { get; init; } = 2;
    public int Fall { get; init; } = 3;

    /// <summary>init-state.</summary>
    public InitialState InitialState { get; init; }
    public IPAddress? CheckAddress { get; init; }
    public int? CheckPort { get; init; }

    /// <summary>The port behind <c>addr</c>, which counts where there is no <c>port</c>.</summary>
    public int? CheckAddressPort { get; init; }
    public int? SlowStart { get; init; }

    /// <summary>Name of the resolvers section; null = resolved once, at start.</summary>
    public string? Resolvers { get; init; }

    /// <summary>
    /// init-addr methods in order: <c>last</c>, <c>libc</c>, <c>none</c>, or an address. Default last,libc.
    /// </summary>
    public IReadOnlyList<string> InitAddr { get; init; } = ["last", "libc"];

    /// <summary>ipv4 or ipv6; null = ipv6 preferred, as HAProxy.</summary>
    public string? ResolvePrefer { get; init; }
    public string? Cookie { get; init; }

    /// <summary>redir: GET and HEAD are answered with this and their own path; null = they go there.</summary>
    public string? Redirect { get; init; }

    /// <summary>non-stick: stick tables do not remember it.</summary>
    public bool NonStick { get; init; }

    /// <summary>Its name in a stats file.</summary>
    public string? Guid { get; init; }

    /// <summary>What places it on the ring of consistent hashing: id, addr or addr-port.</summary>
    public string HashKey { get; init; } = "id";

    /// <summary>Only requests with the same value share a connection.</summary>
    internal SampleExpression? PoolName { get; init; }

    /// <summary><c>set-proxy-v2-tlv-fmt</c>.</summary>
    internal (byte Type, IFormatString Format)[] ProxyValues { get; init; } = [];

    /// <summary>
    /// In <c>mode log</c>: it takes datagrams; or else its framing, and the bytes that may wait for it.
    /// </summary>
    public bool TakesDatagrams { get; init; }

    public bool CountsOctets { get; init; }

    public int? LogBuffer { get; init; }

    /// <summary>tcp-ut, ms; null = the system's.</summary>
    public int? TcpUserTimeout { get; init; }

    /// <summary>namespace; null = the process's own.</summary>
    public Linux.NetworkNamespace? Namespace { get; init; }

    /// <summary>It stands for dispatch or option transparent: no list names it.</summary>
    public bool Unseen { get; init; }

    /// <summary>What translates its protocol; null for HTTP and TCP.</summary>
    internal IExtension? Gateway { get; init; }

    /// <summary>It is a service of this process: its gateway needs no socket.</summary>
    internal bool IsLocal => Unseen && Gateway is not null;

    /// <summary>PROXY protocol sent to the server: 0, 1, 2.</summary>
    public int SendProxy { get; init; }

    /// <summary>check-send-proxy.</summary>
    public bool CheckSendProxy { get; init; }

    /// <summary>TLS of its checks.</summary>
    public CheckTls Tls { get; init; } = new();

    /// <summary>agent-check; null = none.</summary>
    public AgentConfig? Agent { get; init; }

    /// <summary>agent-addr, agent-port, agent-inter and agent-send, which count only with agent-check.</summary>
    public AgentConfig AgentSettings { get; init; } = new();

    /// <summary>proxy-v2-options.</summary>
    internal Engine.ProxyHeaderOptions ProxyOptions { get; init; }
    /// <summary>resolve-net: addresses in these networks are taken first.</summary>
    public IReadOnlyList<IPNetwork> ResolveNets { get; init; } = [];

    /// <summary>resolve-opts allow-dup-ip: servers of one name may share an address.</summary>
    public bool ResolveDuplicates { get; init; }

    /// <summary>resolve-opts ignore-weight.</summary>
    public bool ResolveIgnoreWeight { get; init; }
    public ObserveMode Observe { get; init; }

    /// <summary>error-limit; null = 10.</summary>
    public int? ErrorLimit { get; init; }
    public ErrorAction OnError { get; init; }

    /// <summary>track, as written: <c>[backend/]server</c>; null = none.</summary>
    public string? Track { get; init; }
    public string? OnMarkedDown { get; init; }
    public string? OnMarkedUp { get; init; }
    public required SourcePlace Place { get; init; }
}
