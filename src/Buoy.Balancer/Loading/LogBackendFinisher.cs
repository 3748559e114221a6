using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Loading;

/// <summary>Checks backends in <c>mode log</c>, and the lines that name them.</summary>
internal static class LogBackendFinisher
{
    public static void Finish(LoadingContext context, BalancerConfig config)
    {
        var targets = config.Global.Logs.Concat(config.Proxies.SelectMany(static p => p.Logs))
            .Concat(config.LogForwards.SelectMany(static f => f.Logs))
                .Concat(config.OtherLogs.SelectMany(static l => l));
        foreach (var target in targets.Distinct().Where(static t => t.Backend is not null))
        {
            if (!config.Proxies.Any(p => p.IsForLogs && p.HasBackend && p.Name == target.Backend))
            {
                context.AlertAt(target.Place, $"log : there is no backend '{target.Backend}' in 'mode log'.");
            }
        }

        foreach (var proxy in config.Proxies.Where(static p => p.HasBackend))
        {
            string algorithm = proxy.Balance.Algorithm;
            bool fitsMode = (algorithm == "log-hash") == proxy.IsForLogs;
            if (algorithm is not ("roundrobin" or "static-rr" or "random" or "sticky") && !fitsMode)
            {
                context.AlertAt(proxy.Place,
                    $"'balance {algorithm}' is not supported yet "
                    + $"{(proxy.IsForLogs ? "in" : "outside of")} 'mode log'.");
            }

            if (!proxy.IsForLogs)
            {
                continue;
            }

            foreach (var server in proxy.Servers)
            {
                context.Lines.Check(server, server.Source ?? proxy.Source);
                string? ignoredOption = server switch
                {
                    { Socks4: not null } => "socks4",
                    { TakesDatagrams: true, Source: not null } => "source",
                    { TakesDatagrams: true, Namespace: not null } => "namespace",
                    _ => null,
                };
                if (ignoredOption is not null)
                {
                    context.Ignored(ignoredOption, "it does not apply to this log server", server.Place);
                }

                string? error = server switch
                {
                    { MapPort: true } or { SocketPair: not null } => "a log server needs a port or a path",
                    { TakesDatagrams: true } and ({ Tls.IsOn: true } or { SendProxy: > 0 }) =>
                        "'ssl' and 'send-proxy' need a log server with TCP",
                    _ => null,
                };
                if (error is not null)
                {
                    context.AlertAt(server.Place, $"{error}.");
                }
            }
        }
    }
}
