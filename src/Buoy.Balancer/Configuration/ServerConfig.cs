using System.Net;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Configuration;

/// <summary>A server line with default-server applied.</summary>
public sealed record ServerConfig
{
    public required int Index { get; init; }

    /// <summary>Index of its proxy.</summary>
    public required int Proxy { get; init; }

    /// <summary>HAProxy's id (sid): counted from 1 in its backend, unless <c>id</c> is given.</summary>
    public required int Id { get; init; }
    public required string Name { get; init; }

    /// <summary>A digest of the words after its name. Blanks, comments and default-server do not count.</summary>
    public ulong LineDigest { get; init; }

    /// <summary>The only family of addresses that its name may have, or null for any.</summary>
    public System.Net.Sockets.AddressFamily? Family { get; init; }

    /// <summary>Whether <see cref="Id"/> was set with <c>id</c>.</summary>
    public bool ForcedId { get; init; }

    /// <summary><c>proto</c>: "h1", "h2", or "none" for TCP. If it is null, the section's mode decides.</summary>
    public string? Protocol { get; init; }

    /// <summary><c>ws</c>: the protocol for WebSockets to this server, which is "h1", "h2" or "auto".</summary>
    public string WebSockets { get; init; } = "auto";

    /// <summary>
    /// Whether WebSockets use HTTP/1.1, whatever other requests use. That is so with <c>ws h1</c>, and with <c>ws
    /// auto</c> if ALPN offers HTTP/1.1.
    /// </summary>
    internal bool WebSocketsInHttp1 => WebSockets == "h1"
        || (WebSockets == "auto" && Protocol is null && Tls.IsOn && Tls.TrafficProtocols.Contains("http/1.1"));

    /// <summary>The settings for a WebSocket's connection, whose TLS handshake offers only one HTTP version.</summary>
    internal ServerConfig ForWebSockets
    {
        get
        {
            if (!Tls.IsOn || Tls.TrafficProtocols.Count == 0 || (!WebSocketsInHttp1 && WebSockets != "h2"))
            {
                return this;
            }

            string protocol = WebSockets == "h2" ? "h2" : "http/1.1";
            return this with { Tls = Tls with { TrafficWire = CheckTls.Wire([protocol]) } };
        }
    }

    /// <summary>Whether a connection uses HTTP/2 without negotiating it by ALPN.</summary>
    internal bool UsesHttp2(bool webSocket)
    {
        if (webSocket && WebSockets != "auto")
        {
            return WebSockets == "h2" && (!Tls.IsOn || Protocol == "h2");
        }

        return Protocol == "h2";
    }

    /// <summary><c>check-proto</c>, with the same values as <see cref="Protocol"/>.</summary>
    public string? CheckProtocol { get; init; }

    /// <summary>healthcheck: the name of the section that replaces its backend's check.</summary>
    public string? HealthCheckName { get; init; }

    /// <summary>The section named by <see cref="HealthCheckName"/>. It is set once all files have been read.</summary>
    public ICheckedSection? HealthCheck { get; init; }

    /// <summary>Host part as written: an address or a name.</summary>
    public required string Host { get; init; }
    public required int Port { get; init; }

    /// <summary>
    /// Whether <see cref="Port"/> is an offset that is added to the port that the client connected to.
    /// </summary>
    public bool MapPort { get; init; }

    /// <summary>
    /// <c>socks4</c>: the SOCKS4 proxy through which the server is reached, or null if there is none.
    /// </summary>
    public IPEndPoint? Socks4 { get; init; }

    /// <summary><c>check-via-socks4</c>: health checks also use the SOCKS4 proxy.</summary>
    public bool CheckViaSocks4 { get; init; }

    /// <summary><c>source</c>, or null to use the backend's.</summary>
    public SourceConfig? Source { get; init; }

    /// <summary>True where <see cref="Host"/> is a name that must be resolved.</summary>
    public bool IsName { get; init; }

    /// <summary>The IP address, if <see cref="Host"/> is one.</summary>
    public IPAddress? Address { get; init; }

    /// <summary>
    /// The path of a Unix socket, or an abstract name with a leading NUL. It is null for an IP address or a host name.
    /// </summary>
    public string? UnixPath { get; init; }
    /// <summary>N of <c>sockpair@N</c>. <see cref="UnixPath"/> is then only for display.</summary>
    public int? SocketPair { get; init; }

    public int Weight { get; init; } = 1;
    public bool Backup { get; init; }
    public bool Disabled { get; init; }

    /// <summary>
    /// Whether rules, expressions or another server's <c>track</c> refer to it, so that it cannot be deleted at run
    /// time.
    /// </summary>
    public bool Pinned { get; init; }

    /// <summary>Whether it was added at run time.</summary>
    public bool Dynamic { get; init; }

    /// <summary><c>enabled</c>: a dynamic server does not start in maintenance.</summary>
    public bool Enabled { get; init; }
    public int? MaxConn { get; init; }

    /// <summary>
    /// <c>minconn</c>: the lowest value of the connection limit, which rises with the backend's load up to
    /// <see cref="MaxConn"/>.
    /// </summary>
    public int? MinConn { get; init; }

    /// <summary>
    /// <c>maxqueue</c>: how many streams may wait for this server before further ones are sent to others. 0 means no
    /// limit.
    /// </summary>
    public int MaxQueue { get; init; }

    /// <summary><c>pool-max-conn</c>: how many idle connections are kept. -1 means no limit.</summary>
    public int PoolMaxConn { get; init; } = -1;

    /// <summary><c>pool-purge-delay</c>: how long an idle connection is kept, in milliseconds.</summary>
    public int PoolPurgeDelay { get; init; } = 5000;

    /// <summary><c>max-reuse</c>: how often a connection may be reused. -1 means no limit.</summary>
    public int MaxReuse { get; init; } = -1;

    /// <summary>
    /// <c>pool-low-conn</c>: with fewer idle connections than this, a thread does not take over another thread's.
    /// </summary>
    public int PoolLowConn { get; init; }
    public bool Check { get; init; }
    public int Inter { get; init; } = 2000;
    public int? FastInter { get; init; }
    public int? DownInter { get; init; }
    public int Rise { get; init; } = 2;
    public int Fall { get; init; } = 3;

    /// <summary><c>init-state</c>, or null if it is not set.</summary>
    public InitialState? InitialState { get; init; }
    public IPAddress? CheckAddress { get; init; }
    public int? CheckPort { get; init; }

    /// <summary>The port given in <c>addr</c>. It is used if <c>port</c> is not set.</summary>
    public int? CheckAddressPort { get; init; }
    public int? SlowStart { get; init; }

    /// <summary>The name of the resolvers section. If it is null, the host is resolved once, at the start.</summary>
    public string? Resolvers { get; init; }

    /// <summary>
    /// init-addr methods in order: <c>last</c>, <c>libc</c>, <c>none</c>, or an address. Default last,libc.
    /// </summary>
    public IReadOnlyList<string> InitAddr { get; init; } = ["last", "libc"];

    /// <summary><c>resolve-prefer</c>: "ipv4" or "ipv6". If it is null, IPv6 is preferred, as in HAProxy.</summary>
    public string? ResolvePrefer { get; init; }
    public string? Cookie { get; init; }

    /// <summary>
    /// <c>redir</c>: GET and HEAD requests are redirected to this prefix plus their own path. If it is null, they are
    /// forwarded to the server.
    /// </summary>
    public string? Redirect { get; init; }

    /// <summary>non-stick: stick tables do not remember it.</summary>
    public bool NonStick { get; init; }

    /// <summary><c>guid</c>: its identifier in a stats file.</summary>
    public string? Guid { get; init; }

    /// <summary>
    /// <c>hash-key</c>: what determines its position on the consistent hashing ring, which is id, addr or addr-port.
    /// </summary>
    public string HashKey { get; init; } = "id";

    /// <summary><c>pool-conn-name</c>: only requests for which this has the same value share a connection.</summary>
    internal SampleExpression? PoolName { get; init; }

    /// <summary><c>set-proxy-v2-tlv-fmt</c>.</summary>
    internal (byte Type, IFormatString Format)[] ProxyValues { get; init; } = [];

    /// <summary>
    /// In <c>mode log</c>, whether the server receives datagrams. Otherwise <see cref="CountsOctets"/> sets the
    /// framing, and <see cref="LogBuffer"/> how many bytes may be queued for it.
    /// </summary>
    public bool TakesDatagrams { get; init; }

    /// <summary><c>shard</c>: the share of the stick table keys that a peer is sent, or 0 for all.</summary>
    public int Shard { get; init; }

    public bool CountsOctets { get; init; }

    public int? LogBuffer { get; init; }

    /// <summary><c>tcp-ut</c> in milliseconds, or null for the system's setting.</summary>
    public int? TcpUserTimeout { get; init; }

    /// <summary><c>namespace</c>, or null for the process's own network namespace.</summary>
    public Linux.NetworkNamespace? Namespace { get; init; }

    /// <summary>
    /// Whether it is a hidden server, as for <c>dispatch</c> or <c>option transparent</c>. No list of servers shows it.
    /// </summary>
    public bool Unseen { get; init; }

    /// <summary>The extension that translates to the server's protocol, or null for HTTP and TCP.</summary>
    internal IExtension? Gateway { get; init; }

    /// <summary>Whether it is a service inside this process, whose gateway needs no socket.</summary>
    internal bool IsLocal => Unseen && Gateway is not null;

    /// <summary>The version of the PROXY protocol that is sent to the server: 1, 2, or 0 for none.</summary>
    public int SendProxy { get; init; }

    /// <summary>check-send-proxy.</summary>
    public bool CheckSendProxy { get; init; }

    /// <summary>The TLS settings of its checks and its traffic.</summary>
    public CheckTls Tls { get; init; } = new();

    /// <summary><c>agent-check</c>, or null if it is off.</summary>
    public AgentConfig? Agent { get; init; }

    /// <summary>agent-addr, agent-port, agent-inter and agent-send, which count only with agent-check.</summary>
    public AgentConfig AgentSettings { get; init; } = new();

    /// <summary>proxy-v2-options.</summary>
    internal ProxyHeaderOptions ProxyOptions { get; init; }
    /// <summary>resolve-net: addresses in these networks are taken first.</summary>
    public IReadOnlyList<IPNetwork> ResolveNets { get; init; } = [];

    /// <summary>resolve-opts allow-dup-ip: servers of one name may share an address.</summary>
    public bool ResolveDuplicates { get; init; }

    /// <summary>resolve-opts ignore-weight.</summary>
    public bool ResolveIgnoreWeight { get; init; }
    public ObserveMode Observe { get; init; }

    /// <summary><c>error-limit</c>, or null for the default of 10.</summary>
    public int? ErrorLimit { get; init; }
    public ErrorAction OnError { get; init; }

    /// <summary><c>track</c> as written, in the form <c>[backend/]server</c>, or null if it is not set.</summary>
    public string? Track { get; init; }
    public string? OnMarkedDown { get; init; }
    public string? OnMarkedUp { get; init; }
    public required SourcePlace Place { get; init; }
}
