using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>Carries out CIB operations on a copy; throws <see cref="CibException"/> where one cannot be.</summary>
/// <param name="cib">The CIB; may be changed.</param>
/// <param name="operations">In order.</param>
/// <returns>The CIB after them; its version numbers are set by the controller.</returns>
public delegate XElement CibEditor(XElement cib, IReadOnlyList<CibOperation> operations);

/// <summary>What a controller is made of.</summary>
public sealed record ControllerOptions
{
    public required uint NodeId { get; init; }
    public required string NodeName { get; init; }
    public required string ClusterName { get; init; }

    /// <summary>
    /// Other names that a stored CIB may have for this node (see <see cref="Controller.PreviousNodeNames"/>).
    /// </summary>
    public IReadOnlyList<string> FormerNames { get; init; } = [];

    /// <summary>Ids of corosync.conf's node list; empty without one.</summary>
    public IReadOnlyList<uint> ConfiguredNodes { get; init; } = [];

    /// <summary>Names this run of this daemon in transition keys.</summary>
    public required string TransitionUuid { get; init; }
    public required IClusterScheduler Scheduler { get; init; }
    public required CibEditor Editor { get; init; }

    /// <summary>The CIB as it was found on disk.</summary>
    public required XElement InitialCib { get; init; }

    /// <summary>What earlier daemons have kept by <see cref="StoreParameters"/> since the machine booted.</summary>
    public IReadOnlyList<Transitions.ParameterSet> RunningParameters { get; init; } = [];

    /// <summary>What dc-version says.</summary>
    public string DcVersion { get; init; } = "0.1.0-buoy";

    /// <summary>
    /// How long a node that just came up waits for the others, ms, before it schedules without them; dc-deadtime
    /// replaces it where the CIB sets it.
    /// </summary>
    public long StartupWindowMs { get; init; } = 2000;

    /// <summary>The node joins in standby, until an operator brings it online.</summary>
    public bool StartsInStandby { get; init; }

    /// <summary>Operations that this node does well at once; 0: no limit.</summary>
    public int ActionLimit { get; init; }

    /// <summary>The time after which this node's watchdog ends it when nobody feeds it, ms; 0: it has none.</summary>
    public long WatchdogMs { get; init; }

    /// <summary>The previous daemon ended without disarming the watchdog, and its resources may still run.</summary>
    public bool WatchdogWasLeftArmed { get; init; }

    /// <summary>How long an orderly stop may take, ms (shutdown-escalation replaces it where the CIB sets
    /// it).</summary>
    public long ShutdownEscalationMs { get; init; } = 20 * 60_000;

    /// <summary>For tests only.</summary>
    internal BrokenRules Broken { get; init; }
}
