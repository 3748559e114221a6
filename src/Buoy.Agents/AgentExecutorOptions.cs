using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>A line of an agent's output, for the log.</summary>
/// <param name="IsError">Whether it was written to standard error, or is a warning from Buoy itself.</param>
public readonly record struct AgentLogLine(string ResourceId, string Task, bool IsError, string Text);

/// <summary>The paths, settings and callbacks of an <see cref="AgentExecutor"/>.</summary>
public sealed record AgentExecutorOptions
{
    /// <summary>OCF_ROOT. Script agents are at resource.d/PROVIDER/TYPE below it.</summary>
    public string OcfRoot { get; init; } = "/usr/lib/ocf";

    /// <summary>The directory with the scripts of the lsb class.</summary>
    public string LsbRoot { get; init; } = "/etc/init.d";

    /// <summary>The directories that are searched for fence agents (<c>fence_*</c>). The first match is used.</summary>
    public IReadOnlyList<string> FenceDirectories { get; init; } = ["/usr/sbin"];

    /// <summary>The pause before a fence agent is tried again: a busy device would refuse an immediate try.</summary>
    public int FenceRetryMs { get; init; } = 1000;

    /// <summary>The address of systemd's D-Bus. If it is null, <see cref="Systemctl"/> is run instead.</summary>
    public string? SystemBus { get; init; } = Environment.GetEnvironmentVariable("DBUS_SYSTEM_BUS_ADDRESS")
        ?? (File.Exists(SystemBusSocket) ? "unix:path=" + SystemBusSocket : null);

    private const string SystemBusSocket = "/run/dbus/system_bus_socket";

    /// <summary>Where systemd reads drop-ins that last until the next boot.</summary>
    public string SystemdRunDirectory { get; init; } = "/run/systemd/system";

    /// <summary>The program that manages systemd's units.</summary>
    public string Systemctl { get; init; } = "/usr/bin/systemctl";

    /// <summary>
    /// The built-in balancer's absolute path and first arguments. <c>-f CONFFILE -db</c> is appended.
    /// </summary>
    public IReadOnlyList<string> BalancerCommand { get; init; } = [CurrentProgram.Path, "balancer"];

    /// <summary>
    /// The built-in balancer's argv[0], as ps, pgrep and killall show it. If it is set, the first arguments are
    /// omitted. If it is null, the path and the first arguments are used.
    /// </summary>
    public string? BalancerName { get; init; }

    /// <summary>
    /// The program and first arguments of the <see cref="DrainKeeper"/>, which is started if the daemon exits while an
    /// address still drains. If it is empty, the draining connections close when the daemon exits.
    /// </summary>
    public IReadOnlyList<string> KeeperCommand { get; init; } = [];

    /// <summary>The directory for the balancers' PIDs, through which a restarted daemon finds them.</summary>
    public string StateDirectory { get; init; } = "/run/buoy";

    /// <summary>
    /// The default of the haproxy agent's <c>pidfile</c>. If it is null, a file named after the resource in
    /// <see cref="StateDirectory"/> is used.
    /// </summary>
    public string? BalancerPidFile { get; init; }

    /// <summary>HA_RSCTMP: where script agents keep their state.</summary>
    public string AgentStateDirectory { get; init; } = "/run/resource-agents";

    /// <summary>
    /// The directory with this cluster's crm_attribute, crm_resource and other tools. It comes first in the agents'
    /// PATH and is their HA_SBIN_DIR. If it is null, the tools in /usr/sbin are used.
    /// </summary>
    public string? ToolDirectory { get; init; }

    /// <summary>HA_DEBUGLOG. If it is null, agents write no debug log.</summary>
    public string? DebugLog { get; init; }

    /// <summary>
    /// A loss of carrier shorter than this many milliseconds is a flap, such as a driver reset, new ring sizes, or a
    /// bond that changes its port. Moving the addresses would disturb clients more than the flap does.
    /// </summary>
    public int FlapMs { get; init; } = 500;

    /// <summary>
    /// A balancer counts as hung after this many milliseconds without a heartbeat, unless hang_timeout is set.
    /// </summary>
    public int HeartbeatLimitMs { get; init; } = Balancer.BalancerTuning.DefaultHangTimeoutMs;

    /// <summary>
    /// A balancer whose resource is not started here is stopped once no floating IP has needed it for this many
    /// milliseconds.
    /// </summary>
    public int DrainPollMs { get; init; } = 10_000;

    /// <summary>The node's floating IPs. If it is null, addresses are not guarded.</summary>
    public Network.Floating.AddressNode? Addresses { get; init; }

    /// <summary>The context for TCP splicing. If it is null, connections stay in the balancer.</summary>
    public SpliceContext? Splice { get; init; }

    /// <summary>The state that the built-in balancers share with the other nodes, or null if they share none.</summary>
    public BalancerContext? Balancers { get; init; }

    /// <summary>
    /// Called on the event loop for each line that an agent writes, at most 1000 times for one operation.
    /// </summary>
    public Action<AgentLogLine> Log { get; init; } = static _ => { };

    /// <summary>
    /// Called with a balancer's resource and a batch of its output lines that are not warnings. The list is valid only
    /// during the call. If this is null, each line is passed to <see cref="Log"/>.
    /// </summary>
    public Action<string, IReadOnlyList<string>>? Relay { get; init; }
}
