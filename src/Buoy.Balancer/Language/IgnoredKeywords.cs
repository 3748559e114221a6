namespace Buoy.Balancer.Language;

/// <summary>
/// Keywords that HAProxy acts on and Buoy does not, each with what happens instead. They cause a warning and are not
/// refused, so that a file written for HAProxy starts.
/// </summary>
internal static class IgnoredKeywords
{
    private const string NoKtls = "TLS records are never made by the kernel";
    private const string NoCongestion = "the kernel's congestion control applies";

    private const string NoNpn = "NPN is not negotiated; use 'alpn'";

    /// <summary>Options of the command line.</summary>
    public static IReadOnlyDictionary<string, string> CommandLine { get; } = Table(
        ("-m", "memory is not limited; use 'maxconn' and systemd's MemoryMax="),
        ("-d", "it keeps the process in the foreground, but no traffic is printed"),
        ("-dG", "names are always resolved with getaddrinfo()"),
        ("-dL", "the loaded libraries are not listed"),
        ("-dM", "it is for debugging HAProxy's memory"));

    public static IReadOnlyDictionary<string, string> Global { get; } = Table(
        ("cpu-map cpu-policy cpu-set", "threads are not bound to CPUs; use systemd's CPUAffinity="),
        ("thread-hard-limit", "use 'nbthread' to limit the threads"),
        ("tune.renice.runtime tune.renice.startup", "the priority stays as it is; use systemd's Nice="),
        ("harden.reject-privileged-ports.tcp",
            "such clients are served; use 'tcp-request connection reject if { src_port lt 1024 }'"),
        ("h1-do-not-close-on-insecure-transfer-encoding", "such connections are not kept alive"),
        ("httpclient.resolvers.disabled httpclient.timeout.connect",
            "the HTTP client keeps its own settings"),
        ("maxcompcpuusage maxcomprate", "compression is not throttled"),
        ("tune.buffers.limit", "the number of buffers is not limited"),
        ("tune.max-checks-per-thread", "the number of concurrent checks is not limited"),
        ("tune.vars.check-max-size tune.vars.global-max-size tune.vars.proc-max-size tune.vars.reqres-max-size "
            + "tune.vars.sess-max-size tune.vars.txn-max-size", "this limit on variables is not enforced"),
        ("tune.glitches.kill.cpu-usage", "the glitch thresholds apply at any load"),
        ("tune.h1.be.glitches-threshold tune.h1.fe.glitches-threshold", "glitches are counted in HTTP/2 only"),
        ("cpu-affinity max-threads-per-group", "threads have no groups; use systemd's CPUAffinity="),
        ("tune.quic.cc-hystart tune.quic.cc.cubic.min-losses tune.quic.frontend.conn-tx-buffers.limit "
            + "tune.quic.max-frame-loss tune.quic.reorder-ratio tune.quic.fe.cc.cubic-min-losses "
            + "tune.quic.fe.cc.hystart tune.quic.fe.cc.max-frame-loss tune.quic.fe.cc.reorder-ratio",
            "ngtcp2's own loss detection and congestion control apply"),
        ("noktls", NoKtls),
        ("shm-stats-file shm-stats-file-max-objects", "use 'stats-file' to keep counters across a reload"),
        ("tune.bufsize.large", "'tune.bufsize' limits what rules see of a body"),
        ("tune.cli.max-payload-size", "a command may have 4 MB"),
        ("tune.ssl.keyupdate-rate-limit", "the built-in limit applies"),
        ("tune.defaults.purge tune.streams-elasticity quick-exit", "it tunes HAProxy's use of memory"),
        ("anonkey", "the runtime API does not anonymize its output"),
        ("tune.h2.fe.max-total-streams", "a connection is not closed after that many streams"),
        ("tune.h2.header-table-size tune.h2.max-frame-size tune.h2.be.initial-window-size "
            + "tune.h2.be.max-concurrent-streams tune.h2.be.rxbuf tune.h2.fe.rxbuf", "HTTP/2 keeps its default"),
        ("tune.ssl.hard-maxrecord tune.ssl.maxrecord", "TLS records carry up to 16 kB"),
        ("tune.ssl.certificate-compression", "OpenSSL's default applies"),
        ("tune.notsent-lowat.client tune.notsent-lowat.server tune.rcvbuf.backend tune.rcvbuf.frontend "
            + "tune.sndbuf.backend tune.sndbuf.frontend", "the kernel's default applies"),
        ("tune.fail-alloc stress-level force-cfg-parser-pause", "it is for debugging HAProxy"));

    public static IReadOnlyDictionary<string, string> Proxy { get; } = Table(
        ("max-keep-alive-queue", "the last server is preferred only while it has room"),
        ("max-session-srv-conns", "'pool-max-conn' alone limits idle connections"));

    public static IReadOnlyDictionary<string, string> Options { get; } = Table(
        ("use-small-buffers", "buffers are always sized by need"),
        ("independent-streams", "traffic in either direction restarts the timeouts"));

    public static IReadOnlyDictionary<string, string> Stats { get; } = Table(
        ("show-modules", "the page has no counters of modules"));

    public static IReadOnlyDictionary<string, string> Bind { get; } = Table(
        ("idle-ping", "idle connections are not probed"), ("cc", NoCongestion),
        ("ktls", NoKtls),
        ("npn", NoNpn));

    public static IReadOnlyDictionary<string, string> Server { get; } = Table(
        ("idle-ping", "idle connections are not probed"), ("cc", NoCongestion),
        ("ktls", NoKtls),
        ("npn", NoNpn),
        ("check-reuse-pool check-pool-conn-name", "each check opens a new connection"),
        ("strict-maxconn", "'maxconn' limits requests, and idle connections are not counted"));

    /// <summary>Warns if the table has the keyword.</summary>
    public static void Warn(ParseContext context, IReadOnlyDictionary<string, string> table, string keyword)
    {
        if (!context.Negated && table.TryGetValue(keyword, out string? instead))
        {
            context.Ignored(keyword, instead);
        }
    }

    private static Dictionary<string, string> Table(params (string Keywords, string Instead)[] rows) =>
        rows.SelectMany(static r => r.Keywords.Split(' ').Select(k => (k, r.Instead))).ToDictionary();
}
