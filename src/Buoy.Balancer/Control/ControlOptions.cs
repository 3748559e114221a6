namespace Buoy.Balancer.Control;

/// <summary>The settings that the process passes to its control plane.</summary>
public sealed record ControlOptions
{
    /// <summary>The product name in <c>show info</c>. Tools that read it expect HAProxy's.</summary>
    public string Name { get; init; } = "HAProxy";

    /// <summary>Version of <c>show version</c> and <c>show info</c>.</summary>
    public string Version { get; init; } = Control.BalancerVersion.Compatible;

    /// <summary>Release date, yyyy/mm/dd.</summary>
    public string ReleaseDate { get; init; } = "2026/11/22";

    /// <summary>Process limit of connections.</summary>
    public int MaxConn { get; init; } = 10_000;

    /// <summary>Process id of log lines and <c>show info</c>.</summary>
    public int Pid { get; init; } = Environment.ProcessId;

    /// <summary>The cluster's state for the statistics page, or null if none is shown.</summary>
    public Stats.ClusterPanel? Cluster { get; init; }

    /// <summary>Whether stick table counters sum the traffic of all active nodes.</summary>
    public bool SumsCounters { get; init; }
}
