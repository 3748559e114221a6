namespace Buoy.Balancer.Metrics;

[Flags]
internal enum ScrapeScopes
{
    None = 0,
    Global = 1,
    Frontend = 2,
    Backend = 4,
    Server = 8,
    StickTable = 16,
    Listener = 32,
    Resolver = 64,
    OfHaproxy = 127,
    Own = 128,
}

/// <summary>
/// The selection that a scrape's query string makes with HAProxy's parameters <c>scope=</c>, <c>metrics=</c>,
/// <c>no-maint</c> and <c>extra-counters</c>. As in HAProxy, other parameters are ignored.
/// </summary>
internal sealed class ScrapeQuery
{
    /// <summary>The metrics that were named, and whether each is wanted. The last mention counts.</summary>
    private readonly Dictionary<string, bool> _named = [];
    private bool _wantsOnlyNamed;
    private ScrapeScopes? _scopes;

    public ScrapeScopes Scopes => _scopes ?? ScrapeScopes.OfHaproxy;

    public bool SkipsMaintenance { get; private set; }

    public bool HasExtraCounters { get; private set; }

    /// <summary>Returns null if a parameter lacks its value or names an unknown scope.</summary>
    public static ScrapeQuery? Parse(string target)
    {
        var query = new ScrapeQuery();
        string parameters = target.Split('?', 2) is [_, var rest] ? rest : "";
        if (!parameters.Split('&', StringSplitOptions.RemoveEmptyEntries).All(query.Take))
        {
            return null;
        }

        return query;
    }

    public bool Wants(string metric) => _named.GetValueOrDefault(metric, !_wantsOnlyNamed);

    private bool Take(string parameter)
    {
        switch (parameter.Split('=', 2).Select(Uri.UnescapeDataString).ToArray())
        {
            case ["scope", var scope]:
                return TakeScope(scope);
            case ["metrics", var names]:
                Array.ForEach(names.Split(',', StringSplitOptions.RemoveEmptyEntries), TakeMetric);
                return true;
            case ["scope" or "metrics"]:
                return false;
            case ["no-maint", ..]:
                SkipsMaintenance = true;
                return true;
            case ["extra-counters", ..]:
                HasExtraCounters = true;
                return true;
            default:
                return true;
        }
    }

    private void TakeMetric(string name)
    {
        bool isWanted = name[0] != '-';
        _named[isWanted ? name : name[1..]] = isWanted;
        _wantsOnlyNamed |= isWanted;
    }

    /// <summary>Adds a scope to the selection. An empty name clears the scopes selected so far.</summary>
    private bool TakeScope(string name)
    {
        ScrapeScopes? scope = name switch
        {
            "" => ScrapeScopes.None,
            "*" => ScrapeScopes.OfHaproxy,
            "global" => ScrapeScopes.Global,
            "frontend" => ScrapeScopes.Frontend,
            "backend" => ScrapeScopes.Backend,
            "server" => ScrapeScopes.Server,
            "sticktable" => ScrapeScopes.StickTable,
            "listener" => ScrapeScopes.Listener,
            "buoy" => ScrapeScopes.Own,
            "resolver" or "resolvers" => ScrapeScopes.Resolver,
            _ => null,
        };
        _scopes = name == "" ? ScrapeScopes.None : (_scopes ?? ScrapeScopes.None) | scope;
        return scope is not null;
    }
}
