using System.Xml.Linq;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Output;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler;

/// <summary>A node as displays show it.</summary>
public sealed record NodeStatus(
    string Id, string Name, string Kind, bool Online, bool Standby, bool StandbyOnFail, bool Maintenance, bool Pending,
    bool Unclean, bool ShuttingDown, bool IsDc, int ResourcesRunning)
{
    /// <summary>The words of crm_mon, such as "online" or "standby (with active resources)".</summary>
    public string StateText { get; init; } = "";

    /// <summary>Configured and transient attributes.</summary>
    public IReadOnlyDictionary<string, string> Attributes { get; init; } = new Dictionary<string, string>();
}

/// <summary>A resource as displays show it.</summary>
public sealed record ResourceStatus(
    string Id, string Kind, ResourceRole Role, IReadOnlyList<string> ActiveOn, bool Managed, bool Maintenance,
    bool Blocked,
    bool Failed, bool FailureIgnored, bool Removed)
{
    /// <summary>The class:provider:type of a primitive.</summary>
    public string? Agent { get; init; }

    /// <summary>The configured target-role, or null if none is set.</summary>
    public string? TargetRole { get; init; }

    /// <summary>The name of a start or other operation that is under way.</summary>
    public string? Pending { get; init; }
    public bool Promotable { get; init; }
    public bool Unique { get; init; }
    public IReadOnlyList<ResourceStatus> Children { get; init; } = [];
}

/// <summary>An operation that failed, as the history records it.</summary>
/// <param name="Key">RSC_TASK_INTERVALMS.</param>
/// <param name="LastRcChange">Epoch seconds, 0 if not recorded.</param>
/// <param name="ExecTimeMs">How long it ran.</param>
public sealed record FailedAction(
    string Key, string Resource, string Task, long IntervalMs, string Node, int Rc, int Status, int CallId,
    string ExitReason,
    long LastRcChange, long ExecTimeMs)
{
    /// <summary>Text of the return code, such as "Error occurred".</summary>
    public string RcText => StatusText.RcText(Rc);
}

/// <summary>The unpacked state of a cluster, for displays: what is where, before any decision.</summary>
public sealed class ClusterStatus
{
    private ClusterStatus(Cluster cluster) => Cluster = cluster;

    internal Cluster Cluster { get; }

    /// <summary>The nodes, in the order of the scheduler's list.</summary>
    public IReadOnlyList<NodeStatus> Nodes => field ??= [.. Cluster.Nodes.Select(NodeOf)];

    /// <summary>The top-level resources in the order of the scheduler's list, each with its children.</summary>
    public IReadOnlyList<ResourceStatus> Resources => field ??= [.. Cluster.Resources.Select(ResourceOf)];
    public IReadOnlyList<FailedAction> FailedActions => field ??= [.. Cluster.Failures.Select(FailureOf)];
    public bool HasQuorum => Cluster.HasQuorum;
    public bool IgnoresQuorum => Cluster.Options.Quorum == QuorumPolicy.Ignore;
    public bool MaintenanceMode => Cluster.Options.MaintenanceMode;
    public bool FencingEnabled => Cluster.Options.FencingEnabled;
    public bool StopAllResources => Cluster.Options.StopAll;
    /// <summary>
    /// The number of resource instances. The next two count those that are disabled, and those that are blocked by
    /// failures.
    /// </summary>
    public int InstanceCount => Cluster.InstanceCount;
    public int DisabledCount => Cluster.DisabledCount;
    public int BlockedCount => Cluster.BlockedCount;

    /// <summary>Reads configuration and status at a time (which decides expiries).</summary>
    public static ClusterStatus Unpack(XElement cib, DateTimeOffset now) => Of(Run.Unpack(cib, now, null).Cluster);

    internal static ClusterStatus Of(Cluster cluster) => new(cluster);

    /// <summary>The ids of all primitives. Instances of clones have their numbers.</summary>
    public IEnumerable<string> InstanceIds => Cluster.Resources.SelectMany(r => r.Leafs())
        .Where(l => !l.Removed).Select(l => l.Id);

    /// <summary>Each primitive, without an instance's number, with each online node that runs it.</summary>
    public IEnumerable<(string Id, string Node)> Running => Cluster.AllLeafs()
        .SelectMany(l => l.ActiveOn.Where(n => n.Online), (l, n) => (l.XmlId, n.Name));

    /// <summary>
    /// Returns the numbered id of the clone instance that is active on a node, or the id itself if none is.
    /// </summary>
    public string InstanceName(string id, string node) => Cluster.Resources.SelectMany(r => r.Leafs())
        .FirstOrDefault(l => l.DisplayId == id && l.ActiveOn.Any(n => n.Name == node))?.Id ?? id;

    private static NodeStatus NodeOf(Node n) => new(
        n.Id, n.Name, n.Kind.ToString().ToLowerInvariant(), n.Online, n.Standby, n.StandbyOnFail, n.Maintenance,
        n.Pending,
        n.Unclean, n.ShuttingDown, n.IsDc, n.Active.Count)
    {
        StateText = StatusText.StateOf(n),
        Attributes = n.Attributes,
    };

    private static ResourceStatus ResourceOf(Resource r)
    {
        string id = r.IsLeaf ? r.DisplayId : r.Id;
        ResourceRole role = r.CurrentRole() is ResourceRole.Unknown ? ResourceRole.Stopped : r.CurrentRole();
        return new(
            id, r.Kind.ToString().ToLowerInvariant(), role, [.. r.ActiveNodes().Select(n => n.Name)], r.Managed,
            r.Maintenance, r.Blocked, r.Failed, r.FailureIgnored, r.Removed)
        {
            Agent = r.IsLeaf ? AgentOf(r) : null,
            TargetRole = r.Meta.GetValueOrDefault("target-role"),
            Pending = r.PendingTask,
            Promotable = r.Clone?.Promotable ?? false,
            Unique = r.Kind == ResourceKind.Clone && r.Unique,
            Children = [.. r.Children.Select(ResourceOf)],
        };
    }

    private static string AgentOf(Resource leaf)
    {
        string? provider = leaf.Class == "ocf" ? leaf.Provider : null;
        return string.Join(':', new[] { leaf.Class, provider, leaf.Type }.OfType<string>());
    }

    private static FailedAction FailureOf(FailureRecord f) => new(
        f.Entry.Key, f.Resource.DisplayId, f.Entry.Task, f.Entry.IntervalMs, f.Node.Name, f.Entry.Rc,
        (int)f.Entry.Status,
        f.Entry.CallId, f.Entry.ExitReason, f.Entry.LastRcChange, f.Entry.ExecTimeMs);
}
