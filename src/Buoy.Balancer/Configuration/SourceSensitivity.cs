using Buoy.Balancer.Health;

namespace Buoy.Balancer.Configuration;

/// <summary>
/// Recognises servers that are known to treat a connection differently depending on its source address.
/// </summary>
public static class SourceSensitivity
{
    private const int KubernetesPort = 6443;

    private static readonly (string Name, CheckKind Check, int[] Ports)[] s_protocols =
    [
        ("PostgreSQL", CheckKind.Pgsql, [5432, 6432]), ("MySQL", CheckKind.Mysql, [3306]),
        ("SMTP", CheckKind.Smtp, [25, 465, 587]), ("LDAP", CheckKind.Ldap, [389, 636]),
    ];

    /// <summary>
    /// Returns why <c>protection=auto</c> leaves a backend out, such as "it sends the PROXY protocol", or null if it is
    /// covered.
    /// </summary>
    /// <param name="backend">Its index among the proxies.</param>
    public static string? Of(BalancerConfig config, int backend)
    {
        var proxy = config.Proxies[backend];
        if (proxy.Servers.Any(static s => s.SendProxy != 0 || s.CheckSendProxy))
        {
            return "it sends the PROXY protocol";
        }

        int[] ports = [.. Ports(config, proxy)];
        var checks = proxy.Servers.Select(static s => s.HealthCheck?.Check).Append(proxy.Check);
        return s_protocols.Where(p => checks.Contains(p.Check)).Select(static p => $"its checks speak {p.Name}")
            .Concat(s_protocols.SelectMany(p => ports.Intersect(p.Ports).Select(n => $"it uses {p.Name}'s port {n}")))
            .FirstOrDefault();
    }

    /// <summary>
    /// Whether <c>protection=kubernetes</c> covers a backend. API servers identify their clients by certificates and
    /// tokens. The sections that <c>buoy init</c> and the pod generate can have any port, so they are recognised by
    /// their names.
    /// </summary>
    public static bool IsKubernetes(BalancerConfig config, ProxyConfig backend)
    {
        bool isGenerated = backend.Name is "kubernetes" or "kubernetes-etcd" or "kubernetes-any" or "kubernetes-join"
            && config.Proxies.Any(static p => p.Name == "kubernetes-any");
        return (isGenerated || Ports(config, backend).Contains(KubernetesPort)) && Of(config, backend.Index) is null;
    }

    /// <summary>
    /// Returns the ports of both the servers and the frontends. They often differ, and either may be the well-known
    /// one.
    /// </summary>
    private static IEnumerable<int> Ports(BalancerConfig config, ProxyConfig backend)
    {
        int[] usual = [.. Bound(f => (f.DefaultBackend ?? f.Index) == backend.Index)];

        // The port of a frontend that chooses among backends reveals little about each, unless the servers reuse that
        // port.
        int[] chosen = [.. Bound(f => f.Rules?.Backends.Any(r => r.Backend == backend.Index) == true)];
        return backend.Servers.SelectMany(s => s.MapPort ? usual.Concat(chosen).Select(p => p + s.Port) : [s.Port])
            .Concat(usual);

        IEnumerable<int> Bound(Func<ProxyConfig, bool> leadsHere) => config.Proxies
            .Where(f => f is { HasFrontend: true, Disabled: false } && leadsHere(f)).SelectMany(static f => f.Binds)
            .Select(static b => b.EndPoint?.Port).OfType<int>();
    }
}
