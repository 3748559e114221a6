using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>The state that the rules of all sections share while a configuration is parsed.</summary>
internal sealed class RuleState
{
    /// <summary>
    /// Arguments of fetches and converters that name a section, and are resolved after the last section.
    /// </summary>
    public List<PendingArgument> Pending { get; } = [];

    /// <summary>
    /// The stick tables of peers sections, with their full names. Their indexes follow those of the proxies.
    /// </summary>
    public IReadOnlyList<(string Name, StickTables.StickTableConfig Table)> PeerTables { get; set; } = [];

    /// <summary>
    /// Finds the stick table of a proxy or a peers section by name. The index is -1 if there is none.
    /// </summary>
    /// <param name="proxies">All proxies. The list must be complete, because the first call caches it.</param>
    /// <param name="name">The name of a proxy, or SECTION/TABLE.</param>
    public (int Index, StickTables.StickTableConfig? Table) FindTable(IReadOnlyList<ProxyBuilder> proxies, string name)
    {
        if (_tables is null)
        {
            _tables = new(StringComparer.Ordinal);
            foreach (var p in proxies.Where(p => p.StickTable is not null))
            {
                _tables.TryAdd(p.Name, (p.Index, p.StickTable));
            }

            for (int i = 0; i < PeerTables.Count; i++)
            {
                _tables.TryAdd(PeerTables[i].Name, (proxies.Count + i, PeerTables[i].Table));
            }
        }

        return _tables.TryGetValue(name, out var found) ? found : (-1, null);
    }

    private Dictionary<string, (int Index, StickTables.StickTableConfig? Table)>? _tables;

    /// <summary>
    /// For each defaults section with rules, whether frontends or backends inherit from it. All proxies that inherit
    /// from one section must be of the same kind.
    /// </summary>
    public Dictionary<ProxySettings, ProxyKind> DefaultsUsers { get; } = [];

    /// <summary>True once the global <c>expose-experimental-directives</c> has been read.</summary>
    public bool Experimental { get; set; }

    /// <summary>global set-var and set-var-fmt, in order.</summary>
    public List<Rule> Variables { get; } = [];

    /// <summary>http-errors sections by name.</summary>
    public Dictionary<string, Dictionary<int, Reply>> ErrorGroups { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Lookups of names that actions refer to, run after the last section. Each returns an error message if the name
    /// does not exist, or null.
    /// </summary>
    public List<Func<IReadOnlyList<ProxyBuilder>, string?>> Later { get; } = [];
}

/// <summary>A reference of a section to an http-errors section: all its pages, or those of some codes.</summary>
internal sealed record ErrorGroupReference(string Name, IReadOnlyList<int> Codes, SourcePlace Place)
{
    /// <summary>
    /// Status codes to which the reference does not apply, because a later line or the section itself defines their
    /// page.
    /// </summary>
    public IReadOnlyList<int> Replaced { get; init; } = [];

    public bool Concerns(int status) => (Codes.Count == 0 || Codes.Contains(status)) && !Replaced.Contains(status);
}

/// <summary>
/// The rules of one section while it is parsed. They start as a copy of those in its named defaults section.
/// </summary>
internal sealed class RuleSettings
{
    /// <summary>ACLs by name.</summary>
    public Dictionary<string, Acl> Acls { get; } = new(StringComparer.Ordinal);

    public List<Rule> Connection { get; private set; } = [];

    public List<Rule> Session { get; private set; } = [];

    public List<Rule> Content { get; private set; } = [];

    public List<Rule> ResponseContent { get; private set; } = [];

    public int InspectDelay { get; set; }

    public int ResponseInspectDelay { get; set; }

    public List<Rule> Request { get; private set; } = [];

    /// <summary>The <c>stats http-request</c> rules.</summary>
    public List<Rule> StatsRequest { get; private set; } = [];

    public List<Rule> Redirect { get; private set; } = [];

    public List<Rule> BeforeServer { get; } = [];

    public List<(StreamEvent Event, Rule Rule)> Events { get; } = [];

    public List<Rule> Response { get; private set; } = [];

    public List<Rule> AfterResponse { get; private set; } = [];

    public List<BackendRule> Backends { get; private set; } = [];

    public List<ServerRule> Servers { get; private set; } = [];

    /// <summary>The force-persist and ignore-persist rules. They are not inherited from defaults.</summary>
    public List<PersistRule> Persists { get; } = [];

    public List<Condition> MonitorFail { get; private set; } = [];

    /// <summary>The conditions of <c>stats admin</c> that depend on the request.</summary>
    public List<Condition> StatsAdmin { get; private set; } = [];

    /// <summary>The <c>stick</c> rules. They are not inherited from defaults.</summary>
    public List<StickRule> Sticks { get; } = [];

    /// <summary>The expression of <c>balance hash</c>.</summary>
    public SampleExpression? HashKey { get; set; }

    public string? MonitorUri { get; set; }

    /// <summary>True if there is a switch-mode rule, so that HTTP rules make sense in a TCP frontend.</summary>
    public bool SwitchesMode { get; set; }

    /// <summary>
    /// The setting of <c>capture cookie</c>: the prefix of the cookie's name, and how many bytes of the name=value pair
    /// are kept.
    /// </summary>
    public CaptureSlot? Cookie { get; set; }

    public List<CaptureSlot> RequestCaptures { get; private set; } = [];

    public List<CaptureSlot> ResponseCaptures { get; private set; } = [];

    public Dictionary<int, Reply> Errors { get; private set; } = [];

    public List<ErrorGroupReference> ErrorGroups { get; private set; } = [];

    /// <summary>Discards all earlier pages for a status code. Called when a line defines a new one.</summary>
    public void ReplaceError(int status)
    {
        Errors.Remove(status);
        ErrorGroups = ErrorGroups.ConvertAll(g => g with { Replaced = [.. g.Replaced, status] });
    }

    /// <summary>
    /// True if there are TCP or HTTP rules. They restrict which proxies may inherit from a defaults section.
    /// </summary>
    public bool HasRules => Connection.Count + Session.Count + Content.Count + ResponseContent.Count + Request.Count
        + Response.Count + AfterResponse.Count > 0;

    /// <summary>True if there is any rule or setting that must be evaluated for the section's traffic.</summary>
    public bool Any
    {
        get
        {
            int entries = Connection.Count + Session.Count + Content.Count + ResponseContent.Count + Request.Count
                + Redirect.Count + StatsRequest.Count + Response.Count + AfterResponse.Count + Backends.Count
                + Servers.Count + Persists.Count + MonitorFail.Count + StatsAdmin.Count + RequestCaptures.Count
                + ResponseCaptures.Count + Errors.Count;
            if (entries > 0 || MonitorUri is not null || InspectDelay > 0 || ResponseInspectDelay > 0)
            {
                return true;
            }

            return Sticks.Exists(s => !s.Plain)
                || Cookie is not null
                || HashKey is not null
                || BeforeServer.Count + Events.Count > 0;
        }
    }

    /// <summary>Copies what a section inherits from its defaults: the rules, but not the ACLs.</summary>
    public RuleSettings Copy() => new()
    {
        Connection = [.. Connection], Session = [.. Session], Content = [.. Content],
        ResponseContent = [.. ResponseContent],
        InspectDelay = InspectDelay, ResponseInspectDelay = ResponseInspectDelay, Request = [.. Request],
        StatsRequest = [.. StatsRequest],
        Redirect = [.. Redirect], Response = [.. Response], AfterResponse = [.. AfterResponse],
        Backends = [.. Backends],
        Servers = [.. Servers], MonitorFail = [.. MonitorFail], StatsAdmin = [.. StatsAdmin], HashKey = HashKey,
        MonitorUri = MonitorUri,
        SwitchesMode = SwitchesMode, Cookie = Cookie,
        RequestCaptures = [.. RequestCaptures], ResponseCaptures = [.. ResponseCaptures], Errors = new(Errors),
        ErrorGroups = [.. ErrorGroups],
    };

    /// <param name="filtered">True if responses must be inspected even if there are no rules.</param>
    public ProxyRules? Build(bool filtered)
    {
        if (!Any && !filtered)
        {
            return null;
        }

        return new ProxyRules
        {
            Connection = new(Connection), Session = new(Session), Content = new(Content),
            ResponseContent = new(ResponseContent),
            InspectDelay = InspectDelay, ResponseInspectDelay = ResponseInspectDelay, Request = new(Request),
            StatsRequest = new(StatsRequest),
            Redirect = new(Redirect), Response = new(Response), AfterResponse = new(AfterResponse),
            Backends = [.. Backends], BackendIndex = ConditionIndex.Of([.. Backends.Select(static r => r.Condition)]),
            Servers = [.. Servers], MonitorFail = [.. MonitorFail], StatsAdmin = [.. StatsAdmin], HashKey = HashKey,
            Cookie = Cookie,
            Persists = [.. Persists],
            MonitorUri = MonitorUri is null ? null : ByteText.Bytes(MonitorUri),
            RequestCaptures = [.. RequestCaptures], ResponseCaptures = [.. ResponseCaptures], Errors = Errors,
            BeforeServer = new(BeforeServer),
            Events = Events.Count == 0 ? null : Array.ConvertAll(Enum.GetValues<StreamEvent>(),
                one => new RuleList([.. Events.Where(e => e.Event == one).Select(static e => e.Rule)])),
        };
    }
}
