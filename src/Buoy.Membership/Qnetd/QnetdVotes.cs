namespace Buoy.Membership.Qnetd;

/// <summary>Which of a cluster's partitions gets the vote, by the rules that corosync-qdevice(8) describes.</summary>
internal static class QnetdVotes
{
    /// <summary>
    /// Returns true if all clients agree: they report the same configured nodes and, within each partition, the same
    /// ring and members.
    /// </summary>
    public static bool IsStable(IReadOnlyList<QnetdClient> all) => all.All(c => c.Members.Count > 0
        && c.Configured.Order().SequenceEqual(all[0].Configured.Order())
        && all.Where(o => c.Members.Contains(o.NodeId))
            .All(o => o.Ring == c.Ring && o.Members.Order().SequenceEqual(c.Members.Order())));

    /// <summary>
    /// Chooses the partition for ffsplit. A partition with more than half of the configured nodes wins. Between halves,
    /// the higher score wins (clients, plus passed heuristics, minus failed ones), then the one with more clients, then
    /// the one that had the vote, and then the one with the tie-breaker node.
    /// </summary>
    public static IReadOnlyList<QnetdClient> Choose(IReadOnlyList<QnetdClient> all)
    {
        int nodes = all[0].Configured.Count;
        bool keeps = all.All(static c => c.KeepsPartition);
        return Partitions(all).Where(p => 2 * p[0].Members.Count >= nodes)
            .OrderByDescending(static p => p[0].Members.Count).ThenByDescending(Score)
            .ThenByDescending(static p => p.Count).ThenByDescending(p => keeps && p.Exists(static c => c.HadVote))
            .ThenByDescending(p => p[0].Members.Contains(Breaker(all[0], all[0].Configured)))
            .FirstOrDefault() ?? [];
    }

    /// <summary>
    /// Decides a client's vote for lms. If there is only one partition, it wins. Otherwise a partition that has the
    /// vote keeps it. Failing that, the higher score wins, then the larger partition, and then the one with the
    /// tie-breaker node among the connected clients.
    /// </summary>
    public static QnetdVote LastManStanding(QnetdClient client, IReadOnlyList<QnetdClient> all)
    {
        if (client.Members.Count == 0)
        {
            return QnetdVote.NoChange;
        }

        if (all.Any(o => client.Members.Contains(o.NodeId) && o.Ring != client.Ring))
        {
            return QnetdVote.AskLater;
        }

        var partitions = Partitions(all).ToList();
        if (partitions.Count == 1)
        {
            return QnetdVote.Ack;
        }

        if (partitions.Find(static p => p.Exists(static c => c.Vote == QnetdVote.Ack)) is { } owner)
        {
            return owner.Contains(client) ? QnetdVote.Ack : QnetdVote.Nack;
        }

        var best = partitions.OrderByDescending(Score).ThenByDescending(static p => p[0].Members.Count)
            .ThenByDescending(p => p.Exists(c => c.NodeId == Breaker(client, [.. all.Select(static a => a.NodeId)])))
            .First();
        return best.Contains(client) ? QnetdVote.Ack : QnetdVote.Nack;
    }

    private static IEnumerable<List<QnetdClient>> Partitions(IReadOnlyList<QnetdClient> all) =>
        all.Where(static c => c.Members.Count > 0).GroupBy(static c => c.Ring).Select(static g => g.ToList());

    private static int Score(List<QnetdClient> partition) => partition.Count
        + partition.Count(static c => c.Heuristics == 1) - partition.Count(static c => c.Heuristics == 2);

    private static uint Breaker(QnetdClient client, IReadOnlyList<uint> among) => client.TieBreaker switch
    {
        (3, var node) => node,
        (2, _) => among.DefaultIfEmpty().Max(),
        _ => among.DefaultIfEmpty().Min(),
    };
}
