using Buoy.Balancer.Configuration;
using Buoy.Features.Kubernetes;

namespace Buoy.Features.Check;

/// <summary>Warns of a Kubernetes API listener that closes its connections when the API servers are slow.</summary>
internal static class KubernetesWarnings
{
    /// <summary>The advice contains this release's listener, filled in with the file's binds and servers.</summary>
    public static IEnumerable<ConfigWarning> Of(BalancerConfig config) =>
        from p in config.Proxies
        where p is { Name: ApiListener.Name, Disabled: false, HasFrontend: true, Mode: ProxyMode.Tcp }
            && p.Servers.Any(static s => s is { Check: true, OnMarkedDown: not null })
        let text = ApiListener.Sections(
            string.Concat(p.Binds.Select(static b => BindLine(b.Text, b.Transparent)).Distinct()),
            [.. p.Servers.Select(static s => (s.Name, ApiListener.Endpoint(s.Host.Trim('[', ']'), s.Port)))])
        select new ConfigWarning($"{p.Place}",
            $"{p.Name} closes all watches when the API servers are slow, and serves nobody while none is ready",
            $"replace the sections {p.Name} and {p.Name}-etcd with these, keep your own settings, and run 'buoy apply':"
            + string.Concat(text.TrimEnd().Split('\n').Select(Indent)));

    private static string BindLine(string address, bool isTransparent) =>
        $"  bind {address}{(isTransparent ? " transparent" : "")}\n";

    private static string Indent(string line) => line.Length == 0 ? "\n" : $"\n        {line}";
}
