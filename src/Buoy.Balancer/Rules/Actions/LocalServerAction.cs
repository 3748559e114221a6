using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>
/// use-service with an extension's service. Each section has a hidden server for it, so that bodies stream both ways
/// and response rules, filters and logs apply.
/// </summary>
internal sealed class LocalServerAction(string name, IExtension service) : RuleAction
{
    public const string Prometheus = "prometheus-exporter";

    /// <summary>The hidden server of each section. A rule from <c>defaults</c> belongs to several sections.</summary>
    private readonly Dictionary<int, int> _servers = [];

    public ServerConfig Adopt(ServerConfig hidden)
    {
        _servers[hidden.Proxy] = hidden.Index;
        return hidden with { Name = $"<{name}>", Gateway = service, NonStick = true };
    }

    public override RuleResult Run(RuleRun run)
    {
        run.Stream.Server = _servers[run.Scope.CurrentProxy];
        run.Stream.NoReplay = true;
        run.Stream.UsesExporter = name == Prometheus;
        if (run.Stream.Cached is not null)
        {
            // Discard the cache hit, because the service may be meant to refuse the request.
            run.Stream.CacheRequest!.Reset();
        }

        return RuleResult.LocalServer;
    }
}
