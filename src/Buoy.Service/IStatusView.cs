using Buoy.Cib;
using Buoy.Scheduler;
using Buoy.Scheduler.Model;

namespace Buoy.Service;

/// <summary>The cluster's state as status commands show it; see <see cref="StatusView"/>.</summary>
public interface IStatusView
{
    /// <summary>The status as the scheduler computed it. All other properties derive from it.</summary>
    ClusterStatus Status { get; }

    /// <summary>Nodes sorted by name.</summary>
    IReadOnlyList<NodeView> Nodes { get; }

    /// <summary>Top-level resources in the order of the configuration.</summary>
    IReadOnlyList<ResourceView> Resources { get; }

    /// <summary>Operations that had an unexpected result and have not been cleaned up.</summary>
    IReadOnlyList<OperationView> Failures { get; }

    /// <summary>All operations in the history, ordered by node.</summary>
    IReadOnlyList<OperationView> Operations { get; }
}

/// <summary>A node.</summary>
public sealed record NodeView(
    string Id, string Name, bool Online, bool Standby, bool Maintenance, bool Unclean, bool Pending, bool IsDc,
        bool Shutdown,
    bool ExpectedUp, string? FeatureSet, IReadOnlyList<(string Name, string Value)> Attributes)
{
    /// <summary>cluster, remote or guest.</summary>
    public string Kind { get; init; } = "cluster";

    /// <summary>
    /// Why no resource starts on the node, as a phrase that follows "is". Null if resources may start.
    /// </summary>
    public string? Absence => this switch
    {
        { Online: false } => "offline",
        { Standby: true } => "in standby",
        { Maintenance: true } => "in maintenance",
        _ => null,
    };

    /// <summary>The state as crm_mon prints it.</summary>
    public string State { get; init; } = "";

    /// <summary>Whether the node is in standby because of a failure with on-fail=standby.</summary>
    public bool StandbyOnFail { get; init; }

    /// <summary>How many instances are active there.</summary>
    public int ResourcesRunning { get; init; }

    /// <summary>The names of the resources in the node's operation history, in the order recorded.</summary>
    public IReadOnlyList<string> History { get; init; } = [];
}

/// <summary>A resource: a primitive, or a group, clone or bundle with its members.</summary>
/// <param name="Kind">primitive, group, clone, bundle.</param>
/// <param name="Agent">CLASS:PROVIDER:TYPE of a primitive.</param>
/// <param name="On">Where a primitive is active, and in which role.</param>
public sealed record ResourceView(
    string Id, string Kind, string Agent, IReadOnlyList<(NodeView Node, string Role)> On, bool Disabled, bool Managed,
        bool Maintenance,
    bool Failed, bool Blocked, bool Promotable, bool Unique, IReadOnlyList<ResourceView> Children)
{
    /// <summary>Its id in the configuration, without the number of a clone's instance.</summary>
    public string Name => ResourceIds.WithoutInstance(Id);

    /// <summary>No longer configured, yet active.</summary>
    public bool Removed { get; init; }

    /// <summary>Whether the resource failed and the configuration says to ignore that.</summary>
    public bool FailureIgnored { get; init; }

    /// <summary>The pending operation, or null if there is none.</summary>
    public string? PendingTask { get; init; }

    /// <summary>The configured target-role.</summary>
    public string? TargetRole { get; init; }

    /// <summary>Started, Stopped, Promoted, Unpromoted.</summary>
    public string Role
    {
        get
        {
            if (On.Count == 0)
            {
                return "Stopped";
            }

            if (On.Any(o => o.Role == "Promoted"))
            {
                return "Promoted";
            }

            return On[0].Role;
        }
    }

    /// <summary>Whether the resource and all its members are active.</summary>
    public bool IsFullyActive => Kind == "primitive" ? On.Count > 0 : Children.All(c => c.IsFullyActive);

    /// <summary>Returns the resource itself if it is a primitive, and otherwise all primitives inside it.</summary>
    public IEnumerable<ResourceView> Primitives()
    {
        if (Kind == "primitive")
        {
            return [this];
        }

        return Children.SelectMany(c => c.Primitives());
    }
}

/// <summary>A recorded operation.</summary>
/// <param name="Interval">Milliseconds.</param>
/// <param name="ExecTime">Milliseconds.</param>
/// <param name="QueueTime">Milliseconds.</param>
public sealed record OperationView(
    string Node, string Resource, string Task, long Interval, int CallId, int Rc, int TargetRc, int OpStatus,
        string ExitReason,
    DateTimeOffset LastChange, long ExecTime, long QueueTime, string Key)
{
    /// <summary>Whether the history records the operation's duration.</summary>
    public bool HasTimes { get; init; } = true;
}
