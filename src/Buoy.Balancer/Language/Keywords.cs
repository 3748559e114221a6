namespace Buoy.Balancer.Language;

/// <summary>How Buoy treats a keyword of the configuration manual.</summary>
public enum KeywordStatus
{
    /// <summary>Read, checked and acted upon.</summary>
    Supported,

    /// <summary>Allowed and without effect: it tunes HAProxy's internals, or a feature that is refused.</summary>
    Accepted,

    /// <summary>HAProxy acts on it and Buoy does not: a warning says so (<see cref="IgnoredKeywords"/>).</summary>
    Warned,

    /// <summary>Known by name: an alert says that it is not supported yet.</summary>
    Refused,
}

/// <summary>
/// Every keyword of the configuration manuals (up to 3.4) by section; haproxy-keywords.md is printed from it.
/// </summary>
public static class Keywords
{
    /// <summary>Sections of the language.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> Sections { get; } = Table(
        "fcgi-app udp-lb "
        + "ring log-forward crt-store acme log-profile healthcheck "
        + "global defaults frontend backend listen resolvers userlist http-errors cache peers mailers program",
        "",
        "traces");

    /// <summary>Keywords of the global section.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> Global { get; } = Table(
        "stats-file tune.h2.fe.glitches-threshold tune.h2.be.glitches-threshold "
        + "cluster-secret harden.reject-privileged-ports.quic no-quic tune.quic.disable-tx-pacing "
        + "tune.quic.disable-udp-gso tune.quic.frontend.default-max-window-size "
        + "tune.quic.frontend.glitches-threshold tune.quic.frontend.max-data-size "
        + "tune.quic.frontend.max-idle-timeout tune.quic.frontend.max-streams-bidi tune.quic.frontend.max-tx-mem "
        + "tune.quic.frontend.stream-data-ratio tune.quic.retry-threshold tune.quic.fe.cc.max-win-size "
        + "tune.quic.fe.max-idle-timeout tune.quic.fe.sec.glitches-threshold tune.quic.fe.sec.retry-threshold "
        + "tune.quic.fe.stream.data-ratio tune.quic.fe.stream.max-concurrent tune.quic.fe.stream.max-total "
        + "tune.quic.fe.stream.rxbuf tune.quic.fe.tx.pacing tune.quic.fe.tx.udp-gso tune.quic.listen "
        + "tune.quic.mem.tx-max "
        + "lua-load lua-load-per-thread lua-prepend-path tune.lua.forced-yield tune.lua.maxmem "
        + "tune.lua.service-timeout tune.lua.session-timeout tune.lua.task-timeout tune.lua.burst-timeout "
        + "tune.lua.bool-sample-conversion tune.lua.log.loggers tune.lua.log.stderr "
        + "max-spread-checks external-check server-state-file "
        + "unix-bind default-path ssl-propquery ssl-provider ssl-provider-path "
        + "grace master-worker mworker-max-reloads log log-tag log-send-hostname chroot user group uid gid daemon "
        + "pidfile nbthread maxconn ulimit-n stats ca-base "
        + "crt-base node description hard-stop-after spread-checks setenv presetenv unsetenv resetenv localpeer quiet "
        + "zero-warning tune.bufsize set-var set-var-fmt expose-experimental-directives "
        + "h1-case-adjust h1-case-adjust-file maxconnrate maxsessrate noreuseport strict-limits "
        + "tune.http.cookielen tune.http.logurilen tune.http.maxhdr tune.maxrewrite tune.rcvbuf.client "
        + "tune.rcvbuf.server tune.sndbuf.client tune.sndbuf.server fd-hard-limit set-dumpable server-state-base "
        + "h1-accept-payload-with-any-method tune.h2.initial-window-size tune.h2.max-concurrent-streams "
        + "h2-workaround-bogus-websocket-clients "
        + "ssl-default-bind-ciphers ssl-default-bind-ciphersuites ssl-default-bind-curves ssl-default-bind-options "
        + "key-base ssl-security-level tune.h2.fe.initial-window-size tune.h2.fe.max-concurrent-streams "
        + "ssl-default-bind-sigalgs ssl-default-bind-client-sigalgs ssl-default-server-curves "
        + "ssl-default-server-sigalgs ssl-default-server-client-sigalgs "
        + "ssl-load-extra-files ssl-load-extra-del-ext issuers-chain-path maxsslconn maxsslrate "
        + "ocsp-update.disable ocsp-update.httpproxy ocsp-update.maxdelay ocsp-update.mindelay ocsp-update.mode "
        + "tune.ssl.ocsp-update.maxdelay tune.ssl.ocsp-update.mindelay acme.scheduler http-err-codes http-fail-codes "
        + "ssl-default-server-options tune.idle-pool.shared tune.ssl.keylog tune.ssl.capture-cipherlist-size "
        + "httpclient.retries "
        + "httpclient.resolvers.prefer httpclient.resolvers.id httpclient.ssl.verify httpclient.ssl.ca-file "
        + "pp2-never-send-local ssl-skip-self-issued-ca ssl-default-server-ciphers ssl-default-server-ciphersuites "
        + "ssl-server-verify tune.ssl.capture-buffer-size noepoll insecure-fork-wanted dns-accept-family setcap "
        + "ssl-dh-param-file close-spread-time tune.ssl.lifetime tune.ssl.cachesize tune.ssl.default-dh-param "
        + "tune.stick-counters nosplice tune.disable-fast-forward tune.disable-zero-copy-forwarding "
        + "tune.pattern.cache-size insecure-setuid-wanted",
        "ssl-mode-async maxpipes maxzlibmem no-memory-trimming noevports nogetaddrinfo nokqueue nopoll "
        + "profiling.tasks busy-polling numa-cpu-mapping thread-group thread-groups "
        + "tune.buffers.reserve tune.chksize tune.comp.maxlevel tune.fd.edge-triggered tune.idletimer "
        + "tune.listener.multi-queue "
        + "tune.maxaccept tune.maxpollevents "
        + "tune.peers.max-updates-at-once tune.pipesize tune.pool-high-fd-ratio tune.pool-low-fd-ratio "
        + "tune.recv_enough tune.runqueue-depth tune.sched.low-latency tune.ssl.force-private-cache "
        + "tune.ssl.ssl-ctx-cache-size tune.zlib.memlevel tune.zlib.windowsize "
        + "expose-deprecated-directives prealloc-fd "
        + "tune.applet.zero-copy-forwarding tune.bufsize.small "
        + "tune.epoll.mask-events tune.events.max-events-at-once "
        + "tune.h1.zero-copy-fwd-recv tune.h1.zero-copy-fwd-send tune.h2.be.max-frames-at-once "
        + "tune.h2.fe.max-frames-at-once tune.h2.fe.max-rst-at-once tune.h2.log-errors tune.h2.zero-copy-fwd-send "
        + "tune.listener.default-shards tune.max-rules-at-once tune.memory.hot-size tune.pt.zero-copy-forwarding "
        + "tune.ring.queues tune.takeover-other-tg-connections warn-blocked-traffic-after profiling.memory "
        + "debug.counters "
        + "limited-quic tune.quic.socket-owner tune.quic.zero-copy-fwd-send tune.lua.openlibs "
        + "tune.quic.be.cc.cubic-min-losses tune.quic.be.cc.hystart tune.quic.be.cc.max-frame-loss "
        + "tune.quic.be.cc.max-win-size tune.quic.be.cc.reorder-ratio tune.quic.be.max-idle-timeout "
        + "tune.quic.be.sec.glitches-threshold tune.quic.be.stream.data-ratio tune.quic.be.stream.max-concurrent "
        + "tune.quic.be.stream.rxbuf tune.quic.be.tx.pacing tune.quic.be.tx.udp-gso tune.quic.fe.sock-per-conn",
        "51degrees-cache-size 51degrees-data-file 51degrees-property-name-list 51degrees-property-separator "
        + "deviceatlas-json-file deviceatlas-log-level deviceatlas-properties-cookie deviceatlas-separator "
        + "ssl-engine nbproc wurfl-cache-size "
        + "wurfl-data-file wurfl-information-list wurfl-information-list-separator 51degrees-use-performance-graph "
        + "51degrees-use-predictive-graph 51degrees-drift 51degrees-difference 51degrees-allow-unmatched "
        + "wurfl-patch-file "
        + "jwt.allow_none_alg jwt.decrypt_alg_list jwt.decrypt_enc_list "
        + "ssl-passphrase-cmd",
        IgnoredKeywords.Global.Keys);

    /// <summary>Keywords of defaults, frontend, backend and listen.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> Proxy { get; } = Table(
        "guid "
        + "use-fcgi-app "
        + "acl capture declare errorfiles errorloc errorloc302 errorloc303 http-after-response http-error "
        + "http-request http-response monitor monitor-uri redirect tcp-request tcp-response use_backend use-server "
        + "tcp-check http-check external-check server-template load-server-state-from-file server-state-file-name "
        + "log-format log-format-sd error-log-format unique-id-format unique-id-header log-tag bind server "
        + "default-server mode id description disabled enabled default_backend balance log option timeout maxconn "
        + "backlog retries errorfile stats http-reuse hash-type hash-balance-factor cookie retry-on fullconn stick "
        + "stick-table source http-send-name-header rate-limit compression filter force-persist ignore-persist "
        + "dynamic-cookie-key persist dispatch email-alert "
        + "transparent "
        + "quic-initial ssl-f-use log-steps hash-preserve-affinity "
        + "clitcpka-cnt clitcpka-idle clitcpka-intvl srvtcpka-cnt srvtcpka-idle srvtcpka-intvl",
        "bind-process",
        "appsession block clitimeout contimeout grace monitor-net srvtimeout "
        + "be-unpublished force-be-switch",
        IgnoredKeywords.Proxy.Keys);

    /// <summary>What may follow <c>option</c>.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> Options { get; } = Table(
        "http-drop-request-trailers http-drop-response-trailers "
        + "ssl-hello-chk mysql-check pgsql-check redis-check smtpchk ldap-check spop-check external-check "
        + "httpslog forwarded accept-unsafe-violations-in-http-request accept-unsafe-violations-in-http-response "
        + "log-separate-errors abortonclose allbackups clitcpka srvtcpka tcpka dontlog-normal dontlognull logasap "
        + "log-health-checks splice-auto splice-request splice-response redispatch httplog tcplog httpchk "
        + "tcp-check forwardfor originalto nolinger http-ignore-probes http-keep-alive http-server-close httpclose "
        + "persist http-buffer-request "
        + "http-pretend-keepalive http-no-delay prefer-last-server idle-close-on-response checkcache transparent "
        + "accept-invalid-http-request accept-invalid-http-response "
        + "h1-case-adjust-bogus-client h1-case-adjust-bogus-server http-restrict-req-hdr-names "
        + "http-use-proxy-header contstats socket-stats disable-h2-upgrade",
        "tcp-smart-accept tcp-smart-connect",
        "",
        IgnoredKeywords.Options.Keys);

    /// <summary>Options of a <c>bind</c> line.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> Bind { get; } = Table(
        "guid-prefix "
        + "accept-proxy accept-netscaler-cip mss tcp-ut proto id namespace "
        + "name interface v4v6 v6only transparent maxconn backlog tfo defer-accept mode user group uid gid "
        + "ssl alpn ca-file ca-ignore-err ca-verify-file ciphers ciphersuites crl-file crt crt-ignore-err crt-list "
        + "curves ecdhe force-sslv3 force-tlsv10 force-tlsv11 force-tlsv12 force-tlsv13 no-ca-names no-sslv3 "
        + "no-tls-tickets no-tlsv10 no-tlsv11 no-tlsv12 no-tlsv13 prefer-client-ciphers ssl-max-ver ssl-min-ver "
        + "strict-sni verify tls-ticket-keys ca-sign-file ca-sign-pass generate-certificates default-crt sigalgs "
        + "client-sigalgs no-alpn tls-tickets no-strict-sni quic-cc-algo quic-force-retry",
        "level expose-fd severity-output nice shards thread process allow-0rtt label quic-socket",
        "nbconn ech tcp-md5sig tcp-ss",
        IgnoredKeywords.Bind.Keys);

    /// <summary>Options of a <c>server</c> or <c>default-server</c> line.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> Server { get; } = Table(
        "agent-file hash-key log-bufsize pool-conn-name set-proxy-v2-tlv-fmt guid shard "
        + "agent-addr agent-check agent-inter agent-port agent-send no-agent-check check-send-proxy "
        + "no-check-send-proxy track observe error-limit on-error resolve-net resolve-opts "
        + "no-send-proxy-v2-ssl no-send-proxy-v2-ssl-cn "
        + "send-proxy send-proxy-v2 send-proxy-v2-ssl send-proxy-v2-ssl-cn proxy-v2-options addr backup check "
        + "cookie disabled downinter enabled fall fastinter id init-addr inter maxconn no-backup no-check "
        + "no-send-proxy no-send-proxy-v2 on-marked-down on-marked-up port resolve-prefer resolvers rise slowstart "
        + "weight maxqueue minconn pool-max-conn pool-purge-delay max-reuse pool-low-conn source usesrc "
        + "redir non-stick stick tcp-ut proto ws log-proto namespace socks4 check-via-socks4 check-proto "
        + "alpn ca-file check-alpn check-sni check-ssl no-check-ssl ciphers ciphersuites crl-file crt "
        + "force-sslv3 force-tlsv10 force-tlsv11 force-tlsv12 force-tlsv13 no-sslv3 no-tlsv10 no-tlsv11 no-tlsv12 "
        + "no-tlsv13 "
        + "curves sigalgs client-sigalgs init-state "
        + "sni ssl no-ssl ssl-reuse no-ssl-reuse ssl-max-ver ssl-min-ver verify verifyhost "
        + "no-tls-tickets tls-tickets "
        + "sni-auto no-sni-auto check-sni-auto no-check-sni-auto renegotiate no-renegotiate healthcheck",
        "allow-0rtt no-tfo tfo no-check-reuse-pool",
        "no-verifyhost quic-cc-algo tcp-md5sig",
        IgnoredKeywords.Server.Keys);

    /// <summary>Options of a server line that take a value; the others of <see cref="Server"/> are switches.</summary>
    internal static IReadOnlySet<string> ServerWithValue { get; } = new HashSet<string>(
        "cc check-pool-conn-name ktls idle-ping max-reuse npn pool-low-conn pool-max-conn pool-purge-delay".Split(' '));

    /// <summary>
    /// Options that a server may have that is added at run time (management manual 9.3 <c>add server</c>).
    /// </summary>
    internal static IReadOnlySet<string> DynamicServer { get; } = new HashSet<string>((
        "agent-addr agent-check agent-inter agent-port agent-send allow-0rtt alpn addr backup ca-file check check-alpn "
        + "check-proto check-send-proxy check-sni check-ssl check-via-socks4 ciphers ciphersuites crl-file crt curves "
        + "sigalgs client-sigalgs guid cookie init-state hash-key "
        + "disabled "
        + "downinter enabled error-limit fall fastinter force-sslv3 force-tlsv10 force-tlsv11 force-tlsv12 "
        + "force-tlsv13 id "
        + "inter maxconn maxqueue minconn no-ssl-reuse no-sslv3 no-tlsv10 no-tlsv11 no-tlsv12 no-tlsv13 no-tls-tickets "
        + "npn "
        + "observe on-error on-marked-down on-marked-up pool-low-conn pool-max-conn pool-purge-delay port proto "
        + "proxy-v2-options rise send-proxy send-proxy-v2 send-proxy-v2-ssl send-proxy-v2-ssl-cn slowstart sni source "
        + "socks4 ssl healthcheck sni-auto no-sni-auto check-sni-auto no-check-sni-auto renegotiate no-renegotiate "
        + "ssl-max-ver ssl-min-ver tfo tls-tickets track usesrc verify verifyhost weight ws").Split(' '));

    /// <summary>Accepted options of a bind line that take a value.</summary>
    internal static IReadOnlySet<string> BindWithValue { get; } = new HashSet<string>(
        "cc ktls idle-ping label level severity-output nice shards thread process".Split(' '));

    /// <summary>Keywords of a resolvers section.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> Resolvers { get; } = Table(
        "nameserver resolve_retries timeout hold accepted_payload_size parse-resolv-conf", "", "");

    /// <summary>Keywords of a userlist section.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> UserList { get; } = Table("user group", "", "");

    /// <summary>What may follow <c>stats</c> in a proxy.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> Stats { get; } = Table(
        "admin enable uri realm auth refresh scope hide-version show-node show-desc show-legends http-request "
        + "show-version",
        "",
        "",
        IgnoredKeywords.Stats.Keys);

    /// <summary>Algorithms of <c>balance</c>.</summary>
    public static IReadOnlyDictionary<string, KeywordStatus> Balance { get; } = Table(
        "log-hash sticky "
        + "roundrobin static-rr leastconn first source random hash uri url_param hdr rdp-cookie", "",
        "");

    /// <summary>All tables with their titles, in the order of the document.</summary>
    public static IReadOnlyList<(string Title, IReadOnlyDictionary<string, KeywordStatus> Table)> All { get; } =
    [
        ("Sections", Sections), ("global", Global), ("defaults, frontend, backend, listen", Proxy), ("option", Options),
        ("balance", Balance), ("stats", Stats), ("bind options", Bind), ("server and default-server options", Server),
        ("resolvers", Resolvers), ("userlist", UserList),
    ];

    private static Dictionary<string, KeywordStatus> Table(
        string supported, string accepted, string refused, IEnumerable<string>? warned = null)
    {
        var table = new Dictionary<string, KeywordStatus>(StringComparer.Ordinal);
        Add(supported, KeywordStatus.Supported);
        Add(accepted, KeywordStatus.Accepted);
        Add(string.Join(' ', warned ?? []), KeywordStatus.Warned);
        Add(refused, KeywordStatus.Refused);
        return table;

        void Add(string words, KeywordStatus status)
        {
            foreach (string w in words.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            {
                table.Add(w, status);
            }
        }
    }
}
