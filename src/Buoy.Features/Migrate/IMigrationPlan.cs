namespace Buoy.Features.Migrate;

/// <summary>
/// The result of converting another program's configuration: corosync.conf, haproxy.cfg and cluster.crm.
/// </summary>
internal interface IMigrationPlan
{
    string CorosyncConf { get; }

    /// <summary>The balancer's configuration. It is empty if the other program does no load balancing.</summary>
    string HaproxyCfg { get; }

    string ClusterCrm { get; }

    /// <summary>BIRD's configuration, or null if nothing is announced by BGP.</summary>
    string? BirdConf => null;

    /// <summary>The settings that were not converted, ordered by line. Line 0 stands for the file as a whole.</summary>
    IEnumerable<(int Line, string Text)> Left { get; }

    /// <summary>What the operator must do before the cluster starts.</summary>
    string Advice { get; }
}
