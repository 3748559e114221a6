namespace Buoy.Cluster.Controller;

/// <summary>Chooses the CIB that all members of a new view adopt, and merge the others into.</summary>
internal static class NewestCib
{
    public static KeyValuePair<uint, StateMessage> Of(IReadOnlyDictionary<uint, StateMessage> states)
    {
        var newest = ByEpoch(states.Where(s => !states.Values.Any(other => IsReplacement(s.Value, other)))
            .ToDictionary());

        // The ring takes precedence over the epoch, like Raft's term, because a node may raise its epoch in a ring that
        // the others have left.
        return ByEpoch(states.Where(s => AreRelated(s.Value, newest.Value))
            .GroupBy(static s => s.Value.QuorateRing).MaxBy(static g => g.Key)!.ToDictionary());
    }

    /// <summary>
    /// Returns whether two members' CIBs can be merged. They cannot if one comes from another cluster, or an operator
    /// has raised admin_epoch in one.
    /// </summary>
    public static bool AreRelated(StateMessage a, StateMessage b) =>
        a.History.Origin == b.History.Origin && a.Version.AdminEpoch == b.Version.AdminEpoch;

    /// <summary>
    /// Returns whether the node was reinstalled: its CIB names only one node, while the other's names it among several.
    /// It must not displace the cluster's CIB by having more changes.
    /// </summary>
    private static bool IsReplacement(StateMessage node, StateMessage other) =>
        node.KnownNodes is [_] && other.KnownNodes is [_, _, ..] known && known.Contains(node.Name)
        && node.Version.AdminEpoch <= other.Version.AdminEpoch;

    private static KeyValuePair<uint, StateMessage> ByEpoch(IReadOnlyDictionary<uint, StateMessage> states)
    {
        bool byQuorum = states.Values.All(static s => s.QuorateEpoch is not null);
        var newest = states.GroupBy(s => (s.Value.Version.AdminEpoch, byQuorum ? s.Value.QuorateEpoch : 0))
            .MaxBy(static g => g.Key)!;

        // Rings only break a tie, because their numbers start again on a reinstalled node or with another membership
        // engine.
        bool byRing = byQuorum && newest.All(static s => s.Value.QuorateRing > 0);
        return newest.OrderByDescending(s => byRing ? s.Value.QuorateRing : 0)
            .ThenByDescending(static s => s.Value.Version with { NumUpdates = 0 })
            .ThenByDescending(static s => !s.Value.ChangedAlone).ThenByDescending(static s => s.Value.Version)
            .ThenByDescending(static s => s.Value.Established).ThenBy(static s => s.Key).First();
    }
}
