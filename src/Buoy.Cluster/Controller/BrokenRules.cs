namespace Buoy.Cluster.Controller;

/// <summary>Rules that a test has the controller leave out, to see that the simulator notices.</summary>
[Flags]
internal enum BrokenRules
{
    None = 0,

    /// <summary>A start that was refused and left nothing counts as active until a stop was ordered.</summary>
    StopsWhatNeverStarted = 1,

    /// <summary>A message about quorum is accepted even on a later ring than the one it refers to.</summary>
    BelievesOldQuorum = 2,

    /// <summary>The leases of floating IPs are renewed even without quorum.</summary>
    RenewsWithoutQuorum = 4,
}
