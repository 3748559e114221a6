using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Resolvers;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// The command <c>check backends</c>. A new process assumes that its servers are up, and spreads their first health
/// checks over a whole interval. Applying a configuration cannot wait that long for the real states.
/// </summary>
internal static class CliFirstChecks
{
    /// <summary>
    /// The most health checks that one call starts. Thousands of TLS checks at once would run into their own timeout.
    /// </summary>
    private const int MaxStarts = 16;

    public static CliReply Run(CliContext context, string[] words)
    {
        var text = new StringBuilder("# name up pending down starting\n");
        List<(int Rank, ServerRuntime Server)> waiting = [];
        var unused = Unused([.. context.Plane.Proxies.Select(static proxy => proxy.Config)]);
        var backends = context.Plane.Proxies.Where(p => p.Config.HasBackend && !unused.Contains(p.Config.Index));
        foreach (var backend in backends)
        {
            var servers = backend.Servers.ToLookup(server => backend.Stopped ? false : IsUp(server));

            // A backup server often serves only an error page, so it does not count as up while a primary server is
            // still undecided.
            bool awaitsPrimary = servers[null].Any(static server => !server.Config.Backup);
            int up = servers[true].Count(server => !awaitsPrimary || !server.Config.Backup);
            int starting = servers[null].Count(static server => !server.Health.Usable || AwaitsDns(server));
            text.Append($"{backend.Config.Name} {up} {servers[null].Count()} {servers[false].Count()} {starting}\n");
            waiting.AddRange(servers[null].Select(static server => server.Root)
                .Where(static server => server is { WasChecked: false, CheckRunning: false })
                .Select((server, index) => (up > 0 ? int.MaxValue : index, server)));
        }

        foreach (var (_, server) in waiting.OrderBy(static entry => entry.Rank).Take(MaxStarts))
        {
            context.Plane.CheckNow(server);
        }

        return new(text.ToString());
    }

    /// <summary>
    /// The backends to which no frontend leads, such as the idle one of blue and green. One in TCP mode may have SPOE's
    /// agents, and a name that a rule computes may be any.
    /// </summary>
    private static HashSet<int> Unused(List<ProxyConfig> proxies)
    {
        var frontends = proxies.FindAll(static proxy => proxy.HasFrontend);
        if (frontends.SelectMany(static f => f.Rules?.Backends ?? []).Any(static rule => rule.Backend < 0))
        {
            return [];
        }

        var http = proxies.Where(static proxy => proxy.Mode == ProxyMode.Http).Select(static proxy => proxy.Index);
        return [.. http.Except(frontends.SelectMany(FrontendChains.BackendsOf))];
    }

    private static bool AwaitsDns(ServerRuntime server) =>
        server.Address is null && (server.Resolution ?? server.ServiceResolution) is { Status: ResolutionStatus.None };

    /// <summary>Returns null while DNS or the server's health checks have yet to decide.</summary>
    private static bool? IsUp(ServerRuntime server)
    {
        if (AwaitsDns(server))
        {
            return null;
        }

        var checker = server.Root;
        if (server.Health.InMaintenance || !checker.CheckEnabled)
        {
            return server.Counts;
        }

        // A state file or init-state can make it take several checks to rise or fall.
        bool isChanging;
        if (checker.Health.Usable)
        {
            isChanging = checker.CheckResult == CheckResult.Failed;
        }
        else
        {
            isChanging = checker.CheckResult == CheckResult.Passed && checker.Health.Health < checker.Health.Rise;
        }

        if (!checker.WasChecked || isChanging)
        {
            return null;
        }

        return server.Counts;
    }
}
