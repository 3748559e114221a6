namespace Buoy.Cluster.Controller;

/// <summary>Rules that a test has the controller leave out, to see that the simulator notices.</summary>
[Flags]
internal enum BrokenRules
{
    None = 0,

    /// <summary>A start that was refused and left nothing counts as active until a stop was ordered.</summary>
    StopsWhatNeverStarted = 1,

    /// <summary>A word on quorum counts also on a later ring than it was said of.</summary>
    BelievesOldQuorum = 2,

    /// <summary>The leases of floating IPs are renewed whatever quorum says.</summary>
    RenewsWithoutQuorum = 4,
}
