using System.Collections.Concurrent;
using Buoy.Balancer.Engine.Extensions;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>What all <c>forward-auth</c> rules of a configuration share.</summary>
internal sealed class AuthExtension : IShardExtension
{
    private readonly ConcurrentDictionary<int, ShardServices> _shards = [];

    public IdentityHeaders Identity { get; } = new();

    public void Start(ShardServices shard) => _shards[shard.Context.Id] = shard;

    public ShardServices ShardOf(int id) => _shards[id];
}
