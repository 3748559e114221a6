using System.Text;
using Buoy.Balancer.Health;
using Buoy.Balancer.Resolvers;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// <c>check backends</c>. A new process takes its servers for up, and spreads their first checks over a whole interval.
/// An apply cannot wait that long to learn the truth.
/// </summary>
internal static class CliFirstChecks
{
    /// <summary>For each call. Thousands of TLS checks at once would run into their own time limit.</summary>
    private const int MaxStarts = 16;

    public static CliReply Run(CliContext context, string[] words)
    {
        var text = new StringBuilder("# name up pending down starting\n");
        List<(int Rank, ServerRuntime Server)> waiting = [];
        foreach (var backend in context.Plane.Proxies.Where(static proxy => proxy.Config.HasBackend))
        {
            var servers = backend.Servers.ToLookup(server => backend.Stopped ? false : IsUp(server));

            // A backup is often only a page of apology, so it settles nothing while the others may yet pass or fail.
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

    private static bool AwaitsDns(ServerRuntime server) =>
        server.Address is null && (server.Resolution ?? server.ServiceResolution) is { Status: ResolutionStatus.None };

    /// <summary>Null: DNS or its checks have yet to decide.</summary>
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
        bool isChanging = checker.Health.Usable ? checker.CheckResult == CheckResult.Failed
            : checker.CheckResult == CheckResult.Passed && checker.Health.Health < checker.Health.Rise;
        if (!checker.WasChecked || isChanging)
        {
            return null;
        }

        return server.Counts;
    }
}
