namespace Buoy.Membership.Quorum;

/// <summary>The quorum {} section of corosync.conf, as described in votequorum(5).</summary>
public sealed record QuorumSettings
{
    /// <summary>
    /// False if no provider is configured. No view is then quorate, because nothing could decide between the halves of
    /// a split network.
    /// </summary>
    public bool Enabled { get; init; } = true;

    /// <summary>Votes of all nodes together.</summary>
    public required int ExpectedVotes { get; init; }

    /// <summary>Votes of this node where no node list gives them.</summary>
    public int DefaultVotes { get; init; } = 1;

    /// <summary>
    /// two_node: one of two nodes is enough for quorum. It implies wait_for_all, unless that is set explicitly.
    /// </summary>
    public bool TwoNode { get; init; }

    /// <summary>wait_for_all: the cluster becomes quorate only after all nodes were seen at the same time.</summary>
    public bool WaitForAll { get; init; }

    /// <summary>
    /// last_man_standing: the expected votes are lowered to match a shrinking cluster, one window after each loss.
    /// </summary>
    public bool LastManStanding { get; init; }

    /// <summary>The last_man_standing_window, in ms.</summary>
    public int LastManStandingWindow { get; init; } = 10_000;

    /// <summary>The rule that decides between two equal halves, or null if auto_tie_breaker is off.</summary>
    public TieBreaker? AutoTieBreaker { get; init; }

    /// <summary>
    /// allow_downscale: when a node leaves cleanly, the expected votes fall to the votes present, but not below the
    /// configured value.
    /// </summary>
    public bool AllowDownscale { get; init; }

    /// <summary>
    /// expected_votes_tracking: the highest expected votes ever seen are stored, and are the minimum after a restart.
    /// </summary>
    public bool ExpectedVotesTracking { get; init; }

    /// <summary>
    /// The votes of the quorum device, which are included in <see cref="ExpectedVotes"/>, or 0 without a device.
    /// </summary>
    public int DeviceVotes { get; init; }
}

/// <summary>auto_tie_breaker_node: lowest, highest, or a list of ids in order of preference.</summary>
public sealed record TieBreaker(bool Highest, IReadOnlyList<uint> List)
{
    /// <summary>
    /// Returns true if this half of a split cluster wins the tie. "lowest" and "highest" refer to the last quorate
    /// membership. With a list, the half wins if it has a listed node, unless a node earlier in the list was in the
    /// previous membership and is now missing.
    /// </summary>
    public bool Favours(IReadOnlyCollection<uint> present, IReadOnlyCollection<uint> before,
        IReadOnlyCollection<uint> lastQuorate)
    {
        if (List.Count == 0)
        {
            return lastQuorate.Count > 0 && present.Contains(Highest ? lastQuorate.Max() : lastQuorate.Min());
        }

        foreach (uint id in List)
        {
            if (present.Contains(id))
            {
                return true;
            }

            if (before.Contains(id))
            {
                return false;
            }
        }

        return false;
    }
}
