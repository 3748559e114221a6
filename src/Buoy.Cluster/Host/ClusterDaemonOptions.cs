using Buoy.Agents;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Membership.Services;
using Buoy.Network.Floating;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Buoy.Cluster.Host;

/// <summary>Where the daemon keeps its things.</summary>
public sealed record ClusterDaemonOptions
{
    /// <summary>Folder of the CIB.</summary>
    public string StateDirectory { get; init; } = "/var/lib/buoy/cib";

    /// <summary>Folder of the control socket and the pid file.</summary>
    public string RunDirectory { get; init; } = ControlPaths.RunDirectory;

    /// <summary>Where log lines go (see <see cref="LineLogger"/>).</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>How long a node that comes up alone waits for the others, ms.</summary>
    public long StartupWindowMs { get; init; } = 2000;

    /// <summary>Sends the probes of another node's drill, and returns what has failed. Called on any thread.</summary>
    public Func<string, string> Probe { get; init; } = static _ => "this daemon sends no probes";

    /// <summary>Finds what the next boot would meet. It is called on a thread that may wait for the disk.</summary>
    public Func<MachineDiagnostics?> InspectMachine { get; init; } = static () => null;

    public Service.ScriptReader ReadScript { get; init; } = static _ => null;

    /// <summary>What dc-version says.</summary>
    public string DcVersion { get; init; } = $"{typeof(ClusterDaemon).Assembly.GetName().Version!.ToString(3)}-buoy";

    /// <summary>Takes SIGTERM, SIGINT and SIGHUP; off where several daemons share a process (tests).</summary>
    public bool HandleSignals { get; init; } = true;

    /// <summary>Called on the loop when the daemon listens (sd_notify).</summary>
    public Action? Ready { get; init; }

    /// <summary>Called before the daemon's loop runs, for parts of the program that share it.</summary>
    public Action<EventLoop>? Starting { get; init; }

    /// <summary>Called on the loop with corosync.conf's new state after a reload (to re-open log files and so
    /// on).</summary>
    public Action? Reloaded { get; init; }

    /// <summary>Called on the loop when the run folder was removed and made anew: what others keep there is gone
    /// too.</summary>
    public Action? RunDirectoryMade { get; init; }

    /// <summary>The floating IPs, which the executor's agents operate; null: no address is guarded.</summary>
    public AddressNode? Addresses { get; init; }

    /// <summary>What the executor's agents say of connections that the kernel can pass on; null: none are.</summary>
    public SpliceContext? Splice { get; init; }

    /// <summary>What the executor's balancers share with the other nodes; null: nothing is replicated.</summary>
    public BalancerContext? Balancers { get; init; }

    /// <summary>Files and directories, besides those of the balancers, that other nodes may have written.</summary>
    public IReadOnlyList<string> Writable { get; init; } = [];

    /// <summary>Ends the machine when this daemon does not; null: it has none.</summary>
    public Watchdog? Watchdog { get; init; }

    /// <summary>system {} of corosync.conf.</summary>
    public SystemSettings Priority { get; init; } = new();

    /// <summary>Takes the whole machine down at once.</summary>
    public Action Panic { get; init; } = static () => { };

    /// <summary>The keys of cmap that come from corosync.conf.</summary>
    public Func<IEnumerable<KeyValuePair<string, MapValue>>> ConfigurationKeys { get; init; } = static () => [];
}
