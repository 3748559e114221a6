using Buoy.Features.Sites.Editing;

namespace Buoy.Features.Sites;

/// <summary>A row of <c>buoy site list</c>. Scripts read its JSON, so no property may be renamed.</summary>
/// <param name="Names">Empty for a default backend that takes all other names.</param>
/// <param name="Tls">Whether one of its frontends has TLS.</param>
internal sealed record ListedSite(
    IReadOnlyList<string> Names, string Backend, IReadOnlyList<string> Frontends, bool Tls,
    IReadOnlyList<string> Servers)
{
    /// <summary>Lists the backends that host names lead to, and the default ones. It does no I/O.</summary>
    public static List<ListedSite> Of(ConfigDraft draft)
    {
        var proxies = draft.Config.Proxies;
        var named = from route in HostRoute.Of(draft)
                    where route is { IsComputed: false, Condition.Names.Count: > 0 }
                    select (route.Entrance, Names: string.Join(' ', route.Condition.Names), route.Backend);
        var others = from entrance in Entrance.Of(draft)
                     let backend = proxies.ElementAtOrDefault(entrance.Proxy.DefaultBackend ?? -1)
                     where backend is { Servers.Count: > 0 }
                     let names = NamesTakenBy(draft.SectionOf(backend))
                     select (Entrance: entrance, Names: string.Join(' ', names), Backend: backend.Name);
        return
        [
            .. from site in named.Concat(others).GroupBy(static way => (way.Names, way.Backend), way => way.Entrance)
               let servers = proxies.Where(p => p.HasBackend && p.Name == site.Key.Backend).SelectMany(p => p.Servers)
               select new ListedSite(site.Key.Names.Split(' ', StringSplitOptions.RemoveEmptyEntries), site.Key.Backend,
                   [.. site.Select(static e => e.Proxy.Name).Distinct()], site.Any(static e => e.HasTls),
                   [.. servers.Where(static server => !server.Unseen).Select(static server => server.Name)]),
        ];
    }

    private static IEnumerable<string> NamesTakenBy(ConfigSection? backend) =>
        from rule in backend?.Lines.Where(RouteOrder.ChecksName) ?? []
        from test in HostCondition.Of(rule, backend!).Tests
        where !test.MustHold
        from name in HostCondition.NamesOf(test.Words) ?? []
        select name;

    public string[] Cells() =>
    [
        string.Join(',', Names.DefaultIfEmpty("(any other)")), Backend, string.Join(',', Frontends), Tls ? "yes" : "no",
        string.Join(',', Servers.DefaultIfEmpty("-")),
    ];
}
