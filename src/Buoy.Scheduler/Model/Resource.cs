using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Placement;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Model;

internal enum ResourceKind
{
    Leaf,
    Group,
    Clone,
    Bundle,
}

internal enum Requirement
{
    Nothing,
    Quorum,
    Fencing,
    Unfencing,
}

internal enum MultipleActive
{
    StopStart,
    StopOnly,
    StopUnexpected,
    Block,
}

/// <summary>
/// One copy of a bundle: its container, and what comes with that (scheduler.md, "Remote nodes and bundles").
/// </summary>
internal sealed record BundleReplica(
    int Number, Resource Container, Resource? Address, Resource? Connection, string? Ip)
{
    /// <summary>The resource inside the container, or null if the bundle has none.</summary>
    public Resource? Child { get; set; }

    /// <summary>The parts in the order in which people read them.</summary>
    public IEnumerable<Resource> Parts => new[] { Address, Container, Connection, Child }.OfType<Resource>();
}

/// <summary>The settings and replicas of a bundle.</summary>
internal sealed class BundleOptions
{
    public required string Image { get; init; }
    public required int PerHost { get; init; }
    public List<BundleReplica> Replicas { get; } = [];

    /// <summary>The clone of what runs inside; null where nothing is configured.</summary>
    public Resource? Inner { get; set; }

    public BundleReplica? On(Node guest) => Replicas.Find(r => r.Connection?.Connects == guest);
}

/// <summary>Clone options (scheduler.md, "Resources").</summary>
internal sealed class CloneOptions
{
    public int Max { get; init; }
    public int NodeMax { get; init; }
    public int Min { get; init; }
    public bool Ordered { get; init; }
    public bool Interleave { get; init; }
    public bool Notify { get; init; }
    public bool Promotable { get; init; }
    public int PromotedMax { get; init; }
    public int PromotedNodeMax { get; init; }
}

/// <summary>
/// A probe whose result says that the resource cannot run there. The status shows it only where it was recorded under
/// the resource's own id, without an instance's number.
/// </summary>
internal readonly record struct MaskedProbe(int Rc, bool Shown);

/// <summary>
/// A resource: a leaf (primitive), a group, or a clone, with what the run finds out and decides about it.
/// </summary>
internal sealed class Resource(string id, string xmlId, ResourceKind kind, Resource? parent)
{
    /// <summary>Id with instance number.</summary>
    public string Id { get; } = id;

    /// <summary>Id in the configuration.</summary>
    public string XmlId { get; } = xmlId;
    public ResourceKind Kind { get; } = kind;
    public Resource? Parent { get; } = parent;
    public List<Resource> Children { get; } = [];

    /// <summary>The id that the history uses, where it differs from <see cref="Id"/>.</summary>
    public string? HistoryId { get; set; }
    public string Class { get; init; } = "";
    public string? Provider { get; init; }
    public string Type { get; init; } = "";
    public required Dictionary<string, string> Meta { get; init; }
    public OperationTable Operations { get; init; } = OperationTable.Empty;
    public ParameterSource Parameters { get; init; } = ParameterSource.None;
    public CloneOptions? Clone { get; init; }
    public BundleOptions? Bundle { get; init; }

    /// <summary>For an ocf:pacemaker:remote resource: the node that it connects to.</summary>
    public Node? Connects { get; set; }

    /// <summary>The resource in which this one runs. This one starts after it, and stops with it.</summary>
    public Resource? Container { get; set; }
    public List<Resource> Contents => field ??= [];

    /// <summary>The guest node whose virtual machine or container this resource is.</summary>
    public Node? Guest => Contents.Find(c => c.Connects is not null)?.Connects;

    // Options
    public int ConfiguredPriority { get; set; }

    /// <summary>
    /// Decides which resource is assigned first. It is the configured priority, or the promotion score while the roles
    /// of a promotable clone's instances are decided.
    /// </summary>
    public int Priority { get; set; }
    public int Stickiness { get; init; }
    public bool Critical { get; init; } = true;
    public bool Unique { get; init; }
    public bool Ordered { get; init; } = true;
    public bool Collocated { get; init; } = true;

    /// <summary>Tickets without which it cannot be promoted.</summary>
    public List<Ticket> PromotionTickets => field ??= [];
    public bool AllowMigrate { get; set; }
    public bool AllowUnhealthy { get; init; }
    public Requirement Requires { get; init; }
    /// <summary>The configured target-role, or null if none is set.</summary>
    public ResourceRole? TargetRole { get; set; }
    public int MigrationThreshold { get; init; } = Score.Infinity;

    /// <summary>The seconds after which failures expire. With 0 they never do.</summary>
    public long FailureTimeout { get; init; }

    /// <summary>
    /// For a remote connection: whether it is retried after a failure only when its reconnect interval has passed.
    /// </summary>
    public bool ReconnectInterval { get; init; }

    /// <summary>Whether the connection has failed and its reconnect interval has not passed yet.</summary>
    public bool WaitsToReconnect { get; set; }
    public MultipleActive MultipleActive { get; init; }
    public Dictionary<string, int> Utilization { get => field ??= []; set; }

    // State
    public bool Managed { get; set; } = true;
    public bool Maintenance { get; set; }
    public bool Blocked { get; set; }
    public bool Failed { get; set; }
    public bool FailureIgnored { get; set; }
    public bool Removed { get; set; }
    public bool StartPending { get; set; }

    /// <summary>Whether the resource has failed and the recovery is only a demotion.</summary>
    public bool FailedByDemote { get; set; }
    public ResourceRole Role { get; set; } = ResourceRole.Stopped;
    public ResourceRole NextRole { get; set; } = ResourceRole.Unknown;
    public List<Node> ActiveOn { get; } = [];
    public NodeSet KnownOn { get; } = new();
    public Dictionary<Node, MaskedProbe> MaskedProbes => field ??= [];
    public List<Node> DanglingSources => field ??= [];
    public Node? PartialSource { get; set; }
    public Node? PartialTarget { get; set; }

    /// <summary>
    /// The node to which a shutdown lock ties the resource, because that node was shut down cleanly while the resource
    /// ran there. <see cref="LockTime"/> is the time of that, in epoch seconds.
    /// </summary>
    public Node? LockedTo { get; set; }
    public long LockTime { get; set; }
    public Node? PendingNode { get; set; }
    public string? PendingTask { get; set; }

    // Placement
    public ScoreTable Scores { get; set; } = null!;
    public Dictionary<Node, Discovery> DiscoveryModes => field ??= [];
    public bool ExclusiveDiscovery { get; set; }
    public List<Colocation> With => field ??= [];
    public List<Colocation> WithThis => field ??= [];
    public Node? Assigned { get; set; }
    public bool IsAssigned { get; set; }
    public bool IsAssigning { get; set; }
    public bool IsMerging { get; set; }

    /// <summary>For a promotable clone: whether the nodes are chosen, but the roles are not yet.</summary>
    public bool IsDecidingRoles { get; set; }
    /// <summary>For a clone: whether an earlier run found that none of its planned starts can happen.</summary>
    public bool StartsNothing { get; set; }

    public int AssignmentValue { get; set; }

    // Actions, in the order of creation
    public List<PlannedAction> Actions { get; } = [];

    /// <summary>The resource's identity in the graph, which all its actions share.</summary>
    public GraphResource? InGraph { get; set; }

    /// <summary>For a clone with notifications: the pseudo actions around its tasks.</summary>
    public List<NotifyEvents> Notifications => field ??= [];

    public NotifyEvents? Notified(string task) => Notifications.Find(n => n.Task == task);

    public bool IsLeaf => Kind == ResourceKind.Leaf;
    public bool IsFenceDevice => Class == "stonith";

    /// <summary>The outermost resource; a bundle does not count for what is inside it.</summary>
    public Resource Top
    {
        get
        {
            Resource r = this;
            while (r.Parent is { Kind: not ResourceKind.Bundle } parent)
            {
                r = parent;
            }

            return r;
        }
    }

    public bool IsPromotable => Top.Clone is { Promotable: true };
    public bool InGroup => Parent?.Kind == ResourceKind.Group;
    public bool IsInstance => Parent?.Kind == ResourceKind.Clone;

    /// <summary>The name in fail counts, history and output.</summary>
    public string HistoryName => HistoryId ?? Id;

    /// <summary>The id that people see. It has no instance number unless the clone is globally unique.</summary>
    public string DisplayId
    {
        get
        {
            if (Unique || IsLeafOfUnique)
            {
                return Id;
            }

            if (IsInClone)
            {
                return XmlId;
            }

            return Id;
        }
    }

    public bool IsInClone => Top.Kind == ResourceKind.Clone;

    /// <summary>The bundle that it is a part of.</summary>
    public Resource? InBundle => Top.Parent;

    /// <summary>For a clone or bundle: the instances or containers that are spread over the nodes.</summary>
    public IEnumerable<Resource> Instances
    {
        get
        {
            if (Bundle is { } bundle)
            {
                return bundle.Replicas.Select(r => r.Container);
            }

            return Children;
        }
    }

    /// <summary>The clone or bundle whose instance it is, or is in.</summary>
    public Resource? Collection => InBundle ?? (IsInClone ? Top : null);

    public bool IsLeafOfUnique => Top is { Kind: ResourceKind.Clone, Unique: true };

    /// <summary>Returns all primitives below this resource, or the resource itself if it is one.</summary>
    public IEnumerable<Resource> Leafs() => IsLeaf ? [this] : Children.SelectMany(c => c.Leafs());

    public bool HasAncestor(Resource other)
    {
        for (Resource? r = this; r is not null; r = r.Parent)
        {
            if (r == other)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Nodes where it, or a part of it, is active.</summary>
    public IEnumerable<Node> ActiveNodes() =>
        IsLeaf ? ActiveOn : Children.SelectMany(c => c.ActiveNodes()).Distinct();

    /// <summary>Where it is active now, for decisions (scheduler.md, "Activity").</summary>
    public Node? CurrentNode
    {
        get
        {
            if (!IsLeaf)
            {
                return Children.Select(c => c.CurrentNode).FirstOrDefault(n => n is not null);
            }

            if (PartialSource is not null && ActiveOn.Contains(PartialSource))
            {
                return PartialSource;
            }

            if (Requires < Requirement.Fencing)
            {
                return ActiveOn.FirstOrDefault(n => n.Online && !n.Unclean) ?? ActiveOn.FirstOrDefault();
            }

            return ActiveOn.FirstOrDefault();
        }
    }

    public ResourceRole CurrentRole()
    {
        if (IsLeaf)
        {
            return Role;
        }

        return Children.Select(c => c.CurrentRole()).DefaultIfEmpty(ResourceRole.Unknown).Max();
    }

    public ResourceRole PlannedRole()
    {
        if (IsLeaf)
        {
            return NextRole;
        }

        return Children.Select(c => c.PlannedRole()).DefaultIfEmpty(ResourceRole.Unknown).Max();
    }

    public override string ToString() => Id;
}

internal enum Discovery
{
    Always,
    Never,
    Exclusive,
}
