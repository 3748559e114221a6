using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>Applies CIB operations. Throws <see cref="CibException"/> if one fails.</summary>
/// <param name="cib">The caller's copy of the CIB, which the editor may change.</param>
/// <param name="operations">The operations, in the order in which they are applied.</param>
/// <returns>The CIB after them; its version numbers are set by the controller.</returns>
public delegate XElement CibEditor(XElement cib, IReadOnlyList<CibOperation> operations);

/// <summary>The settings and dependencies of a controller.</summary>
public sealed record ControllerOptions
{
    public required uint NodeId { get; init; }
    public required string NodeName { get; init; }
    public required string ClusterName { get; init; }

    /// <summary>The names that <see cref="Migrations.NodeRenaming"/> has yet to replace with this node's.</summary>
    public IReadOnlyList<string> FormerNames { get; init; } = [];

    /// <summary>Ids of corosync.conf's node list; empty without one.</summary>
    public IReadOnlyList<uint> ConfiguredNodes { get; init; } = [];

    /// <summary>Identifies this run of the daemon in transition keys.</summary>
    public required string TransitionUuid { get; init; }
    public required IClusterScheduler Scheduler { get; init; }
    public required CibEditor Editor { get; init; }

    /// <summary>The CIB as it was found on disk.</summary>
    public required XElement InitialCib { get; init; }

    /// <summary>
    /// The agents and parameters with which resources may still be running on this node. Earlier runs of the daemon
    /// have stored them with <see cref="StoreParameters"/> since the machine booted.
    /// </summary>
    public IReadOnlyList<Transitions.ParameterSet> RunningParameters { get; init; } = [];

    /// <summary>The value of the cluster property dc-version.</summary>
    public string DcVersion { get; init; } =
        $"{typeof(ControllerOptions).Assembly.GetName().Version!.ToString(3)}-buoy";

    /// <summary>
    /// The time in ms that a node that has just started waits for the others, before it schedules without them. The
    /// CIB's dc-deadtime overrides it.
    /// </summary>
    public long StartupWindowMs { get; init; } = 2000;

    /// <summary>The node joins in standby, until an operator brings it online.</summary>
    public bool StartsInStandby { get; init; }

    /// <summary>How many operations this node can run at once, or 0 for no limit.</summary>
    public int ActionLimit { get; init; }

    /// <summary>
    /// The watchdog's timeout in ms, or 0 if this node has no watchdog. The node is reset if the watchdog is not fed
    /// for this long.
    /// </summary>
    public long WatchdogMs { get; init; }

    /// <summary>The previous daemon exited without disarming the watchdog, and its resources may still run.</summary>
    public bool WatchdogWasLeftArmed { get; init; }

    /// <summary>The time in ms that an orderly stop may take. The CIB's shutdown-escalation overrides it.</summary>
    public long ShutdownEscalationMs { get; init; } = 20 * 60_000;

    /// <summary>The rules that a test makes the controller break, to see that the simulator notices.</summary>
    internal BrokenRules Broken { get; init; }
}
