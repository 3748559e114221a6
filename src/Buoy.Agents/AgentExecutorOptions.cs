using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>A line that an agent wrote, for the log.</summary>
/// <param name="IsError">Written to standard error, or a warning of ours.</param>
public readonly record struct AgentLogLine(string ResourceId, string Task, bool IsError, string Text);

/// <summary>What an <see cref="AgentExecutor"/> is given by the program.</summary>
public sealed record AgentExecutorOptions
{
    /// <summary>OCF_ROOT: script agents lie in resource.d/PROVIDER/TYPE below it.</summary>
    public string OcfRoot { get; init; } = "/usr/lib/ocf";

    /// <summary>Scripts of the lsb class.</summary>
    public string LsbRoot { get; init; } = "/etc/init.d";

    /// <summary>Folders of fence agents (<c>fence_*</c>); the first that has one gives it.</summary>
    public IReadOnlyList<string> FenceDirectories { get; init; } = ["/usr/sbin"];

    /// <summary>The pause before a fence agent is tried again: a busy device would refuse an immediate try.</summary>
    public int FenceRetryMs { get; init; } = 1000;

    /// <summary>Address of the bus on which systemd answers; null: <see cref="Systemctl"/> is run.</summary>
    public string? SystemBus { get; init; } = Environment.GetEnvironmentVariable("DBUS_SYSTEM_BUS_ADDRESS")
        ?? (File.Exists(SystemBusSocket) ? "unix:path=" + SystemBusSocket : null);

    private const string SystemBusSocket = "/run/dbus/system_bus_socket";

    /// <summary>Where systemd reads drop-ins that last until the next boot.</summary>
    public string SystemdRunDirectory { get; init; } = "/run/systemd/system";

    /// <summary>The program that manages systemd's units.</summary>
    public string Systemctl { get; init; } = "/usr/bin/systemctl";

    /// <summary>Our balancer: program (absolute) and first arguments; <c>-f CONFFILE -db</c> follows.</summary>
    public IReadOnlyList<string> BalancerCommand { get; init; } = [CurrentProgram.Path, "balancer"];

    /// <summary>
    /// The name that our balancer is started under (argv[0]), as ps, pgrep and killall show it; with it the first
    /// arguments are left out. Null: its path, and them.
    /// </summary>
    public string? BalancerName { get; init; }

    /// <summary>
    /// What is left behind where the daemon ends before an address's old connections have (<see cref="DrainKeeper"/>):
    /// program and first arguments; empty: they end with it.
    /// </summary>
    public IReadOnlyList<string> KeeperCommand { get; init; } = [];

    /// <summary>Where balancers' process numbers are kept, so that a restarted daemon finds them.</summary>
    public string StateDirectory { get; init; } = "/run/buoy";

    /// <summary>Default of the haproxy agent's <c>pidfile</c>; null = a file named after the resource in <see
    /// cref="StateDirectory"/>.</summary>
    public string? BalancerPidFile { get; init; }

    /// <summary>HA_RSCTMP: where script agents keep their state.</summary>
    public string AgentStateDirectory { get; init; } = "/run/resource-agents";

    /// <summary>
    /// Folder with crm_attribute, crm_resource … of this cluster: first in the agents' PATH and their HA_SBIN_DIR.
    /// Null: whatever /usr/sbin has.
    /// </summary>
    public string? ToolDirectory { get; init; }

    /// <summary>HA_DEBUGLOG; null: agents write no debug log.</summary>
    public string? DebugLog { get; init; }

    /// <summary>
    /// A carrier that is away for less than this, ms, is a flap: a driver's reset, new ring sizes, a bond that changes
    /// its port. A move of the addresses on it would cost clients more.
    /// </summary>
    public int FlapMs { get; init; } = 500;

    /// <summary>Milliseconds without a heartbeat after which a balancer hangs, unless hang_timeout is set.</summary>
    public int HeartbeatLimitMs { get; init; } = Balancer.BalancerTuning.DefaultHangTimeoutMs;

    /// <summary>A balancer that is not started ends when no floating IP has needed it for so long, ms.</summary>
    public int DrainPollMs { get; init; } = 10_000;

    /// <summary>The node's floating IPs; null: addresses are not guarded.</summary>
    public Network.Floating.AddressNode? Addresses { get; init; }

    /// <summary>What the splicing of connections is told; null: they stay with the balancer.</summary>
    public SpliceContext? Splice { get; init; }

    /// <summary>What the built-in balancers share with the other nodes; null: nothing.</summary>
    public BalancerContext? Balancers { get; init; }

    /// <summary>Gets the lines that agents write, on the loop; at most 1000 of one operation.</summary>
    public Action<AgentLogLine> Log { get; init; } = static _ => { };

    /// <summary>
    /// Gets a balancer's resource, and lines of its output that are no warnings. The list is valid only during the
    /// call. Null: each goes to <see cref="Log"/>.
    /// </summary>
    public Action<string, IReadOnlyList<string>>? Relay { get; init; }
}
