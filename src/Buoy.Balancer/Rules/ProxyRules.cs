using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Rules;

/// <summary>use_backend: a fixed backend, or a name made at run time.</summary>
internal sealed class BackendRule(string name, IFormatString? format, Condition? condition, SourcePlace place)
{
    public string Name { get; } = name;

    /// <summary>Null where the name is fixed.</summary>
    public IFormatString? Format { get; } = format;

    public Condition? Condition { get; } = condition;

    public SourcePlace Place { get; } = place;

    /// <summary>Index of the proxy, -1 for a name made at run time.</summary>
    public int Backend { get; set; } = -1;
}

/// <summary>use-server: a fixed server, or a name made at run time.</summary>
internal sealed class ServerRule(string name, IFormatString? format, Condition? condition, SourcePlace place)
{
    public string Name { get; } = name;

    public IFormatString? Format { get; } = format;

    public Condition? Condition { get; } = condition;

    public SourcePlace Place { get; } = place;

    /// <summary>Index of the server, -1 for a name made at run time.</summary>
    public int Server { get; set; } = -1;
}

/// <summary>
/// A capture slot, for a header or, if the header is null, declared for actions. The length is in bytes.
/// </summary>
internal sealed record CaptureSlot(string? Header, int Length);

/// <summary>
/// All rules of one section in the order in which they run, those of its defaults first. A <see cref="ProxyConfig"/>
/// without rules has null instead, so that it pays no cost for them.
/// </summary>
internal sealed class ProxyRules
{
    public RuleList Connection { get; init; } = RuleList.Empty;

    public RuleList Session { get; init; } = RuleList.Empty;

    public RuleList Content { get; init; } = RuleList.Empty;

    public RuleList ResponseContent { get; init; } = RuleList.Empty;

    /// <summary>The <c>tcp-request inspect-delay</c> in ms, or 0 for none.</summary>
    public int InspectDelay { get; init; }

    public int ResponseInspectDelay { get; init; }

    public RuleList Request { get; init; } = RuleList.Empty;

    public RuleList StatsRequest { get; init; } = RuleList.Empty;

    public RuleList Redirect { get; init; } = RuleList.Empty;

    /// <summary>Hidden rules that prepare a request for this backend's servers, after all others.</summary>
    public RuleList BeforeServer { get; init; } = RuleList.Empty;

    public RuleList Response { get; init; } = RuleList.Empty;

    public RuleList AfterResponse { get; init; } = RuleList.Empty;

    /// <summary>
    /// The actions of the section's filters, indexed by <see cref="StreamEvent"/>. Null if there are none.
    /// </summary>
    public RuleList[]? Events { get; init; }

    public BackendRule[] Backends { get; init; } = [];

    /// <summary>The conditions of <see cref="Backends"/>, compiled.</summary>
    public ConditionIndex? BackendIndex { get; init; }

    public ServerRule[] Servers { get; init; } = [];

    public PersistRule[] Persists { get; init; } = [];

    public Condition[] MonitorFail { get; init; } = [];

    public Condition[] StatsAdmin { get; init; } = [];

    /// <summary>balance hash: the key by which a server is chosen.</summary>
    public SampleExpression? HashKey { get; init; }

    public byte[]? MonitorUri { get; init; }

    public CaptureSlot[] RequestCaptures { get; init; } = [];

    public CaptureSlot[] ResponseCaptures { get; init; } = [];

    /// <summary>
    /// The slot of <c>capture cookie</c>. Its Header holds the prefix that the cookie's <c>name=</c> must start with.
    /// </summary>
    public CaptureSlot? Cookie { get; init; }

    /// <summary>The replies of errorfile, errorloc, http-error and errorfiles, by status code.</summary>
    public IReadOnlyDictionary<int, Rules.Reply> Errors { get; init; } = new Dictionary<int, Rules.Reply>();
}
