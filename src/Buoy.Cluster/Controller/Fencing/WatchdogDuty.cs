namespace Buoy.Cluster.Controller.Fencing;

/// <summary>What a node must do with its own watchdog.</summary>
public enum WatchdogDuty
{
    /// <summary>Nobody relies on it: stonith-watchdog-timeout is not set.</summary>
    Off,

    Feed,

    /// <summary>
    /// The node has lost quorum and stops feeding the watchdog. It may feed it again if quorum returns in time.
    /// </summary>
    Starve,

    /// <summary>The node is being fenced, and never feeds again.</summary>
    Reset,
}
