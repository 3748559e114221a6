using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Cluster.Witness;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Membership.Services;
using Buoy.Network.Floating;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Buoy.Cluster.Host;

/// <summary>The directories, settings and callbacks of a cluster daemon.</summary>
public sealed record ClusterDaemonOptions
{
    /// <summary>The directory of the CIB.</summary>
    public string StateDirectory { get; init; } = "/var/lib/buoy/cib";

    /// <summary>The directory of the control socket and the pid file.</summary>
    public string RunDirectory { get; init; } = ControlPaths.RunDirectory;

    /// <summary>Where log lines go (see <see cref="LineLogger"/>).</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>How long a node that comes up alone waits for the others, ms.</summary>
    public long StartupWindowMs { get; init; } = 2000;

    /// <summary>Makes the daemon's parts. Null stands for one that could not start.</summary>
    public Func<DaemonContext, IEnumerable<IDaemonPart?>> Parts { get; init; } = static _ => [];

    public WitnessConnector LinkToWitness { get; init; } =
        static (_, _, _, _, _, _) => throw new FormatException("this daemon cannot use a witness");

    /// <summary>
    /// Whether to handle SIGTERM, SIGINT and SIGHUP. Tests that run several daemons in one process turn it off.
    /// </summary>
    public bool HandleSignals { get; init; } = true;

    /// <summary>
    /// Called on the loop when the daemon listens (sd_notify), with the way by which other threads reach it.
    /// </summary>
    public Action<DaemonCall>? Ready { get; init; }

    /// <summary>Called before the daemon's loop runs, for parts of the program that share it.</summary>
    public Action<EventLoop>? Starting { get; init; }

    /// <summary>Called on the loop after corosync.conf has been reloaded, for example to reopen log files.</summary>
    public Action? Reloaded { get; init; }

    /// <summary>
    /// Called on the loop after the run directory was removed and created again. The files that other components keep
    /// there are gone too.
    /// </summary>
    public Action? RunDirectoryMade { get; init; }

    /// <summary>The floating IPs that the executor's agents operate, or null if no address is guarded.</summary>
    public AddressNode? Addresses { get; init; }

    /// <summary>The watchdog that resets the machine if this daemon hangs, or null if there is none.</summary>
    public Watchdog? Watchdog { get; init; }

    /// <summary>The <c>system</c> section of corosync.conf.</summary>
    public SystemSettings Priority { get; init; } = new();

    /// <summary>Takes the whole machine down at once.</summary>
    public Action Panic { get; init; } = static () => { };

    /// <summary>The keys of cmap that come from corosync.conf.</summary>
    public Func<IEnumerable<KeyValuePair<string, MapValue>>> ConfigurationKeys { get; init; } = static () => [];
}
