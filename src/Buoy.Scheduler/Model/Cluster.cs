using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Model;

/// <summary>The working set of one run: everything unpacked, and everything decided so far.</summary>
internal sealed class Cluster(ClusterOptions options, DateTimeOffset now)
{
    private readonly Dictionary<string, Resource> _byId = new(StringComparer.Ordinal);
    private DateTimeOffset? _recheckBy;
    private HashSet<string>? _historyIds;

    public ClusterOptions Options { get; } = options;
    public DateTimeOffset Now { get; } = now;
    public bool HasQuorum { get; set; }
    public string? DcId { get; init; }

    /// <summary>The CIB is a copy whose secrets may be hidden.</summary>
    public bool Sanitized { get; init; }

    /// <summary>Why nodes have their scores. Null unless an explanation was requested.</summary>
    public PlacementNotes? Notes { get; init; }
    public string FeatureSet { get; init; } = "";

    /// <summary>The nodes, sorted by name.</summary>
    public List<Node> Nodes { get; } = [];

    /// <summary>The top-level resources, sorted by priority.</summary>
    public List<Resource> Resources { get; } = [];

    /// <summary>Tags and templates: id → ids of the resources they stand for.</summary>
    public Dictionary<string, List<string>> Tags { get; } = new(StringComparer.Ordinal);
    public Dictionary<string, List<string>> Templates { get; } = new(StringComparer.Ordinal);
    public Dictionary<string, Ticket> Tickets { get; } = new(StringComparer.Ordinal);
    public List<Colocation> Colocations { get; } = [];
    public List<PendingOrder> Orders { get; } = [];
    public List<PlannedAction> Actions { get; } = [];
    public ScoreLog Scores { get; } = new();
    public List<string> Problems { get; } = [];
    public List<History> Histories { get; } = [];
    public List<FailureRecord> Failures { get; } = [];

    /// <summary>A fence device or a watchdog is there.</summary>
    public bool HasFenceDevice { get; set; }
    public bool NeedsUnfencing { get; set; }
    public int DisabledCount { get; set; }
    public int BlockedCount { get; set; }
    public int InstanceCount { get; set; }
    public bool FencingOn => Options.FencingEnabled;
    public DateTimeOffset? RecheckBy => _recheckBy;

    public void RecheckAt(DateTimeOffset when)
    {
        if (when > Now && (_recheckBy is null || when < _recheckBy))
        {
            _recheckBy = when;
        }
    }

    public Node? NodeByName(string? name)
    {
        if (name is null)
        {
            return null;
        }

        return Nodes.Find(n => string.Equals(n.Name, name, StringComparison.OrdinalIgnoreCase));
    }

    public Node? NodeById(string? id) => id is null ? null : Nodes.Find(n => n.Id == id);

    public void Register(Resource resource)
    {
        _byId[resource.Id] = resource;
        foreach (Resource child in resource.Children)
        {
            Register(child);
        }
    }

    public Resource? Find(string? id) => id is null ? null : _byId.GetValueOrDefault(id);

    /// <summary>
    /// Returns the resource that an id in a constraint refers to. For a clone instance or a history id, that is the
    /// outermost resource.
    /// </summary>
    public Resource? FindForConstraint(string id)
    {
        if (Find(id) is { } exact)
        {
            return exact.IsInClone ? exact.Top : exact;
        }

        foreach (Resource resource in _byId.Values)
        {
            if (resource.HistoryId == id)
            {
                return resource.Top;
            }
        }

        return null;
    }

    /// <summary>Names that histories use for instances. Complete once the status was read.</summary>
    public HashSet<string> HistoryIds =>
        _historyIds ??= [.. AllLeafs().Select(l => l.HistoryId).OfType<string>()];

    public IEnumerable<Resource> AllLeafs() => AllResources().Where(r => r.IsLeaf);

    /// <summary>Returns all resources, each before its children.</summary>
    public List<Resource> AllResources()
    {
        var all = new List<Resource>(_byId.Count);
        Add(Resources);
        return all;

        void Add(List<Resource> some)
        {
            foreach (Resource resource in some)
            {
                all.Add(resource);
                Add(resource.Children);
            }
        }
    }
}

internal sealed class Ticket(string id)
{
    public string Id { get; } = id;
    public bool Granted { get; set; }
    public bool Standby { get; set; }
}

/// <summary>A recorded operation that failed (or came back degraded).</summary>
internal sealed record FailureRecord(Resource Resource, Node Node, HistoryEntry Entry, OpStatus Status);
