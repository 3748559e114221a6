using System.Collections.Concurrent;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Extensions;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>What all <c>forward-auth</c> rules of a configuration share.</summary>
internal sealed class AuthExtension : IShardExtension
{
    private readonly ConcurrentDictionary<int, ShardServices> _shards = [];
    private volatile Reach? _reach;

    public List<AuthAction> Actions { get; } = [];

    /// <summary>Those of all rules.</summary>
    public IdentityHeaders Identity { get; } = new();

    public void Start(ShardServices shard) => _shards[shard.Context.Id] = shard;

    public ShardServices ShardOf(int id) => _shards[id];

    /// <summary>Returns the headers that this backend's servers believe, or null if no login guards one.</summary>
    public IdentityHeaders? IdentityOf(int backend, int shard)
    {
        var context = ShardOf(shard).Context;
        var version = (context.Servers.Moves, context.Config.Servers.Version);
        if (_reach is not { } reach || reach.Version != version)
        {
            _reach = reach = new(version, IdentityByBackend(context));
        }

        return reach.ByBackend[backend];
    }

    private IdentityHeaders?[] IdentityByBackend(ShardContext context)
    {
        var proxies = context.Config.Proxies;
        IEnumerable<ServerConfig> ServersOf(ProxyConfig proxy) => proxy.DispatchServer < 0
            ? proxy.Servers
            : proxy.Servers.Append(context.Config.Servers[proxy.DispatchServer]);
        var found = new IdentityHeaders?[proxies.Count];
        foreach (var action in Actions)
        {
            var servers = new GuardedServers(action.Guarded.SelectMany(backend => ServersOf(proxies[backend])),
                server => (context.Servers.AddressOf(server.Index), context.Servers[server.Index].Port));
            bool IsBehindLogin(ProxyConfig proxy) =>
                action.Guarded.Contains(proxy.Index) || ServersOf(proxy).Any(servers.Has);
            foreach (var proxy in proxies.Where(IsBehindLogin))
            {
                (found[proxy.Index] ??= new()).Add(action.Identity);
            }
        }

        return found;
    }

    /// <param name="Version">Changes when a server is added, is deleted or gets another address.</param>
    private sealed record Reach((int Moves, int Servers) Version, IdentityHeaders?[] ByBackend);
}
