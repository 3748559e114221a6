namespace Buoy.Replication;

/// <summary>Finds the pauses and the blocks in the daemons' journal. Every balancer gets all of them.</summary>
public static class ClientHolds
{
    private const string ClockKey = "clock";

    private static readonly string Pauses = Journal.KeyOf(SitePause.KeyPart), Blocks = Journal.KeyOf(BlockList.KeyPart);

    public static IEnumerable<Frame> EntriesIn(ReplicaHub hub) =>
        hub[ReplicaHub.ClusterScope].Below(Pauses).Concat(hub[ReplicaHub.ClusterScope].Below(Blocks));

    /// <summary>Makes the frame that gives a balancer the cluster's time.</summary>
    /// <param name="baseMs">That time in ms since 1970, less <see cref="Environment.TickCount64"/>.</param>
    public static Frame ClockFrame(long baseMs) => new(FrameKind.Hold, ClockKey, 0, BitConverter.GetBytes(baseMs));

    /// <summary>Returns null if the frame is no <see cref="ClockFrame"/>.</summary>
    public static long? ClockIn(Frame frame) =>
        frame is { Key: ClockKey, Body.Length: sizeof(long) } ? BitConverter.ToInt64(frame.Body.Span) : null;

    public static bool IsPause(Frame frame) => frame.Key.StartsWith(Pauses, StringComparison.Ordinal);

    public static bool IsEntry(Frame frame) => frame is { Kind: FrameKind.Entry, Scope: ReplicaHub.ClusterScope }
        && (IsPause(frame) || frame.Key.StartsWith(Blocks, StringComparison.Ordinal));
}
