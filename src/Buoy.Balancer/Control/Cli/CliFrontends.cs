using System.Text;
using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// <c>show frontends</c>. The statistics do not say where a frontend listens or where it sends its clients, and the
/// files on the disk may be newer than what is served.
/// </summary>
internal static class CliFrontends
{
    public static CliReply Show(CliContext context, string[] words)
    {
        var config = context.Plane.State.Config;
        var text = new StringBuilder("# frontend\tkind\tvalue\n");
        foreach (var frontend in config.Proxies.Where(static p => p is { HasFrontend: true, Disabled: false }))
        {
            foreach (var bind in frontend.Udp?.Binds ?? frontend.Binds)
            {
                text.Append($"{frontend.Name}\tbind\t{Describe(bind, frontend)}\n");
            }

            foreach (string backend in BackendsOf(frontend, config).Distinct())
            {
                text.Append($"{frontend.Name}\tbackend\t{backend}\n");
            }
        }

        return new(text.ToString());
    }

    private static string Describe(BindConfig bind, ProxyConfig frontend)
    {
        string address = $"{bind.EndPoint ?? bind.Quic?.EndPoint}" is { Length: > 0 } known ? known : bind.Text;
        if (frontend.Udp is not null)
        {
            return $"{address} udp";
        }

        if (bind.Quic is not null)
        {
            return $"{address} quic";
        }

        return bind.Tls is null ? address : $"{address} ssl";
    }

    /// <summary>
    /// Returns the backend names in the order of the rules. A name that is computed per request is returned as written.
    /// </summary>
    private static IEnumerable<string> BackendsOf(ProxyConfig frontend, BalancerConfig config)
    {
        foreach (var rule in frontend.Rules?.Backends ?? [])
        {
            yield return rule.Name;
        }

        if (frontend.DefaultBackend is >= 0 and int index)
        {
            yield return config.Proxies[index].Name;
        }
        else if (frontend.HasBackend)
        {
            yield return frontend.Name;
        }
    }
}
