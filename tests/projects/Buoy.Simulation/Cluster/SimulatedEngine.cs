using Buoy.Membership;

namespace Buoy.Simulation.Cluster;

/// <summary>A simulated ring node as a daemon's engine. Its <see cref="Machine"/> starts and ends it.</summary>
internal sealed class SimulatedEngine(ClusterWorld world, SimulatedNode ring) : IClusterEngine
{
    public uint LocalNodeId => ring.Id;

    public string LocalNodeName => $"n{ring.Id}";

    public string ClusterName => "simulated";

    public IReadOnlyList<(uint NodeId, string Name)> ConfiguredNodes =>
        [.. Enumerable.Range(1, world.Machines.Count + world.AbsentVotes).Select(static id => ((uint)id, $"n{id}"))];

    public int TokenMs { get; private set; } = ring.Parameters.Token;

    public long BackedAt => world.Setup.Mutation.HasFlag(ClusterMutation.TrustsItsView) ? long.MaxValue
        : ring.Quorum!.BackedAt(ring.Core!.TogetherAt);

    public long PartedAt => world.Setup.Mutation.HasFlag(ClusterMutation.TakesTooEarly) ? long.MinValue / 2
        : ring.Core!.PartedAt(world.Now);

    public EngineStatus Status => new()
    {
        Transport = "", State = "", RingId = ring.Ring, Links = [], Counters = ring.Drops,
        Quorate = ring.Quorum!.Quorate, Quorum = ring.Quorum.Quorum, Flags = ring.Quorum.Flags,
        ExpectedVotes = ring.Quorum.ExpectedVotes, HighestExpected = ring.Quorum.HighestExpected,
        TotalVotes = ring.Quorum.TotalVotes, Dispensable = [.. ring.Quorum.Dispensable],
        Nodes = [.. ConfiguredNodes.Select(n => (n.NodeId, n.Name, 1,
            ring.Standing?.View.Members.Any(m => m.NodeId == n.NodeId) == true, (string[])[]))],
    };

    public PeerLiveness? SignsOf(uint node) => ring.Core?.SignsOf(node) ?? PeerLiveness.None;

    void IClusterEngine.RestEarly(RingId id) => ring.RestEarly(id);

    public bool TrySend(ReadOnlySpan<byte> message)
    {
        ring.SendOfUser(message);
        return true;
    }

    public string? Reload()
    {
        ring.Reconfigure(world.Now, ring.Parameters);
        TokenMs = ring.Parameters.Token;
        return null;
    }

    public void Start(IClusterEngineSink sink) => throw new NotSupportedException();

    public void Leave() => throw new NotSupportedException();

    public string? SetExpectedVotes(int votes) => throw new NotSupportedException();

    public void Dispose()
    {
    }
}
