using System.Net;

namespace Buoy.Kubernetes;

/// <summary>The section of haproxy.cfg for Kubernetes API servers. Every command that writes one uses this.</summary>
/// <param name="Addresses">The floating IPs.</param>
/// <param name="Port">That clients use.</param>
/// <param name="SharesPort">An API server on the node has that port on all addresses.</param>
internal sealed record ApiListener(IReadOnlyList<IPAddress> Addresses, int Port, bool SharesPort)
{
    public const int DefaultPort = 6443;
    public const string Name = "kubernetes";

    /// <summary>k3s has 6444, k0s 7443, Talos 7445 and MicroK8s 16443.</summary>
    private int ListenerPort => !SharesPort ? Port : Port == 6442 ? 6441 : 6442;

    /// <summary>What the floating IPs need, with a blank before it.</summary>
    public string Parameters => SharesPort ? $" port_map={Port}:{ListenerPort}" : "";

    public static string Endpoint(string host, int port) => host.Contains(':') ? $"[{host}]:{port}" : $"{host}:{port}";

    /// <param name="servers">Names, and addresses with ports.</param>
    public string Text(IEnumerable<(string Name, string Endpoint)> servers) => $"listen {Name}\n"
        + (SharesPort ? $"  # Clients use port {Port}, which the floating IP's port_map leads here.\n" : "")
        + string.Concat(Addresses.Select(a =>
            $"  bind {Endpoint($"{a}", ListenerPort)}{(SharesPort ? " transparent" : "")}\n"))
        + """
          mode tcp
          balance roundrobin
          # A server whose machine has just died costs a new connection one short wait.
          timeout connect 250ms
          retries 5
          option redispatch 1
          # Watches and kubectl exec are silent for long.
          timeout tunnel 4h
          # When etcd stalls, it does so for all servers, and their watches can go on.
          option httpchk GET /readyz?exclude=etcd&exclude=etcd-readiness
          # 401 and 403: anonymous access is off. L7OKC: a server that is not ready keeps its connections.
          http-check expect error-status L7OKC status 200,401,403
          default-server check check-ssl verify none inter 2s fastinter 500ms on-marked-down shutdown-sessions

        """
        + string.Concat(servers.Select(static s => $"  server {s.Name} {s.Endpoint}\n"));

    /// <summary>The balancer and its floating IPs, for <c>crm configure</c>.</summary>
    /// <param name="more">Further parameters of an address, each with a blank before it.</param>
    /// <param name="isRouted">No probe finds a second owner. Otherwise one node is enough: kubeadm begins with one.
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
}
