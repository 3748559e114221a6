using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Peers;

/// <summary>A peers section (configuration manual 3.5).</summary>
internal sealed record PeersConfig(string Name, SourcePlace Place)
{
    public bool Disabled { get; init; }

    /// <summary>
    /// The number of shards over which the keys of the section's tables are spread, or 0 for no sharding.
    /// </summary>
    public int Shards { get; init; }

    /// <summary>Where the local peer listens: its own line's address, or that of <c>bind</c>.</summary>
    public IReadOnlyList<ListenerConfig> Binds { get; init; } = [];

    public IReadOnlyList<PeerConfig> Peers { get; init; } = [];

    /// <summary>Tables of the section itself, by their own names.</summary>
    public IReadOnlyList<(string Name, StickTableConfig Table)> Tables { get; init; } = [];

    /// <summary>Name of this process among the peers.</summary>
    public string Local { get; init; } = "";
}

/// <summary>A peer. Without an address it is this process, which listens on the section's <c>bind</c>.</summary>
/// <param name="Shard">The shard whose keys are sent to this peer, or 0 for all keys.</param>
internal sealed record PeerConfig(string Name, ServerLink Server, int Shard = 0);
