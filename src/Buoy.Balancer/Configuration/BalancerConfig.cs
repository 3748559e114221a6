using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Links;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Resolvers;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Configuration;

/// <summary>
/// The parsed haproxy.cfg: the immutable model that all code after the parser works on. Times are in milliseconds and
/// sizes in bytes; null means "not set". Indexes are positions in the lists of <see cref="BalancerConfig"/>.
/// </summary>
public sealed record BalancerConfig : ISampleSettings, ILoggingConfig
{
    private readonly bool _cutsBodies;

    public required GlobalConfig Global { get; init; }

    /// <summary>
    /// frontend, backend and listen sections in file order; a listen section is one entry that is both.
    /// </summary>
    public required IReadOnlyList<ProxyConfig> Proxies { get; init; }
    public IReadOnlyList<ResolversConfig> Resolvers { get; init; } = [];
    public IReadOnlyList<UserListConfig> UserLists { get; init; } = [];

    /// <summary>The healthcheck sections by name.</summary>
    internal Dictionary<string, Health.ICheckedSection> HealthChecks { get; init; } = [];
    public IReadOnlyList<RingConfig> Rings { get; init; } = [];

    /// <summary>mailers sections.</summary>
    internal IReadOnlyList<Mailers.MailersConfig> Mailers { get; init; } = [];

    /// <summary>peers sections.</summary>
    internal IReadOnlyList<Peers.PeersConfig> Peers { get; init; } = [];

    /// <summary>The cache sections, including their cached objects.</summary>
    internal IReadOnlyList<Filters.Caching.HttpCache> Caches { get; init; } = [];
    public IReadOnlyList<LogForwardConfig> LogForwards { get; init; } = [];

    /// <summary>The program sections: helper processes that a master process runs.</summary>
    public IReadOnlyList<ProgramConfig> Programs { get; init; } = [];

    /// <summary>Maps and lists of patterns; the runtime API and rules change their contents.</summary>
    internal Expressions.Patterns.PatternStore Patterns { get; init; } = new();

    /// <summary>global set-var and set-var-fmt: run once, before the first connection.</summary>
    internal IReadOnlyList<Rules.Rule> Variables { get; init; } = [];

    /// <summary>The certificates and CA certificates, by file name.</summary>
    public Buoy.Tls.CertificateStore Certificates { get; init; } = new();

    /// <summary>The socket that a cluster gave this balancer, or null if no cluster started it.</summary>
    public string? ClusterSocket { get; init; }

    /// <summary>
    /// The files from which the configuration was loaded. They are recorded only if a cluster has requested that.
    /// </summary>
    public LoadedFiles Files { get; init; } = new();

    /// <summary>log-profile sections.</summary>
    internal Dictionary<string, LogProfile> LogProfiles { get; init; } = [];

    string? ILoggingConfig.TagOf(string profile) => LogProfiles[profile].Tag;

    /// <summary>The acme sections, and the certificates that are ordered through them.</summary>
    public IReadOnlyList<Acme.AcmeConfig> AcmeSections { get; init; } = [];

    /// <inheritdoc cref="AcmeSections"/>
    public IReadOnlyList<Acme.AcmeCertificate> Acme { get; init; } = [];

    /// <summary>The keys that encrypt clients' TLS session tickets, or null if no listener uses TLS.</summary>
    public Buoy.Tls.TicketKeys? Tickets { get; init; }

    /// <summary>The servers' states from server state files, by backend and server name.</summary>
    public IReadOnlyDictionary<(string, string), SavedServer> SavedServers { get; init; } =
        new Dictionary<(string, string), SavedServer>();

    public IReadOnlyList<IReadOnlyList<LogTargetConfig>> OtherLogs { get; init; } = [];

    /// <summary>The names, other than those of servers, without which a cluster's balancer has started.</summary>
    public IReadOnlyList<(string Name, Language.SourcePlace Place)> MissingNames { get; init; } = [];

    /// <summary>The servers whose names did not resolve at such a start, by their indexes.</summary>
    public IReadOnlyList<int> UnresolvedServers { get; init; } = [];

    /// <summary>The places of the errors that a cluster's start has survived.</summary>
    public IReadOnlyList<string> Mistakes { get; init; } = [];

    /// <summary>The proxies that reject all their traffic because of <see cref="Mistakes"/>.</summary>
    public IReadOnlyList<string> ClosedProxies { get; init; } = [];

    /// <summary>When the first file was opened, in milliseconds on the event loop's clock.</summary>
    internal long LoadBegunAt { get; init; } = Linux.EventLoop.Now;

    /// <summary>Whether a format or an expression uses %rt or txn.id32.</summary>
    internal bool UsesRequestNumber { get; init; }

    /// <summary>How stale the other threads' share of %bc may be on a busy thread, in milliseconds.</summary>
    internal int BackendCountPeriodMs { get; init; } = 10;

    internal IReadOnlyList<IExtension> Extensions
    {
        get;
        init
        {
            field = value;
            _cutsBodies = value.OfType<IBodySender>().Any();
        }
    } = [];

    /// <summary>QUIC binds that are left out, each with the reason.</summary>
    public IReadOnlyList<string> SkippedQuic { get; init; } = [];

    /// <summary>All servers of all proxies in order; <see cref="ServerConfig.Index"/> is the position here.</summary>
    public required ServerList Servers { get; init; }

    /// <summary>
    /// All bind addresses of all proxies in order; <see cref="BindConfig.Index"/> is the position here.
    /// </summary>
    public required IReadOnlyList<BindConfig> Binds { get; init; }

    /// <summary>The addresses of the enabled <c>udp-lb</c> sections.</summary>
    public IEnumerable<BindConfig> UdpBinds =>
        Proxies.Where(static p => !p.Disabled).SelectMany(static p => p.Udp?.Binds ?? []);

    int ISampleSettings.BufferSize => Global.BufferSize;

    int ISampleSettings.RewriteRoom => Math.Min(Global.Tuning.Rewrite, Global.BufferSize / 2);

    bool ISampleSettings.CutsBodies => _cutsBodies;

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
    internal StickTables.HttpErrorCodes Faults { get; } = new();

    /// <summary><c>h1-case-adjust</c>: maps lower-case header names to the spelling that bogus peers expect.</summary>
    public IReadOnlyDictionary<string, string> HeaderCase { get; init; } = new Dictionary<string, string>();

    /// <summary><c>maxconnrate</c> and <c>maxsessrate</c>, per second. 0 means no limit.</summary>
    public int ConnectionRate { get; init; }
    public int SessionRate { get; init; }
    public IReadOnlyList<LogTargetConfig> Logs { get; init; } = [];
    public string? LogTag { get; init; }
    public string? LogSendHostname { get; init; }
    public string? Chroot { get; init; }
    public int? Uid { get; init; }
    public int? Gid { get; init; }
    public bool Daemon { get; init; }
    public string? PidFile { get; init; }
    public int? NbThread { get; init; }
    public int? MaxConn { get; init; }
    public int? UlimitN { get; init; }

    /// <summary>How many descriptors may be open before pipes and idle connections are closed to free theirs.</summary>
    internal int TrafficDescriptors { get; init; } = int.MaxValue;

    /// <summary>A pipe is kept only if its descriptors' numbers are below this limit.</summary>
    internal int PipeDescriptors { get; init; } = int.MaxValue;
    public int StatsTimeout { get; init; } = 10_000;
    public int? StatsMaxConn { get; init; }
    public IReadOnlyList<BindConfig> StatsSockets { get; init; } = [];
    public string? CaBase { get; init; }
    public string? CrtBase { get; init; }
    public string? NodeName { get; init; }
    public string? Description { get; init; }
    public int? HardStopAfter { get; init; }

    /// <summary><c>grace</c>: the delay between the request for a soft stop and the stop, in milliseconds.</summary>
    public int Grace { get; init; }
    public bool MasterWorker { get; init; }

    /// <summary>master-worker no-exit-on-failure.</summary>
    public bool NoExitOnFailure { get; init; }

    /// <summary>How many reloads a worker may survive, or null for no limit.</summary>
    public int? MaxReloads { get; init; }
    public int SpreadChecks { get; init; }

    /// <summary><c>server-state-file</c>, or null if it is not set.</summary>
    public string? ServerStateFile { get; init; }

    /// <summary><c>max-spread-checks</c> in milliseconds, or null if it is not set.</summary>
    public int? MaxSpreadChecks { get; init; }

    /// <summary>external-check: programs may be run as checks.</summary>
    public bool ExternalCheck { get; init; }

    /// <summary><c>external-check preserve-env</c>.</summary>
    public bool ChecksKeepEnvironment { get; init; }

    /// <summary><c>stats-file</c>: the file with the counters' initial values.</summary>
    public string? StatsFile { get; init; }

    /// <summary>The number of protocol errors after which an HTTP/2 connection is closed. 0 means no limit.</summary>
    public int ClientGlitches { get; init; }

    public int ServerGlitches { get; init; }

    /// <summary>insecure-fork-wanted.</summary>
    public bool InsecureForkWanted { get; init; }
    public int BufferSize { get; init; } = 16384;
    public TuningConfig Tuning { get; init; } = new();

    /// <summary><c>dns-accept-family</c>, or null to accept both families.</summary>
    public System.Net.Sockets.AddressFamily? DnsFamily { get; init; }

    /// <summary>setcap: one bit for each capability that outlasts the change of user.</summary>
    public uint Capabilities { get; init; }

    /// <summary>The contents of <c>ssl-dh-param-file</c>, or null if it is not set.</summary>
    public string? DhParameters { get; init; }

    /// <summary><c>tune.ssl.lifetime</c> in seconds, or 0 for OpenSSL's default.</summary>
    public int TlsSessionLifetime { get; init; }

    /// <summary>close-spread-time infinite: a soft stop leaves idle connections open.</summary>
    public bool KeepsIdleClients { get; init; }

    /// <summary>
    /// Accepted settings that have no effect or are interpreted later (ssl-default-*, tune.*), by keyword.
    /// </summary>
    public IReadOnlyDictionary<string, string> Kept { get; init; } = new Dictionary<string, string>();
}

/// <summary>One address of a bind line.</summary>
public sealed record BindConfig : ListenerConfig
{
    public int Index { get; init; } = -1;

    /// <summary>Index of its proxy; -1 outside of proxies.</summary>
    public int Proxy { get; init; } = -1;

    /// <summary><c>proto</c>: "h1", "h2", or "none" for TCP. If it is null, the section's mode decides.</summary>
    public string? Protocol { get; init; }

    public string? Name { get; init; }
    public int? MaxConn { get; init; }

    /// <summary>
    /// <c>guid-prefix</c>. Together with the address's position on its bind line, it identifies the listener in a stats
    /// file.
    /// </summary>
    public string? GuidPrefix { get; init; }

    /// <summary>
    /// <c>accept-netscaler-cip</c>: the magic number of the header, or null if no such header is expected.
    /// </summary>
    public uint? NetScalerMagic { get; init; }

    /// <summary>The bind line's TLS settings, or null if it has none.</summary>
    public BindTls? Tls { get; init; }

    public QuicBind? Quic { get; init; }

    /// <summary>
    /// HAProxy's id of the listener, counted from 1 in its proxy unless <c>id</c> is given. It is 0 until it is
    /// assigned.
    /// </summary>
    public int Id { get; init; }

    /// <summary>What clients of a stats socket may do: user, operator or admin.</summary>
    public string Level { get; init; } = "operator";
    public string SeverityOutput { get; init; } = "none";
    public bool ExposeListeners { get; init; }
}
