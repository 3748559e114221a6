using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Loading;

/// <summary>The settings that a defaults section can set, and that later proxies inherit.</summary>
internal sealed class ProxySettings : ICheckedSection
{
    public ProxyMode Mode { get; set; } = ProxyMode.Tcp;
    public bool Disabled { get; set; }

    /// <summary>The first line of the section or of its defaults that a cluster's start has left out.</summary>
    public SourcePlace? Mistake { get; set; }
    public TimeoutsConfig Timeouts { get; set; } = new();
    public int MaxConn { get; set; }
    public int? Backlog { get; set; }
    public int Retries { get; set; } = 3;
    public int Redispatch { get; set; }
    public BalanceConfig? Balance { get; set; }
    public SourceConfig? Source { get; set; }
    public HashTypeConfig HashType { get; set; } = new(false, HashFunction.Sdbm, false);
    public int BalanceFactor { get; set; }
    public bool LeavesFullServer { get; set; }
    public CookieConfig? Cookie { get; set; }
    public RetryOn RetryOn { get; set; } = RetryOn.ConnectFailure;
    public int? FullConn { get; set; }
    public List<LogTargetConfig> Logs { get; set; } = [];
    public LogFormatKind LogFormat { get; set; }
    public SourcePlace LogFormatPlace { get; set; }
    public FormatText? Format { get; set; }
    public FormatText? StructuredFormat { get; set; }
    public FormatText? ErrorFormat { get; set; }
    public FormatText? UniqueIdFormat { get; set; }
    public string? UniqueIdHeader { get; set; }
    public string? LogTag { get; set; }
    public LogStep[]? LogSteps { get; set; }
    public Balancer.Rules.RuleAction? Forwarded { get; set; }

    /// <summary>Whether logging may need data that is kept only for streams that run rules.</summary>
    public bool IsFollowed { get; set; }
    public Dictionary<string, bool> Switches { get; set; } = [];
    public CheckKind Check { get; set; } = CheckKind.Tcp;
    public HttpCheckConfig? HttpCheck { get; set; }
    public bool TcpCheckOption { get; set; }
    public CheckRulesConfig CheckRules { get; set; } = new();
    public StateSource StateSource { get; set; }
    public string? StateFileName { get; set; }

    /// <summary>Whether the check rules are still those inherited from the defaults section.</summary>
    public bool InheritedTcpRules { get; set; }

    /// <inheritdoc cref="InheritedTcpRules"/>
    public bool InheritedHttpRules { get; set; }
    public Dictionary<int, byte[]> ErrorFiles { get; set; } = [];
    public StatsConfig? Stats { get; set; }

    /// <summary>
    /// Whether the section has <c>stats</c> lines of its own, in which case all inherited ones are discarded.
    /// </summary>
    public bool OwnStats { get; set; }

    /// <summary>The section itself, and not its defaults, has a page for 503 or a service.</summary>
    public bool HasOwnPage { get; set; }
    public HttpConnectionMode HttpConnection { get; set; } = HttpConnectionMode.KeepAlive;
    public HttpReuse HttpReuse { get; set; } = HttpReuse.Safe;
    public ForwardForConfig? ForwardFor { get; set; }
    public ForwardForConfig? OriginalTo { get; set; }
    public string? SendNameHeader { get; set; }
    public int SessionRate { get; set; }
    public string? DefaultBackend { get; set; }
    public Filters.CompressionConfig? Compression { get; set; }
    public HeaderNamePolicy HeaderNames { get; set; }
    public Mailers.EmailAlertConfig? EmailAlert { get; set; }
    public KeepAliveConfig? ClientKeepAlive { get; set; }
    public KeepAliveConfig? ServerKeepAlive { get; set; }
    public string? DynamicCookieKey { get; set; }
    public string? PersistRdpCookie { get; set; }

    /// <summary>
    /// The target of <c>dispatch</c>, or null. <c>option transparent</c> is like a dispatch to any address.
    /// </summary>
    public ServerConfig? Dispatch { get; set; }

    public string? Guid { get; set; }

    public bool IsForLogs { get; set; }

    /// <summary>Whether traffic must be inspected even if the section has no rules.</summary>
    public bool Inspected => IsFollowed || (Mode == ProxyMode.Http && InspectsHttp);

    private bool InspectsHttp
    {
        get
        {
            if (Forwarded is not null || Compression is not null || HeaderNames != HeaderNamePolicy.Preserve)
            {
                return true;
            }

            return Switch("checkcache")
                || Switch("http-drop-request-trailers") || Switch("http-drop-response-trailers");
        }
    }

    public List<Loading.FilterLine> Filters { get; private set; } = [];
    public Loading.RuleParsers.RuleSettings Rules { get; private set; } = new();

    public QuicInitialRule[] InitialRules { get; set; } = [];
    public ServerConfig DefaultServer { get; set; } = new()
    {
        Index = -1, Proxy = -1, Id = 0, Name = "", Host = "", Port = 0, Place = default,
    };

    /// <summary>Returns a copy for an inheriting section, which shares no mutable state with this one.</summary>
    public ProxySettings Copy()
    {
        var copy = (ProxySettings)MemberwiseClone();
        copy.InheritedTcpRules = true;
        copy.InheritedHttpRules = true;
        copy.OwnStats = false;
        copy.HasOwnPage = false;
        copy.Logs = [.. Logs];
        copy.Switches = new(Switches);
        copy.ErrorFiles = new(ErrorFiles);
        copy.Rules = Rules.Copy();
        copy.Filters = [];
        copy.Guid = null;
        return copy;
    }

    public bool Switch(string name) => Switches.TryGetValue(name, out bool on) && on;
}

/// <summary>A section being read.</summary>
internal sealed class ProxyBuilder(string name, ProxyKind kind, SourcePlace place, int index, ProxySettings settings)
{
    public string Name { get; } = name;
    public ProxyKind Kind { get; } = kind;
    public SourcePlace Place { get; } = place;
    public int Index { get; } = index;
    public ProxySettings Settings { get; } = settings;
    public int? Id { get; set; }
    public UdpConfig? Udp { get; set; }

    /// <inheritdoc cref="ProxyConfig.IsLoginService"/>
    public bool IsLoginService { get; set; }

    /// <summary>The <c>default_backend</c> of a backend section. It must exist, but is never used.</summary>
    public string? StrayBackend { get; set; }
    public List<BindConfig> Binds { get; } = [];

    /// <summary>
    /// The QUIC binds. Those that can work are added to <see cref="Binds"/> when all files have been read.
    /// </summary>
    public List<(BindConfig Bind, string? Problem)> QuicBinds { get; } = [];

    /// <summary>The <c>ssl-f-use</c> certificates, which apply to all binds with TLS.</summary>
    public List<NamedCertificates> Certificates { get; } = [];
    public List<ServerConfig> Servers { get; } = [];

    /// <summary>The section's log formats, once they have been parsed.</summary>
    public ProxyFormats? Formats { get; set; }
    public StickTables.StickTableConfig? StickTable { get; set; }
    public SourcePlace StickPlace { get; set; }
    public bool HasFrontend => Kind != ProxyKind.Backend;
    public bool HasBackend => Kind != ProxyKind.Frontend;

    /// <summary>The section's type as messages name it. A listen section is called "proxy".</summary>
    public string TypeName =>
        Kind switch { ProxyKind.Frontend => "frontend", ProxyKind.Backend => "backend", _ => "proxy" };

    public ProxyConfig Build(int id, int? defaultBackend, int dispatch)
    {
        var s = Settings;
        return new ProxyConfig
        {
            Index = Index, Id = id, ForcedId = Id is not null, Name = Name, Kind = Kind, Mode = s.Mode, Place = Place,
            Disabled = s.Disabled, Udp = Udp, IsLoginService = IsLoginService,
            Binds = Binds, Servers = Servers, DefaultBackend = defaultBackend, Timeouts = s.Timeouts,
            MaxConn = s.MaxConn, Backlog = s.Backlog, Retries = s.Retries, Redispatch = s.Redispatch,
            Balance = s.Balance ?? new BalanceConfig("roundrobin", null), HashType = s.HashType,
            BalanceFactor = s.BalanceFactor, LeavesFullServer = s.LeavesFullServer, Source = s.Source,
            StickTable = StickTable, StickRules = s.Rules.Sticks,
            Cookie = s.Cookie, Persist = s.Switch("persist"),
            RetryOn = s.RetryOn, FullConn = s.FullConn, BufferRequest = s.Switch("http-buffer-request"),
            PretendKeepAlive = s.Switch("http-pretend-keepalive"), PreferLastServer = s.Switch("prefer-last-server"),
            IdleCloseOnResponse = s.Switch("idle-close-on-response"),
            Logs = s.Logs, LogFormat = s.LogFormat,
            Formats = Formats, LogTag = s.LogTag, UniqueIdHeader = s.UniqueIdHeader,
            LogSteps = s.Switch("logasap") ? null : s.LogSteps, Forwarded = s.Forwarded,
            LogSeparateErrors = s.Switch("log-separate-errors"),
            DontLogNull = s.Switch("dontlognull"), DontLogNormal = s.Switch("dontlog-normal"),
            LogAsap = s.Switch("logasap"), LogHealthChecks = s.Switch("log-health-checks"), Check = s.Check,
            HttpCheck = s.HttpCheck, CheckRules = s.CheckRules, TcpCheckOption = s.TcpCheckOption,
            TcpKeepAliveClient = s.Switch("clitcpka"),
            ClientKeepAlive = s.ClientKeepAlive, ServerKeepAlive = s.ServerKeepAlive,
            SocketStats = s.Switch("socket-stats"),
            TcpKeepAliveServer = s.Switch("srvtcpka"),
            AbortOnClose = s.Switch("abortonclose"), AllBackups = s.Switch("allbackups"), ErrorFiles = s.ErrorFiles,
            Stats = s.Mode == ProxyMode.Http ? s.Stats : null, HttpConnection = s.HttpConnection,
            HttpReuse = s.HttpReuse,
            Rules = s.Rules.Build(s.Inspected || Servers.Exists(static v => v.ProxyValues.Length > 0)),
            Compression = s.Compression,
            ForwardFor = s.ForwardFor, OriginalTo = s.OriginalTo,
            SendNameHeader = s.SendNameHeader,
            AdjustsClientCase = s.Switch("h1-case-adjust-bogus-client"),
            AdjustsServerCase = s.Switch("h1-case-adjust-bogus-server"), HeaderNames = s.HeaderNames,
            RefusesHttp2 = s.Switch("disable-h2-upgrade"),
            AcceptsInvalidRequests = s.Switch("accept-invalid-http-request"),
            UsesProxyHeader = s.Switch("http-use-proxy-header"),
            AcceptsInvalidResponses = s.Switch("accept-invalid-http-response"),
            CheckCache = s.Switch("checkcache"), DynamicCookieKey = s.DynamicCookieKey,
            PersistRdpCookie = s.PersistRdpCookie,
            HasOwnPage = s.HasOwnPage || s.OwnStats,
            DispatchServer = dispatch, OnlyDispatches = dispatch >= 0 && s.Balance is null, EmailAlert = s.EmailAlert,
            NoLinger = s.Switch("nolinger"), IgnoreProbes = s.Switch("http-ignore-probes"), SessionRate = s.SessionRate,
            Guid = s.Guid, IsForLogs = s.IsForLogs,
            DropsRequestTrailers = s.Switch("http-drop-request-trailers"),
            DropsResponseTrailers = s.Switch("http-drop-response-trailers"),
        };
    }
}
