using System.Net;

namespace Buoy.Features.Kubernetes;

/// <summary>The section of haproxy.cfg for Kubernetes API servers. Every command that writes one uses this.</summary>
/// <param name="Addresses">The floating IPs.</param>
/// <param name="Port">The port that clients use.</param>
/// <param name="SharesPort">Whether an API server on the node already listens on that port on all addresses.</param>
internal sealed record ApiListener(IReadOnlyList<IPAddress> Addresses, int Port, bool SharesPort)
{
    public const int DefaultPort = 6443;
    public const string Name = "kubernetes";

    private const string Checked = "default-server tcp-ut 8s check inter 2s fastinter 500ms";

    private const string Common = """
          mode tcp
          balance roundrobin
          retries 5
          option redispatch 1
          # Watches and kubectl exec are silent for long.
          timeout tunnel 4h
          # No check closes a connection. It ends when the server's machine is silent for 3 + 5 x 1 s, as in tcp-ut.
          option srvtcpka
          srvtcpka-idle 3s
          srvtcpka-intvl 1s
          srvtcpka-cnt 5

        """;

    /// <summary>
    /// The port that the balancer binds. If the clients' port is taken, it is one that no distribution uses: k3s has
    /// 6444, k0s 7443, Talos 7445 and MicroK8s 16443.
    /// </summary>
    private int ListenerPort
    {
        get
        {
            if (!SharesPort)
            {
                return Port;
            }

            if (Port == 6442)
            {
                return 6441;
            }

            return 6442;
        }
    }

    /// <summary>RKE2's port for joining nodes, which its servers have on all addresses.</summary>
    public int? JoinPort { get; init; }

    /// <summary>The parameters that the floating IPs' resources need, with a leading space.</summary>
    public string Parameters => PortMaps.Length > 0 ? $" port_map={string.Join(',', PortMaps)}" : "";

    /// <summary>The ports that clients use or that the balancer listens on.</summary>
    public int[] ApiPorts => [Port, ListenerPort];

    private string[] PortMaps =>
    [
        .. SharesPort ? [$"{Port}:{ListenerPort}"] : (string[])[],
        .. JoinPort is null ? (string[])[] : [$"{JoinPort}:{JoinPort - 1}"],
    ];

    public static string Endpoint(string host, int port) => host.Contains(':') ? $"[{host}]:{port}" : $"{host}:{port}";

    /// <param name="servers">Names, and addresses with ports.</param>
    public string Text(IReadOnlyList<(string Name, string Endpoint)> servers)
    {
        string note = SharesPort ? $"  # Clients use port {Port}, which the floating IP's port_map leads here.\n" : "";
        string sections = Sections(note + Binds(ListenerPort, SharesPort), servers);
        if (JoinPort is not { } join)
        {
            return sections;
        }

        var joinServers = servers.Select(s => (s.Name, $"{s.Endpoint[..s.Endpoint.LastIndexOf(':')]}:{join}"));
        return sections + JoinSection(Binds(join - 1, isTransparent: true), joinServers);
    }

    /// <summary>
    /// Returns sections that rank the servers by health, and send new connections to the best rank that has a server.
    /// </summary>
    /// <param name="binds">The complete bind lines.</param>
    public static string Sections(string binds, IReadOnlyList<(string Name, string Endpoint)> servers) =>
        $"listen {Name}\n" + binds + Common + $"""
          # A server whose machine has just died costs a new connection one short wait.
          timeout connect 250ms
          # When etcd stalls, it does so for all servers.
          option httpchk GET /readyz?exclude=etcd&exclude=etcd-readiness
          # L7OKC: one response is enough to take a server out, and to bring it back.
          http-check expect error-status L7OKC status 200
          # While only some servers reach etcd, those get the new connections. One alone may be etcd's dead leader.
          acl some_have_etcd nbsrv({Name}-etcd),set-var(sess.with_etcd) -m int gt 1
          acl some_lack_etcd nbsrv({Name}),sub(sess.with_etcd) -m int gt 0
          use_backend {Name}-etcd if some_have_etcd some_lack_etcd
          acl none_ready nbsrv({Name}) eq 0
          use_backend {Name}-any if none_ready
          {Checked} check-ssl verify none
          # Until its first check a server is only second best, so a new one that does not run yet is not preferred.

        """ + Servers(servers.Select(static s => (s.Name, $"{s.Endpoint} init-state down"))) + """
          # Second best is a late response, or 401 or 403: anonymous access is off, or the server is starting.
          option allbackups

        """ + Servers(servers.Select(static s =>
            ($"{s.Name}-unknown", $"{s.Endpoint} backup no-check track {Name}-etcd/{s.Name}")))
        + $"\nbackend {Name}-etcd\n" + Common + $"""
          # A server waits for etcd before it responds. With timeout check, the handshake has only timeout connect.
          timeout connect 2s
          timeout check 20s
          option httpchk GET /readyz
          http-check expect error-status L7OKC status 200,401,403
          {Checked} check-ssl verify none

        """ + Servers(servers) + $"\nbackend {Name}-any\n" + Common + $"""
          # No client is refused while a server accepts connections.
          timeout connect 2s
          option tcp-check
          tcp-check connect
          {Checked}

        """ + Servers(servers);

    private static string JoinSection(string binds, IEnumerable<(string Name, string Endpoint)> servers) =>
        $"\nlisten {Name}-join\n{binds}{Common}  timeout connect 250ms\n  {Checked}\n{Servers(servers)}";

    /// <summary>The balancer and its floating IPs, for <c>crm configure</c>.</summary>
    /// <param name="more">Returns further parameters of an address, each with a leading space.</param>
    /// <param name="isRouted">
    /// Whether the addresses are routed, so that no ARP probe can detect a second owner. If they are not, a single node
    /// may always serve, because kubeadm begins with one.
    /// </param>
    public string Resources(Func<IPAddress, string> more, bool isRouted = false) =>
        $"property stonith-enabled=no serve-alone={(isRouted ? "true" : "always")}\n"
        + "primitive haproxy ocf:heartbeat:haproxy op monitor interval=20s timeout=60s\n"
        + string.Concat(Addresses.Select((address, i) =>
        {
            string id = i == 0 ? "address" : $"address-{i + 1}";
            return $"primitive {id} ocf:heartbeat:IPaddr2 params ip={address}{more(address)}{Parameters} "
                + $"op monitor interval=20s timeout=20s\ncolocation {id}-with-haproxy inf: {id} haproxy\n"
                + $"order {id}-then-haproxy inf: {id} haproxy\n";
        }));

    private static string Servers(IEnumerable<(string Name, string Endpoint)> servers) =>
        string.Concat(servers.Select(static s => $"  server {s.Name} {s.Endpoint}\n"));

    private string Binds(int port, bool isTransparent) => string.Concat(
        Addresses.Select(a => $"  bind {Endpoint($"{a}", port)}{(isTransparent ? " transparent" : "")}\n"));
}
