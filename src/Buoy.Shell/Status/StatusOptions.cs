using Buoy.Control;

namespace Buoy.Shell.Status;

/// <summary>Parts of a status (crm_mon --include, --exclude).</summary>
[Flags]
public enum StatusParts
{
    None = 0,
    Stack = 1,
    Dc = 2,
    Times = 4,
    Counts = 8,
    Maintenance = 16,
    Options = 32,
    Nodes = 64,
    Resources = 128,
    Attributes = 256,
    FailCounts = 512,
    Operations = 1024,
    Failures = 2048,
    Fencing = 4096,
    Tickets = 8192,
    Bans = 16384,

    /// <summary>The header.</summary>
    Summary = Stack | Dc | Times | Counts | Maintenance,

    /// <summary>The parts that are shown by default.</summary>
    Default = Summary | Nodes | Resources | Failures | Fencing,

    /// <summary>All parts except the options, which are shown only when requested by name.</summary>
    All = Default | Attributes | FailCounts | Operations | Tickets | Bans,
}

/// <summary>Selects which parts of the status are shown, and how (crm_mon(8)'s display options).</summary>
public sealed record StatusOptions
{
    public StatusParts Parts { get; init; } = StatusParts.Default;

    public bool Inactive { get; init; }

    public bool GroupByNode { get; init; }

    /// <summary>Whether operations are shown with their timing.</summary>
    public bool Timing { get; init; }

    /// <summary>Whether the status comes from a running daemon.</summary>
    public bool Live { get; init; } = true;

    /// <summary>Whether resources are counted by agent and node instead of being listed.</summary>
    public bool Brief { get; init; }

    /// <summary>Whether node ids, every clone instance and the full details of each failure are shown.</summary>
    public bool Detail { get; init; }

    /// <summary>If set, the status is limited to this node.</summary>
    public string? Node { get; init; }

    /// <summary>If set, the status is limited to this resource.</summary>
    public string? Resource { get; init; }

    /// <summary>Only bans whose id starts with this prefix are shown.</summary>
    public string BanPrefix { get; init; } = "";

    /// <summary>
    /// The fencing actions, newest first. Only a running cluster has them, because the CIB does not store them.
    /// </summary>
    public IReadOnlyList<FencingReport> Fencings { get; init; } = [];

    /// <summary>
    /// The level of --fence-history: 0 shows nothing, 1 shows failed and pending actions, 2 and 3 show all.
    /// </summary>
    public int FencingLevel { get; init; } = 1;

    public bool Has(StatusParts part) => (Parts & part) != 0;
}
