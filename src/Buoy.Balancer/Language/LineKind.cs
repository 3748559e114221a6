namespace Buoy.Balancer.Language;

/// <summary>
/// A kind of <c>bind</c> or <c>server</c> line outside of proxies, with the options that apply to it. Any other option
/// causes a message that names it.
/// </summary>
/// <param name="Name">For messages and the manual.</param>
/// <param name="Options">The options, separated by spaces. <c>ssl</c> stands for all TLS options.</param>
internal sealed record LineKind(string Name, string Options)
{
    private const string Address = "name id interface namespace transparent v4v6 v6only";
    private const string Stream = $"{Address} backlog defer-accept mss tcp-ut tfo mode user group uid gid";
    private const string Connection = "namespace source tcp-ut ssl";

    private static readonly string[] TlsPrefixes = ("ssl no-ssl tls- no-tls force- ca- no-ca- crt crl- default-crt "
        + "cipher curves ecdhe verify sni strict-sni no-strict-sni alpn no-alpn sigalgs client-sigalgs prefer-client "
        + "generate- no-sni-auto renegotiate no-renegotiate").Split(' ');

    public static readonly LineKind
        StatsSocket = new("a stats socket", $"{Stream} accept-proxy level expose-fd severity-output"),
        MasterSocket = new("the master's socket", $"{Stream} level") { Refuses = true },
        PeersBind = new("a peers section's 'bind'", $"{Stream} ssl"),
        ForwardBind = new("a log-forward section's 'bind'", $"{Stream} ssl accept-proxy"),
        Datagrams = new("'dgram-bind'", Address) { Refuses = true },
        Peer = new("a peer", $"{Connection} shard"),
        RingServer = new("a ring's server", $"{Connection} log-proto"),
        NameServer = new("a nameserver with TCP", $"{Connection} send-proxy send-proxy-v2 maxconn");

    /// <summary>
    /// Whether other options are errors rather than warnings, because a socket must not run without a protection that
    /// its line asks for.
    /// </summary>
    public bool Refuses { get; init; }

    public static bool IsTls(string option) => TlsPrefixes.Any(p => option.StartsWith(p, StringComparison.Ordinal));

    public bool Applies(string option) => Options.Split(' ').Contains(IsTls(option) ? "ssl" : option);
}
