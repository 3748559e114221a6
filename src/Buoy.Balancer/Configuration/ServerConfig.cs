using System.Net;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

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
    internal ServerConfig ForWebSockets
    {
        get
        {
            if (!Tls.IsOn || Tls.TrafficProtocols.Count == 0 || (!WebSocketsInHttp1 && WebSockets != "h2"))
            {
                return this;
            }

            return this with { Tls =
                Tls with { TrafficWire = CheckTls.Wire([WebSockets == "h2" ? "h2" : "http/1.1"]) } };
        }
    }

    /// <summary>Does a connection speak HTTP/2 although no handshake has agreed on it?</summary>
    internal bool UsesHttp2(bool webSocket)
    {
        if (webSocket && WebSockets != "auto")
        {
            return WebSockets == "h2" && (!Tls.IsOn || Protocol == "h2");
        }

        return Protocol == "h2";
    }

    /// <summary><c>check-proto</c>, as <see cref="Protocol"/>.</summary>
    public string? CheckProtocol { get; init; }

    /// <summary>healthcheck: the name of the section that replaces its backend's check.</summary>
    public string? HealthCheckName { get; init; }

    /// <summary>That section, once all files are read.</summary>
    public ICheckedSection? HealthCheck { get; init; }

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
    /// <summary>N of <c>sockpair@N</c>. <see cref="UnixPath"/> is then only for display.</summary>
    public int? SocketPair { get; init; }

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

    /// <summary>init-state. Null: the line has none.</summary>
    public InitialState? InitialState { get; init; }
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

    /// <summary>The keys that a peer is sent; 0 = all.</summary>
    public int Shard { get; init; }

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
