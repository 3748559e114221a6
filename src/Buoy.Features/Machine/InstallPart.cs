namespace Buoy.Features.Machine;

/// <summary>The programs that an installation replaces. The others may run beside it.</summary>
[Flags]
internal enum InstallPart
{
    /// <summary>HAProxy.</summary>
    Balancer = 1,

    /// <summary>Corosync, Pacemaker and crmsh.</summary>
    Cluster = 2,

    /// <summary>All four.</summary>
    All = Balancer | Cluster,
}
