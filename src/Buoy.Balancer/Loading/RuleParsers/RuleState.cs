using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>What the rules of all sections share while a configuration is read.</summary>
internal sealed class RuleState
{
    /// <summary>Arguments of samples that name sections.</summary>
    public List<PendingArgument> Pending { get; } = [];

    /// <summary>Tables of peers sections by their full names; they are numbered behind the proxies.</summary>
    public IReadOnlyList<(string Name, StickTables.StickTableConfig Table)> PeerTables { get; set; } = [];

    /// <summary>The table of that name: of a proxy, or of a peers section. Index -1 = there is none.</summary>
    /// <param name="proxies">All sections: nothing is added to them any more.</param>
    /// <param name="name">Of a section, or SECTION/TABLE.</param>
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
    /// Defaults sections with rules, and the side of those that take them over: it is the same for all.
    /// </summary>
    public Dictionary<ProxySettings, ProxyKind> DefaultsUsers { get; } = [];

    /// <summary>global expose-experimental-directives was seen.</summary>
    public bool Experimental { get; set; }

    /// <summary>global set-var and set-var-fmt, in order.</summary>
    public List<Rule> Variables { get; } = [];

    /// <summary>http-errors sections by name.</summary>
    public Dictionary<string, Dictionary<int, Reply>> ErrorGroups { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Actions that name something; done when all sections are read. A message where it is not there.
    /// </summary>
    public List<Func<IReadOnlyList<ProxyBuilder>, string?>> Later { get; } = [];
}

/// <summary>A reference of a section to an http-errors section: all its pages, or those of some codes.</summary>
internal sealed record ErrorGroupReference(string Name, IReadOnlyList<int> Codes, SourcePlace Place)
{
    /// <summary>Codes that a later line of the section, or the section itself, has a page for.</summary>
    public IReadOnlyList<int> Replaced { get; init; } = [];

    public bool Concerns(int status) => (Codes.Count == 0 || Codes.Contains(status)) && !Replaced.Contains(status);
}

/// <summary>The rules of one section as they are read; copied from named defaults.</summary>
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

    /// <summary>stats http-request.</summary>
    public List<Rule> StatsRequest { get; private set; } = [];

    public List<Rule> Redirect { get; private set; } = [];

    public List<Rule> BeforeServer { get; } = [];

    public List<(StreamEvent Event, Rule Rule)> Events { get; } = [];

    public List<Rule> Response { get; private set; } = [];

    public List<Rule> AfterResponse { get; private set; } = [];

    public List<BackendRule> Backends { get; private set; } = [];

    public List<ServerRule> Servers { get; private set; } = [];

    /// <summary>They are not inherited.</summary>
    public List<PersistRule> Persists { get; } = [];

    public List<Condition> MonitorFail { get; private set; } = [];

    /// <summary>stats admin, where the request must be looked at.</summary>
    public List<Condition> StatsAdmin { get; private set; } = [];

    /// <summary>stick lines; they are not inherited.</summary>
    public List<StickRule> Sticks { get; } = [];

    /// <summary>balance hash.</summary>
    public SampleExpression? HashKey { get; set; }

    public string? MonitorUri { get; set; }

    /// <summary>There is a switch-mode rule: HTTP rules make sense in a TCP frontend.</summary>
    public bool SwitchesMode { get; set; }

    /// <summary>capture cookie: the beginning of a name, and how much of pair is kept.</summary>
    public CaptureSlot? Cookie { get; set; }

    public List<CaptureSlot> RequestCaptures { get; private set; } = [];

    public List<CaptureSlot> ResponseCaptures { get; private set; } = [];

    public Dictionary<int, Reply> Errors { get; private set; } = [];

    public List<ErrorGroupReference> ErrorGroups { get; private set; } = [];

    /// <summary>A line brings a page for the code: whatever named one before does not count any more.</summary>
    public void ReplaceError(int status)
    {
        Errors.Remove(status);
        ErrorGroups = ErrorGroups.ConvertAll(g => g with { Replaced = [.. g.Replaced, status] });
    }

    /// <summary>Are there TCP or HTTP rules? They limit who may inherit from a defaults section.</summary>
    public bool HasRules => Connection.Count + Session.Count + Content.Count + ResponseContent.Count + Request.Count
        + Response.Count + AfterResponse.Count > 0;

    /// <summary>Is there anything that must be looked at when traffic comes?</summary>
    public bool Any => Connection.Count + Session.Count + Content.Count + ResponseContent.Count + Request.Count
        + Redirect.Count + StatsRequest.Count
        + Response.Count + AfterResponse.Count + Backends.Count + Servers.Count + Persists.Count + MonitorFail.Count
        + StatsAdmin.Count + RequestCaptures.Count
        + ResponseCaptures.Count + Errors.Count > 0 || MonitorUri is not null || InspectDelay > 0
        || ResponseInspectDelay > 0
        || Sticks.Exists(s => !s.Plain)
        || Cookie is not null || HashKey is not null || BeforeServer.Count + Events.Count > 0;

    /// <summary>What a section takes over from its defaults: rules, but not their ACLs.</summary>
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

    /// <param name="filtered">Answers must be looked at whatever the rules are.</param>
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
