namespace Buoy.Simulation.Cluster;

/// <summary>What a node that is alive can lack.</summary>
[Flags]
internal enum Impairment
{
    None = 0,

    /// <summary>It reaches no server.</summary>
    Servers = 1,

    /// <summary>Nothing passes between it and the gateway. Other hosts respond.</summary>
    Gateway = 2,

    /// <summary>It has no default route, so its responses reach no client.</summary>
    Route = 4,
}

internal enum DiskFault
{
    None,
    Full,
    ReadOnly,

    /// <summary>Writes end when the fault does.</summary>
    Hangs,
}
