namespace Buoy.Features.Sites.Editing;

/// <summary>
/// Finds the place of a new site's <c>use_backend</c> among those of a frontend, where the first that matches wins. It
/// goes above the routes to another site's content, which would take its requests too. It goes below those that guard
/// or serve all sites, because it would take theirs. It does no I/O.
/// </summary>
internal sealed class RouteOrder(ConfigDraft draft, ConfigSection frontend)
{
    private readonly List<ConfigLine> _routes = frontend.With("use_backend");

    /// <summary>The routes to a backend without servers, which turns the clients away or responds itself.</summary>
    public IEnumerable<ConfigLine> Gates => _routes.Where(route => !IsOfSomeHosts(route) && IsGate(route));

    public static bool TurnsAway(ConfigLine line) => line.Keyword == "redirect"
        || (line.Keyword is "http-request" or "tcp-request" && line.Words.Take(3).Any(static action => action
            is "deny" or "reject" or "tarpit" or "silent-drop" or "auth" or "forward-auth" or "return" or "redirect"));

    /// <summary>Whether the rule says that the request's host name is none of this site's.</summary>
    public static bool ChecksName(ConfigLine line) =>
        line.Words.ToArray() is ["http-request", "deny", "deny_status" or "status", "421", ..];

    public static bool NamesChallenges(string word) => word.Contains("acme-challenge", StringComparison.Ordinal);

    /// <summary>A login ends only the requests of strangers.</summary>
    public static bool EndsEachRequest(ConfigLine line) => TurnsAway(line) && line.Word(1) != "forward-auth"
        && !line.Words.Any(static word => word is "if" or "unless") && line.Keyword != "tcp-request";

    /// <summary>Returns the route above which the new one goes, or null if it comes last.</summary>
    public ConfigLine? Next()
    {
        if (_routes.Find(IsByMap) is { } computed)
        {
            throw new AmbiguousEditException($"{computed.Place} chooses the backend by a map, where a site may belong");
        }

        var above = _routes[..(_routes.FindLastIndex(IsForAllSites) + 1)];
        if (above.Find(route => !IsForAllSites(route) && !NamesOtherHosts(route)) is { } taking)
        {
            throw new AmbiguousEditException($"the site's use_backend belongs below {above[^1].Place}, which is for "
                + $"all sites, and above {taking.Place}, which may take the site's requests");
        }

        draft.Notes.AddRange(above.Where(IsForAllSites).Select(
            static route => $"the route to {route.Word(1)} stays first, so it gets its requests for this site too"));
        draft.Notes.AddRange(_routes.Skip(above.Count).Where(route => !IsOfSomeHosts(route) && IsGuarded(route)).Select(
            static route => $"WARNING: the site's requests do not pass the rules of backend {route.Word(1)}"));
        return _routes.ElementAtOrDefault(above.Count);
    }

    private static bool IsByMap(ConfigLine route) =>
        route.Word(1).Contains("map", StringComparison.Ordinal) && route.Word(1).Contains('%');

    private static bool IsOnPath(string[] test) => test is [var fetch, ..]
        && Array.Exists(["path", "url", "uri", "base"], word => fetch.Contains(word, StringComparison.Ordinal));

    private static bool IsAlike(string[] one, string[] other)
    {
        static IEnumerable<string> Paths(string[] test) => test.Skip(1).Where(static word => word is ['/', _, ..]);
        static bool Begins(string path, string start) => path.StartsWith(start, StringComparison.OrdinalIgnoreCase);
        return one.SequenceEqual(other) || Paths(one).Any(a => Paths(other).Any(b => Begins(a, b) || Begins(b, a)));
    }

    /// <summary>One on a part of the host name may match the new site's.</summary>
    private bool NamesOtherHosts(ConfigLine route) => IsOfSomeHosts(route) && Condition(route).Tests.TrueForAll(
        static test => !HostCondition.IsOnHost(test.Words) || HostCondition.NamesOf(test.Words) is not null);

    private HostCondition Condition(ConfigLine rule) => HostCondition.Of(rule, frontend);

    /// <summary>With an alternative, a condition can hold for any host although it names some.</summary>
    private bool IsOfSomeHosts(ConfigLine route) => Condition(route) switch
    {
        { IsOnlyNames: true } => true,
        { ReadsHost: true, IsNegated: false } => !route.Words.Any(static word => word is "||" or "or"),
        _ => false,
    };

    private bool IsForAllSites(ConfigLine route) =>
        !IsOfSomeHosts(route) && (IsGate(route) || LeadsToLogin(route) || IsForChallenges(route) || IsExempt(route));

    /// <summary>A route for all names but some is the end of an allow list, and a new site is to be allowed.</summary>
    private bool IsGate(ConfigLine route) => !Condition(route).IsNegated && Condition(route).Tests.Count > 0
        && draft.Config.Proxies.Any(p => p is { HasBackend: true, Servers.Count: 0 } && p.Name == route.Word(1));

    private bool LeadsToLogin(ConfigLine route) => draft.Remaining.Any(
        line => line.Words.ToArray() is ["http-request", "forward-auth", var service, ..] && service == route.Word(1));

    private bool IsForChallenges(ConfigLine route) =>
        Condition(route).Tests.Exists(static test => test.MustHold && test.Words.Any(NamesChallenges));

    private bool IsGuarded(ConfigLine route) => draft.Sections.Exists(section =>
        section is { Kind: "backend" or "listen" } && section.Name == route.Word(1)
        && section.Lines.Exists(static line => TurnsAway(line) && !ChecksName(line)));

    /// <summary>A guard lets a path pass because of where its route leads, so it must not reach the site.</summary>
    private bool IsExempt(ConfigLine route)
    {
        var exemptions = frontend.Lines.Where(TurnsAway).SelectMany(rule => Condition(rule).Tests)
            .Where(static test => !test.MustHold && IsOnPath(test.Words)).ToList();
        return Condition(route).Tests.Exists(
            test => test.MustHold && exemptions.Exists(exempt => IsAlike(exempt.Words, test.Words)));
    }
}
