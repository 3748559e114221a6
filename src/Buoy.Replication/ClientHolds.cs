namespace Buoy.Replication;

/// <summary>Finds the pauses and the blocks in the daemons' journal. Every balancer gets all of them.</summary>
public static class ClientHolds
{
    private static readonly string Pauses = Journal.KeyOf(SitePause.KeyPart), Blocks = Journal.KeyOf(BlockList.KeyPart);

    public static IEnumerable<Frame> EntriesIn(ReplicaHub hub) =>
        hub[ReplicaHub.ClusterScope].Below(Pauses).Concat(hub[ReplicaHub.ClusterScope].Below(Blocks));

    public static bool IsPause(Frame frame) => frame.Key.StartsWith(Pauses, StringComparison.Ordinal);

    public static bool IsEntry(Frame frame) => frame is { Kind: FrameKind.Entry, Scope: ReplicaHub.ClusterScope }
        && (IsPause(frame) || frame.Key.StartsWith(Blocks, StringComparison.Ordinal));
}
